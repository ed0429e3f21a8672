#!/bin/sh
# A driver of chaos try for flock(1): sh flock.sh FILE
held=false
while read -r request; do
  case $request in
  *'"lock"'*) exec 9>>"$1" && flock 9 && held=true ;;
  *'"use"'*) sleep "$(echo "$request" | tr -cd 0-9)e-3" ;;
  *'"unlock"'*) exec 9>&- && held=false ;;
  esac
  echo "{\"held\": $held}"
done
