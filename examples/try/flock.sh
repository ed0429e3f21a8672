#!/bin/sh
# A driver of chaos try for flock(1): sh flock.sh PATH_PREFIX
held=false
while read -r request; do
  case $request in
  *'"lock"'*) name=${request#*'"name":"'} && exec 9>>"$1${name%%\"*}" && flock 9 && held=true ;;
  *'"use"'*) sleep "$(echo "$request" | tr -cd 0-9)e-3" ;;
  *'"unlock"'*) exec 9>&- && held=false ;;
  esac
  echo "{\"held\": $held}"
done
