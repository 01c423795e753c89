/** Nodes on small loop-mounted file systems, and a producer that remembers what was acknowledged. Linux, as root. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Kafka, logLevel } from "kafkajs";
import { expect } from "vitest";
import type { Coordinator } from "../../src/node/coordination-mode-setting-checks.js";
import type { Uuid } from "../../src/platform/base/branded-id-types.js";
import type { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { status } from "../../src/tools/cluster/status.js";
import { errorName } from "../../src/protocol/wire/errors.js";
import { ProduceRequest, ProduceResponse } from "../../src/protocol/wire/messages/00-produce.js";
import { buildBatch } from "../../src/protocol/records/build-batch.js";
import { withClient } from "../broker/server/client.js";
import { Disk, type FileSystem } from "../harness/chaos/disk.js";
import { ProcessCluster, until } from "./cluster.js";

export const MIB = 2 ** 20;
const RECORD_BYTES = 32 * 1024;
const BATCH_RECORDS = 8;
const PATIENCE_MS = 170_000;

type Settings = { readonly [name: string]: string };

export interface Layout {
  readonly nodes: number;
  readonly disksEach?: number;
  readonly coordination?: Coordinator;
  readonly fileSystem?: FileSystem;
  readonly bytes?: number;
}

/** Returns null if loop file systems can be mounted. */
export async function whyNoSmallDisks(fileSystem: FileSystem = "ext4"): Promise<string | null> {
  const folder = mkdtempSync(join(tmpdir(), "kontiki-disks-"));
  const disk = new Disk(folder, 1, fileSystem, sizeOf(fileSystem));
  try {
    await disk.make();
    await disk.unmount();
    return null;
  } catch (error) {
    return `${fileSystem} cannot be loop-mounted here: ${String(error)}`;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** 300 MiB is the minimum size of an XFS file system. */
const sizeOf = (fileSystem: FileSystem) => (fileSystem === "xfs" ? 300 : 64) * MIB;

export class SmallCluster {
  readonly kafka: Kafka;

  private constructor(
    readonly folder: string,
    readonly disks: readonly (readonly Disk[])[],
    readonly processes: ProcessCluster,
  ) {
    this.kafka = new Kafka({ brokers: processes.brokers, logLevel: logLevel.NOTHING, retry: { retries: 10 } });
  }

  static async start(layout: Layout): Promise<SmallCluster> {
    const { nodes, disksEach = 1, coordination = "raft", fileSystem = "ext4", bytes = sizeOf(fileSystem) } = layout;
    const folder = mkdtempSync(join(tmpdir(), "kontiki-disks-"));
    const disks = Array.from({ length: nodes }, (_, node) =>
      Array.from({ length: disksEach }, (_, i) => new Disk(folder, `${node + 1}-${i}`, fileSystem, bytes)),
    );
    try {
      for (const disk of disks.flat()) await disk.make();
      const settings = { "offsets.topic.num.partitions": "3" };
      const own = (id: number): Settings => ({ "log.dirs": (disks[id - 1] ?? []).map(({ path }) => path).join() });
      return new SmallCluster(folder, disks, await ProcessCluster.start(nodes, settings, coordination, own));
    } catch (error) {
      await Promise.allSettled(disks.flat().map((disk) => disk.unmount()));
      throw error;
    }
  }

  async close(): Promise<void> {
    await this.processes.close();
    for (const disk of this.disks.flat()) await disk.unmount();
    rmSync(this.folder, { recursive: true, force: true });
  }

  disk(id: number, index = 0): Disk {
    const disk = this.disks[id - 1]?.[index];
    if (disk === undefined) throw new Error(`node ${id} has no disk ${index}`);
    return disk;
  }

  freeBytes(id: number): number {
    const { bavail, bsize } = statfsSync(this.disk(id).path);
    return bavail * bsize;
  }

  /**
   * Simulates another writer that fills the disk until only `bytes` are free.
   * @returns a function that frees the space
   */
  leaveFree(id: number, bytes: number): () => void {
    const file = join(this.disk(id).path, "other");
    execFileSync("fallocate", ["-l", String(this.freeBytes(id) - bytes), file]);
    return () => rmSync(file);
  }

  at<T>(id: number, run: (client: KafkaClient) => Promise<T>): Promise<T> {
    return withClient(this.processes.ports[id - 1] ?? 0, run);
  }

  /** Runs the requests against any running node. */
  ask<T>(run: (client: KafkaClient) => Promise<T>): Promise<T> {
    return this.at([...this.processes.nodes].find(([, node]) => node.process !== null)?.[0] ?? 0, run);
  }

  status() {
    return this.ask((client) => status(client));
  }

  async healthy(): Promise<void> {
    let text = "";
    await until(60_000, "healthy", async () => (text = (await this.status()).text).includes("all healthy")).catch(() =>
      expect.fail(`${text}\n${this.processes.tail()}`),
    );
  }

  async controller(): Promise<number> {
    return Number(/(?:quorum: leader|controller: broker) (\d)/.exec((await this.status()).text)?.[1]);
  }

  async partition(topic: string) {
    const [{ topicId, partitions } = expect.fail("no topic")] = (await this.ask((client) => client.metadata([topic])))
      .topics;
    const [found] = partitions;
    return { topicId, leader: found?.leaderId ?? -1, isr: [...(found?.isrNodes ?? [])].sort() };
  }

  /** Creates a topic with one partition, led by the first of `replicas`. */
  async topic(topic: string, replicas: readonly number[], settings: Settings = {}): Promise<Writer> {
    const configEntries = Object.entries(settings).map(([name, value]) => ({ name, value }));
    const replicaAssignment = [{ partition: 0, replicas: [...replicas] }];
    await this.admin((admin) => admin.createTopics({ topics: [{ topic, replicaAssignment, configEntries }] }));
    return new Writer(this, topic);
  }

  async admin<T>(run: (admin: ReturnType<Kafka["admin"]>) => Promise<T>): Promise<T> {
    const admin = this.kafka.admin();
    await admin.connect();
    return run(admin).finally(() => admin.disconnect());
  }

  events(id: number, event: string): readonly string[] {
    return (this.processes.nodes.get(id)?.lines ?? []).filter((line) => line.includes(`"event":"${event}"`));
  }

  expectAllRunning(): void {
    const ended = [...this.processes.nodes].filter(
      ([id, node]) => node.process === null || this.events(id, "role-halted").length > 0,
    );
    expect(
      ended.map(([id]) => id),
      this.processes.tail(),
    ).toEqual([]);
  }
}

interface Answer {
  readonly error: string;
  readonly message: string | null;
}

export class Writer {
  /** The first bytes of each acknowledged record, by offset. */
  readonly acknowledged = new Map<number, string>();
  #count = 0;
  #readers = 0;

  constructor(
    readonly cluster: SmallCluster,
    readonly topic: string,
  ) {}

  get bytes(): number {
    return this.acknowledged.size * RECORD_BYTES;
  }

  /**
   * Sends 256 KiB batches with acks=all to the leader while `goesOn` returns true, and stops at the first rejected
   * batch.
   */
  async write(goesOn: () => boolean): Promise<Answer> {
    const { leader, topicId } = await this.cluster.partition(this.topic);
    if (leader < 0) return { error: "LEADER_NOT_AVAILABLE", message: null };
    return this.cluster.at(leader, async (client) => {
      for (;;) {
        const answer = await this.#send(client, topicId);
        if (answer.error !== "NONE" || !goesOn()) return answer;
      }
    });
  }

  /**
   * Writes `bytes` more, with retries.
   * @returns the longest wait for an acknowledgement, and the number of rejections
   */
  async insist(bytes = 1): Promise<{ readonly ms: number; readonly refusals: number }> {
    const wanted = this.bytes + bytes;
    let [sinceMs, ms] = [performance.now(), 0];
    const onAcknowledged = () => {
      ms = Math.max(ms, Math.round(performance.now() - sinceMs));
      sinceMs = performance.now();
      return this.bytes < wanted;
    };
    let refusals = 0;
    let last: Answer | null = null;
    await until(PATIENCE_MS, "written", async () => {
      last = await this.write(onAcknowledged);
      if (last.error !== "NONE") refusals++;
      return this.bytes >= wanted;
    }).catch((error) => expect.fail(`${error} ${JSON.stringify(last)}\n${this.cluster.processes.tail()}`));
    return { ms, refusals };
  }

  /** Writes until a leader rejects a batch for lack of disk space, and no other leader takes over. */
  async fill(): Promise<Answer> {
    let answer: Answer = { error: "NONE", message: null };
    let stuck = 0;
    await until(PATIENCE_MS, "refused for good", async () => {
      const before = this.bytes;
      answer = await this.write(() => this.bytes < 1024 * MIB);
      stuck = this.bytes === before ? stuck + 1 : 0;
      return stuck >= 10;
    });
    return answer;
  }

  async #send(client: KafkaClient, topicId: Uuid): Promise<Answer> {
    const names = Array.from({ length: BATCH_RECORDS }, () => String(this.#count++).padStart(12));
    const records = buildBatch(
      names.map((name) => ({ key: null, value: Buffer.alloc(RECORD_BYTES, name), timestamp: Date.now() })),
    );
    const { responses } = await client.ask(ProduceRequest, ProduceResponse, {
      acks: -1,
      timeoutMs: 5_000,
      topicData: [{ name: this.topic, topicId, partitionData: [{ index: 0, records }] }],
    });
    const { errorCode = -1, errorMessage = null, baseOffset = 0n } = responses[0]?.partitionResponses[0] ?? {};
    if (errorCode === 0) names.forEach((name, i) => this.acknowledged.set(Number(baseOffset) + i, name));
    return { error: errorName(errorCode), message: errorMessage };
  }

  /**
   * Reads the topic with a new kafkajs group, and checks that every acknowledged record from `from` onward is at its
   * offset.
   */
  async expectKept(from = 0): Promise<void> {
    const missing = new Map([...this.acknowledged].filter(([offset]) => offset >= from));
    expect(missing.size).toBeGreaterThan(0);
    const consumer = this.cluster.kafka.consumer({ groupId: `${this.topic}-${this.#readers++}`, maxWaitTimeInMs: 100 });
    await consumer.connect();
    try {
      await consumer.subscribe({ topic: this.topic, fromBeginning: true });
      await consumer.run({
        eachMessage: async ({ message: { offset, value } }) => {
          const name = missing.get(Number(offset));
          if (name !== undefined && value?.equals(Buffer.alloc(RECORD_BYTES, name))) missing.delete(Number(offset));
        },
      });
      await until(PATIENCE_MS, `all acknowledged records of ${this.topic} are read`, () => missing.size === 0);
    } finally {
      await consumer.disconnect();
    }
  }
}
