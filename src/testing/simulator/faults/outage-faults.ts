/**
 * Faults that strike the first of their nodes while it is down. The other nodes go down with it, and return after it at
 * intervals of `apartMs`, so that the controller is tempted to elect the affected replica.
 */
import { LOG_STARTS } from "../../../broker/log/directory/checkpoint-file.js";
import type { FileDamage } from "../../sim-host/disk-faults.js";
import type { SeededRandom } from "../../sim-host/seeded-random.js";
import type { SimNode } from "../cluster/node.js";
import { type FaultContext, type FaultInjector, logUniform, oneNode } from "./fault-context.js";
import { stop, strike } from "./node-faults.js";

const ASK_AGAIN_MS = 500;
const POLL_MS = 100;
/** The time for which a fault may wait until the cluster can tolerate it. */
const SPARE_MS = 6_000;
/** The time for a clean shutdown, which may have to do without a quorum. */
const STOP_MS = 4_000;

/** @returns the duration of the outage, its nodes and its parameters */
function drawOutage(seeded: SeededRandom, ids: readonly number[], ways: readonly string[]) {
  const nodes = seeded.chance(0.7) ? seeded.shuffled(ids) : oneNode(seeded, ids);
  const [downMs, apartMs] = [logUniform(seeded, 200, 4_000), logUniform(seeded, 50, 12_000 / nodes.length)];
  const restart = seeded.pick(ways);
  const forMs = SPARE_MS + downMs + nodes.length * (apartMs + (restart === "stop" ? STOP_MS : 0));
  return { forMs, nodes, with: { restart, downMs, apartMs } };
}

/**
 * The first node's disk is copied, while it runs or after a clean shutdown. `afterMs` later, the node starts from that
 * copy.
 */
const oldCopy: FaultInjector = {
  effects: ["old-copy-restored"],
  draw: (seeded, ids) => {
    const outage = drawOutage(seeded, ids, ["stop", "stop", "power", "kill"]);
    const afterMs = logUniform(seeded, 1_000, 8_000);
    const taken = seeded.pick(["running", "stopped"]);
    return { ...outage, forMs: outage.forMs + afterMs, with: { ...outage.with, afterMs, taken } };
  },
  inject: (stage) => {
    const { corruption, later } = stage;
    const node = firstOf(stage);
    const take = (): boolean => {
      const copy = corruption.copyDisk(node.id);
      if (copy === null) return false;
      const restore = () => {
        // The shutdowns of an outage commit further entries, which the last nodes to stop may not all have.
        const isAtOnce = stage.word("restart", RESTARTS) !== "stop";
        const withQuorum = isAtOnce && corruption.mayForgetVotes(node.id);
        outage(stage, () => void corruption.restoreCopy(node.id, copy, { withQuorum }));
      };
      later(stage.number("afterMs", 3_000), () => when(stage, () => corruption.mayCorruptLogs(node.id), restore));
      return true;
    };
    const whileRunning = () => void (take() || later(ASK_AGAIN_MS, whileRunning));
    if (stage.word("taken", ["running", "stopped"]) === "running") return whileRunning();
    const up: () => void = stop(stage, node.id, () => {
      take();
      later(POLL_MS, () => up());
    });
  },
};

/** Damages the first node's log start offset checkpoint. */
const logStartsDamaged: FaultInjector = {
  effects: ["node-file-damaged"],
  draw: (seeded, ids) => drawOutage(seeded, ids, ["stop", "stop", "power", "kill"]),
  inject: (stage) => {
    const { seeded, corruption, sim } = stage;
    const { id, logDirs, machine } = firstOf(stage);
    const isTolerable = () => corruption.mayCorruptLogs(id);
    const damage = () => {
      const path = `${seeded.pick(logDirs)}/${LOG_STARTS}`;
      const file = machine.disk.tree.findFile(path);
      if (file === null || file.size === 0 || file.volume.failed || !isTolerable()) return;
      const position = seeded.below(file.size);
      const how = seeded.pick<FileDamage>([
        { is: "removed" },
        { is: "shortened", size: position },
        { is: "flipped", positions: [position], bit: seeded.below(8) },
      ]);
      sim.say(machine.name, () => `${path} is damaged: ${JSON.stringify(how)}`);
      corruption.damageFile(id, path, how, { sparesQuorum: true });
    };
    when(stage, isTolerable, () => outage(stage, damage));
  },
};

/**
 * All of the nodes lose power, and the first never returns. When the fault ends, another machine with an empty disk
 * takes over its id.
 */
const machineLost: FaultInjector = {
  effects: ["disk-wiped"],
  draw: (seeded, ids) => {
    const drawn = drawOutage(seeded, ids, ["power"]);
    return { ...drawn, forMs: drawn.forMs + 10_000 };
  },
  inject: (stage) => {
    const { id } = firstOf(stage);
    const cutPower = () => {
      const [, ...survivors] = nodesOf(stage).map((node) => strike(stage, node, "power"));
      stage.corruption.wipe(id);
      restart(stage, survivors);
    };
    when(stage, () => stage.corruption.mayCorrupt(id), cutPower);
  },
};

export const OUTAGE_FAULTS = {
  "old-copy": oldCopy,
  "log-starts-damaged": logStartsDamaged,
  "machine-lost": machineLost,
} as const;

const RESTARTS = ["power", "kill", "stop"] as const;

function when(stage: FaultContext, isTolerable: () => boolean, act: () => void): void {
  if (isTolerable()) act();
  else stage.later(ASK_AGAIN_MS, () => when(stage, isTolerable, act));
}

/** Clean shutdowns happen one at a time, and end with the first node, which therefore stays eligible. */
function outage(stage: FaultContext, whileDown: () => void): void {
  const how = stage.word("restart", RESTARTS);
  const nodes = nodesOf(stage);
  const ups = how === "stop" ? [] : nodes.map((node) => strike(stage, node, how));
  const stopNext = () => {
    const node = nodes[nodes.length - 1 - ups.length];
    if (node !== undefined) return void ups.unshift(stop(stage, node.id, () => stage.later(0, stopNext)));
    whileDown();
    restart(stage, ups);
  };
  stopNext();
}

function restart(stage: FaultContext, ups: readonly (() => void)[]): void {
  for (const [i, up] of ups.entries()) stage.later(stage.number("downMs", 500) + i * stage.number("apartMs", 0), up);
}

function nodesOf({ fault, cluster }: FaultContext): readonly SimNode[] {
  return fault.nodes.map((id) => cluster.node(id));
}

function firstOf({ fault, cluster }: FaultContext): SimNode {
  return cluster.node(fault.nodes[0] ?? 0);
}
