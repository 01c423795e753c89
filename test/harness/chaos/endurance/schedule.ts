/** The faults of an endurance run: one at a time, with time to heal in between. */
import { SeededRandom } from "../../../../src/testing/sim-host/seeded-random.js";
import { BUCKET_FAULTS } from "../faults/bucket.js";
import type { Fault, FaultInjector } from "../faults/fault-injector.js";
import { SLOW_DISK } from "../faults/syncs.js";
import { KINDS } from "../schedule.js";
import { SEGMENT_FAULTS } from "./segment-faults.js";

export const NODE_IDS = [1, 2, 3];
/** A restart would hide a leak, so this node's process runs from the start until the final power loss. */
export const LONG_LIVED = 1;
export const DISK_REPLACEMENT = "wiped-disk";

const RESTARTING = ["kill", "stop", "power-loss", "failing-sync", "dead-disk"];
const OTHERS = [
  ...["pause", "stutter", "slow-sync", "slow-disk", "frozen-disk", "full-disk"],
  ...["isolate", "one-way", "packet-loss", "long-packets-lost", "reset", "narrow-link"],
];
const REPEATED = [...RESTARTING, ...OTHERS, ...[...BUCKET_FAULTS, ...SEGMENT_FAULTS].map(({ name }) => name)];
/** These last for two thirds of the time between faults, so that queues fill. */
const LONG = ["slow-disk", "bucket-kill", "bucket-pause"];
const MOST_GAP_MS = 180_000;
const LEAST_GAP_MS = 60_000;
/** Faults last up to this many times longer than in a short run, so that some exceed the clients' request timeout. */
const MOST_STRETCH = 4;

/** Whether a leader can be replaced without noticing it, which requires that its process keeps running. */
export const leavesStaleLeader = (kind: string): boolean => OTHERS.includes(kind) && kind !== "full-disk";

export function kindNamed(name: string): FaultInjector {
  const kind = [...KINDS, ...BUCKET_FAULTS, ...SEGMENT_FAULTS, SLOW_DISK].find((one) => one.name === name);
  if (kind === undefined) throw new Error(`there is no fault ${name}`);
  return kind;
}

export const ENDURANCE_KINDS = [...REPEATED, DISK_REPLACEMENT].map(kindNamed);

/** Cycles through all kinds of faults. The fault in the middle of the run replaces a disk. */
export function drawFaults(seed: string, forMs: number): readonly Fault[] {
  const draws = SeededRandom.from(seed).fork("endurance");
  const gapMs = Math.min(MOST_GAP_MS, Math.max(LEAST_GAP_MS, forMs / 20));
  const count = Math.max(1, Math.ceil(forMs / gapMs) - 1);
  let deck: string[] = [];
  return Array.from({ length: count }, (_, i) => {
    if (deck.length === 0) deck = draws.shuffled(REPEATED);
    const kind = kindNamed(i === count >> 1 ? DISK_REPLACEMENT : (deck.pop() ?? ""));
    const targets = OTHERS.includes(kind.name) ? NODE_IDS : NODE_IDS.filter((id) => id !== LONG_LIVED);
    return {
      kind: kind.name,
      atMs: (i + 1) * gapMs,
      forMs: Math.round(
        LONG.includes(kind.name) ? (gapMs * 2) / 3 : draws.between(...kind.forMs) * draws.between(1, MOST_STRETCH),
      ),
      nodes: kind.nodes(draws, targets),
      with: kind.with?.(draws) ?? {},
    };
  });
}
