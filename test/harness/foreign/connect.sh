#!/usr/bin/env bash
# Kafka Connect.
set -u
cd "$(dirname "$0")"
. ./lib.sh
find_jars connect || { echo "skipped: connect: $why"; exit 0; }
have kcat kcat || { echo "skipped: connect: there is no kcat to read by, and none can be installed"; exit 0; }
export KONTIKI_FOREIGN_JARS="$jars"
node connect.mjs
