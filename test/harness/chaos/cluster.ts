/**
 * The cluster of a run: five nodes with their network, disks and processes, and the health that the cluster reports.
 */
import { type ClientSecurity, KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { status } from "../../../src/tools/cluster/status.js";
import type { World } from "../../../src/platform/world/world.js";
import type { Bucket } from "./bucket.js";
import { within } from "./commands.js";
import { Disk, type FileSystem } from "./disk.js";
import { FAKETIME, type Need } from "./machine.js";
import { addressOf, makeNetwork, nodeSpace } from "./network.js";
import { ChaosNode, PORT } from "./node.js";

/** The output of `kontiki status --json`. */
export interface Health {
  readonly brokers: readonly { readonly id: number; readonly state: string }[];
  readonly quorum: {
    readonly leader: number;
    readonly committed: number;
    readonly members: readonly {
      readonly id: number;
      readonly directory: string;
      readonly role: string;
      readonly end: number;
    }[];
  } | null;
  readonly unhealthy: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly leader: number;
    readonly isr: readonly number[];
    readonly replicas: readonly number[];
    readonly reason: string;
  }[];
}

export interface ClusterOptions {
  readonly count: number;
  readonly folder: string;
  readonly fileSystem: FileSystem;
  readonly settings: { readonly [name: string]: string };
  readonly lacks: ReadonlyMap<Need, string>;
  /** Nodes whose wall clocks will jump. */
  readonly jumping: readonly number[];
  /** The World that the health check connects from. */
  readonly world: World;
  /** The credentials of the health check, if the nodes require any. */
  readonly security?: ClientSecurity;
  readonly bucket?: Bucket | undefined;
  readonly diskBytes?: number;
  /** By node: a wrapper command that launches the node. */
  readonly wrappers?: readonly (readonly string[])[];
  /** By node: options for Node.js. */
  readonly runtimeFlags?: readonly (readonly string[])[];
  readonly onFall: (node: ChaosNode, how: string) => void;
}

const ASK_MS = 3_000;

export class Cluster {
  readonly nodes: readonly ChaosNode[];
  readonly inNamespaces: boolean;

  constructor(readonly options: ClusterOptions) {
    const { count, folder, fileSystem, settings, lacks, jumping, onFall } = options;
    this.inNamespaces = !lacks.has("namespaces");
    const ids = Array.from({ length: count }, (_, i) => i + 1);
    const hosts = ids.map((id) => addressOf(id, this.inNamespaces));
    this.nodes = ids.map((id) => {
      const disk = new Disk(folder, id, lacks.has("disk images") ? null : fileSystem, options.diskBytes);
      const environment =
        jumping.includes(id) && FAKETIME !== null
          ? {
              LD_PRELOAD: FAKETIME,
              FAKETIME_TIMESTAMP_FILE: this.clockFile(id),
              FAKETIME_DONT_FAKE_MONOTONIC: "1",
              FAKETIME_CACHE_DURATION: "1",
            }
          : {};
      return new ChaosNode({
        id,
        hosts,
        folder,
        disk,
        before: [...(options.wrappers?.[id - 1] ?? []), ...(this.inNamespaces ? nodeSpace(id) : [])],
        runtimeFlags: options.runtimeFlags?.[id - 1] ?? [],
        environment: { ...environment, ...options.bucket?.environment },
        settings: { ...settings, ...options.bucket?.settings },
        onFall,
      });
    });
  }

  get ids(): readonly number[] {
    return this.nodes.map(({ id }) => id);
  }

  get bootstrap(): readonly { readonly host: string; readonly port: number }[] {
    return this.nodes.map(({ host }) => ({ host, port: PORT }));
  }

  node(id: number): ChaosNode {
    const node = this.nodes[id - 1];
    if (node === undefined) throw new Error(`there is no node ${id}`);
    return node;
  }

  /** The file from which libfaketime reads the offset of a node's wall clock. */
  clockFile(id: number): string {
    return `${this.options.folder}/node-${id}.clock`;
  }

  /** Creates the network and the disks. */
  async prepare(): Promise<void> {
    if (this.inNamespaces) await makeNetwork(this.ids);
    for (const { disk } of this.nodes) await disk.make();
    await this.options.bucket?.start();
  }

  async start(): Promise<void> {
    await this.prepare();
    await Promise.all(this.nodes.map((node) => node.serve()));
  }

  /** Null if no node responds, or if the responding node cannot reach the quorum leader. */
  async health(): Promise<Health | null> {
    const running = this.nodes.filter(({ isReady }) => isReady).map(({ host }) => ({ host, port: PORT }));
    try {
      const { world, security } = this.options;
      const { network, clock, random } = world;
      const reach = security === undefined ? world : { network, clock, random, security };
      const client = await KafkaClient.connect(reach, running, ASK_MS);
      try {
        const { data } = await status(client);
        return data as Health; // The same data that the command prints with --json.
      } finally {
        client.close();
      }
    } catch {
      return null;
    }
  }

  /** A human-readable reason why the cluster is unhealthy, or null if it is healthy. */
  async ails(): Promise<string | null> {
    const down = this.nodes.filter(({ isReady }) => !isReady);
    if (down.length > 0) return `node ${down.map(({ id }) => id).join(", ")} does not serve`;
    const health = await this.health();
    if (health === null) return "no node tells how the cluster is";
    const { quorum, brokers, unhealthy } = health;
    if (quorum === null) return "the quorum has no leader";
    const fenced = brokers.filter(({ state }) => state !== "up");
    if (fenced.length > 0 || brokers.length < this.nodes.length)
      return `broker ${fenced.map(({ id }) => id).join(", ")} is not up`;
    const learners = quorum.members.filter(({ role }) => role === "learner");
    if (learners.length > 0 || quorum.members.length !== this.nodes.length)
      return `the quorum has ${quorum.members.map(({ id, role }) => `${role} ${id}`).join(", ")}`;
    const [first] = unhealthy;
    return first === undefined
      ? null
      : `${unhealthy.length} partitions are not whole, ${first.topic}-${first.partition}: ${first.reason}`;
  }

  /** @returns the milliseconds until the cluster was healthy, or the remaining problem on timeout */
  async recovers(limitMs: number): Promise<number | string> {
    const from = performance.now();
    let last = "";
    const well = await within(
      limitMs,
      async () => {
        const ails = await this.ails();
        if (ails === null) return true;
        last = ails;
        return null;
      },
      200,
    );
    return well === null ? last : Math.round(performance.now() - from);
  }

  async close(): Promise<void> {
    for (const node of this.nodes) node.signal("SIGCONT");
    await Promise.all(this.nodes.map((node) => node.close()));
    await this.options.bucket?.close();
    for (const { disk } of this.nodes) if (disk.fileSystem !== null) await disk.unmount();
  }
}
