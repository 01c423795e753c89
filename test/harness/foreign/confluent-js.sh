#!/usr/bin/env bash
# Confluent's client for JavaScript.
set -u
cd "$(dirname "$0")"
. ./lib.sh
find_confluent_js || { echo "skipped: confluent-js: $why"; exit 0; }
exec node confluent-js.mjs
