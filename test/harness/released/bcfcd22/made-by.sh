#!/usr/bin/env bash
# Writes with the build in the current folder what every later build must open: a cluster as a power loss has left it, and once it was stopped well after that;
# two backups in one folder; and what `export` prints. It needs root, XFS with its tools, kcat, and the ports from 20092 to 20140.
set -eu
here=$(cd "$(dirname "$0")" && pwd); build=$PWD; work=$(mktemp -d); nodes=()
trap 'kill -9 "${nodes[@]}" 2>/dev/null || true; wait; umount "$work/data" 2>/dev/null || true; rm -rf "$work"' EXIT
export KONTIKI_BOOTSTRAP=127.0.0.1:20092
kontiki() { node "$build/dist/main.js" "$@"; }
write() { node "$here/made-by.mjs" "$build" "$@"; }
start() {
  for id in 1 2 3; do
    KAFKA_NODE_ID=$id KAFKA_LOG_DIRS=data/node-$id,data/node-$id-b node "$build/dist/main.js" node --config "$here/nodes.properties" >>"log-$id" 2>&1 & nodes+=($!)
  done
  for _ in $(seq 100); do kontiki status >/dev/null 2>&1 && return; sleep 0.5; done
  kontiki status || tail -qn 3 log*; exit 1
}
end() { kill "$1" "${nodes[@]}" 2>/dev/null || true; wait "${nodes[@]}" 2>/dev/null || true; nodes=(); }
pack() { tar --sort=name --owner=0 --group=0 --numeric-owner --exclude=.lock --exclude=.ballast -c "$1" | gzip -9 >"$here/$2.tar.gz"; } # a ballast is a megabyte of noise, and is made anew

cd "$work"; mkdir data
truncate -s 4G disk; mkfs.xfs -q disk; mount -o loop disk data
start
kontiki apply -f "$here/cluster.yaml"
write orders; kontiki backup --to backups --topic orders
write orders prices queue streams
kontiki groups reset billing --topic orders --to 7 --yes
printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=SCRAM-SHA-512 \
  'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="shop" password="shop-secret";' >login
kontiki backup --to backups --bootstrap 127.0.0.1:20122 --command-config login; pack backups backups
kontiki export >"$here/exported.yaml"

write power-loss; end -KILL
umount data; mount -o loop disk data
write only-in-journals
pack data killed
start; end -TERM; pack data clean

cd "$build"; unset KONTIKI_BOOTSTRAP
"$here/../check-data" --record "$here"
node "$here/../c5d42e7/acknowledged.cjs" "$work/ledger" "$here/expected"
