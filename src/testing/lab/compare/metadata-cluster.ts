/** A cluster of three metadata-only nodes, which experiments can kill, freeze and restart. */
import { errorMessage } from "../../../platform/base/cross-realm-type-checks.js";
import { freePorts } from "../../../platform/host/network/free-ports.js";
import { pathBeside } from "../../../platform/host/process/args-env-stdio.js";
import type { MetadataNode } from "../nodes/metadata-node.js";
import type { ResponseMessage } from "../nodes/metadata-process.js";
import { clusterSettings } from "./cluster-settings.js";
import { until, type Trial } from "./experiment-context.js";
import { LabCluster, NODES, READY } from "./lab-cluster.js";
import type { LabProcess } from "./child-process-tracker.js";

type Ask = <What extends keyof MetadataNode>(
  what: What,
  ...argument: Parameters<MetadataNode[What]>
) => ReturnType<MetadataNode[What]>;

export class MetadataCluster extends LabCluster {
  readonly #nodes = new Map<number, Ask>();

  /** Resolves when every node has a session and sees all nodes as unfenced. */
  static async start(trial: Trial): Promise<MetadataCluster> {
    const { contender, lab, service, name } = trial;
    const ports = await freePorts(2 * NODES);
    const port = (at: number) => ({ port: ports[at] ?? 0, advertised: ports[at] ?? 0 });
    const cluster = new MetadataCluster(trial, {
      contender,
      profile: lab.profile,
      nodes: Array.from({ length: NODES }, (_, i) => ({ client: port(i), control: port(NODES + i) })),
      zookeeper: service.servers,
      name,
      directory: `${lab.directory}/${name}`,
    });
    for (const id of cluster.ids) cluster.#launch(id);
    await cluster.ready();
    return cluster;
  }

  node(id: number): Ask {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new Error(`there is no node ${id}`);
    return node;
  }

  /** For requests that any node can send. */
  get anyNode(): Ask {
    return this.node(this.running[0] ?? 1);
  }

  /** Waits until every running node has a session and sees all running nodes as unfenced. */
  async ready(): Promise<void> {
    const { running } = this;
    let awaits = "";
    await until(this.trial.lab.world, READY, `${this.trial.name} is ready`, async () => {
      const standings = await Promise.all(running.map((id) => this.node(id)("standing")));
      awaits = standings.map((one) => one.awaits ?? `${one.brokersUp} brokers up`).join("; ");
      return standings.every((one) => one.leased && one.controller !== null && one.brokersUp === running.length);
    }).catch((error: unknown) => {
      throw new Error(`${errorMessage(error)} (${awaits})`);
    });
  }

  /** The node of the active controller, once all running nodes agree on it. */
  controller(): Promise<number> {
    return until(this.trial.lab.world, READY, "all nodes agree on one controller", async () => {
      const { running } = this;
      const seen = await Promise.all(running.map(async (id) => (await this.node(id)("standing")).controller));
      return running.find((id) => seen.every((one) => one === id));
    });
  }

  async restart(id: number): Promise<void> {
    this.#launch(id);
    await this.ready();
  }

  #launch(id: number): void {
    const script = pathBeside(__dirname, "../nodes/metadata-process.js");
    const settings = JSON.stringify([...clusterSettings(this.plan, id - 1)]);
    this.#nodes.set(id, callsTo(this.startNode(id, { script, arguments: [settings] })));
  }
}

/** Returns an RPC function for the process. Calls wait until the process is listening, and fail if it exits. */
function callsTo(process: LabProcess): Ask {
  const open = new Map<number, (response: ResponseMessage) => void>();
  let count = 0;
  const listens = new Promise<void>((resolve) =>
    process.onMessage((fact) => {
      const message = fact as ResponseMessage | { readonly listening: true };
      if ("listening" in message) return resolve();
      open.get(message.id)?.(message);
      open.delete(message.id);
    }),
  );
  const ask = async (what: keyof MetadataNode, argument?: unknown): Promise<unknown> => {
    await Promise.race([listens, process.ended]);
    const id = ++count;
    const pendingResponse = new Promise<ResponseMessage>((resolve) => open.set(id, resolve));
    process.send({ id, what, argument });
    const response = await Promise.race([pendingResponse, process.ended]);
    if (response === undefined) throw new Error(`${process.about.name} has exited: ${process.lastWords}`);
    if ("wrong" in response) throw new Error(response.wrong);
    return response.value;
  };
  return ask as Ask; // arguments and results are those of metadata-node.ts
}
