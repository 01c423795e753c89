/**
 * Bounds the start of every log. All other checks accept that the records below a log start offset are gone, so each
 * batch that a start passes needs a reason here. A batch is checked once, on the first replica that deletes it, and
 * other replicas may then adopt that start.
 */
import { ERA_MS, type MachineClock } from "../../sim-host/clock.js";
import { SHARE_STATE_TOPIC } from "../oracle/share-history.js";
import type { Probes } from "../probes/probe-observer.js";
import type { BatchFact, PartitionBatches } from "../probes/partition-batches.js";
import { type Limits, RetentionLimits } from "../probes/retention-limits.js";
import type { Run } from "../run-types.js";
import { earliestPassedMs, highestReadingMs } from "../wall-clock-expiry.js";
import type { Invariant } from "./invariant.js";

/** The maximum time from a broker's look at its free space until it chooses the segments to delete. */
const DECIDED_MS = 5_000;
/** Correct clocks of simulated machines differ by less than this. */
const SKEW_MS = 1_000;

export const retention: Invariant = {
  name: "retention",
  source: "Kafka's `retention.ms` and `retention.bytes`; KIP-107; KIP-405",
  says: "A batch is deleted, from a disk or from the bucket, only if it is older than `retention.ms` by some broker's clock, if at least `retention.bytes` follow it, or because of DeleteRecords, disk pressure or the end of tiering. The leader of a tiered topic keeps its local segments for `local.retention.ms` and `local.retention.bytes`.",
  watch(run, probes, violate) {
    const { brokers, tiers, clients, metadata, logs } = probes;
    const limits = new RetentionLimits(run, metadata);
    const reasons = new Reasons(run, probes, limits);
    /** Partition → the offset below which deletion needs no further check. */
    const deletable = new Map<PartitionBatches, number>();
    const allow = (facts: PartitionBatches, start: number) =>
      void deletable.set(facts, Math.max(start, deletable.get(facts) ?? 0));

    function check(who: string, facts: PartitionBatches, start: number): void {
      const from = deletable.get(facts) ?? 0;
      // A share coordinator deletes the records that its snapshots replace.
      if (start <= from || facts.topic === SHARE_STATE_TOPIC) return;
      const kept = reasons.lastToKeep(facts, from, start, "total");
      if (kept !== null) return violate(`${who} deletes ${facts.name} up to ${start}, but ${kept}`);
      allow(facts, Math.min(start, facts.committedEnd));
    }

    clients.onDeleteAsked.on(({ topic, partition, start }) => {
      const id = metadata.image.topic(topic)?.id;
      const facts = id === undefined ? null : logs.partition(id, topic, partition);
      if (facts !== null) allow(facts, Math.min(start, facts.writtenEnd));
    });
    metadata.onRecord.on(({ record }) => {
      if (record.kind !== "tier-changed" || record.change.op !== "disable") return;
      for (const facts of logs.partitions.values())
        if (facts.topicId === record.change.topicId) allow(facts, facts.tierEnd);
    });
    tiers.onCommitted.on(({ facts, row }) => check(`generation ${row.generation} of the tier`, facts, row.start));
    brokers.onMark.on(({ node, replica: { facts }, row, before }) => {
      if (metadata.image.topicById(facts.topicId) === null) return; // the topic was deleted, and its settings too
      const isLeader = row.role === "leader";
      // This start belongs to a log that an unclean election has replaced, or is the start of the elected log.
      if (facts.diverged.has(node))
        return isLeader && row.epoch >= facts.rolledBackEpoch ? allow(facts, row.start) : undefined;
      // A corrupt replica may lack its oldest records, but must not make that the start of the partition.
      if (!isLeader && run.isCorrupt(node)) return;
      check(`node ${node}`, facts, row.start);
      // A follower may also skip to the end of the tier.
      if (!isLeader || before?.epoch !== row.epoch || before.role !== "leader" || run.isCorrupt(node)) return;
      const [from, to] = [Math.max(before.localStart ?? Infinity, facts.start), row.localStart ?? 0];
      // The bucket replaces damaged records, and the local log then starts after them.
      if (from >= to || logs.damaged.wasDestroyed(node, facts, from, to)) return;
      const kept = reasons.lastToKeep(facts, from, to, "local");
      if (kept !== null) violate(`node ${node} deletes its local log of ${facts.name} up to ${to}, but ${kept}`);
    });
    // Other invariants ignore the batches below a saved start, which a broker would show only after a restart.
    const checkSavedStarts = () => {
      for (const { id } of run.cluster.nodes)
        for (const { facts, deletedEnd } of run.isCorrupt(id) ? [] : logs.replicasOf(id)) {
          const isCurrent = metadata.image.topicById(facts.topicId) !== null && !facts.diverged.has(id);
          if (isCurrent && deletedEnd > facts.tierEnd) check(`the saved start of node ${id}`, facts, deletedEnd);
        }
    };
    return {
      scan() {
        limits.scan();
        checkSavedStarts();
      },
    };
  },
};

