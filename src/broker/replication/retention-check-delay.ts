import type { ReplicaManagerParts } from "./replica-manager-dependencies.js";

/**
 * As in Kafka, the first retention check comes early, or frequent restarts would postpone it indefinitely. Operators
 * suspend retention by raising either setting above its default, so such a value is never shortened.
 */
const firstCheckMs = (initialMs: number, intervalMs: number): number =>
  initialMs > 30_000 || intervalMs > 300_000 ? Math.max(initialMs, intervalMs) : Math.min(initialMs, intervalMs);

/** @returns a function that gives the delay of each successive retention check, in milliseconds */
export function retentionCheckDelay(settings: ReplicaManagerParts["settings"]): () => number {
  let checks = 0;
  return () => {
    const intervalMs = settings.number("log.retention.check.interval.ms");
    return checks++ === 0 ? firstCheckMs(settings.number("log.initial.task.delay.ms"), intervalMs) : intervalMs;
  };
}
