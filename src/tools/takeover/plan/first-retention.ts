/**
 * What the first retention check will delete. Nothing on Kafka's volume tells its settings, so the given ones may be
 * incomplete. The logs can show that: Kafka would not have kept segments long past their retention.
 */
import { expiredSegments } from "../../../broker/log/delete/retention.js";
import { durationText } from "../../../platform/format/durations.js";
import { retentionOf } from "../../copy/settings.js";
import type { RetentionReport } from "../types.js";
import type { FindingsBuilder } from "./findings.js";
import type { FoundLog, FoundTopic } from "./found-logs.js";
import type { Compared } from "./in-force.js";
import type { PlannedSettings } from "./plan-settings.js";

/** What has expired within this time, and one of Kafka's checks, may have done so since Kafka stopped. */
const STOPPED_FOR_MS = 3_600_000;
const NAMES: readonly string[] = ["cleanup.policy", "retention.bytes", "retention.ms"];

interface Rule {
  /** Infinity: no limit. */
  readonly ms: number;
  readonly bytes: number;
}

export function firstRetention(
  topics: readonly FoundTopic[],
  settings: PlannedSettings,
  nowMs: number,
  findings: FindingsBuilder,
): RetentionReport {
  const report = { expired: new Tally(), overdue: new Tally(), beyondKafka: new Tally() };
  for (const topic of topics) {
    const logs = [...topic.logs.values()].flat();
    for (const on of settings.nodes) {
      const rule = (side: "kafka" | "node") =>
        retentionOf(new Map(NAMES.map((name) => [name, settings.ofTopic(side, on, topic.name, name).value])));
      const [kafka, node] = [rule("kafka"), rule("node")];
      const isOwn = (name: string) => settings.ofTopic("kafka", on, topic.name, name).isOwn;
      const isCertain = isOwn("retention.ms") && isOwn("cleanup.policy");
      const earlierMs = nowMs - STOPPED_FOR_MS - Number(on.kafka.value("log.retention.check.interval.ms"));
      for (const log of logs.filter(({ nodeId }) => nodeId === on.survey.nodeId)) {
        const deleted = deletedBytes(log, node, nowMs);
        const overdue = isCertain ? 0 : deletedBytes(log, { ...node, bytes: Infinity }, earlierMs);
        report.expired.add(log, deleted);
        report.overdue.add(log, overdue);
        report.beyondKafka.add(log, deleted - deletedBytes(log, kafka, nowMs));
        if (overdue > 0 && !isOwn("retention.ms")) demandRetention(on, topic.name, findings);
      }
    }
  }
  return { expired: report.expired.sum(), overdue: report.overdue.sum(), beyondKafka: report.beyondKafka.sum() };
}

/** No record is deleted for a default that nobody has confirmed. */
function demandRetention({ survey, kafka }: Compared, topic: string, findings: FindingsBuilder): void {
  if (kafka.given("log.retention.ms") !== null) return;
  const standard = durationText(Number(kafka.value("log.retention.ms")));
  findings.refuseFor(
    topic,
    "retention-not-given",
    (names) =>
      `Kafka's settings on node ${survey.nodeId} name no retention, and the default of ${standard} would delete records that Kafka has kept for longer: ${names}. Add the log.retention and log.cleanup.policy lines that Kafka ran with; log.retention.hours=-1 keeps all, and log.retention.hours=168 lets them go`,
  );
}

function deletedBytes({ segments, start, end }: FoundLog, { ms, bytes }: Rule, nowMs: number): number {
  const facts = segments.map((segment, i) => ({
    ...segment,
    next: segments[i + 1]?.base ?? end,
    maxTimestampMs: segment.newestMs,
  }));
  const limit = (value: number) => (value === Infinity ? -1 : value);
  const expired = expiredSegments(facts, {
    retentionMs: limit(ms),
    retentionBytes: limit(bytes),
    start,
    nowMs,
    upTo: end,
  });
  // Records below the log's start are deleted already.
  return facts.slice(0, expired.length).reduce((sum, segment) => sum + (segment.next > start ? segment.bytes : 0), 0);
}

/** Counts each partition once, by the replica that loses most. */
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
