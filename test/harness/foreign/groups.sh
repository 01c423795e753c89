#!/usr/bin/env bash
# Groups of the consumer protocol, by the Java client and by librdkafka.
set -u
cd "$(dirname "$0")"
. ./lib.sh
if find_librdkafka; then "$python" groups.py & else echo "skipped: groups by librdkafka: $why"; fi
trap wait EXIT
find_jars || { echo "skipped: groups by Java: $why"; exit 0; }
classes=$(mktemp -d)
trap 'wait; rm -rf "$classes"' EXIT
javac -cp "$jars" -d "$classes" JavaClients.java JavaGroups.java || { echo "FAILED: groups by Java: it does not compile"; exit 0; }
java -Xmx256m -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=error -cp "$classes:$jars" JavaGroups
