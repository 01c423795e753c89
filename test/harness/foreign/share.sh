#!/usr/bin/env bash
# Share groups, client.rack and client metrics.
#
#   share.sh                by librdkafka, and by the Java client and the tools of the servers' version
#   share.sh VERSION        by the Java client of that version
#   share.sh franz-go       by franz-go
#   share.sh franz-suite    franz-go's own integration tests of share groups
#   share.sh compare        random requests to Apache Kafka and to three nodes of ours, answers compared; see share/compare/main.mjs
set -u
cd "$(dirname "$0")"
. ./lib.sh
work=$(mktemp -d)
trap 'wait; rm -rf "$work"' EXIT

# by_java CLASS_PATH NAME MAIN SOURCE...
by_java() {
  javac -J-XX:TieredStopAtLevel=1 -proc:none -cp "$1" -d "$work" JavaClients.java share/{Share,Zone}Checks.java "${@:4}" || { echo "FAILED: share groups by $2: it does not compile"; return; }
  java -Xmx300m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=error "-Dclient=$2" -cp "$work:$1" "$3"
}

case "${1:-}" in
  "")
    if find_librdkafka; then PYTHONPATH=. "$python" share/librdkafka.py & rdkafka=$!; else echo "skipped: share groups by librdkafka: $why"; fi
    if find_jars; then by_java "$jars" java ShareTools JavaTools.java share/ShareTools.java || exit; else echo "skipped: share groups by Java: $why"; fi
    [ -z "${rdkafka:-}" ] || wait "$rdkafka"
    ;;
  franz-go)
    build_go || { echo "skipped: share groups by franz-go: $why"; exit 0; }
    "$KONTIKI_FOREIGN_CACHE/go/share"
    ;;
  franz-suite)
    have go golang-go && (cd go && go test -vet=off -c -o "$work/suite" github.com/twmb/franz-go/pkg/kgo) >&2 || { echo "skipped: franz-go's tests: Go cannot fetch or build them"; exit 0; }
    KGO_LOG_LEVEL=warn KGO_SEEDS="$KONTIKI_BOOTSTRAP" KGO_TEST_RECORDS="${KGO_TEST_RECORDS:-5000}" "$work/suite" -test.v -test.timeout 8m -test.run '^Test(ShareGroup|ConsumeRegexShare)' |
      sed -uE "s/^--- PASS:/ok: franz-go's own/; s/^--- FAIL:/FAILED: franz-go's own/; s/^--- SKIP:/skipped: franz-go's own/"
    exit "${PIPESTATUS[0]}"
    ;;
  compare)
    find_jars || { echo "skipped: share requests: no Apache Kafka: $why"; exit 0; }
    KONTIKI_FOREIGN_JARS="$jars" node share/compare/main.mjs --nodes 3 --seeds 20
    ;;
  *)
    find_jars && find_client "$1" || { echo "skipped: share groups by Java $1: $why"; exit 0; }
    by_java "$client" "java-$1" ShareChecks
    ;;
esac
