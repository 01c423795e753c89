#!/usr/bin/env bash
# Kafka Streams with group.protocol=streams, and kafka-streams-groups.sh.
set -u
cd "$(dirname "$0")"
. ./lib.sh
find_jars streams || { echo "skipped: streams-group: $why"; exit 0; }
have kcat kcat || { echo "skipped: streams-group: there is no kcat to read by, and none can be installed"; exit 0; }
classes=$(mktemp -d)
trap 'rm -rf "$classes"' EXIT
javac -cp "$jars" -d "$classes" streams/WordCount.java || { echo "FAILED: streams-group: it does not compile"; exit 0; }
KONTIKI_FOREIGN_JARS="$classes:$jars" node streams/group.mjs
