#!/bin/sh
# serve.sh postgres|mariadb DIRECTORY PORT
# Runs an empty database server on 127.0.0.1 until the standard input ends, so that it never outlives its test. The server
# does not sync its disk.
set -eu
for bin in /usr/lib/postgresql/*/bin /usr/sbin; do PATH=$PATH:$bin; done

# as USER COMMAND: the servers refuse to be run by root
as() {
  user=$1
  shift
  if [ "$(id -u)" = 0 ]; then
    chown "$user" "$directory"
    set -- setpriv --reuid="$user" --regid="$user" --clear-groups "$@"
  fi
  exec "$@"
}

directory=$2
cd "$directory"
case $1 in
postgres)
  (as postgres initdb -D data -U postgres -A trust -N --no-instructions)
  as postgres postgres -D "$directory/data" -c listen_addresses=127.0.0.1 -c port="$3" -c unix_socket_directories= -c fsync=off </dev/null &
  ;;
mariadb)
  (as mysql mariadb-install-db --no-defaults --datadir="$directory/data" --auth-root-authentication-method=normal)
  as mysql mariadbd --no-defaults --datadir="$directory/data" --bind-address=127.0.0.1 --port="$3" --socket="$directory/socket" --innodb-flush-log-at-trx-commit=0 </dev/null &
  ;;
esac
cat >/dev/null
kill -QUIT $! 2>/dev/null || true # PostgreSQL: at once
kill $! 2>/dev/null || true
wait
