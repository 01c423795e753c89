#!/usr/bin/env bash
# Writes, with the build in the current directory, what every later build must open: the parts of bf571eaa4/made-by.sh,
# which lists the requirements, and two more. `takeover` ran with Apache Kafka 4.4.0.
#   made-by.sh [cluster] [standby] [takeover] [missing] [tiered] [inherited] [unchecked]

eventually() { for _ in $(seq 180); do eval "$1" && return; sleep 0.5; done; echo "timed out: $1"; false; }

# One node at feature level 8. It has restored `orders` from the bucket of `tiered`, and uploaded more under its own prefix.
inherited() {
  tar -xzf "$here/tiered/tiered.tar.gz" bucket
  launch "$here/inherited"; healthy
  kontiki tier restore orders
  kontiki topics alter orders --config local.retention.ms=1000
  write orders; eventually '[ -z "$(find data/node-1/orders-* -name "*.log" -size +0)" ]'
  kontiki groups reset billing --topic orders --to 7 --yes
  end -TERM; pack "data bucket" inherited/inherited
  record --only=inherited "$here/inherited"; acknowledged "$here/inherited"
}

# Three nodes after a power loss. Nodes 1 and 2 ran again and were shut down cleanly, so only the metadata says that their
# replicas are unchecked. These topics have no leader, and their other replica, on node 3, is intact:
#   intact   node 1 has all records
#   alone    the same, and node 1 was the only in-sync replica, with min.insync.replicas=1
#   short    node 1 lacks the last acknowledged batch, and cannot tell
#   torn     node 2 discarded the last acknowledged batch as a torn write
#   lost     node 2 lacks batches before its recovery point, and has reported that
#   lax      node 2 has reported a possible loss, because of kontiki.acks.durable=false
# The cluster has also compacted `prices`, repaired a replica of `orders`, and completed a scrub.
unchecked() {
  local first=00000000000000000000.log
  three() { for id; do KAFKA_NODE_ID=$id KAFKA_LOG_DIRS=data/node-$id launch "$here/unchecked"; done; }
  send() { kcat -P -b 127.0.0.1:20092 -X enable.idempotence=true -t "$1"; }
  three 1 2 3; healthy
  node "$here/made-by.mjs" "$build"
  write orders prices; node "$here/../bf571eaa4/made-by.mjs" "$build"; write orders prices; write prices
  kontiki groups reset billing --topic orders --to 7 --yes
  for topic in intact alone short torn lost lax; do seq 5 | send $topic; done
  eventually '[ -f data/node-1/prices-0/compacted ]'
  printf X | dd of="data/node-2/orders-0/$first" bs=1 seek=100 conv=notrunc status=none
  eventually 'grep -q corruption-repaired log-1'
  end -TERM; [ -f data/node-2/kontiki-scrub ]
  three 1 2 3; healthy

  # The crash comes before the next checkpoint.
  mkdir checkpoints; cp --parents data/node-[12]/{recovery-point,replication}-offset-checkpoint checkpoints
  local size; size=$(stat -c %s "data/node-1/short-0/$first")
  for topic in short torn; do echo 6 | send $topic; done
  kill -KILL "${nodes[2]}"; eventually 'kcat -L -b 127.0.0.1:20092 -t alone | grep -q "isrs: 1$"'
  echo 6 | send alone
  end -KILL; cp -r checkpoints/data .
  for id in 1 2 3; do printf 00000000-0000-4000-8000-000000000000 >"data/node-$id/boot-id"; done
  truncate -s "$size" "data/node-1/short-0/$first"; truncate -s -3 "data/node-2/torn-0/$first"; truncate -s 0 "data/node-2/lost-0/$first"

  # The shutdown must come within 10 s, after which this build elects some of them without a comparison.
  rm log-*; three 1 2; eventually 'grep -q node-ready log-0 && grep -q node-ready log-1'
  kcat -L -J -b 127.0.0.1:20092 >metadata
  end -TERM; if grep elected-unchecked log-*; then false; fi
  [ "$(node -p 'JSON.parse(fs.readFileSync(0)).topics.filter((one) => one.partitions[0].leader < 0).map((one) => one.topic).sort().join(" ")' <metadata)" = "alone intact lax lost short torn" ]
  pack data unchecked/unchecked
  record --only=unchecked "$here/unchecked"; acknowledged "$here/unchecked"
  for count in intact:5 alone:6 short:6 torn:6 lost:5 lax:5; do
    [ "$(zcat "$here/unchecked/expected/${count%:*}.ndjson.gz" | wc -l)" = "${count#*:}" ]
  done
}

[ $# -gt 0 ] || set -- cluster standby takeover missing tiered inherited unchecked
. "$(dirname "$0")/../bf571eaa4/made-by.sh"
