#!/usr/bin/env bash
# librdkafka by Python's confluent-kafka.
set -u
cd "$(dirname "$0")"
. ./lib.sh
find_librdkafka || { echo "skipped: librdkafka: $why"; exit 0; }
exec "$python" librdkafka.py
