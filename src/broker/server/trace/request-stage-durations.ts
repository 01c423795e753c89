/**
 * Computes how long a request spent in each stage.
 *
 *   came ─queue─▶ begun ─log─▶ written ─┬─sync──────┬─▶ committed ─answer─▶ answered ─queue─▶ sent ─send─▶ left
 *                                       └─followers─┘
 *   for a fetch:  begun ─(waits for records: not counted)─▶ found ─log─▶ answered
 */
import type { TraceSlowResponse } from "../../../protocol/wire/internal/trace-slow-requests.js";
import type { AppendStages } from "../../replication/leader/append-trace.js";

/** Times on the monotonic clock; Infinity until they are reached. */
export interface Marks {
  readonly cameMs: number;
  readonly begunMs: number;
  /** When a fetch found records. Equals `begunMs` unless it had to wait. */
  readonly foundMs: number;
  readonly respondedMs: number;
  readonly sentMs: number;
  readonly leftMs: number;
}

export type Stages = TraceSlowResponse["requests"][number]["stages"];

/**
 * @param append the slowest partition, or null if nothing was appended
 * @param nowMs the end time to assume for a request in progress
 */
export function stagesOf(marks: Marks, append: AppendStages | null, nowMs: number): Stages {
  const left = Math.min(marks.leftMs, nowMs);
  const sent = Math.min(marks.sentMs, left);
  const responded = Math.min(marks.respondedMs, sent);
  const queueMs = marks.begunMs - marks.cameMs + (sent - responded);
  const sendMs = left - sent;
  if (append === null) {
    const found = Math.min(marks.foundMs, responded);
    return { queueMs, logMs: responded - found, syncMs: 0, followersMs: 0, answerMs: 0, sendMs };
  }
  const written = Math.min(append.writtenMs, responded);
  const since = (ms: number) => Math.max(0, Math.min(ms, responded) - written);
  const [syncMs, followersMs] = [since(append.syncedMs), since(append.replicatedMs)];
  const answerMs = responded - written - Math.max(syncMs, followersMs);
  return { queueMs, logMs: written - marks.begunMs, syncMs, followersMs, answerMs, sendMs };
}

/** How long each stage delayed the request. The fsync and replication overlap, so only the longer one counts. */
export function heldUp(stages: Stages): Stages {
  return stages.syncMs > stages.followersMs ? { ...stages, followersMs: 0 } : { ...stages, syncMs: 0 };
}

export function totalMs(stages: Stages): number {
  const { queueMs, logMs, syncMs, followersMs, answerMs, sendMs } = heldUp(stages);
  return queueMs + logMs + syncMs + followersMs + answerMs + sendMs;
}

export function slowest(partitions: readonly AppendStages[]): AppendStages | null {
  const endMs = (one: AppendStages) => Math.max(one.writtenMs, one.syncedMs, one.replicatedMs);
  return partitions.reduce<AppendStages | null>(
    (found, one) => (found === null || endMs(one) > endMs(found) ? one : found),
    null,
  );
}
