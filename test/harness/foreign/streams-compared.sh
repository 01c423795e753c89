#!/usr/bin/env bash
# Streams groups: the same requests to Apache Kafka and to a node of ours.
set -u
cd "$(dirname "$0")"
. ./lib.sh
find_jars || { echo "skipped: streams-compared: $why"; exit 0; }
KONTIKI_FOREIGN_JARS="$jars" node streams/compared.mjs
