#!/usr/bin/env bash
# Moving in from Apache Kafka. migrate.sh copy | mirror | measure [MiB]
set -u
cd "$(dirname "$0")"
. ./lib.sh
export KONTIKI_FOREIGN_CACHE="${KONTIKI_FOREIGN_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/kontiki-foreign}"
mkdir -p "$KONTIKI_FOREIGN_CACHE"
find_jars || { echo "skipped: migrate-$1: $why"; exit 0; }
if [ "$1" != copy ]; then # Maven could not find connect-mirror 4.4.0.
  find_servers 4.3.1 mirror || { echo "skipped: migrate-$1: $why"; exit 0; }
  jars="$KONTIKI_FOREIGN_CACHE/jars-4.3.1-mirror/*"
fi
have kcat kcat || { echo "skipped: migrate-$1: there is no kcat to read by, and none can be installed"; exit 0; }
export KONTIKI_FOREIGN_JARS="$jars"
exec node "migrate/$1.mjs" "${@:2}"
