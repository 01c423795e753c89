/** Invariants of idempotent producers. */
import { crc32c } from "../../../platform/base/crc32c.js";
import { readBatchHeader } from "../../../protocol/records/batch.js";
import { decodeVersioned, prefixOf } from "../../../protocol/wire/internal/version-prefix.js";
import { ProducerSnapshot } from "../../../protocol/wire/internal/producer-snapshot.js";
import type { FileContent } from "../../sim-host/file-content.js";
import type { LogReplica } from "../probes/replica-segments-probe.js";
import type { BatchFact } from "../probes/partition-batches.js";
import { ProducerExpiry } from "../probes/producer-expiry.js";
import type { Invariant } from "./invariant.js";

const WRAP = 2 ** 31;

/**
 * A new epoch starts at sequence 0. A leader without state of the producer accepts any sequence, as in Kafka: the
 * state has expired, or retention had deleted the producer's last batch before the replica was reset to its leader's
 * log start offset.
 */
export const sequencesContiguous: Invariant = {
  name: "sequences-contiguous",
  source: "KIP-98; KIP-360",
  says: "The committed batches of an idempotent producer have consecutive sequence numbers, and its epoch never decreases.",
  watch(run, { logs }, violate) {
    const newest = new Map<string, BatchFact>();
    const expiry = new ProducerExpiry(run, logs);
    logs.onCommitted.on(({ partition, fact }) => {
      if (fact.producerId < 0 || fact.control || fact.sequence < 0) return;
      const key = `${partition.topicId}/${partition.partition}/${fact.producerId}`;
      const before = newest.get(key);
      newest.set(key, fact);
      // An unclean election may have removed the previous batch.
      if (before === undefined || before.base >= fact.base || !partition.isCommitted(before)) return;
      const report = (text: string) => {
        const isDeleted = before.last < partition.start;
        if (isDeleted || expiry.mayHaveExpiredBefore(before, fact)) return;
        if (!expiry.mayHaveInheritedExpiry(logs.replicaOf(fact.node, partition), before))
          violate(`producer ${fact.producerId} on ${partition.name}, offset ${fact.base}: ${text}`);
      };
      if (fact.producerEpoch < before.producerEpoch)
        return report(`epoch ${fact.producerEpoch} after ${before.producerEpoch}`);
      const next =
        fact.producerEpoch > before.producerEpoch ? 0 : (before.sequence + (before.last - before.base) + 1) % WRAP;
      if (fact.sequence !== next)
        report(
          `sequence ${fact.sequence} of epoch ${fact.producerEpoch}, expected ${next}; offset ${before.base} before it has ${before.sequence}`,
        );
    });
  },
};

const HEAD_BYTES = 10;
const VERSION = 1;
/** Snapshots are checked at every third scan, since the files are rarely written. */
const EVERY = 3;
/** A producer has at most this many batches in flight. */
const RETRIABLE_BATCHES = 5;

/** Compaction may keep an empty batch without its producer id. */
const hasNoProducer = (batch: Buffer | null) => batch !== null && readBatchHeader(batch).producerId === -1n;

