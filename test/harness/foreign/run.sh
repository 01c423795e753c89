#!/usr/bin/env bash
# Foreign clients against real nodes of the build: one file a client, each check one line. A client that is neither here nor can be installed is named and
# skipped. Those of the first group share three nodes; when these have stopped, Kafka's own dump tool reads what they left on disk. The others start nodes of
# their own and kill them.
#
#   test/harness/foreign/run.sh [client...]     when none is named: kcat librdkafka confluent-js platformatic java java-4.3.1 groups tools share dump daily copy-librdkafka control testcontainers image s3 tiered-minio schemas-kafkajs kafka-go takeover
#                                       by name only: copy-java copy-kafkajs copy-franz-go copy-sarama streams connect secure control-go
#                                       migrate-copy migrate-mirror: from Apache Kafka, by `kontiki copy` and by MirrorMaker 2
#                                       takeover-ROW takeover-all: `kontiki takeover` from the versions of takeover/rows.mjs; takeover alone is one of each mode
#                                       image-compose image-clients image-testcontainers: see image.sh
#                                       apply: `kontiki apply` and `kontiki export`
#                                       log-dirs: moves between the folders of log.dirs, by Kafka's tools
#                                       perf: `kontiki perf` and `kontiki bundle`
#                                       s3-minio s3-seaweedfs: as s3, which tests backups on MinIO, with all checks of the store
#                                       tiered-seaweedfs: tiered storage, as tiered-minio
#                                       share-4.3.1 share-franz-go share-franz-suite share-compare: share groups, see share.sh
#                                       streams-group streams-compared: Kafka Streams in a streams group; its requests to Apache Kafka and to ours
#                                       schemas: four clients of the schema registry; schemas-CLIENT: kafkajs confluent-js python or franz-go alone
#                                       telemetry: metrics that Java and librdkafka push
#                                       avro: random schemas and records, judged by Apache Avro for Java
#                                       buf: the same for Protobuf, judged by buf
#                                       pipeline: Flume in, HBase out
#                                       flink: an exactly-once Flink job, restored after a copy and after a takeover
#                                       secure-CLIENT: kcat java librdkafka kafkajs platformatic franz-go or sarama alone
#   KONTIKI_FOREIGN_NODES=kafka         asks Apache Kafka the same, to see whether a check is right
#   KONTIKI_CI_COUNTS=FILE              takes a line "passed failed skipped" at the end, for .ci/run
set -u
cd "$(dirname "$0")/../../.."
here=test/harness/foreign
clients=("$@")
if [ ${#clients[@]} -eq 0 ]; then
  clients=(kcat librdkafka confluent-js platformatic java java-4.3.1 groups tools share dump daily copy-librdkafka control testcontainers image s3 tiered-minio schemas-kafkajs kafka-go takeover)
  export COPY_KILLS=3 # of 5: a coordinator, a leader and the job
fi
export KONTIKI_PROFILE=none # see test/no-profile.mjs
[ -f dist/main.js ] || { echo "there is no build: npm run build"; exit 1; }
export KONTIKI_FOREIGN_CACHE="${XDG_CACHE_HOME:-$HOME/.cache}/kontiki-foreign"
mkdir -p "$KONTIKI_FOREIGN_CACHE"
if [ "${KONTIKI_FOREIGN_NODES:-}" = kafka ]; then
  . $here/lib.sh
  cd $here && find_jars || { echo "no Apache Kafka: $why"; exit 1; }
  cd - >/dev/null
  export KONTIKI_FOREIGN_JARS="$jars"
fi

work=$(mktemp -d)
nodes=
stop_nodes() { [ -n "$nodes" ] && { kill -TERM "$nodes" 2>/dev/null; wait "$nodes" 2>/dev/null; }; nodes=; }
# Directories for the nodes' logs, as test/node-logs.mjs describes: one for the shared nodes, and one for each client.
new_logs() { mktemp -d -p "${TEST_KONTIKI_LOGS:-${TMPDIR:-/tmp}}" "logs-foreign-$1-XXXXXX"; }
end_logs() { # directory, number of failures
  if [ "$2" -eq 0 ]; then rm -rf "$1"; else rmdir "$1" 2>/dev/null || node test/node-logs.mjs "$1"; fi
}
shared_logs=$(new_logs shared)
trap 'code=$?; stop_nodes; end_logs "$shared_logs" $code; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM

start_nodes() { # the data stays after they have stopped, for the dump tool
  export KONTIKI_DATA="$work/data"
  TEST_KONTIKI_LOG_DIR=$shared_logs node $here/nodes.mjs hold "$KONTIKI_DATA" >"$work/servers" 2>"$work/fault" &
  nodes=$!
  until [ -s "$work/servers" ]; do
    kill -0 "$nodes" 2>/dev/null || { echo "the nodes did not start"; cat "$work/fault"; exit 1; }
    sleep 0.1
  done
  KONTIKI_BOOTSTRAP=$(cat "$work/servers")
  export KONTIKI_BOOTSTRAP
}

: >"$work/results"
for client in "${clients[@]}"; do
  started=$SECONDS
  words=("$client.sh")
  minutes=4
  case "$client" in
    java-*) words=(java.sh "${client#java-}"); [ -z "$nodes" ] && start_nodes ;;
    share-compare) words=(share.sh compare); minutes=15 ;;
    share-*) words=(share.sh "${client#share-}"); minutes=15; [ -z "$nodes" ] && start_nodes ;;
    confluent-js) minutes=10; [ -z "$nodes" ] && start_nodes ;; # the first time it is built
    copy-*) words=(copy.sh "${client#copy-}"); minutes=15 ;;
    secure) words=(secure.sh); minutes=10 ;;
    secure-*) words=(secure.sh "${client#secure-}"); minutes=10 ;;
    schemas) minutes=10 ;; # the first time its clients are fetched
    schemas-*) words=(schemas.sh "${client#schemas-}"); minutes=10 ;;
    migrate-*) words=(migrate.sh "${client#migrate-}"); minutes=15 ;;
    takeover) minutes=10 ;; # the first time its servers are fetched
    takeover-all) words=(takeover.sh all); minutes=90 ;;
    takeover-*) words=(takeover.sh "${client#takeover-}"); minutes=15 ;;
    streams | streams-* | connect) minutes=10 ;;
    image) ;;
    s3) minutes=10 ;; # the first time its server is fetched
    s3-*) words=(s3.sh "${client#s3-}"); minutes=10 ;;
    tiered-*) words=(s3.sh "${client#tiered-}" tiered); minutes=10 ;;
    image-*) words=(image.sh "${client#image-}"); minutes=15 ;;
    pipeline | flink) minutes=20 ;; # the first time its jars are fetched
    control-go) words=(control.sh go); minutes=10 ;;
    apply | daily | log-dirs) minutes=10 ;;
    kafka-go) minutes=10 ;; # the first time its tests are built
    avro | buf | control | testcontainers | telemetry | perf) ;;
    *) [ -z "$nodes" ] && start_nodes ;;
  esac
  if [ "$client" = dump ]; then
    timeout -k 5 120 bash "$here/dump.sh" prepare || echo "FAILED: dump: its records could not be written" | tee -a "$work/results"
    stop_nodes
  fi
  logs=$(new_logs "$client")
  TEST_KONTIKI_LOG_DIR=$logs timeout -k 5 "${minutes}m" bash "$here/${words[0]}" "${words[@]:1}" >"$work/out" 2>"$work/err"
  code=$?
  grep -E '^(ok|FAILED|skipped): ' "$work/out" | tee -a "$work/results"
  if [ "$code" -ne 0 ] || ! grep -qE '^(ok|FAILED|skipped): ' "$work/out"; then
    echo "FAILED: $client ended with code $code" | tee -a "$work/results"
    cat "$work/out" "$work/err" | tail -n 30
    code=1
  elif [[ "$client" =~ ^(copy-.*|secure.*|migrate-.*|takeover.*|pipeline|streams.*|connect)$ ]] && grep -q '^FAILED: ' "$work/out"; then
    tail -n 150 "$work/err" # their nodes are gone; this is what they said last
  fi
  end_logs "$logs" $((code + $(grep -c '^FAILED: ' "$work/out")))
  echo "   $client took $((SECONDS - started)) s"
done

passed=$(grep -c '^ok: ' "$work/results")
failed=$(grep -c '^FAILED: ' "$work/results")
skipped=$(grep -c '^skipped: ' "$work/results")
echo "foreign clients: $passed checks passed, $failed failed, $skipped skipped, in $SECONDS s"
[ -n "${KONTIKI_CI_COUNTS:-}" ] && echo "$passed $failed $skipped" >>"$KONTIKI_CI_COUNTS"
[ "$failed" -eq 0 ]
