/** Runs a cluster's nodes as child processes, which experiments can kill, freeze and restart. */
import type { startNodeProcess } from "../../../platform/host/process/child.js";
import type { ClusterPlan } from "./cluster-settings.js";
import type { LoggedEvent } from "./parse-node-log-events.js";
import type { Trial } from "./experiment-context.js";
import type { LabProcess } from "./child-process-tracker.js";

export const NODES = 3;
export const READY = { withinMs: 60_000 };

export class LabCluster {
  /** The log events of all nodes, in the order in which they were read. */
  readonly events: LoggedEvent[] = [];
  readonly #processes = new Map<number, LabProcess>();

  constructor(
    readonly trial: Trial,
    readonly plan: ClusterPlan,
  ) {}

  get ids(): readonly number[] {
    return this.plan.nodes.map((_, i) => i + 1);
  }

  /** The ids of the nodes with a live process, including frozen nodes. */
  get running(): readonly number[] {
    return this.ids.filter((id) => this.#processes.get(id)?.isRunning === true);
  }

  get pids(): readonly number[] {
    return this.running.map((id) => this.process(id).pid);
  }

  process(id: number): LabProcess {
    const process = this.#processes.get(id);
    if (process === undefined) throw new Error(`node ${id} was not started`);
    return process;
  }

  /** Starts a process for the node, which replaces any previous process in `#processes`. */
  protected startNode(id: number, options: Parameters<typeof startNodeProcess>[0]): LabProcess {
    const { lab, name } = this.trial;
    const process = lab.processes.start({ ...options, name: `${name}, node ${id}`, node: id });
    process.onEvent((event) => this.events.push(event));
    this.#processes.set(id, process);
    return process;
  }

  async close(): Promise<void> {
    await Promise.all(this.running.map((id) => this.process(id).kill()));
    await this.trial.lab.world.disk.removeTree(this.plan.directory);
  }
}
