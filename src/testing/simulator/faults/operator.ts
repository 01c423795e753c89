/** Does what the log line of an offline folder asks for, once its disk works: replaces it if the disk is empty, and otherwise restarts the node. */
import type { SimCluster } from "../cluster/cluster.js";
import type { Incarnation, SimNode } from "../cluster/node.js";

/** Between attempts. */
const PATIENCE_MS = 5_000;

export class Operator {
  readonly #actedMs = new WeakMap<Incarnation, number>();

  constructor(readonly cluster: SimCluster) {}

  /** Called periodically. */
  look(): void {
    const { sim, nodes } = this.cluster;
    for (const node of nodes) {
      const { current, machine, offlineFolders } = node;
      const path = offlineFolders.find((one) => !machine.disk.volume(one).failed);
      const { reads, writes, syncs } = machine.disk.faults;
      if (path === undefined || current === null || [reads, writes, syncs].includes("fail")) continue;
      if (sim.nowMs < (this.#actedMs.get(current) ?? -Infinity) + PATIENCE_MS) continue;
      this.#actedMs.set(current, sim.nowMs);
      sim.at(sim.nowMs, () => this.#act(node, current, path));
    }
  }

  #act(node: SimNode, current: Incarnation, path: string): void {
    const { sim } = this.cluster;
    const { machine } = node;
    if (current.process.ended) return;
    const folder = machine.disk.tree.find(path);
    const isEmpty = folder?.kind === "directory" && folder.entries.size === 0;
    if (isEmpty && !node.isReady) return; // it answers no request yet
    sim.say(machine.name, () => (isEmpty ? `the operator replaces ${path}` : `the operator restarts it for ${path}`));
    if (!isEmpty) return machine.crash();
    const { broker } = current.worlds;
    const replace = async () => {
      const outcome = await current.broker?.services.replicas.replaceDirectory(path);
      if (outcome?.ok === false) sim.say(machine.name, () => `the operator is refused: ${outcome.message}`);
    };
    broker.life.after(0, () => broker.own(replace(), "replacing a disk"));
  }
}
