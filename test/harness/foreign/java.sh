#!/usr/bin/env bash
# Apache Kafka's own Java client: that of the servers' version, or java.sh VERSION: another one, with its groups of today.
set -u
cd "$(dirname "$0")"
. ./lib.sh
find_jars || { echo "skipped: java (Apache Kafka's client): $why"; exit 0; }
options=(-Xmx256m -Dorg.slf4j.simpleLogger.defaultLogLevel=error)
[ $# -eq 0 ] && exec java "${options[@]}" -cp "$jars" JavaClients.java
find_client "$1" || { echo "skipped: java $1: $why"; exit 0; }
classes=$(mktemp -d)
trap 'rm -rf "$classes"' EXIT
javac -cp "$client" -d "$classes" JavaClients.java JavaGroups.java || { echo "FAILED: java $1: it does not compile"; exit 0; }
for checks in JavaClients JavaGroups; do
  java "${options[@]}" "-Dclient=java-$1" -XX:TieredStopAtLevel=1 -cp "$classes:$client" "$checks"
done
