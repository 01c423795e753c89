#!/usr/bin/env bash
# Client metrics (KIP-714): subscriptions by Kafka's tools, and what the Java client and librdkafka push, on /metrics.
set -u
cd "$(dirname "$0")"
. ./lib.sh
[ "${KONTIKI_FOREIGN_NODES:-}" = kafka ] && { echo "skipped: telemetry: Apache Kafka needs a plugin for it"; exit 0; }
find_jars && find_librdkafka || { echo "skipped: telemetry: $why"; exit 0; }
KONTIKI_FOREIGN_JARS="$jars" KONTIKI_FOREIGN_PYTHON="$python" node telemetry/checks.mjs
