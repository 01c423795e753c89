/** A cluster in simulated time with one partition, t-0, whose replicas a test removes or corrupts. */
import { createTopic } from "../../../src/tools/cluster/topics.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { consume } from "../../../src/tools/records/consume.js";
import { produce } from "../../../src/tools/records/produce.js";
import type { StartAt } from "../../../src/tools/common/parse-option-values.js";
import type { PartitionImage } from "../../../src/controller/metadata/image-interfaces.js";
import { splitBatches } from "../../../src/protocol/records/batch.js";
import { SimCluster } from "../../../src/testing/simulator/cluster/cluster.js";
import { LiveCluster } from "../../node/live-cluster.js";

type Settings = { readonly [name: string]: string };

export class DamagedCluster extends LiveCluster {
  declare cluster: SimCluster;
  /** A node that stays up. */
  entry = 1;
  /** Separates the key from the value in the arguments of `write`. */
  keySeparator: string | null = null;

  static async make(nodes: number, settings: Settings = {}, coordination: "raft" | "zookeeper" = "raft") {
    const stage = new DamagedCluster(0);
    const all = { "offsets.topic.num.partitions": "1", "min.insync.replicas": "1", ...settings };
    stage.cluster = new SimCluster(stage.sim, { nodes, settings: all, coordination });
    if ("log.dirs" in settings)
      for (const { machine } of stage.cluster.nodes)
        for (const path of ["/a", "/b"]) machine.disk.tree.mount(path, 2 ** 30);
    await stage.start();
    return stage;
  }

  run<T>(command: (client: KafkaClient) => Promise<T>): Promise<T> {
    return this.withClient(this.entry, command);
  }

  partition(topic = "t"): PartitionImage {
    return this.image.topic(topic)?.partition(0) as PartitionImage;
  }

  async create(replicas: number, configs: readonly (readonly [string, string])[] = []): Promise<readonly number[]> {
    await this.run((client) => createTopic(client, "t", { partitions: 1, replicas, configs }));
    const ids = this.partition().replicas;
    this.entry = this.cluster.nodes.find(({ id }) => !ids.includes(id as never))?.id ?? 1;
    return ids;
  }

  /** Writes each value as its own batch. */
  async write(...values: readonly string[]): Promise<void> {
    async function* input(value: string) {
      yield await Promise.resolve(Buffer.from(`${value}\n`));
    }
    await this.run(async (client) => {
      for (const value of values) await produce(client, "t", input(value), { keySeparator: this.keySeparator });
    });
  }

  /** Returns the records in the form `offset:value`. */
  async read(from: StartAt = "beginning"): Promise<readonly string[]> {
    const read: string[] = [];
    await this.run((client) =>
      consume(
        client,
        "t",
        { from, follow: false },
        {
          show: (records) =>
            Promise.resolve(
              void read.push(...records.map((one) => `${one.offset}:${Buffer.from(one.value ?? []).toString()}`)),
            ),
          note: () => undefined,
        },
      ),
    );
    return read;
  }

  inSync(count: number, topic = "t"): Promise<unknown> {
    return this.until(
      "replicas are in sync",
      () => this.partition(topic).leader !== null && this.partition(topic).isr.length === count,
    );
  }

  files(id: number, kind: RegExp): readonly string[] {
    return this.cluster
      .node(id)
      .machine.disk.durablePaths()
      .filter((path) => kind.test(path))
      .sort();
  }

  /** All segments of a replica, as they are on the disk. */
  bytesOf(id: number, topic = "t"): Buffer {
    const { disk } = this.cluster.node(id).machine;
    return Buffer.concat(
      this.files(id, new RegExp(`/${topic}-0/\\d+\\.log$`)).map((path) => disk.durable(path) as Uint8Array),
    );
  }

  /** @param batch counted from the end if negative */
  flip(
    id: number,
    { batch, byte, bit }: { readonly batch: number; readonly byte: number; readonly bit: number },
    topic = "t",
  ): void {
    const { disk } = this.cluster.node(id).machine;
    const batches = this.files(id, new RegExp(`/${topic}-0/\\d+\\.log$`)).flatMap((path) =>
      splitBatches(disk.durable(path) as Uint8Array).spans.map(({ position }) => ({ path, position })),
    );
    const { path = "", position = 0 } = batches.at(batch) ?? {};
    if (!disk.flipBit(path, position + byte, bit)) throw new Error(`node ${id} has no batch ${batch}`);
  }

  /** The node stays down until the test starts it again. */
  async stopNode(id: number, how: "clean" | "kill" = "kill"): Promise<void> {
    const node = this.cluster.node(id);
    if (how === "clean") node.stop();
    else this.down(id);
    await this.until(
      "it is fenced",
      () => !node.isUp && (this.cluster.nodes.length === 1 || this.image.broker(id as never)?.fenced),
    );
  }

  async startNode(id: number): Promise<void> {
    this.cluster.node(id).start();
    await this.until("it is ready", () => this.isReady(id));
  }
}
