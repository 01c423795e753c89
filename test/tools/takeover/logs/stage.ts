/** A Kafka log directory on a simulated disk, taken over and opened with Kontiki's log. */
import { createHash } from "node:crypto";
import { openLogDirectory } from "../../../../src/broker/log/directory/log-directory.js";
import { encodePartitionMetadata, segmentName } from "../../../../src/broker/log/files/file-names.js";
import type { LogSettings } from "../../../../src/broker/log/partition-log.js";
import { nodeId, uuid } from "../../../../src/platform/base/branded-id-types.js";
import { buildBatch, type BatchOptions } from "../../../../src/protocol/records/build-batch.js";
import type { DiskOptions } from "../../../../src/testing/sim-host/machine-disk.js";
import type { Machine } from "../../../../src/testing/sim-host/machine.js";
import { Simulation } from "../../../../src/testing/sim-host/simulation.js";
import type { SimWorld } from "../../../../src/testing/sim-host/sim-world.js";
import { buildDirectory } from "../../../../src/tools/takeover/logs/build-directory.js";
import { scanDirectory } from "../../../../src/tools/takeover/logs/scan-directory.js";
import type { TakeoverPlan } from "../../../../src/tools/takeover/types.js";
import { NOW, SETTINGS, TOPIC_ID } from "../../../broker/log/world.js";

export const KAFKA = "/kafka";
export const OURS = "/ours/data";
export const DIRECTORY_ID = uuid("5-coZmVdSKiaOL20CqTqqA");

export type Files = { readonly [name: string]: Uint8Array | string | null };

/** A batch of two records. */
export function batchAt(baseOffset: number, options: BatchOptions = {}, valueBytes = 20): Uint8Array {
  const record = {
    key: Buffer.from("k"),
    value: Buffer.alloc(valueBytes, `${baseOffset}`),
    timestamp: NOW + baseOffset,
  };
  return buildBatch([record, record], { baseOffset, leaderEpoch: 0, ...options });
}

export const batches = (...bases: readonly number[]): Buffer => Buffer.concat(bases.map((base) => batchAt(base)));
export const logName = (base: number, suffix = "log"): string => `t-0/${segmentName(base, suffix)}`;
export const checkpoint = (offset: number): string => `0\n1\nt 0 ${offset}\n`;

export function flipped(bytes: Uint8Array, at: number): Buffer {
  const copy = Buffer.from(bytes);
  copy.writeUInt8(copy.readUInt8(at) ^ 0x40, at);
  return copy;
}

/** The files that a clean shutdown leaves next to the segments of t-0. */
export const stoppedAt = (end: number): Files => ({
  ".kafka_cleanshutdown": "",
  "recovery-point-offset-checkpoint": checkpoint(end),
  "replication-offset-checkpoint": checkpoint(end),
});

export class Stage {
  readonly sim: Simulation;
  readonly machine: Machine;
  world: SimWorld;
  isCompacted = false;

  constructor(files: Files, { seed = 1, ...disk }: DiskOptions & { readonly seed?: number } = {}) {
    this.sim = new Simulation({ seed, guarded: false });
    this.machine = this.sim.machine("n1", { disk });
    this.machine.disk.tree.makeDirectory("/ours");
    const all = {
      "meta.properties": "#\n#Tue Dec 29 02:44:52 UTC 2026\nversion=0\nbroker.id=1\ncluster.id=c\n",
      "t-0/partition.metadata": encodePartitionMetadata(TOPIC_ID),
      ...files,
    };
    for (const [name, bytes] of Object.entries<Files[string]>(all))
      if (bytes !== null) this.machine.disk.replaceFile(`${KAFKA}/${name}`, Buffer.from(bytes));
    this.world = this.boot();
  }

  boot(): SimWorld {
    this.machine.crash();
    return (this.world = this.machine.start().world({ role: "broker", root: "/" }));
  }

  run<T>(work: () => Promise<T>): Promise<T> {
    return this.sim.drive(work);
  }

  /**
   * Runs `work` up to its `count`th call to the World, then crashes and reboots.
   * @returns whether `work` finished before the crash
   */
  async crashIn(count: number, how: "kill" | "power", work: () => Promise<unknown>): Promise<boolean> {
    const { world } = this;
    const ended: { error?: unknown }[] = [];
    this.machine.crashAfter(count, world, how);
    work().then(
      () => ended.push({}),
      (error: unknown) => world.halted || ended.push({ error }),
    );
    await this.sim.run(this.sim.nowMs + 60_000, { stopWhen: () => ended.length > 0 || world.halted });
    if (ended[0]?.error !== undefined) throw ended[0].error;
    if (how === "power") this.machine.powerLoss();
    this.boot();
    return ended.length > 0;
  }

  survey(depth: "quick" | "full" = "quick") {
    return this.run(() => scanDirectory(this.world, KAFKA, undefined, { depth }));
  }

  async refusals(): Promise<readonly string[]> {
    return (await this.survey()).inventory.refusals.map(({ code }) => code);
  }

  get options() {
    const replicas = [nodeId(1), nodeId(2)];
    const partitions = [{ replicas, isr: replicas, leaderEpoch: 9, partitionEpoch: 0 }];
    const plan: TakeoverPlan = {
      origin: "zookeeper",
      clusterId: "c",
      topics: [{ name: "t", id: TOPIC_ID, isCompacted: this.isCompacted, partitions }],
      kept: [],
      nextProducerId: 0n,
      brokers: [],
      notes: [],
    };
    return { into: OURS, nodeId: nodeId(1), directoryId: DIRECTORY_ID, plan };
  }

  /** Runs the takeover, immediately followed by a power loss. */
  async takeOver() {
    const found = await this.survey();
    const built = await this.run(() => buildDirectory(this.world, found, this.options));
    this.machine.powerLoss("none");
    this.boot();
    return { ...built, survey: found.inventory };
  }

  open(settings: Partial<LogSettings> = {}) {
    return this.run(async () => {
      const directory = await openLogDirectory(this.world, {
        path: OURS,
        nodeId: nodeId(1),
        clusterId: "c",
        wasTakenOver: true,
      });
      const which = { topic: "t", partition: 0, topicId: TOPIC_ID, durable: false };
      return { directory, log: await directory.openLog({ ...which, settings: { ...SETTINGS, ...settings } }) };
    });
  }

  /** The names, times and bytes of all files below a directory. */
  checksums(folder = KAFKA): readonly string[] {
    return this.machine.disk.tree
      .files()
      .filter(({ path }) => path.startsWith(`${folder}/`))
      .map(({ path, file }) => {
        const time = folder === KAFKA ? file.modifiedMs : "";
        return `${path} ${time} ${createHash("sha256").update(file.bytes()).digest("hex")}`;
      });
  }
}
