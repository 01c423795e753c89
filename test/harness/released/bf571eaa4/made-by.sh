#!/usr/bin/env bash
# Writes, with the build in the current directory, what every later build must open. It needs root, XFS with its tools,
# kcat, curl, Java, the class path of Apache Kafka 4.3.1 in KONTIKI_FOREIGN_JARS, and the ports from 20092 to 20140.
#   made-by.sh [cluster] [standby] [takeover] [missing] [tiered]
set -eu
here=$(cd "$(dirname "$0")" && pwd); build=$PWD; work=$(mktemp -d); nodes=(); jars=$KONTIKI_FOREIGN_JARS
unset KONTIKI_FOREIGN_JARS
trap '[ $? = 0 ] || tail -n 5 log-*; end -KILL; umount "$work/cluster/data" 2>/dev/null || true; rm -rf "$work"' EXIT
kontiki() { KONTIKI_BOOTSTRAP=127.0.0.1:20092 node "$build/dist/main.js" "$@"; }
write() { node "$here/../bcfcd22/made-by.mjs" "$build" "$@"; }
step() { node "$here/../f12a120e/made-by.mjs" "$build" "$@"; }
launch() { node "$build/dist/main.js" node --config "$1/nodes.properties" >>"log-${#nodes[@]}" 2>&1 & nodes+=($!); }
healthy() { for _ in $(seq 60); do kontiki status >/dev/null 2>&1 && return; kill -0 "${nodes[@]}"; sleep 2; done; kontiki status; }
start() { for id in 1 2 3; do KONTIKI_SCHEMAS_LISTENER=$((20131 + id)) KAFKA_NODE_ID=$id KAFKA_LOG_DIRS=data/node-$id,data/node-$id-b launch "$here"; done; healthy; }
end() { kill "$1" "${nodes[@]}" 2>/dev/null || true; wait "${nodes[@]}" 2>/dev/null || true; nodes=(); }
pack() { tar --sort=name --owner=0 --group=0 --numeric-owner --exclude=.lock --exclude=.ballast -c $1 | gzip -9 >"$here/$2.tar.gz"; }
record() { (cd "$build" && "$here/../check-data" --record "$@"); }
acknowledged() { node "$here/../c5d42e7/acknowledged.cjs" ledger "$1/expected"; }

# Three nodes with a schema registry after a power loss and after a clean shutdown, and two backups of them.
cluster() {
  mkdir data; truncate -s 4G disk; mkfs.xfs -q disk; mount -o loop disk data
  start
  kontiki apply -f "$here/cluster.yaml"
  printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=SCRAM-SHA-512 \
    'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="shop" password="shop-secret";' >login
  as_shop() { kontiki "$@" --bootstrap 127.0.0.1:20122 --command-config login; }
  write orders; step schemas
  echo '{"id":1,"customer":{"name":"north"}}' | as_shop produce invoices --schema
  kontiki groups reset billing --topic orders --to 12 --yes
  as_shop backup --to backups
  write orders prices queue streams; step more-schemas; node "$here/../5032e5b0/made-by.mjs" "$build"
  echo '{"id":2,"customer":{"name":"south"},"note":"paid"}' | as_shop produce invoices --schema
  kontiki groups reset billing --topic orders --to 7 --yes # only a standby follows a group that moves back
  as_shop backup --to backups; pack backups backups
  kontiki export >"$here/exported.yaml"

  step power-loss "${nodes[@]}"; end -KILL
  umount data; mount -o loop disk data
  write only-in-journals; step both-halves
  pack data killed
  start; end -TERM; pack data clean
  record "$here"; acknowledged "$here"
}

# One node that has restored the first of those backups as a standby.
standby() {
  tar -xzf "$here/backups.tar.gz"
  first=$(kontiki backup list --from backups --json | node -p 'JSON.parse(fs.readFileSync(0)).backups.map(({ id }) => id).sort()[0]')
  launch "$here/standby"; healthy
  kontiki restore --from backups --backup "$first" --standby --replicas 1
  end -TERM; pack data standby/standby
  record --only=standby "$here/standby"
}

