/** Faults of nodes: kill, power loss, freeze, slow handlers, wrong clocks, controlled restarts. */
import type { SimNode } from "../cluster/node.js";
import { once } from "./active-faults.js";
import { drawn, type FaultContext, type FaultInjector, logUniform, oneNode, someNodes } from "./fault-context.js";

const POLL_MS = 100;
const STOP_MAX_MS = 20_000; // a node that takes longer to shut down is killed, as by an init system
const READY_MAX_MS = 15_000;

export const kill: FaultInjector = {
  effects: ["killed"],
  draw: drawn(50, 8_000, someNodes),
  inject: ({ activeFaults, hosts, onEnd }) => {
    for (const host of hosts) {
      onEnd(activeFaults.holdDown(host));
      host.machine.crash();
    }
  },
};

/** Kills a node at the Nth call of one role to its World, possibly during a write. */
export const killAtCall: FaultInjector = {
  effects: ["killed", "power-lost"],
  draw: drawn(1_000, 15_000, oneNode, (seeded) => ({
    role: seeded.pick(["controller", "broker"]),
    call: Math.round(logUniform(seeded, 1, 3_000)),
    how: seeded.chance(0.6) ? "kill" : "power",
  })),
  inject: (stage) => {
    const { activeFaults, cluster, fault, later, onEnd } = stage;
    const how = stage.word("how", ["kill", "power"]);
    for (const node of fault.nodes.map((id) => cluster.node(id))) {
      const { current, machine } = node;
      if (current === null || !node.isUp) continue;
      const world = current.worlds[stage.word("role", ["broker", "controller"])];
      machine.crashAfter(stage.number("call", 1), world, how);
      const poll = () => {
        // A machine without power does not restart by itself.
        if (!current.process.ended) later(POLL_MS, poll);
        else if (!machine.powered) onEnd(activeFaults.holdDown(node));
      };
      if (how === "power") poll();
      onEnd(() => {
        machine.crashAfter(Infinity, world); // cancels a crash that has not happened
        if (!machine.powered && !activeFaults.isHeldDown(node)) activeFaults.holdDown(node)();
      });
    }
  },
};

export const powerLoss: FaultInjector = {
  effects: ["power-lost"],
  draw: drawn(100, 12_000, someNodes, (seeded) => ({ apartMs: seeded.chance(0.5) ? 0 : seeded.below(2_000) })),
  inject: (stage) => {
    const apartMs = stage.number("apartMs", 0);
    for (const [i, host] of stage.hosts.entries()) {
      const strike = () => {
        stage.onEnd(stage.activeFaults.holdDown(host));
        host.machine.powerLoss();
      };
      if (i === 0 || apartMs === 0) strike();
      else stage.later(apartMs * i, strike);
    }
  },
};

export const freeze: FaultInjector = {
  effects: ["frozen"],
  draw: drawn(200, 15_000, someNodes, (seeded) => ({ what: seeded.pick(["process", "machine"]) })),
  inject: (stage) => {
    for (const host of stage.hosts)
      stage.onEnd(stage.activeFaults.freeze(host, stage.word("what", ["process", "machine"])));
  },
};

/** Repeated slow handlers on the controller's thread, the broker's, or both. */
export const busy: FaultInjector = {
  effects: ["busy"],
  draw: (seeded, ids) => {
    const ms = logUniform(seeded, 50, 10_000);
    return {
      forMs: Math.max(ms, logUniform(seeded, 1_000, 20_000)),
      nodes: someNodes(seeded, ids),
      with: { ms, everyMs: ms * 2 + seeded.below(3_000), role: seeded.pick(["controller", "broker", "both"]) },
    };
  },
  inject: (stage) => {
    const role = stage.word("role", ["both", "controller", "broker"]);
    const occupy = () => {
      for (const { machine } of stage.hosts)
        if (machine.processes.size > 0) machine.busy(stage.number("ms", 100), role === "both" ? undefined : role);
      stage.later(Math.max(10, stage.number("everyMs", 1_000)), occupy);
    };
    occupy();
  },
};

export const clockJump: FaultInjector = {
  effects: ["clock-jumped"],
  draw: drawn(1_000, 20_000, someNodes, (seeded) => ({
    byMs: Math.round((seeded.chance(0.5) ? 1 : -1) * logUniform(seeded, 100, 7_200_000)),
    back: seeded.chance(0.7),
  })),
  inject: (stage) => {
    const byMs = stage.number("byMs", 0);
    for (const { machine } of stage.hosts) {
      machine.jumpWall(byMs);
      if (stage.flag("back")) stage.onEnd(() => machine.clock.jump(-byMs));
    }
  },
};

export const clockDrift: FaultInjector = {
  effects: ["clock-drifted"],
  draw: drawn(3_000, 40_000, someNodes, (seeded) => ({
    rate: Math.round((1 + seeded.between(-0.05, 0.05)) * 1e4) / 1e4,
  })),
  inject: (stage) => {
    for (const { machine } of stage.hosts) {
      machine.drift(stage.number("rate", 1));
      stage.onEnd(() => machine.drift(1));
    }
  },
};

/** SIGTERM and restart. */
export const controlledStop: FaultInjector = {
  effects: ["stopped"],
  draw: drawn(1_000, 12_000, oneNode),
  inject: (stage) => {
    for (const id of stage.fault.nodes) stop(stage, id, () => undefined);
  },
};

/** Restarts the nodes one at a time, and waits for each to become ready. */
export const rollingRestart: FaultInjector = {
  effects: ["stopped"],
  draw: (seeded, ids) => ({
    forMs: 20_000 + seeded.below(20_000),
    nodes: seeded.shuffled(ids),
    with: { downMs: logUniform(seeded, 10, 2_000) },
  }),
  inject: (stage) => {
    const { sim, cluster, fault, later } = stage;
    const next = (i: number) => {
      const id = fault.nodes[i];
      if (id === undefined) return;
      const up = stop(stage, id, () =>
        later(stage.number("downMs", 100), () => {
          up();
          const sinceMs = sim.nowMs;
          const whenReady = () => {
            if (cluster.node(id).isReady || sim.nowMs - sinceMs > READY_MAX_MS) next(i + 1);
            else later(POLL_MS, whenReady);
          };
          whenReady();
        }),
      );
    };
    next(0);
  },
};

/** Crashes a node. @returns a function that restarts it */
export function strike({ activeFaults, onEnd }: FaultContext, node: SimNode, how: "kill" | "power"): () => void {
  const up = activeFaults.holdDown(node);
  onEnd(up);
  if (how === "kill") node.machine.crash();
  else node.machine.powerLoss();
  return up;
}

/**
 * Shuts a node down and prevents its restart.
 * @returns a function that kills the node if it is still running, and allows the restart. It also runs when the fault
 *   ends.
 */
export function stop({ sim, cluster, activeFaults, onEnd }: FaultContext, id: number, then: () => void): () => void {
  const node = cluster.node(id);
  const up = activeFaults.holdDown(node);
  const { current } = node;
  const sinceMs = sim.nowMs;
  let over = false;
  node.stop();
  const watch = () => {
    if (over) return;
    if (current !== null && !current.process.ended && sim.nowMs - sinceMs < STOP_MAX_MS)
      return void sim.at(sim.nowMs + POLL_MS, watch);
    if (current !== null && !current.process.ended) node.machine.crash();
    else sim.tookEffect("stopped", node.machine.name);
    then();
  };
  watch();
  const end = once(() => {
    over = true;
    if (current !== null && !current.process.ended) node.machine.crash();
    up();
  });
  onEnd(end);
  return end;
}
