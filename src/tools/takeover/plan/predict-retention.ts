/**
 * Predicts what the first retention check will delete. Kafka's volume does not record its static settings, so the
 * supplied settings may be incomplete. The logs can reveal that, because Kafka would not have kept segments long past
 * their retention.
 */
import { expiredSegments } from "../../../broker/log/delete/retention.js";
import { retentionOf } from "../../copy/target-topic-settings.js";
import { lostRecords } from "../data-loss-acceptance.js";
import type { LogInventory, PlannedTopic, RetentionReport } from "../types.js";
import type { FindingsBuilder } from "./findings-builder.js";
import type { FoundLog, FoundTopic } from "./match-logs.js";
import type { Compared } from "./effective-settings.js";
import type { PlannedSettings } from "./planned-settings.js";

/** A segment that expired within this time plus one check interval may have expired after Kafka stopped. */
const STOPPED_FOR_MS = 3_600_000;
/** Kafka stops its retention checks a little before it writes its last checkpoint. */
const SHUTDOWN_MS = 60_000;
/** A busy cleaner may take this long to reach a log. */
const CLEANER_BACKLOG_MS = 3_600_000;
const NAMES = ["cleanup.policy", "retention.bytes", "retention.ms"] as const;

interface Rule {
  /** Infinity: no limit. */
  readonly ms: number;
  readonly bytes: number;
}

/** @param planned in the order of `topics` */
export function firstRetention(
  topics: readonly FoundTopic[],
  planned: readonly PlannedTopic[],
  settings: PlannedSettings,
  nowMs: number,
  findings: FindingsBuilder,
): RetentionReport {
  const report = { expired: new Tally(), overdue: new Tally(), beyondKafka: new Tally() };
  for (const [index, topic] of topics.entries()) {
    const logs = [...topic.logs.values()].flat();
    const mayLead = (log: FoundLog) => planned[index]?.partitions[log.partition]?.isr.includes(log.nodeId) === true;
    for (const on of settings.nodes) {
      const rule = (side: "kafka" | "node") =>
        retentionOf(new Map(NAMES.map((name) => [name, settings.ofTopic(side, on, topic.name, name).value])));
      const [kafka, node] = [rule("kafka"), rule("node")];
      const { isOwn } = settings.ofTopic("kafka", on, topic.name, "retention.ms");
      const isDefault = !isOwn && on.kafka.given("log.retention.ms") === null;
      const intervalMs = Number(on.kafka.value("log.retention.check.interval.ms"));
      const own = logs.filter(({ nodeId }) => nodeId === on.inventory.nodeId);
      for (const log of own) {
        // Kafka no longer served records that only a stale replica still has.
        const leader = mayLead(log) ? log : (topic.logs.get(log.partition)?.find(mayLead) ?? log);
        const start = Math.max(log.start, leader.start);
        const [deleted, dueInKafka] = [expiredEnd(log, node, nowMs), expiredEnd(log, kafka, nowMs)];
        const overdue = overdueEnd(log, node, lastCheckMs(Math.min(nowMs, log.activeMs ?? nowMs), intervalMs), isOwn);
        report.expired.add(log, bytesBetween(log, log.start, deleted));
        report.overdue.add(log, bytesBetween(log, start, overdue));
        report.beyondKafka.add(log, bytesBetween(log, dueInKafka, deleted));
        // An unconfirmed default retention must not delete records, however long ago Kafka stopped.
        const old = expiredEnd(log, { ...node, bytes: Infinity }, nowMs - STOPPED_FOR_MS - intervalMs);
        if (isDefault && mayLead(log) && old > start)
          findings.lose(lostRecords("retention-not-given", log, deleted - start));
        else if (overdue > start || deleted > Math.max(start, dueInKafka))
          findings.lose(lostRecords("retention", log, deleted - start));
      }
      if (logs.every(({ cleanedTo }) => cleanedTo === 0)) checkCompaction(own, settings, on, findings);
    }
  }
  return { expired: report.expired.sum(), overdue: report.overdue.sum(), beyondKafka: report.beyondKafka.sum() };
}

/**
 * If Kafka's default policy had been compaction, its cleaner would have reached segments closed long before shutdown.
 */
function checkCompaction(
  uncleaned: readonly FoundLog[],
  settings: PlannedSettings,
  on: Compared,
  findings: FindingsBuilder,
): void {
  if (on.node.value("log.cleaner.enable") === "false") return;
  for (const log of uncleaned) {
    const policy = settings.ofTopic("node", on, log.topic, "cleanup.policy");
    if (policy.isOwn || !policy.value.includes("compact")) return;
    const lagMs = Number(settings.ofTopic("node", on, log.topic, "min.compaction.lag.ms").value);
    if ((log.segments[1]?.modifiedMs ?? Infinity) < (log.activeMs ?? 0) - lagMs - CLEANER_BACKLOG_MS)
      findings.lose(lostRecords("compaction", log, log.end - log.start));
  }
}

/** A time after which Kafka has completed a retention check. */
export function lastCheckMs(stoppedMs: number, intervalMs: number): number {
  return stoppedMs - SHUTDOWN_MS - 2 * intervalMs;
}

/**
 * Returns the end offset of the segments that a retention check at `checkMs` would have deleted under this rule. They
 * still exist, so Kafka must have used a different rule.
 * @param isStored whether the time limit is in the metadata; if so, old timestamps in a recently written segment are
 *   not evidence
 */
export function overdueEnd(log: LogInventory, rule: Rule, checkMs: number, isStored: boolean): number {
  // For a segment modified after `checkMs`, its size at that time is unknown. Assume one byte, because an empty segment
  // never expires.
  const then = log.segments.map((segment) =>
    (segment.modifiedMs ?? segment.newestMs) < checkMs
      ? segment
      : { ...segment, bytes: 1, newestMs: isStored ? checkMs : segment.newestMs },
  );
  return expiredEnd({ ...log, segments: then }, rule, checkMs);
}

/** The log start offset after a retention check. */
function expiredEnd({ segments, start, end }: LogInventory, { ms, bytes }: Rule, nowMs: number): number {
  const facts = segments.map((segment, i) => ({
    ...segment,
    next: segments[i + 1]?.base ?? end,
    maxTimestampMs: segment.newestMs,
  }));
  const limit = (value: number) => (value === Infinity ? -1 : value);
  const rule = { retentionMs: limit(ms), retentionBytes: limit(bytes), start, nowMs, upTo: end };
  return Math.max(start, facts[expiredSegments(facts, rule).length - 1]?.next ?? start);
}

function bytesBetween({ segments, end }: LogInventory, from: number, to: number): number {
  return segments.reduce((sum, { bytes }, i) => {
    const next = segments[i + 1]?.base ?? end;
    return sum + (next > from && next <= to ? bytes : 0);
  }, 0);
}

/** Counts each partition once, with its largest loss on any replica. */
class Tally {
  readonly #bytes = new Map<string, number>();
  readonly #topics = new Set<string>();

  add({ topic, partition }: FoundLog, bytes: number): void {
    if (bytes <= 0) return;
    const key = `${topic}-${partition}`;
    this.#bytes.set(key, Math.max(bytes, this.#bytes.get(key) ?? 0));
    this.#topics.add(topic);
  }

  sum(): RetentionReport["expired"] {
    return {
      bytes: [...this.#bytes.values()].reduce((sum, bytes) => sum + bytes, 0),
      topics: [...this.#topics].sort(),
    };
  }
}