# One node that has taken over Apache Kafka and accepted more records. `takeover finish` has not run.
takeover() {
  local config=$here/takeover/nodes.properties java=(java -Xmx384m -XX:TieredStopAtLevel=1 -cp "$jars")
  "${java[@]}" kafka.tools.StorageTool format -t S29udGlraVRha2VvdmVyMQ -c "$config" >log-format 2>&1
  "${java[@]}" kafka.Kafka "$config" >log-kafka 2>&1 & nodes+=($!)
  healthy
  cat >kafka.yaml <<YAML
topics: {orders: {partitions: 3}, prices: {partitions: 1, config: {cleanup.policy: compact}}}
users: {shop: {password: shop-secret}}
acls: [{allow: shop, produce: orders}]
quotas: [{user: shop, producer_byte_rate: 10MiB}]
YAML
  kontiki apply -f kafka.yaml
  write orders prices
  kontiki groups reset billing --topic orders --to 7 --yes
  end -TERM
  step checksums >"$here/takeover/kafka-files.json"
  kontiki takeover --config "$config"
  launch "$here/takeover"; healthy
  write orders prices
  end -TERM; pack data takeover/takeover
  record --only=takeover "$here/takeover"; acknowledged "$here/takeover"
}

# One node whose schemas were deleted, and which then ran without its second log directory. That directory is in `detached`.
missing() {
  one() { KAFKA_NODE_ID=1 KAFKA_LOG_DIRS=$1 launch "$here/missing"; }
  one data/node-1,data/node-1-b; healthy
  kontiki topics create orders --partitions 3
  write orders
  kontiki groups reset billing --topic orders --to 7 --yes
  curl -fsS --json '{"schema":"\"string\""}' http://127.0.0.1:20132/subjects/notes-value/versions
  kontiki topics delete _schemas --delete-schemas --yes
  end -TERM; pack data missing/clean
  record "$here/missing"; rm "$here/missing/clean.tar.gz"; acknowledged "$here/missing"
  mkdir detached; mv data/node-1-b detached
  one data/node-1
  for _ in $(seq 30); do kontiki status --all >status 2>&1 || true; grep -q 'its log is missing' status && break; sleep 1; done
  grep 'its log is missing' status
  end -TERM
  pack "data detached" missing/missing
}

# One node and its bucket. All of `orders` is in the bucket only, in several segments, and one partition starts inside a
# segment. `prices` has its older records in the bucket, and its newer ones on the disk only.
tiered() {
  uploaded() { for _ in $(seq 60); do [ -n "$(find data/node-1/$1-* -name '*.log' -size +0)" ] || return 0; sleep 0.5; done; false; }
  mkdir bucket; launch "$here/tiered"; healthy
  kontiki topics create orders --partitions 3 --config remote.storage.enable=true --config local.retention.ms=1000
  kontiki topics create prices --partitions 1 --config remote.storage.enable=true --config local.retention.ms=1000
  write orders; uploaded orders
  kontiki topics empty orders --partition 2 --before 5 --yes
  grep -Ev '"partition":2,"offset":[0-4],' ledger >kept; mv kept ledger
  node "$here/../bf571eaa4/made-by.mjs" "$build"; write orders prices; uploaded orders; uploaded prices
  kontiki topics alter prices --remove-config local.retention.ms
  write prices
  kontiki groups reset billing --topic orders --to 7 --yes
  end -TERM; pack "data bucket" tiered/tiered
  record --only=tiered "$here/tiered"; acknowledged "$here/tiered"
}

[ $# -gt 0 ] || set -- cluster standby takeover missing tiered
for part; do mkdir "$work/$part"; cd "$work/$part"; "$part"; done
