#!/usr/bin/env bash
# `kontiki apply` and `kontiki export`. With KONTIKI_FOREIGN_NODES=kafka they change and read Apache Kafka.
set -u
cd "$(dirname "$0")"
node apply.mjs
