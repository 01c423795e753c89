/**
 * Faults that damage single files, on several nodes at the same time. damage-random-file.ts selects the files, within
 * the limits of replica-damage-tracker.ts.
 */
import type { FileDamage } from "../../sim-host/disk-faults.js";
import type { SimNode } from "../cluster/node.js";
import { damageRandomFile, FILES } from "./damage-random-file.js";
import { drawn, type FaultContext, type FaultInjector, logUniform, someNodes } from "./fault-context.js";
import { stop, strike } from "./node-faults.js";

type Kind = FileDamage["is"];

const KINDS = ["flipped", "shortened", "removed"] as const;
const ASK_AGAIN_MS = 500;
/** How many random positions are tried for each damaged file. */
const TRIES = 6;

/** With `restart`, the node is first stopped in that way. Otherwise, the files are damaged while it runs. */
function damaging(kind: Kind, files: readonly (typeof FILES)[number][]): FaultInjector {
  return {
    effects: [`file-${kind}`],
    draw: drawn(3_000, 12_000, someNodes, (seeded) => ({
      file: seeded.pick(files),
      count: 1 + seeded.below(3),
      restart: seeded.pick(["none", "none", "none", "kill", "power", "stop"]),
      downMs: logUniform(seeded, 50, 3_000),
    })),
    inject: (stage) => {
      const restart = stage.word("restart", ["none", "kill", "power", "stop"]);
      const count = stage.number("count", 1);
      for (const node of stage.fault.nodes.map((id) => stage.cluster.node(id))) {
        const whileRunning = (left: number) => {
          const done = damage(stage, node, kind, left);
          if (done < left) stage.later(ASK_AGAIN_MS, () => whileRunning(left - done));
        };
        const whileDown = (up: () => void) => {
          damage(stage, node, kind, count);
          stage.later(stage.number("downMs", 500), up);
        };
        if (restart === "none") whileRunning(count);
        else if (restart !== "stop") whileDown(strike(stage, node, restart));
        else {
          const up: () => void = stop(stage, node.id, () => whileDown(() => up()));
        }
      }
    },
  };
}

/**
 * The nodes crash at the same moment, and the tail or the journal of the first one is damaged. That node restarts
 * first, and the others follow at intervals of `apartMs`, but the last two only `lateMs` later. With the file
 * "hole", each node gets corrupt batches among its newest ones instead.
 */
const outageWithDamage: FaultInjector = {
  effects: KINDS.map((kind) => `file-${kind}`),
  draw: (seeded, ids) => {
    const nodes = seeded.shuffled(seeded.chance(0.7) ? ids : someNodes(seeded, ids));
    const [downMs, apartMs] = [logUniform(seeded, 50, 2_000), logUniform(seeded, 50, 12_000 / nodes.length)];
    const lateMs = seeded.fork("is late").chance(0.25) ? logUniform(seeded.fork("late"), 12_000, 40_000) : 0;
    return {
      forMs: downMs + nodes.length * apartMs + lateMs,
      nodes,
      with: {
        how: seeded.pick(["power", "power", "kill"]),
        file: seeded.pick(["newest", "journal", "hole"]),
        damage: seeded.pick(["flipped", ...KINDS]),
        count: 1 + seeded.below(3),
        downMs,
        apartMs,
        ...(lateMs > 0 && { lateMs }),
      },
    };
  },
  inject: (stage) => {
    const nodes = stage.fault.nodes.map((id) => stage.cluster.node(id));
    for (const [i, node] of nodes.entries()) {
      const up = strike(stage, node, stage.word("how", ["power", "kill"]));
      const lateMs = i > 0 && i >= nodes.length - 2 ? stage.number("lateMs", 0) : 0;
      stage.later(stage.number("downMs", 500) + i * stage.number("apartMs", 0) + lateMs, up);
    }
    const hasHoles = stage.word("file", FILES) === "hole";
    for (const node of hasHoles ? nodes : nodes.slice(0, 1))
      damage(stage, node, hasHoles ? "flipped" : stage.word("damage", KINDS), stage.number("count", 1));
  },
};

export const FILE_DAMAGE_FAULTS = {
  "segment-corrupted": damaging("flipped", ["segment", "closed"]),
  "file-removed": damaging("removed", ["any", "any", "segment", "oldest"]),
  "file-shortened": damaging("shortened", ["any", "any", "segment"]),
  "bad-sector": damaging("unreadable", ["any", "segment"]),
  "outage-with-damage": outageWithDamage,
} as const;

/** @returns the number of damaged files, at most `count` */
function damage(stage: FaultContext, node: SimNode, kind: Kind, count: number): number {
  const { current } = node;
  let done = 0;
  for (let i = 0; i < count * TRIES && done < count; i++) {
    const outcome = damageRandomFile(stage, node, kind, stage.word("file", FILES));
    if (outcome !== "none") done++;
    if (outcome === "restart" && current !== null) stage.onEnd(() => node.machine.crash(current.process));
  }
  return done;
}
