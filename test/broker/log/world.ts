/**
 * Shared helpers for log tests: a World around a MemoryDisk, settings, and batches. It is not a simulated World,
 * because each test controls when timers fire and what happens during a sync.
 */
import { epoch, nodeId, offset, uuid, type Offset } from "../../../src/platform/base/branded-id-types.js";
import { openLogDirectory, type LogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import type { LogDirectoryOptions } from "../../../src/broker/log/directory/directory-services.js";
import type { LogSettings, PartitionLog } from "../../../src/broker/log/partition-log.js";
import { assembleBatch, buildBatch } from "../../../src/protocol/records/build-batch.js";
import { EventRing } from "../../../src/platform/world/event-ring.js";
import { TurnPass } from "../../../src/platform/world/pass.js";
import { readRecords } from "../../../src/protocol/records/record-reader.js";
import { readBatchHeader, splitBatches } from "../../../src/protocol/records/batch.js";
import type { Logger } from "../../../src/platform/world/logger.js";
import { COMPACT_JOB, compactJob } from "../../../src/broker/log/compact/compactor-worker-job.js";
import { MemoryBudget } from "../../../src/platform/world/memory-budget.js";
import { TimeSlices } from "../../../src/platform/world/time-slices.js";
import type { OffloadMemory, OwnWorker, World } from "../../../src/platform/world/world.js";
import { DiskView, MemoryDisk } from "./memory-disk.js";

export { drawsFrom } from "../../draws.js";

export const TOPIC_ID = uuid("Gc4rwT8E8FjYCb2TPVFXng");
export const NOW = 1_750_000_000_000;

export const SETTINGS: LogSettings = {
  segmentBytes: 1 << 20,
  segmentMs: 7 * 24 * 3600_000,
  segmentIndexBytes: 10 << 20,
  indexIntervalBytes: 4096,
  retentionMs: -1,
  retentionBytes: -1,
  fileDeleteDelayMs: 60_000,
  cleanupDelete: true,
  cleanupCompact: false,
  deleteRetentionMs: 86_400_000,
  minCompactionLagMs: 0,
  maxCompactionLagMs: Number.MAX_SAFE_INTEGER,
  minCleanableDirtyRatio: 0.5,
  flushMessages: Number.MAX_SAFE_INTEGER,
  flushMs: Number.MAX_SAFE_INTEGER,
  maxMessageBytes: 1 << 20,
  producerExpirationMs: 24 * 3600_000,
};

/** One run of a process, from its start until it is killed. */
export class Incarnation {
  readonly view: DiskView;
  readonly world: World;
  readonly timers: { readonly atMs: number; readonly fn: () => void; live: boolean }[] = [];
  readonly failures: unknown[] = [];
  /** The logged lines, with their fields. */
  readonly lines: { readonly [field: string]: unknown }[] = [];
  nowMs = 0;
  halted: string | null = null;

  constructor(readonly disk: MemoryDisk) {
    this.view = new DiskView(disk, () => NOW + this.nowMs);
    let ids = 0;
    const say = (fields: { readonly [field: string]: unknown }, message: string) =>
      void this.lines.push({ ...fields, message });
    const logger: Logger = { debug() {}, info: say, warn: say, error: say, with: () => logger };
    const unused = () => {
      throw new Error("the log uses no such thing");
    };
    this.world = {
      clock: {
        nowMs: () => this.nowMs,
        wallMs: () => NOW + this.nowMs,
        after: (delayMs, fn) => {
          const timer = { atMs: this.nowMs + delayMs, fn, live: true };
          this.timers.push(timer);
          return { cancel: () => void (timer.live = false) };
        },
        sleep: () => new Promise((resolve) => setImmediate(resolve)), // only a repair polls, for a roll to finish
        soon: (fn) =>
          void setImmediate(() => {
            if (this.view.dead) return;
            try {
              fn();
            } catch (error) {
              this.failures.push(error);
              this.kill();
            }
          }),
        yield: () => new Promise((resolve) => setImmediate(resolve)),
      },
      memoryBudget: new MemoryBudget({ processBytes: 2 ** 32, heapBytes: 2 ** 31 }),
      slices: new TimeSlices(
        { nowMs: () => this.world.clock.nowMs(), yield: () => this.world.clock.yield() },
        (promise) => this.world.own(promise, "sliced work"),
      ),
      pass: new TurnPass((fn) => this.world.clock.soon(fn)),
      events: new EventRing({ wallMs: () => NOW + this.nowMs }),
      random: {
        below: unused,
        fraction: unused,
        uuid: () => uuid(`id${String(ids++).padStart(20, "0")}`),
        uuidLong: unused,
        bytes: (count) => new Uint8Array(count).fill(7),
      },
      disk: this.view,
      network: { listen: unused, connect: unused, prepare: unused },
      rpc: { serve: unused, open: unused },
      logger,
      meter: { observe: unused },
      offload: unused,
      worker: () => workerHere(),
      own: (promise) =>
        void promise.catch((error: unknown) => {
          this.failures.push(error);
          this.kill();
        }),
      halt: (reason) => {
        this.halted = reason;
        this.kill();
      },
      get halted() {
        return false;
      },
    };
  }

  kill(): void {
    this.view.kill();
  }

  /** Lets time pass and due timers fire. */
  async pass(ms: number): Promise<void> {
    this.nowMs += ms;
    for (const timer of this.timers.filter((one) => one.live && one.atMs <= this.nowMs)) {
      timer.live = false;
      timer.fn();
    }
    await turns(20);
  }

  open(options: Partial<LogDirectoryOptions> = {}): Promise<LogDirectory> {
    return openLogDirectory(this.world, { path: "data", nodeId: nodeId(1), clusterId: "cluster", ...options });
  }
}

/** A worker that runs each job in this thread, one event loop turn later. */
function workerHere(): OwnWorker {
  const memory: OffloadMemory = new Map();
  let before: Promise<unknown> = Promise.resolve();
  return {
    run: (job, input, parameters) => {
      if (job !== COMPACT_JOB) throw new Error(`the log has no job ${job}`);
      const done = before.then(async () => {
        await turns(1);
        return compactJob(new Uint8Array(input), parameters, memory);
      });
      before = done.catch(() => undefined);
      return done;
    },
    end: () => memory.clear(),
  };
}

export async function turns(count: number): Promise<void> {
  for (let i = 0; i < count; i++) await new Promise<void>((resolve) => setImmediate(resolve));
}

export async function until(holds: () => boolean): Promise<void> {
  for (let i = 0; i < 2000; i++) {
    if (holds()) return;
    await turns(1);
  }
  throw new Error("it did not come to hold within 2000 turns");
}

export function openLog(
  directory: LogDirectory,
  settings: Partial<LogSettings> = {},
  which: { readonly topic?: string; readonly partition?: number; readonly durable?: boolean } = {},
): Promise<PartitionLog> {
  return directory.openLog({
    topic: which.topic ?? "t",
    partition: which.partition ?? 0,
    topicId: TOPIC_ID,
    settings: { ...SETTINGS, ...settings },
    durable: which.durable ?? true,
  });
}

export interface BatchWish {
  readonly count?: number;
  readonly valueBytes?: number;
  readonly timestamp?: number;
  readonly producer?: { readonly id: bigint; readonly epoch: number; readonly sequence: number };
  readonly transactional?: boolean;
  readonly fill?: string;
}

export function batch(wish: BatchWish = {}): Uint8Array {
  const records = Array.from({ length: wish.count ?? 1 }, (_, i) => ({
    key: null,
    value: Buffer.alloc(wish.valueBytes ?? 20, wish.fill ?? "v"),
    timestamp: (wish.timestamp ?? NOW) + i,
  }));
  return buildBatch(records, {
    ...(wish.producer === undefined ? {} : { producer: wish.producer }),
    transactional: wish.transactional ?? false,
  });
}

/** A batch without records, as compaction leaves it to preserve an offset range. */
export function emptyBatch(place: { readonly base?: number; readonly count?: number } = {}): Uint8Array {
  const nobody = { producerId: -1n, producerEpoch: -1, baseSequence: -1 };
  const times = { baseTimestamp: -1, maxTimestamp: -1 };
  const offsets = { baseOffset: place.base ?? 0, lastOffsetDelta: (place.count ?? 1) - 1, leaderEpoch: 0 };
  return assembleBatch(new Uint8Array(0), { ...offsets, ...times, ...nobody, attributes: 0, recordCount: 0 });
}

export function append(log: PartitionLog, wish: BatchWish = {}, reign = 1): Offset {
  const result = log.appendAsLeader(batch(wish), { epoch: epoch(reign), nowMs: NOW, origin: "client" });
  if (!result.ok) throw new Error(result.message);
  return result.base;
}

export async function synced(log: PartitionLog): Promise<void> {
  log.requestSync();
  await until(() => log.durableEnd === log.end);
}

export async function written(log: PartitionLog): Promise<void> {
  await until(() => log.writtenEnd === log.end);
}

/** All bytes from `from` on, read in plans of `maxBytes`. */
export function readAll(log: PartitionLog, from = Number(log.start), maxBytes = 1 << 20): Buffer {
  const parts: Buffer[] = [];
  let at = from;
  while (at < log.writtenEnd) {
    const plan = log.plan(offset(at), { maxBytes, upTo: log.writtenEnd, wholeFirstBatch: true });
    const lent = log.readNow(plan);
    parts.push(Buffer.concat(lent.parts));
    lent.release();
    if (plan.next <= at) throw new Error(`a plan from ${at} leads to ${plan.next}`);
    at = plan.next;
  }
  return Buffer.concat(parts);
}

export function headersOf(
  bytes: Uint8Array,
): { readonly base: number; readonly last: number; readonly epoch: number }[] {
  return splitBatches(bytes).spans.map((span) => {
    const header = readBatchHeader(bytes, span.position);
    return { base: header.baseOffset, last: header.lastOffset, epoch: header.leaderEpoch };
  });
}

export function recordsOf(bytes: Uint8Array): { readonly offset: number; readonly value: string }[] {
  return splitBatches(bytes).spans.flatMap((span) =>
    readRecords(bytes.subarray(span.position, span.position + span.bytes)).map((record) => ({
      offset: record.offset,
      value: Buffer.from(record.value ?? []).toString(),
    })),
  );
}
