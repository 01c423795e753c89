#!/usr/bin/env bash
# `kontiki perf` and `kontiki bundle`, which speak to any Kafka. With KONTIKI_FOREIGN_NODES=kafka they measure and describe Apache Kafka.
set -u
cd "$(dirname "$0")"
node perf.mjs
