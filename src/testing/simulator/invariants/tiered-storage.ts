/** Invariants of tiered storage: the bucket has every record that has left the disks, and eventually nothing else. */
import { generationOf, type SegmentEntry } from "../../../broker/tier/object-formats.js";
import { clusterKeyOf, EMPTY_ROW, pendingFrom, rowOf } from "../../../controller/metadata/tier-table.js";
import { count } from "../map-helpers.js";
import { hasFileDamage } from "../plan/random-file-damage.js";
import { explainsLack } from "../probes/damaged-replicas.js";
import type { StoredPartition } from "../probes/tier-probe.js";
import { FOREIGN_CLAIM } from "../run-types.js";
import { checkAfterEvent, type Invariant } from "./invariant.js";

/** Even after an unclean election, the bucket has no gaps, and the new leader's log must agree with it. */
export const tierReadable: Invariant = {
  name: "tier-readable",
  source: "KIP-405",
  says: "Every retained offset is on the replicas' disks or in the bucket. The bucket has exactly the committed batches and their leader epochs, and no key is overwritten with other content.",
  only: "raft",
  watch(run, { tiers, brokers, metadata, injected, logs }, violate) {
    // A corrupt epoch checkpoint cannot be rebuilt from the local log.
    const hasFlips = run.plan.faults.some(({ kind }) => kind === "bit-flip") || hasFileDamage(run.plan);
    tiers.onUnreadable.on((problem) => violate(`a row is committed, but ${problem}`));
    tiers.onOverwritten.on((key) => violate(`${key} is overwritten with other content`));
    tiers.onRemoved.on(({ key, machine }) => {
      if (tiers.isReferenced(key)) violate(`${machine} removes ${key}, which the committed row references`);
    });
    brokers.onMark.on(({ node, replica, row: { localStart, role, epoch, end }, before }) => {
      const { facts } = replica;
      if (localStart === undefined || run.isCorrupt(node)) return;
      if (localStart > Math.max(before?.localStart ?? Infinity, facts.start, facts.tierEnd))
        violate(`node ${node} has deleted ${facts.name} up to ${localStart}, but its tier ends at ${facts.tierEnd}`);
      const last = role === "leader" ? tiers.of(facts)?.batches.at(-1) : undefined;
      const current = metadata.image.topicById(facts.topicId)?.partition(facts.partition)?.leaderEpoch;
      if (last === undefined || epoch !== current || last.lastOffset < localStart) return;
      if (last.lastOffset < injected.deletedUnsavedBelow(node, { topicId: facts.topicId, index: facts.partition }))
        return;
      // Without their checkpoint, segments that were deleted after their upload count as missing until the repair.
      if (last.lastOffset < logs.damaged.lostStart(node, facts.topicId, facts.partition)) return;
      if (explainsLack(replica.damage, { base: last.baseOffset, last: last.lastOffset })) return;
      if (replica.batchAt(last.baseOffset)?.crc !== last.crc)
        violate(`node ${node} leads ${facts.name} up to ${end}, but lacks the bucket's batch at ${last.baseOffset}`);
    });
    return checkAfterEvent(tiers.onCommitted, (stored) => {
      const problem = mismatchIn(stored) ?? (hasFlips ? null : lostEpochIn(stored));
      if (problem !== null) violate(`generation ${stored.row.generation} of ${stored.facts.name} ${problem}`);
    });
  },
};

function mismatchIn({ facts, row, batches }: StoredPartition): string | null {
  let next = 0;
  for (const { baseOffset: base, lastOffset, leaderEpoch, crc } of batches) {
    if (base < next || base > Math.max(next, facts.start)) return `has offset ${base} after ${next - 1}`;
    next = lastOffset + 1;
    // The probes cannot read a corrupt leader's log beyond the corruption, so they may not know a committed batch.
    const fact = facts.committed[facts.committedFrom(base)];
    if (fact !== undefined && fact.base < next && (fact.crc !== crc || fact.epoch !== leaderEpoch))
      return `has a batch of epoch ${leaderEpoch} at ${base}, which is not the committed one of epoch ${fact.epoch}`;
  }
  return next > row.end || row.end > Math.max(next, facts.start) ? `ends at ${row.end}, its batches at ${next}` : null;
}

/** The uploaded epochs are the leader's, with which it validates the positions of followers and consumers. */
function lostEpochIn({ facts, batches, epochs }: StoredPartition): string | null {
  const lost = batches.find(
    ({ baseOffset, leaderEpoch }) => baseOffset >= facts.start && epochs.epochAt(baseOffset) !== leaderEpoch,
  );
  return lost === undefined ? null : `lacks leader epoch ${lost.leaderEpoch} of offset ${lost.baseOffset}`;
}

