#!/usr/bin/env bash
# Clients at listeners that let nobody in who does not belong, by TLS, SASL and rules of access: secure.sh [client...]. Each writes and reads in every way it knows, and is
# told what Kafka tells when its password, its certificate, the server's or a rule is not as it has to be.
set -u
cd "$(dirname "$0")"
. ./lib.sh
clients=("$@")
[ ${#clients[@]} -eq 0 ] && clients=(kcat java librdkafka kafkajs platformatic franz-go sarama)
[ "${KONTIKI_FOREIGN_NODES:-}" = kafka ] && { find_jars || { echo "skipped: secure: $why"; exit 0; }; export KONTIKI_FOREIGN_JARS="$jars"; }
work=$(mktemp -d)
nodes=
stop() { [ -n "$nodes" ] && { kill -TERM "$nodes" 2>/dev/null; wait "$nodes" 2>/dev/null; }; rm -rf "$work"; }
trap stop EXIT
trap 'exit 130' INT TERM

node secure/nodes.mjs "$work" >"$work/environment" 2>"$work/fault" &
nodes=$!
until [ -s "$work/environment" ]; do
  kill -0 "$nodes" 2>/dev/null || { nodes=; echo "FAILED: secure: the nodes did not start"; cat "$work/fault" >&2; exit 0; }
  sleep 0.1
done
. "$work/environment"

for client in "${clients[@]}"; do
  case "$client" in
    java)
      find_jars || { echo "skipped: secure java (Apache Kafka's client and tools): $why"; continue; }
      keytool -importcert -noprompt -alias ca -file "$work/ca.pem" -keystore "$work/trust.p12" -storetype PKCS12 -storepass trusted >&2
      printf '%s\n' security.protocol=SSL ssl.keystore.type=PEM "ssl.keystore.location=$work/admin.pem" "ssl.truststore.location=$work/trust.p12" ssl.truststore.password=trusted \
        ssl.truststore.type=PKCS12 default.api.timeout.ms=15000 request.timeout.ms=10000 >"$work/tools.properties"
      java -Xmx256m -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=error -cp "$jars" secure/SecureClients.java ;;
    kcat)
      have kcat kcat || { echo "skipped: secure kcat: not here and cannot be installed"; continue; }
      bash secure/kcat.sh ;;
    librdkafka)
      find_librdkafka || { echo "skipped: secure librdkafka: $why"; continue; }
      "$python" secure/clients.py ;;
    kafkajs | platformatic) node "secure/$client.mjs" ;;
    franz-go | sarama)
      build_go || { echo "skipped: secure $client: $why"; continue; }
      "$KONTIKI_FOREIGN_CACHE/go/secure-${client%-go}" ;;
    *) echo "FAILED: secure: there is no client $client here" ;;
  esac
done