/** The reasons for which a broker may delete a batch on its own. */
class Reasons {
  readonly #writtenMs = new Map<BatchFact, number>();
  readonly #clocks: readonly MachineClock[];

  constructor(
    private readonly run: Run,
    private readonly probes: Pick<Probes, "logs" | "diskSpace">,
    private readonly limits: RetentionLimits,
  ) {
    this.#clocks = run.cluster.nodes.map(({ machine }) => machine.clock);
    probes.logs.onFirstWritten.on(({ fact }) => void this.#writtenMs.set(fact, run.sim.nowMs));
  }

  /** Describes the last committed batch from `from` to below `end` that may not be deleted; null if there is none. */
  lastToKeep(facts: PartitionBatches, from: number, end: number, tier: "total" | "local"): string | null {
    const all = this.limits.of(facts.topic);
    const batches = facts.committed.slice(facts.committedFrom(from), facts.committedFrom(end - 1) + 1);
    const last = batches.findLast((batch) => !all.some((limits) => this.#isExpired(facts, batch, limits, tier)));
    // Size and disk pressure also justify the deletion of all earlier batches.
    if (last === undefined) return null;
    if (all.some((limits) => this.#bytesAfter(facts, last, limits.untilMs) >= limits[tier].bytes)) return null;
    if (all.some((limits) => this.#wasUnderPressure(facts, last, limits, tier))) return null;
    const bytes = this.#bytesAfter(facts, last, Infinity);
    const maxBytes = bytes + this.#unwrittenMaxBytes(facts);
    if (all.some((limits) => limits.untilMs === Infinity && maxBytes >= limits[tier].bytes)) return null;
    const ageMs = Math.round(ERA_MS + this.run.sim.nowMs - last.timestampMs);
    const allowed = all.map(({ [tier]: limit }) => `${limit.ms} ms or ${limit.bytes} bytes`).join(", then ");
    return `offset ${last.base} is ${ageMs} ms old, and ${bytes} bytes follow it; the ${tier} retention is ${allowed}`;
  }

  /** Total retention goes by record timestamps, and local retention by append times. */
  #isExpired(facts: PartitionBatches, batch: BatchFact, limits: Limits, tier: "total" | "local"): boolean {
    const { ms } = limits[tier];
    const [sinceMs, untilMs] = [this.#writtenMs.get(batch) ?? 0, Math.min(limits.untilMs, this.run.sim.nowMs)];
    const stampedMs = batch.timestampMs - ERA_MS;
    // A batch may wait for a slow disk before it is written.
    if (tier === "local") return earliestPassedMs(this.#clocks, Math.min(sinceMs, stampedMs), ms) <= untilMs;
    if (highestReadingMs(this.#clocks, sinceMs, untilMs) - stampedMs <= ms) return false;
    if (untilMs + SKEW_MS - stampedMs <= ms) this.run.excuse?.("wrong-clock", facts.key);
    return true;
  }

  /** The deleting replica may have counted batches that were truncated later, so all epochs count. */
  #bytesAfter(facts: PartitionBatches, { last }: BatchFact, untilMs: number): number {
    let bytes = 0;
    for (const batches of facts.byEpoch.values())
      for (const batch of batches.slice(batches.findLastIndex(({ base }) => base <= last) + 1))
        if ((this.#writtenMs.get(batch) ?? 0) <= untilMs) bytes += batch.bytes;
    return bytes;
  }

  /** A leader also counts batches that it has appended, but not yet written. Only their offsets are known. */
  #unwrittenMaxBytes(facts: PartitionBatches): number {
    const offsets = this.run.cluster.nodes.map(({ id, current }) => {
      const rows = current?.broker?.inspectReplicas().partitions ?? [];
      const row = rows.find(({ topic, partition }) => topic === facts.topic && partition === facts.partition);
      return (row?.end ?? 0) - (this.probes.logs.replicaOf(id, facts)?.end ?? Infinity);
    });
    return Math.max(0, ...offsets) * facts.committed.reduce((max, { bytes }) => Math.max(max, bytes), 0);
  }

  /** Uploaded segments leave a full disk regardless of the topic's settings. */
  #wasUnderPressure(facts: PartitionBatches, batch: BatchFact, limits: Limits, tier: "total" | "local"): boolean {
    if (tier === "total" && !limits.deletesUnderPressure) return false;
    const volumes = this.run.cluster.nodes.flatMap(({ id }) => this.probes.diskSpace.of(id));
    const untilMs = Math.min(limits.untilMs, Math.max(...volumes.map(({ nearMs }) => nearMs)) + DECIDED_MS);
    if ((this.#writtenMs.get(batch) ?? 0) > untilMs) return false;
    if (tier === "total") this.run.excuse?.("disk-pressure", facts.key);
    return true;
  }
}
