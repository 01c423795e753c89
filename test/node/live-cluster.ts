/** Nodes 1 to n in simulated time, for tests that send requests to a whole cluster. */
import type { NodeId } from "../../src/platform/base/branded-id-types.js";
import { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import type { MetadataImage } from "../../src/controller/metadata/image-interfaces.js";
import { initCodecs } from "../../src/protocol/records/compression-codecs.js";
import type { MachineOptions } from "../../src/testing/sim-host/machine.js";
import { SimCluster } from "../../src/testing/simulator/cluster/cluster.js";
import { BROKER_PORT } from "../../src/testing/simulator/cluster/node.js";
import { LiveStage } from "../testing/sim-host/live-stage.js";

export class LiveCluster extends LiveStage {
  readonly world = this.sim.world("client");
  readonly cluster: SimCluster;

  constructor(
    nodes: number,
    settings: { readonly [name: string]: string } = {},
    machine: MachineOptions = {},
    seed?: number,
  ) {
    super(seed);
    for (let id = 1; id <= nodes; id++) this.sim.machine(`n${id}`, machine);
    const onZooKeeper = settings["kontiki.coordination"] === "zookeeper";
    this.cluster = new SimCluster(this.sim, { nodes, settings, ...(onZooKeeper && { coordination: "zookeeper" }) });
  }

  /** Starts a cluster whose nodes stop and restart only on the test's request. */
  static async start(nodes: number): Promise<LiveCluster> {
    const cluster = new LiveCluster(nodes);
    cluster.sim.onHalt = () => undefined;
    await cluster.start();
    return cluster;
  }

  /** Resolves when all nodes serve. */
  async start(): Promise<void> {
    await initCodecs();
    this.cluster.start();
    await this.until("all nodes are ready", () => this.cluster.nodes.every(({ id }) => this.isReady(id)));
  }

  isReady(id: number): boolean {
    const node = this.cluster.node(id);
    return node.isUp && node.current?.broker?.isReady() === true;
  }

  /** Like sending SIGTERM to all nodes at the same time. */
  async stop(): Promise<void> {
    for (const node of this.cluster.nodes) node.stop();
    await this.until("all nodes have stopped", () => this.cluster.nodes.every((node) => !node.isUp));
  }

  /** Like kill -9. */
  kill(id: number | null): void {
    if (id !== null) this.cluster.node(id).machine.crash();
  }

  /** Like kill -9. The node stays down until the test starts it again. */
  down(id: number): void {
    this.cluster.node(id).wanted = false;
    this.kill(id);
  }

  /** The metadata of the most advanced node that is up. */
  get image(): MetadataImage {
    const images = this.cluster.nodes.flatMap((node) =>
      node.isUp && node.current?.broker ? [node.current.broker.coordination.image] : [],
    );
    return images.reduce((newest, one) => (one.position > newest.position ? one : newest));
  }

  leaderOf(topic: string, partition: number): NodeId | null {
    return this.image.topic(topic)?.partition(partition)?.leader ?? null;
  }

  /** The wall clock time that clients see. */
  get wallMs(): number {
    return this.world.clock.wallMs();
  }

  connect(id: number, timeoutMs = 10_000): Promise<KafkaClient> {
    return KafkaClient.connect(this.world, [{ host: `n${id}`, port: BROKER_PORT }], timeoutMs);
  }

  /** Runs the callback with a new client, and closes the client afterwards. */
  async withClient<T>(id: number, run: (client: KafkaClient) => Promise<T>): Promise<T> {
    const client = await this.connect(id);
    try {
      return await run(client);
    } finally {
      client.close();
    }
  }
}
