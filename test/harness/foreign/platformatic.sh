#!/usr/bin/env bash
# @platformatic/kafka 2.x, which needs a newer Node than 20. The other tests use 1.x.
set -u
cd "$(dirname "$0")"
. ./lib.sh
find_platformatic || { echo "skipped: platformatic: $why"; exit 0; }
exec "$node" platformatic.mjs
