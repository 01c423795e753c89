/**
 * In the second phase of a run, a majority of the nodes (the core) stays healthy, and every other node gets a permanent
 * fault.
 */
import { controllerAmong } from "./find-active-controller.js";
import type { ActiveFaults } from "./faults/active-faults.js";
import type { FaultListener } from "./faults/fault-schedule.js";
import { bothWays } from "./faults/network-faults.js";
import type { Run } from "./run-types.js";
import { reachesZooKeeper } from "./stranded-brokers.js";

const PERMANENT_FAULTS = ["kill", "power-loss", "isolate", "freeze", "disk-stalled"] as const;

/**
 * Adds a random permanent fault to the current faults of each node outside the core, and kills one ZooKeeper server if
 * there is an ensemble.
 * @returns a function that ends the added faults
 */
export function failOutsideCore(run: Run, activeFaults: ActiveFaults, listener: FaultListener): () => void {
  const seeded = run.sim.seeded.fork("outside");
  const { core } = run.plan;
  const undos: (() => void)[] = [];
  for (const node of run.cluster.nodes) {
    const { id, machine } = node;
    if (core.includes(id)) continue;
    const draw = seeded.below(PERMANENT_FAULTS.length);
    run.sim.say(machine.name, () => `outside of the core: ${PERMANENT_FAULTS[draw] ?? ""} permanently`);
    undos.push(listener(PERMANENT_FAULTS[draw] ?? "", [machine.name]));
    if (draw === 0 || draw === 1) {
      undos.push(activeFaults.holdDown(node));
      if (draw === 0) machine.crash();
      else machine.powerLoss();
    } else if (draw === 2) {
      const all = run.sim.machines.map((one) => one.name);
      undos.push(activeFaults.links(bothWays([machine.name], all), { state: "black-hole" }));
    } else if (draw === 3) {
      undos.push(activeFaults.holdDown(node)); // a frozen process that is killed must not be restarted
      if (machine.processes.size > 0) undos.push(activeFaults.freeze(node, "process"));
    } else undos.push(activeFaults.disk(id, { stalled: true }));
  }
  const member = run.cluster.ensemble.length > 0 ? seeded.fork("ensemble").pick(run.cluster.ensemble) : null;
  if (member !== null) {
    undos.push(listener("zookeeper-killed", [member.machine.name]), activeFaults.holdDown(member));
    member.machine.crash();
  }
  return () => {
    for (const undo of undos) undo();
  };
}

/**
 * Returns the core nodes that can become ready while the other nodes are still running. A controller outside the core
 * keeps its faults, and stays active if they isolate it from only some core nodes, or leave its ZooKeeper session
 * alive. Those nodes cannot become ready until the controller is replaced.
 */
export function coreWithinReach(run: Run, activeFaults: ActiveFaults): readonly number[] {
  const { cluster, excuse } = run;
  const { core } = run.plan;
  const controller = controllerAmong(cluster);
  if (controller === null || core.includes(controller.id)) return core;
  const reached = core.filter((id) => !activeFaults.isCut(cluster.node(controller.id), cluster.node(id)));
  const staysActive = reached.length > 0 || reachesZooKeeper(run, activeFaults, cluster.node(controller.id));
  if (staysActive && reached.length < core.length) excuse?.("unreachable-controller", controller.id);
  return staysActive ? reached : core;
}
