/** The plan of a run, derived from the seed alone before anything starts. */
import { SeededRandom } from "../../../src/testing/sim-host/seeded-random.js";
import type { FileSystem } from "./disk.js";
import { DAMAGE_FAULTS } from "./faults/damage.js";
import type { Fault, FaultInjector, Lane } from "./faults/fault-injector.js";
import { LIES } from "./faults/lies.js";
import { LINK_FAULTS } from "./faults/links.js";
import { POWER_FAULTS } from "./faults/power.js";
import { PROCESS_FAULTS } from "./faults/processes.js";
import { SYNC_FAULTS } from "./faults/syncs.js";

export const KINDS: readonly FaultInjector[] = [
  ...PROCESS_FAULTS,
  ...POWER_FAULTS,
  ...LINK_FAULTS,
  ...SYNC_FAULTS,
  ...DAMAGE_FAULTS,
];
/** Injected only if requested by name. */
export const CONTROLS: readonly FaultInjector[] = LIES;
export const LANES: readonly Lane[] = ["machines", "links", "damage", "bucket"];

export interface Schedule {
  readonly seed: string;
  readonly fileSystem: FileSystem;
  /** Settings for every node. Small files trigger within minutes what normally takes days. */
  readonly settings: { readonly [name: string]: string };
  readonly faults: readonly Fault[];
}

/**
 * Fault-free time in which writes are acknowledged: before the first fault, and on average between two faults of a
 * `Lane`.
 */
const FIRST_MS = 3_000;
const REST_MS = 5_000;

export function drawSchedule(options: {
  readonly seed: string;
  readonly forMs: number;
  readonly nodes: readonly number[];
  readonly kinds: readonly FaultInjector[];
}): Schedule {
  const seeded = SeededRandom.from(options.seed);
  const faults = LANES.flatMap((lane) =>
    drawLane(
      seeded.fork(lane),
      options,
      options.kinds.filter((kind) => kind.lane === lane),
    ),
  );
  return {
    seed: options.seed,
    fileSystem: seeded.fork("file system").pick(["ext4", "xfs"]),
    settings: drawSettings(seeded.fork("settings")),
    faults: faults.sort((a, b) => a.atMs - b.atMs),
  };
}

function drawSettings(draws: SeededRandom): Schedule["settings"] {
  return {
    "log.segment.bytes": String(draws.pick([1 << 20, 1 << 22, 1 << 30])),
    "offsets.topic.segment.bytes": String(draws.pick([1 << 16, 1 << 20, 100 << 20])),
    "kontiki.quorum.segment.bytes": String(draws.pick([1 << 14, 1 << 17, 8 << 20])),
    "kontiki.quorum.snapshot.entries": String(draws.pick([50, 300, 20_000])),
  };
}

/** Cycles through all kinds, reshuffled for each round, so that none is left out. */
function drawLane(
  draws: SeededRandom,
  { forMs: endMs, nodes }: { readonly forMs: number; readonly nodes: readonly number[] },
  kinds: readonly FaultInjector[],
): readonly Fault[] {
  const faults: Fault[] = [];
  let deck: FaultInjector[] = [];
  for (let atMs = FIRST_MS + draws.between(0, REST_MS); ;) {
    if (deck.length === 0) deck = draws.shuffled(kinds);
    const kind = deck.pop();
    if (kind === undefined) return faults;
    const forMs = Math.round(draws.between(...kind.forMs));
    if (atMs + forMs + kind.afterMs > endMs) return faults;
    faults.push({
      kind: kind.name,
      atMs: Math.round(atMs),
      forMs,
      nodes: kind.nodes(draws, nodes),
      with: kind.with?.(draws) ?? {},
    });
    atMs += forMs + kind.afterMs + draws.between(REST_MS / 2, REST_MS * 1.5);
  }
}

export function faultText({ atMs, kind, nodes, forMs, with: drawn }: Fault): string {
  const details = Object.entries(drawn).map(
    ([name, value]) => `${name} ${typeof value === "number" && !Number.isInteger(value) ? value.toFixed(3) : value}`,
  );
  return `${(atMs / 1_000).toFixed(1).padStart(6)} s  ${kind.padEnd(16)} ${(nodes.length === 0 ? "" : `node ${nodes.join(",")}`).padEnd(15)} ${(forMs / 1_000).toFixed(1)} s${details.length === 0 ? "" : `  ${details.join(", ")}`}`;
}
