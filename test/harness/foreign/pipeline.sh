#!/usr/bin/env bash
# The log pipeline of docs/develop/pipeline.md: Flume in, HBase out.
set -u
cd "$(dirname "$0")"
. ./lib.sh
have javac openjdk-17-jdk-headless || { echo "skipped: pipeline: there is no JDK and none can be installed"; exit 0; }
cache="$KONTIKI_FOREIGN_CACHE/pipeline-$(cksum <pipeline/pom.xml | cut -d ' ' -f 1)"
for part in flume hbase; do
  [ -d "$cache/$part" ] && continue
  have mvn maven &&
    mvn -q -B -f pipeline/pom.xml -P $part dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$cache/$part.new" >&2 &&
    mv "$cache/$part.new" "$cache/$part" || { echo "skipped: pipeline: Maven cannot fetch the jars of $part"; exit 0; }
done
exec node pipeline/main.mjs "$cache/flume/*" "$cache/hbase/*"
