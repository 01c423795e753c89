#!/usr/bin/env bash
# The copy job by one client: copy.sh java|librdkafka|kafkajs|franz-go|sarama. Java runs today's client, which speaks transactions of the second version, and two of before.
set -u
cd "$(dirname "$0")"
. ./lib.sh
name="$1"
[ "${KONTIKI_FOREIGN_NODES:-}" = kafka ] && { find_jars || { echo "skipped: copy-$name: $why"; exit 0; }; export KONTIKI_FOREIGN_JARS="$jars"; }

case "$name" in
  java)
    find_jars || { echo "skipped: copy-java: $why"; exit 0; }
    classes=$(mktemp -d)
    trap 'rm -rf "$classes"' EXIT
    for version in ${COPY_JAVA:-4.4.0 4.3.1 3.9.1 2.8.2}; do
      find_client "$version" || { echo "skipped: copy-java $version: $why"; continue; }
      javac -cp "$client" -d "$classes" copy/CopyJob.java || { echo "FAILED: copy-java $version: it does not compile"; continue; }
      node copy.mjs "java $version" kafkajs java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "$classes:$client" CopyJob
    done ;;
  librdkafka)
    find_librdkafka || { echo "skipped: copy-librdkafka: $why"; exit 0; }
    node copy.mjs librdkafka kafkajs "$python" copy/librdkafka.py ;;
  kafkajs)
    have kcat kcat || { echo "skipped: copy-kafkajs: there is no kcat to read by, and none can be installed"; exit 0; }
    node copy.mjs kafkajs kcat node copy/kafkajs.mjs ;;
  franz-go | sarama)
    build_go || { echo "skipped: copy-$name: $why"; exit 0; }
    have kcat kcat || { echo "skipped: copy-$name: there is no kcat to read by, and none can be installed"; exit 0; } # kafkajs reads no snappy
    node copy.mjs "$name" kcat "$KONTIKI_FOREIGN_CACHE/go/${name%-go}" ;;
esac