/** The cleaner deletes what a generation does not reference, which is safe only if no earlier one can follow it. */
export const tierFenced: Invariant = {
  name: "tier-fenced",
  source: "KIP-405",
  says: "A manifest is committed only in the leader epoch in which it was written, unless a leader adopts it because its log starts after the tier, or because it replaces lost objects with records below the leader's local log. It has a higher generation than the manifest that it replaces. The start and the end of a tier never decrease.",
  only: "raft",
  watch({ cluster }, { tiers, metadata, damagedObjects }, violate) {
    const committed = new Map<string, StoredPartition>();
    tiers.onCommitted.on((stored) => {
      const { facts, path, row, segments } = stored;
      const before = committed.get(path);
      const old = before?.row ?? EMPTY_ROW;
      committed.set(path, stored);
      const what = `generation ${row.generation} of ${facts.name}`;
      if (row.start < old.start || row.end < old.end)
        violate(`${what} has the offsets [${row.start}, ${row.end}) after [${old.start}, ${old.end})`);
      if (row.manifest === old.manifest) return;
      if (row.generation <= old.generation) violate(`${what} replaces generation ${old.generation}`);
      const { leader, leaderEpoch: epoch } = metadata.image.topicById(facts.topicId)?.partition(facts.partition) ?? {};
      const replicas = leader == null ? undefined : cluster.node(leader).current?.broker?.services.replicas;
      const localStart = replicas?.replica(facts.topicId, facts.partition)?.log.start ?? 0;
      if (row.leaderEpoch === epoch || localStart > pendingFrom(old)) return;
      const replacesDeleted = ({ id, base }: SegmentEntry) =>
        generationOf(id) > old.generation && Math.max(base, old.start) < localStart;
      if (before === undefined || !damagedObjects.hasDamagedAny(before) || !segments.some(replacesDeleted))
        violate(`${what}, of leader epoch ${row.leaderEpoch}, is committed in ${epoch}`);
    });
  },
};

/** The maximum time from a failed check until the deletion, which may wait for the checks of other partitions. */
const OUTAGE_MS = 10_000;
/** The maximum time from a broker's look at its free space until it has deleted segments. */
const PRESSURE_MS = 10_000;
/** Allows for the backoff, and for the leader's periodic check. */
const REUPLOAD_MS = 60_000;

export const lastCopyKept: Invariant = {
  name: "last-copy-kept",
  source: "Kontiki's check before local deletion",
  says: "No replica deletes a local segment whose objects were missing or truncated before its check could begin, except under disk pressure while the bucket is unreachable. Eventually the leader uploads the records of missing objects again.",
  only: "raft",
  watch(run, { brokers, damagedObjects, diskSpace }, violate) {
    const { sim, cluster } = run;
    brokers.onMark.on(({ node, replica, row: { localStart = 0 }, before }) => {
      const { facts } = replica;
      const from = Math.max(before?.localStart ?? Infinity, facts.start);
      // A log that skips past its own end, or that diverges, is replaced because the leader lacks these segments.
      if (localStart <= from || localStart > (before?.end ?? 0) || facts.diverged.has(node)) return;
      const needed = damagedObjects.all.find((one) => one.facts === facts && one.base < localStart && one.next > from);
      if (needed === undefined) return;
      const isOutage =
        sim.nowMs - (sim.bucket.disturbedMs.get(cluster.node(node).machine.name) ?? -Infinity) < OUTAGE_MS;
      const isPressed = diskSpace.of(node).some(({ nearMs }) => sim.nowMs - nearMs < PRESSURE_MS);
      if (isOutage && isPressed) return run.excuse?.("unchecked-deletion", facts.key);
      violate(`node ${node} deletes its local log of ${facts.name} up to ${localStart}, but ${needed.key} is damaged`);
    });
    // A truncated object may go unnoticed until its segment is due, and the leader serves the records until then.
    const lacks = () => {
      const lost = damagedObjects.all.find(({ key }) => !sim.bucket.objects.has(key));
      return lost === undefined ? null : `the committed row still references ${lost.key}, which is missing`;
    };
    return { eventually: { rule: "last-copy-kept", withinMs: REUPLOAD_MS, lacks } };
  },
};

/** Tolerance for the fastest clock of a random plan. */
const DRIFT = 1.091;

/** Brokers with older metadata, and reads in progress, still use the objects of an earlier row. */
export const deletionDelayed: Invariant = {
  name: "deletion-delayed",
  source: "`kontiki.remote.log.delete.delay.ms`",
  says: "An object stays in the bucket for `kontiki.remote.log.delete.delay.ms` after the last committed row that referenced it was replaced.",
  only: "raft",
  watch({ sim, cluster }, { tiers, metadata }, violate) {
    const delayMs = cluster.node(1).config.settings.number("kontiki.remote.log.delete.delay.ms");
    const releasedMs = new Map<string, number>();
    /** The rows that were committed at the last check, or have been since. */
    const rows = new Set<StoredPartition>();
    let table = metadata.image.tiers;
    tiers.onCommitted.on((stored) => void rows.add(stored));
    tiers.onRemoved.on(({ key, machine }) => {
      const afterMs = sim.nowMs - (releasedMs.get(key) ?? -Infinity);
      if (afterMs * DRIFT < delayMs)
        violate(`${machine} removes ${key} ${Math.round(afterMs)} ms after its last reference, not ${delayMs} ms`);
    });
    return {
      onEvent() {
        if (metadata.image.tiers === table) return;
        table = metadata.image.tiers;
        for (const stored of rows) {
          const current = tiers.of(stored.facts);
          if (current === stored) continue;
          rows.delete(stored);
          for (const key of stored.keys) if (current?.keys.has(key) !== true) releasedMs.set(key, sim.nowMs);
        }
      },
    };
  },
};

