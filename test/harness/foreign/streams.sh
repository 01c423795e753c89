#!/usr/bin/env bash
# Kafka Streams.
set -u
cd "$(dirname "$0")"
. ./lib.sh
find_jars streams || { echo "skipped: streams: $why"; exit 0; }
have kcat kcat || { echo "skipped: streams: there is no kcat to read by, and none can be installed"; exit 0; }
export KONTIKI_FOREIGN_JARS="$jars"
classes=$(mktemp -d)
trap 'rm -rf "$classes"' EXIT
javac -cp "$jars" -d "$classes" streams/WordCount.java || { echo "FAILED: streams: it does not compile"; exit 0; }
node streams.mjs java -Xmx400m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "$classes:$jars" WordCount
