#!/usr/bin/env bash
# Several folders in log.dirs, with Apache Kafka's tools. With KONTIKI_FOREIGN_NODES=kafka, Apache Kafka has to give the same answers.
set -u
cd "$(dirname "$0")"
. ./lib.sh
find_jars || { echo "skipped: log-dirs: $why"; exit 0; }
KONTIKI_FOREIGN_JARS="$jars" node log-dirs.mjs
