#!/bin/sh
# Started through a link as "lockd serve --id N ...", this runs lockd-N beside the link.
exec "$0-$3" "$@"
