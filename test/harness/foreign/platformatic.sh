#!/usr/bin/env bash
# @platformatic/kafka: the version that the other tests use, and the last of 1.x.
set -u
cd "$(dirname "$0")"
. ./lib.sh
PLATFORMATIC=$(cd ../../.. && pwd) node platformatic.mjs || exit
find_platformatic 1.35.0 || { echo "skipped: platformatic: $why"; exit 0; }
exec node platformatic.mjs
