#!/usr/bin/env bash
# Moving in from Apache Kafka. migrate.sh copy | mirror | measure [MiB]
set -u
cd "$(dirname "$0")"
. ./lib.sh
export KONTIKI_FOREIGN_CACHE="${KONTIKI_FOREIGN_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/kontiki-foreign}"
mkdir -p "$KONTIKI_FOREIGN_CACHE"
find_jars mirror || { echo "skipped: migrate-$1: $why"; exit 0; }
have kcat kcat || { echo "skipped: migrate-$1: there is no kcat to read by, and none can be installed"; exit 0; }
export KONTIKI_FOREIGN_JARS="$jars"
exec node "migrate/$1.mjs" "${@:2}"
