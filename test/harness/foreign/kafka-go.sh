#!/usr/bin/env bash
# kafka-go's own connection tests, whose client does not retry. They require one broker at localhost:9092, so they run
# in a private network namespace.
set -u
cd "$(dirname "$0")"
. ./lib.sh
if [ "${1:-}" != inside ]; then
  unshare --map-root-user --net true 2>/dev/null && have ip iproute2 || { echo "skipped: kafka-go: it needs network namespaces"; exit 0; }
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  have go golang-go && (cd kafka-go && go test -vet=off -c -o "$work/suite" github.com/segmentio/kafka-go) >&2 || { echo "skipped: kafka-go: Go cannot fetch or build its tests"; exit 0; }
  unshare --map-root-user --net bash ./kafka-go.sh inside "$work"
  exit
fi

work=$2
log="${TEST_KONTIKI_LOG_DIR:-$work}/node-1.log"
ip link set lo up
cat >"$work/node.properties" <<END
node.id=1
process.roles=broker,controller
controller.listener.names=CONTROLLER
controller.quorum.voters=1@localhost:9094
listeners=PLAINTEXT://localhost:9092,SASL_PLAINTEXT://localhost:9093,CONTROLLER://localhost:9094
sasl.enabled.mechanisms=SCRAM-SHA-256
log.dirs=$work/data
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
END
node ../../../dist/main.js node --config "$work/node.properties" >"$log" 2>&1 &
node=$!
trap 'kill "$node"; wait' EXIT
for _ in $(seq 600); do grep -qs node-ready "$log" && break; sleep 0.1; done

# kafka-go's README says to skip nettest on Kafka 2.3.1 and later.
KAFKA_VERSION=4.4.0 KAFKA_SKIP_NETTEST=1 "$work/suite" -test.v -test.timeout 2m -test.parallel 4 -test.run '^Test(Conn|ReadPartitionsNoTopic|UnsupportedSASLMechanism)$' |
  tee /dev/stderr | sed -uE "s/^ *--- PASS:/ok: kafka-go's own/; s/^ *--- FAIL:/FAILED: kafka-go's own/"
exit "${PIPESTATUS[0]}"
