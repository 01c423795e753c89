/** Splits the time of a failover into phases, from events of several processes. */
import type { LoggedEvent } from "./parse-node-log-events.js";
import { PHASES, type Measurement, type Phase } from "./benchmark-result-types.js";

export interface Failover {
  readonly faultMs: number;
  /** The log events of the surviving nodes, in order. */
  readonly events: readonly LoggedEvent[];
  /** When a client got the response to its first change. */
  readonly decidedMs: number;
  /** When the last broker had applied that change; null if it was not measured. */
  readonly appliedMs: number | null;
  /** When a new leader acknowledged the first record; null if there was no producer. */
  readonly acknowledgedMs?: number | null;
}

/** Splits a partition leader failover into detection, leader election, and the first acknowledged record. */
export function leaderPhases({
  faultMs,
  events,
  acknowledgedMs,
}: {
  readonly faultMs: number;
  readonly events: readonly LoggedEvent[];
  readonly acknowledgedMs: number;
}): Required<Pick<Measurement, "value" | "phases">> {
  const first = (name: LoggedEvent["name"]) => events.find((one) => one.name === name && one.atMs >= faultMs)?.atMs;
  const electedMs = Math.min(first("leader-elected") ?? acknowledgedMs, acknowledgedMs);
  const fencedMs = Math.min(first("broker-fenced") ?? electedMs, electedMs);
  return {
    value: acknowledgedMs - faultMs,
    phases: { detect: fencedMs - faultMs, apply: electedMs - fencedMs, acknowledge: acknowledgedMs - electedMs },
  };
}

/**
 * Splits a controller failover into phases. Each phase ends with an event, and is empty if that event precedes its
 * start: for example, a broker may apply a change before the client gets the response. Without a `no-leader` event, the
 * election followed detection within milliseconds, and all of that time counts as detection.
 */
export function failoverPhases(failover: Failover): Required<Pick<Measurement, "value" | "phases">> {
  const { faultMs, decidedMs, appliedMs, acknowledgedMs = null } = failover;
  const events = failover.events.filter((one) => one.atMs >= faultMs);
  const first = (name: LoggedEvent["name"]) => events.find((one) => one.name === name);
  const elected = first("controller-elected");
  const electedMs = Math.min(first("leads")?.atMs ?? Infinity, (elected?.atMs ?? Infinity) - (elected?.loadMs ?? 0));
  const ends: { readonly [phase in Phase]: number } = {
    detect: first("no-leader")?.atMs ?? electedMs,
    elect: electedMs,
    load: elected?.atMs ?? Infinity,
    decide: decidedMs,
    apply: appliedMs ?? Infinity,
    acknowledge: acknowledgedMs ?? Infinity,
  };
  const endMs = Math.max(decidedMs, appliedMs ?? -Infinity, acknowledgedMs ?? -Infinity);
  const phases: { [phase in Phase]?: number } = {};
  let beganMs = faultMs;
  for (const phase of PHASES) {
    const untilMs = ends[phase];
    if (untilMs > endMs) continue;
    phases[phase] = Math.max(0, untilMs - beganMs);
    beganMs = Math.max(beganMs, untilMs);
  }
  return { value: endMs - faultMs, phases };
}
