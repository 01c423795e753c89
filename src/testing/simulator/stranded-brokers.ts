/**
 * In ZooKeeper mode only the session determines liveness, as in Kafka. A broker that reaches ZooKeeper but not the
 * controller is *stranded*: it keeps its leaderships. A controller that does not reach a broker keeps its role. The
 * documented remedy is to kill the stranded broker.
 */
import type { SimNode } from "./cluster/node.js";
import type { ActiveFaults } from "./faults/active-faults.js";
import type { FaultListener } from "./faults/fault-schedule.js";
import { controllerAmong, partitionsOf } from "./find-active-controller.js";
import type { Run } from "./run-types.js";

export function reachesZooKeeper({ cluster }: Run, activeFaults: ActiveFaults, node: SimNode): boolean {
  return cluster.ensemble.some((member) => !activeFaults.isCut(node, member));
}

/** The stranded brokers outside the core, once those have their permanent faults. */
export class StrandedBrokers {
  readonly #undos: (() => void)[] = [];

  constructor(
    readonly run: Run,
    readonly activeFaults: ActiveFaults,
    readonly listener: FaultListener,
  ) {}

  get includesController(): boolean {
    return this.#nodes().some(({ id }) => id === controllerAmong(this.run.cluster)?.id);
  }

  /** Returns the partitions, as `topic-index`, that no stranded broker leads. */
  unaffected(partitions: ReadonlySet<string>): ReadonlySet<string> {
    const nodes = this.#nodes();
    const image = controllerAmong(this.run.cluster)?.image;
    if (nodes.length === 0 || image === undefined) return partitions;
    const others = new Set(partitions);
    for (const [{ leader, index }, topic] of partitionsOf(image))
      if (nodes.some(({ id }) => id === leader)) others.delete(`${topic}-${index}`);
    return others;
  }

  /** @returns whether any broker was stranded */
  kill(): boolean {
    const nodes = this.#nodes();
    for (const node of nodes) {
      this.run.excuse?.("stranded-broker", node.id);
      this.run.sim.say(node.machine.name, () => "stranded with a ZooKeeper session: killed by the operator");
      this.#undos.push(this.listener("kill", [node.machine.name]), this.activeFaults.holdDown(node));
      node.machine.crash();
    }
    return nodes.length > 0;
  }

  /** Lets the killed brokers restart. */
  release(): void {
    for (const undo of this.#undos.splice(0)) undo();
  }

  #nodes(): readonly SimNode[] {
    const { run, activeFaults } = this;
    const { cluster, plan } = run;
    // A stalled disk is the only permanent fault that a ZooKeeper session survives.
    const alive = cluster.nodes.filter(
      (node) =>
        !plan.core.includes(node.id) &&
        node.isUp &&
        node.machine.disk.faults.stalled &&
        reachesZooKeeper(run, activeFaults, node),
    );
    const id = alive.length === 0 ? undefined : controllerAmong(cluster)?.id;
    if (id === undefined) return [];
    const controller = cluster.node(id);
    const isApart = (node: SimNode) => activeFaults.isCut(controller, node) || activeFaults.refuses(controller, node);
    return alive.filter((node) =>
      node === controller ? plan.core.some((one) => isApart(cluster.node(one))) : isApart(node),
    );
  }
}