/** Expired producers are removed from the snapshot. */
export const producerState: Invariant = {
  name: "producer-state",
  source: "KIP-98",
  says: "A broker's snapshot of producer state matches its log.",
  watch(run, { logs }, violate) {
    const checked = new WeakSet<FileContent>();
    const expiry = new ProducerExpiry(run, logs);
    const check = (replica: LogReplica, offset: number, file: FileContent, path: string) => {
      const bytes = file.peek();
      if (bytes.length < HEAD_BYTES || bytes.readUInt32BE(2) !== crc32c(bytes.subarray(6)) || offset > replica.end)
        return; // the snapshot is incomplete or obsolete
      checked.add(file);
      // The checksum does not cover the version, so a bit may have flipped there. The node also ignores such a file.
      if (prefixOf(bytes) !== VERSION) return;
      const { facts, start } = replica;
      const isInTier = facts.start === 0 && start <= Math.min(offset, facts.tierEnd) && !facts.hasLost;
      if (start > 0 && !isInTier) return; // the snapshot may include producers whose batches were deleted
      const { producerEntries } = decodeVersioned(ProducerSnapshot, bytes, "refuse");
      const kept = new Map(
        producerEntries.map(({ producerId, epoch, lastSequence: last }) => [Number(producerId), { epoch, last }]),
      );
      const made = new Map<
        number,
        { readonly epoch: number; readonly last: number; readonly fact: BatchFact; readonly data: BatchFact | null }
      >();
      /** Producers whose last batch was emptied by compaction, either before or after the snapshot was taken. */
      const inDoubt = new Set<number>();
      let next = 0;
      for (const fact of [...facts.committed.slice(0, facts.committedFrom(start)), ...replica.from(0, offset)]) {
        if (fact.base !== next) return; // a power loss has left a gap, and the node has not recovered yet
        next = fact.last + 1;
        if (fact.producerId < 0) continue;
        const isEmptied = replica.facts.compacted && hasNoProducer(replica.bytesOf(fact));
        if (isEmptied) {
          inDoubt.add(fact.producerId);
          continue;
        }
        if (!fact.control) inDoubt.delete(fact.producerId);
        const epoch = fact.producerEpoch;
        const before = made.get(fact.producerId);
        // A transaction marker has no sequence. If it raises the epoch, sequences of the previous one no longer
        // matter.
        const previous = fact.control && before?.epoch === epoch ? before.last : -1;
        const last = fact.sequence < 0 ? previous : (fact.sequence + fact.last - fact.base) % 2 ** 31;
        made.set(fact.producerId, { epoch, last, fact, data: fact.control ? (before?.data ?? null) : fact });
      }
      if (next !== offset) return;
      const mayLack = (last: BatchFact) =>
        expiry.mayHaveExpired(replica.node, last) || expiry.mayHaveInheritedExpiry(replica, last);
      // A snapshot that is rebuilt from the current state, because it or the batches before it were damaged, may have
      // the epoch of a later marker. The coordinator has decided on that epoch, so it fences nothing wrongly.
      const hasLaterEpoch = (id: number, epoch: number) =>
        (logs.damaged.lostSnapshots.has(facts.name) || logs.damaged.wasDestroyed(replica.node, facts, 0, offset)) &&
        epoch > (made.get(id)?.epoch ?? -1) &&
        [...replica.from(offset, Infinity)].some(
          (one) => one.control && one.producerId === id && one.producerEpoch === epoch,
        );
      for (const [id, has] of kept) {
        if (inDoubt.has(id) || (has.last === -1 && hasLaterEpoch(id, has.epoch))) continue;
        const of = made.get(id);
        // The producer had expired, and is known again only from the marker of its transaction.
        if (has.last === -1 && of?.epoch === has.epoch && of.data !== null && mayLack(of.data)) continue;
        if (of === undefined || of.epoch !== has.epoch || of.last !== has.last) {
          return violate(
            `node ${replica.node} has epoch ${has.epoch} and sequence ${has.last} of producer ${id} in ${path}, but its log has ${of === undefined ? "no such producer" : `epoch ${of.epoch} and sequence ${of.last}`}`,
          );
        }
      }
      // A damaged snapshot is rebuilt from the local batches, or else from the current state, which lacks the earlier
      // batches of a producer that has written since.
      // So is the snapshot that replaces deleted, corrupt batches.
      const isLost = logs.damaged.lostSnapshots.has(facts.name);
      const isDerived = isLost || logs.damaged.wasDestroyed(replica.node, facts, 0, Math.min(offset, facts.start));
      // Another replica's current state may replace corrupt batches that are deleted or tiered. It lacks a producer
      // only if the batches that this replica has yet to fetch rule out a retry.
      const isSupplied = logs.damaged.wasDestroyed(replica.node, facts, 0, Math.min(offset, start));
      const isSuperseded = ({ producerId, producerEpoch }: BatchFact) => {
        const later = facts.committed.slice(facts.committedFrom(offset)).filter((one) => one.producerId === producerId);
        return later.length >= RETRIABLE_BATCHES || later.some((one) => one.producerEpoch > producerEpoch);
      };
      const isRebuilt = (fact: BatchFact) =>
        (isLost && fact.last < start) ||
        (isDerived && [...replica.from(offset, Infinity)].some((one) => one.producerId === fact.producerId)) ||
        (isSupplied && isSuperseded(fact));
      const missing = [...made].find(([id, { fact }]) => !kept.has(id) && !mayLack(fact) && !isRebuilt(fact));
      if (missing !== undefined)
        violate(`node ${replica.node} has no state of producer ${missing[0]} in ${path}, but its log has one`);
    };
    let scans = 0;
    const poll = () => {
      for (const node of run.cluster.nodes) {
        if (run.isCorrupt(node.id)) continue;
        for (const replica of logs.replicasOf(node.id)) {
          const directory = node.machine.disk.tree.find(replica.directory);
          if (directory?.kind !== "directory") continue;
          for (const [name, file] of directory.entries) {
            const named = name.endsWith(".snapshot") ? /^(\d{20})\.snapshot$/.exec(name) : null;
            if (named !== null && file.kind === "file" && !checked.has(file))
              check(replica, Number(named[1]), file, `${replica.directory}/${name}`);
          }
        }
      }
    };
    return {
      scan() {
        if (scans++ % EVERY === 0) poll();
      },
      atEnd: poll,
    };
  },
};
