/** A cluster in simulated time whose nodes each have two data disks in addition to the metadata disk. */
import { expect } from "vitest";
import { createTopic } from "../../../../src/tools/cluster/topics.js";
import { consume } from "../../../../src/tools/records/consume.js";
import { produce } from "../../../../src/tools/records/produce.js";
import type { PartitionImage } from "../../../../src/controller/metadata/image-interfaces.js";
import { conditionOf } from "../../../../src/controller/metadata/replica-disk-condition.js";
import type { ReplicaManager } from "../../../../src/broker/replication/replica-manager.js";
import { LiveCluster } from "../../../node/live-cluster.js";

const DISK_BYTES = 2 ** 30;

export class DiskCluster extends LiveCluster {
  /** The acknowledged values, by topic. */
  readonly #written = new Map<string, string[]>();

  static async make(nodes: number, settings: { readonly [name: string]: string } = {}): Promise<DiskCluster> {
    const stage = new DiskCluster(nodes, { "log.dirs": "/a,/b", "metadata.log.dir": "/data", ...settings });
    for (const { machine } of stage.cluster.nodes)
      for (const path of ["/a", "/b"]) machine.disk.tree.mount(path, DISK_BYTES);
    await stage.start();
    return stage;
  }

  volume(id: number, path: string) {
    return this.cluster.node(id).machine.disk.volume(path);
  }

  replicas(id: number): ReplicaManager {
    const broker = this.cluster.node(id).current?.broker;
    if (broker === null || broker === undefined) throw new Error(`broker ${id} is not up`);
    return broker.services.replicas;
  }

  /** The partitions that a broker has in a log directory. */
  held(id: number, path: string, topic = "t"): readonly number[] {
    const replicas = this.replicas(id);
    const there = [...replicas.held].filter(({ log }) => replicas.directories.of(log).path === path);
    return there.flatMap((one) => (one.topic === topic ? one.partition : [])).sort((a, b) => a - b);
  }

  partitions(name = "t"): readonly PartitionImage[] {
    const topic = this.image.topic(name);
    return Array.from({ length: topic?.partitionCount ?? 0 }, (_, i) => topic?.partition(i) as PartitionImage);
  }

  withCondition(id: number, condition: string, topic = "t"): readonly number[] {
    return this.partitions(topic).flatMap((p) => (conditionOf(p, id as never) === condition ? p.index : []));
  }

  async create(topic: string, partitions: number, replicas: number): Promise<void> {
    await this.withClient(1, (client) => createTopic(client, topic, { partitions, replicas, configs: [] }));
    const count = () =>
      this.cluster.nodes.flatMap(({ id }) => [...this.held(id, "/a", topic), ...this.held(id, "/b", topic)]);
    await this.until("all logs are open", () => count().length === partitions * replicas);
  }

  /** Writes records with enough distinct keys to reach every partition. */
  async write(topic = "t", count = 60, keys = Infinity): Promise<void> {
    const before = this.#written.get(topic) ?? [];
    const values = Array.from({ length: count }, (_, i) => String(before.length + i));
    async function* input() {
      yield await Promise.resolve(Buffer.from(values.map((value) => `${Number(value) % keys}:${value}\n`).join("")));
    }
    await this.withClient(1, (client) => produce(client, topic, input(), { keySeparator: ":" }));
    this.#written.set(topic, [...before, ...values]);
  }

  async expectAllRecords(topic = "t"): Promise<void> {
    const read: number[] = [];
    await this.withClient(1, (client) =>
      consume(
        client,
        topic,
        { from: "beginning", follow: false },
        {
          show: (records) =>
            Promise.resolve(void read.push(...records.map(({ value }) => Number(Buffer.from(value ?? []))))),
          note: () => undefined,
        },
      ),
    );
    expect(read.sort((a, b) => a - b).map(String)).toEqual(this.#written.get(topic));
  }

  async inSync(topic = "t"): Promise<void> {
    await this.until("all replicas are in sync", () =>
      this.partitions(topic).every((p) => p.leader !== null && p.isr.length === p.replicas.length),
    );
  }

  /** Unmounts a node's disk, leaving an empty directory. @returns a function that mounts the disk again */
  unmount(id: number, path: string): () => void {
    const { tree } = this.cluster.node(id).machine.disk;
    const { entries } = tree.root;
    const old = entries.get(path.slice(1));
    tree.mount(path, DISK_BYTES);
    return () => void entries.set(path.slice(1), old as never);
  }

  /** Changes `log.dirs` for the node's next start. */
  setLogDirs(id: number, paths: readonly string[]): void {
    Object.assign(this.cluster.node(id).config, { dataDirectories: paths });
  }

  /** @param meanwhile runs while the node is stopped */
  async restart(id: number, meanwhile: () => unknown = () => undefined): Promise<void> {
    const node = this.cluster.node(id);
    node.stop();
    await this.until("it has stopped", () => !node.isUp);
    meanwhile();
    node.start();
    await this.until("it is ready", () => this.isReady(id));
  }
}
