#!/usr/bin/env bash
# The twenty tasks of docs/start/kafka-tools.md, on Kontiki and on Apache Kafka.
set -u
cd "$(dirname "$0")"
. ./lib.sh
have kcat kcat || { echo "skipped: daily: kcat is not here and cannot be installed"; exit 0; }
node daily.mjs Kontiki || exit
find_jars || { echo "skipped: daily, on Apache Kafka: $why"; exit 0; }
KONTIKI_FOREIGN_JARS="$jars" node daily.mjs "Apache Kafka"