/** The first round may have listed the claims too early, and the third shows that the second has ended. */
const UNPROVEN_ROUNDS = 3;

export const claimsRespected: Invariant = {
  name: "claims-respected",
  source: "Kontiki's claims on the bucket",
  says: "A broker stops removing objects within three rounds if the bucket has another cluster's claim, or rejects the broker's own. It never removes another cluster's claim on its own.",
  only: "raft",
  watch({ sim }, { tiers }, violate) {
    /** By machine: the claims that it has sent since one was stored without a foreign claim next to it. */
    const unproven = new Map<string, number>();
    const isClaim = (key: string) => key.includes("/claims/");
    tiers.onStored.on(({ machine, key }) => {
      if (isClaim(key) && ![...sim.bucket.objects.keys()].some((one) => one.includes(FOREIGN_CLAIM)))
        unproven.delete(machine);
    });
    tiers.onRequest.on(({ machine, op, key }) => {
      const rounds = unproven.get(machine) ?? 0;
      if (op === "put" && isClaim(key)) count(unproven, machine);
      else if (key.includes(FOREIGN_CLAIM)) violate(`${machine} removes ${key}, which is another cluster's claim`);
      else if (op === "remove" && !isClaim(key) && rounds >= UNPROVEN_ROUNDS)
        violate(`${machine} removes ${key}, but its last ${rounds} claims were rejected or contested`);
    });
  },
};

/** The cleaner runs three rounds per delay, and sweeps unchanged partitions after 96 delays. */
const ROUNDS_MAX = 3 * (96 + 16);
/** Allows for a round's own commit and requests. */
const ROUND_MS = 500;
const CLAIMS_MAX = 2;

export const noOrphans: Invariant = {
  name: "no-orphans",
  source: "KIP-405; KAFKA-16511",
  says: "After all faults have ended, every object that no committed row references is removed from the bucket, and the tombstones of deleted tiers are forgotten.",
  only: "raft",
  watch({ sim, cluster }, { tiers, metadata }) {
    const delayMs = cluster.node(1).config.settings.number("kontiki.remote.log.delete.delay.ms");
    const lacks = () => {
      const unreferenced = [...sim.bucket.objects.keys()].filter(
        (key) => !tiers.isReferenced(key) && !tiers.spareKeys.has(key),
      );
      const orphan = unreferenced.find((key) => !key.includes("/claims/"));
      if (orphan !== undefined) return `${orphan} is still in the bucket`;
      if (unreferenced.length > CLAIMS_MAX) return `the bucket has ${unreferenced.length} claims`;
      const [tombstone] = metadata.image.tiers.tombstones.entries();
      return tombstone === undefined ? null : `the metadata still has a tombstone for ${tombstone[0]}`;
    };
    return { eventually: { rule: "no-orphans", withinMs: ROUNDS_MAX * (delayMs / 3 + ROUND_MS), lacks } };
  },
};

export const restoreIsolated: Invariant = {
  name: "restore-isolated",
  source: "`kontiki tier restore`",
  says: "A cluster that has restored a topic, and has not claimed it, never writes or removes an object of the source cluster. The source never removes one of the restored cluster's.",
  only: "raft",
  watch(run, { tiers, metadata }, violate) {
    tiers.onSpareRequest.on(({ machine, op, key }) => {
      if (key.startsWith(`${clusterKeyOf(metadata.image.clusterId)}/`)) violate(`${machine} asks to ${op} ${key}`);
      else if (key.endsWith(".log")) run.cover(`restored cluster ${op === "put" ? "uploaded" : "removed"} a segment`);
    });
    tiers.onRemoved.on(({ machine, key }) => {
      if (tiers.spareKeys.has(key)) violate(`${machine} removes ${key}, which a restored cluster has written`);
    });
  },
};

export const restoreComplete: Invariant = {
  name: "restore-complete",
  source: "`kontiki tier restore`",
  says: "A restore that reports success reaches at least as far as the uploads that the source had committed when it started, unless one of their manifests was removed by a fault.",
  only: "raft",
  watch(run, { damagedObjects }, violate) {
    run.onRestored?.on(({ source, partitions }) => {
      for (const [key] of source.rows.entries()) {
        const row = rowOf(source, Number(key));
        const end = partitions.find(({ partition }) => partition === Number(key))?.end ?? 0;
        if (end < row.end && row.start < row.end && !damagedObjects.hasLostManifest(`${source.prefix}/${key}/`))
          violate(`${source.prefix}/${key} is restored up to ${end}, but was uploaded up to ${row.end}`);
      }
    });
  },
};
