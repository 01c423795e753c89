/** What disturbs which nodes, and when. A seed gives one schedule, and that of a shorter run is its beginning. */
import { createHash } from "node:crypto";

export const NODES = [1, 2, 3];

/** Ranges of what is drawn for each kind. `percent` is of one core. Memory and deletions concern the whole machine. */
const RANGES = {
  throttle: { forMs: [3_000, 15_000], percent: [5, 30] },
  "stalled-syncs": { forMs: [1_500, 5_000], byMs: [1_000, 1_000] },
  memory: { forMs: [4_000, 10_000], megabytes: [512, 2_048] },
  deletion: { files: [2_000, 20_000], megabytes: [256, 2_048] },
};
const OF_NODES = new Set(["throttle", "stalled-syncs"]);

/** From one start to the next, so some disturbances overlap. */
const GAP_MS = [3_000, 16_000];

export const KINDS = Object.keys(RANGES);

export function drawSchedule({ seed, forMs, kinds }) {
  let count = 0;
  const draw = ([from, to]) =>
    from + (createHash("sha256").update(`${seed} ${count++}`).digest().readUInt32BE() % (to - from + 1));
  const schedule = [];
  const round = [];
  for (let atMs = draw(GAP_MS); atMs < forMs && kinds.length > 0; atMs += draw(GAP_MS)) {
    // Each round has every kind, and those of nodes twice: for one node and for all.
    if (round.length === 0)
      round.push(...kinds.flatMap((kind) => (OF_NODES.has(kind) ? [[kind, "one"], [kind]] : [[kind]])));
    const [[kind, aim]] = round.splice(draw([0, round.length - 1]), 1);
    const nodes = aim === "one" ? [NODES[draw([0, NODES.length - 1])]] : NODES;
    const values = Object.entries(RANGES[kind]).map(([name, range]) => [name, draw(range)]);
    schedule.push({ atMs, kind, nodes, ...Object.fromEntries(values) });
  }
  return schedule;
}

export function disturbanceText({ kind, nodes, percent, byMs, megabytes, files }) {
  const whom = nodes.length === 1 ? `node ${nodes[0]}` : "all nodes";
  if (kind === "throttle") return `${whom} throttled to ${percent}% of a core`;
  if (kind === "stalled-syncs") return `syncs of ${whom} stalled for ${byMs} ms`;
  if (kind === "memory") return `memory pressure of ${megabytes} MB`;
  return `${megabytes} MB and ${files} small files written and deleted`;
}
