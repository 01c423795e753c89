/** For the second phase: every node outside of the healthy core gets a permanent fault. */
import type { ActiveFaults } from "./faults/active-faults.js";
import { NAMES_SILENT } from "./faults/fault-injectors.js";
import type { FaultListener } from "./faults/fault-schedule.js";
import { bothWays } from "./faults/link-faults.js";
import type { Run } from "./run.js";

const PERMANENT_FAULTS = ["kill", "power-loss", "isolate", "freeze", "disk-stalled"] as const;

/**
 * Nodes outside of the core, and one member of the ensemble, keep their current faults, and get one of the above at random.
 * If the plan has faults of name servers, the core has none in this phase: running nodes must not need them.
 * @returns ends the added faults
 */
export function failOutsideCore(run: Run, activeFaults: ActiveFaults, listener: FaultListener): () => void {
  const seeded = run.sim.seeded.fork("outside");
  const { core, faults } = run.plan;
  const undos: (() => void)[] = [];
  if (faults.some(({ kind }) => kind === NAMES_SILENT))
    undos.push(activeFaults.silentNames(core.map((id) => run.cluster.node(id).machine.name)));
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
