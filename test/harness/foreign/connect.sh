#!/usr/bin/env bash
# Kafka Connect.
set -u
cd "$(dirname "$0")"
. ./lib.sh
find_jars connect || { echo "skipped: connect: $why"; exit 0; }
have kcat kcat || { echo "skipped: connect: there is no kcat to read by, and none can be installed"; exit 0; }
classes=$(mktemp -d)
trap 'rm -rf "$classes"' EXIT
javac -proc:none -cp "$jars" -d "$classes" connect/AppInfoParser.java || { echo "FAILED: connect: it does not compile"; exit 0; }
export KONTIKI_FOREIGN_JARS="$classes:$jars"
node connect.mjs
