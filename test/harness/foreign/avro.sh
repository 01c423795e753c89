#!/usr/bin/env bash
# Random Avro schemas and records, judged by Apache Avro for Java and by the build. No node is started. AVRO_SEED gives other ones.
set -u
cd "$(dirname "$0")"
. ./lib.sh
jars="$KONTIKI_FOREIGN_CACHE/avro-$(sed -n 's/.*<avro>\(.*\)<\/avro>.*/\1/p' avro/pom.xml)"
have javac openjdk-17-jdk-headless || { echo "skipped: avro: there is no JDK and none can be installed"; exit 0; }
if [ ! -d "$jars" ]; then
  rm -rf "$jars.new"
  have mvn maven && mvn -q -B -f avro/pom.xml dependency:copy-dependencies -DoutputDirectory="$jars.new" >&2 && mv "$jars.new" "$jars" ||
    { echo "skipped: avro: Maven cannot fetch Apache Avro"; exit 0; }
fi
node avro/main.mjs "$jars/*"
