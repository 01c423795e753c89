/**
 * Three nodes in simulated time with a tiered topic "t". A record's value is its offset, and each segment holds four
 * records.
 */
import { expect, onTestFinished } from "vitest";
import type { Replica } from "../../../src/broker/replication/replica.js";
import type { FetchedPartition, FetchItem } from "../../../src/broker/replication/request-types.js";
import { headersOf } from "../../../src/broker/tier/select-batches.js";
import type { AdminCommand } from "../../../src/controller/coordination/admin-command-types.js";
import { EMPTY_ROW, type TierRow } from "../../../src/controller/metadata/tier-table.js";
import type { BrokerRole } from "../../../src/node/broker-role.js";
import { nodeId, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import { type BatchOptions, buildBatch } from "../../../src/protocol/records/build-batch.js";
import type { BucketRequest } from "../../../src/testing/sim-host/bucket.js";
import { LiveCluster } from "../../node/live-cluster.js";
import { applied } from "../replication/transactional-clients.js";

type Settings = Readonly<Record<string, string>>;
type Written = BatchOptions & { timestamp?: number; bytes?: number; topic?: string; key?: string };

export const DELAY_MS = 3_000;
export const T0 = { topic: "t", partition: 0 };
export const TIERED = { "remote.storage.enable": "true", "local.retention.bytes": "1" };
export const range = (from: number, end: number): number[] => Array.from({ length: end - from }, (_, i) => from + i);

export class TieredStage extends LiveCluster {
  readonly bucket = this.sim.bucket;
  readonly requests: BucketRequest[] = [];

  static async make(topic: Settings = {}, replicas = [1, 2, 3], broker: Settings = {}): Promise<TieredStage> {
    const stage = await TieredStage.empty(broker);
    await stage.create("t", { ...TIERED, "internal.segment.bytes": "5000", "retention.ms": "-1", ...topic }, replicas);
    return stage;
  }

  /** Starts a cluster without a topic. @param seed determines the cluster id */
  static async empty(broker: Settings = {}, seed?: number): Promise<TieredStage> {
    const settings = {
      "remote.log.storage.url": "s3://bucket/prefix",
      "remote.log.manager.task.interval.ms": "1000",
      "log.retention.check.interval.ms": "1000",
      "kontiki.remote.log.delete.delay.ms": String(DELAY_MS),
      "transaction.partition.verification.enable": "false",
      "auto.leader.rebalance.enable": "false",
      "min.insync.replicas": "1",
      ...broker,
    };
    const stage = new TieredStage(3, settings, {}, seed);
    onTestFinished(async () => {
      const { faults } = stage;
      await stage.end();
      expect(faults).toEqual([]);
    });
    stage.bucket.onRequest = (request) => void stage.requests.push(request);
    await stage.start();
    return stage;
  }

  services(id: number = this.leaderOf("t", 0) ?? 1): BrokerRole["services"] {
    return (this.cluster.node(id).current?.broker as BrokerRole).services;
  }

  replica(id?: number, topic = "t"): Replica {
    return this.services(id).replicas.replica(this.image.topic(topic)?.id as Uuid, 0) as Replica;
  }

  get row(): TierRow {
    return this.replica().tier?.row ?? EMPTY_ROW;
  }

  /** The keys of all objects except claims. */
  keys(suffix = ""): readonly string[] {
    return this.bucket.keys().filter((key) => !key.includes("/claims/") && key.endsWith(suffix));
  }

  async admin(command: AdminCommand): Promise<void> {
    const { coordination } = this.services(this.cluster.nodes.find(({ isReady }) => isReady)?.id);
    expect(await coordination.admin(command, 10_000)).toMatchObject({ results: [{ error: "NONE" }] });
  }

  async create(name: string, settings: Settings, replicas: readonly number[]): Promise<void> {
    const assignments = [{ partition: 0, brokers: replicas.map(nodeId) }];
    const configs = Object.entries(settings).map(([key, value]) => ({ name: key, value }));
    const topics = [{ name, partitions: -1, replicationFactor: -1, assignments, configs }];
    await this.admin({ kind: "create-topics", topics, validateOnly: false });
    await this.leads(replicas[0] ?? 1, name);
  }

  alter(settings: Settings): Promise<void> {
    const operations = Object.entries(settings).map(([name, value]) => ({ name, op: "set" as const, value }));
    const resources = [{ type: "topic" as const, name: "t", operations }];
    return this.admin({ kind: "incremental-alter-configs", resources, validateOnly: false });
  }

  async moveTo(id: number): Promise<void> {
    await this.admin({
      kind: "reassign-partitions",
      partitions: [{ ...T0, replicas: [nodeId(id)] }],
      factorMayChange: true,
    });
    await this.leads(id);
  }

  async leads(id: number, topic = "t"): Promise<void> {
    const role = () => (this.replica(id, topic) as Replica | undefined)?.role.name;
    await this.until(`${id} leads`, () => this.isReady(id) && role() === "leader");
  }

  async inSync(count: number): Promise<void> {
    await this.until("the ISR has changed", () => this.image.topic("t")?.partition(0)?.isr.length === count);
  }

  /** Writes one batch per record. @returns the last base offset */
  async write(count: number, written: Written = {}): Promise<number> {
    const { topic = "t", bytes = 1000, timestamp = this.wallMs, key = "k" } = written;
    const options = { acks: -1, timeoutMs: 10_000, zstd: true, transactionalId: "tx", internalTopics: false } as const;
    let last = -1;
    for (let i = 0; i < count; i++) {
      const value = Buffer.from(String(this.replica(undefined, topic).log.end).padEnd(bytes));
      const records = buildBatch([{ key: Buffer.from(key), value, timestamp }], written);
      const [outcome] = await this.services().replicas.produce([{ ref: { topic, partition: 0 }, records }], options)
        .done;
      expect(outcome?.error).toBe("NONE");
      last = outcome?.baseOffset ?? -1;
    }
    return last;
  }

  async endTransaction(producerId: bigint, commit: boolean): Promise<void> {
    const end = { producerId, producerEpoch: 0, commit, coordinatorEpoch: 0, epochRises: false };
    expect(await this.services().replicas.endTransaction(T0, end)).toBe("NONE");
  }

  /** Waits until only the active segment is local. */
  async offloaded(id?: number): Promise<void> {
    await this.until("closed segments have left the disk", () => this.replica(id).log.segments.length === 1);
    expect(this.replica(id).log.start).toBeGreaterThan(0);
  }

  async fetch(offsets: Readonly<Record<string, number>>, maxBytes = 2 ** 20, connection?: object) {
    const consumer = { currentEpoch: -1, lastFetchedEpoch: -1, logStart: -1n, knownHighWatermark: null, maxBytes };
    const items = Object.entries(offsets).map(([topic, from]): FetchItem => ({
      ...consumer,
      ref: { topic, partition: 0 },
      fetchOffset: BigInt(from),
    }));
    const options = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 * 2 ** 20, replica: null, acceptsEmpty: true };
    const { partitions, release } = await this.services().replicas.fetch(items, {
      ...options,
      connection,
      isolation: "read-committed",
      onCancel: () => undefined,
    });
    const copies = partitions.map((found: FetchedPartition) => ({
      ...found,
      batches: Buffer.concat(found.records?.parts ?? []),
    }));
    release();
    return copies;
  }

  /** The values that a read_committed consumer receives. */
  async read(from = 0, maxBytes?: number): Promise<number[]> {
    const values: number[] = [];
    for (let at = from, fetches = 0; at < this.replica().lastStable; fetches++) {
      const [found] = await this.fetch({ t: at }, maxBytes);
      if (found?.error !== "NONE" || fetches > 2_000) throw new Error(`${found?.error} at offset ${at}`);
      values.push(...applied(found.batches, found.aborted ?? [], at).map(Number));
      for (const [header] of headersOf(found.batches)) at = header.lastOffset + 1;
    }
    return values;
  }

  async offsetOf(timestamp: number): Promise<number | string> {
    const options = {
      timestamp: BigInt(timestamp),
      currentEpoch: -1,
      isolation: "read-uncommitted",
      replicaId: -1,
    } as const;
    const found = await this.services().replicas.listOffset(T0, options);
    return found.error === "NONE" ? Number(found.offset) : found.error;
  }

  async deleteRecords(before: number): Promise<void> {
    const outcome = await this.services().replicas.deleteRecords(T0, { before: BigInt(before), timeoutMs: 10_000 });
    expect(outcome).toEqual({ error: "NONE", lowWatermark: BigInt(before) });
  }

  async restart(): Promise<void> {
    await this.stop();
    await this.start();
    await this.leads(await this.until("there is a leader", () => this.leaderOf("t", 0)));
    await this.until("the leader has caught up", () => this.replica().highWatermark === this.replica().log.end);
  }
}
