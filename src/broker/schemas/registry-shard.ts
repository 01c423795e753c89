/**
 * The registry during one leader epoch of its partition. Unlike a coordinator, it is not the only writer of its log. It
 * therefore replays all records, including its own, after they are committed, and appends only when it has read to the
 * log end.
 *
 *   call ─▶ decide ─▶ append ─▶ high watermark ─▶ read ─▶ replay ─▶ response
 *                       └─ only if the decision was based on the whole log
 */
import { unlessExhausted } from "../../platform/world/full-disk.js";
import { offset } from "../../platform/base/branded-id-types.js";
import { asBuffer, type BatchHeader, readBatchHeader, splitBatches } from "../../protocol/records/batch.js";
import { buildBatch } from "../../protocol/records/build-batch.js";
import { registryError, type RegistryResponse } from "../../protocol/schemas/registry-request-types.js";
import type { World } from "../../platform/world/world.js";
import { LogError } from "../log/partition-log.js";
import type { AbortedTransaction } from "../log/producers/aborted-transaction-index-format.js";
import type { LeaderLog } from "../replication/leader/led-partition-log.js";
import { replayBatch, type Replayer } from "../shards/replay-coordinator-batch.js";
import type { CoordinatorRecord } from "../shards/coordinator-shard.js";
import type { SettingsReader } from "../../controller/metadata/broker-settings.js";
import { idFloorAfterCopy } from "../../controller/metadata/schema-id-reuse-prevention.js";
import { hasOriginMark } from "../../protocol/records/origin-mark.js";
import { createRegistryLeader } from "./leader.js";
import { BYTES_MAX_SETTING } from "./limits.js";
import { ExternalWriterDetector, OWN_HEADER, type RegistryGroups } from "./external-writer-detector.js";
import { SCHEMAS_TOPIC, type RegistryLeader, type RegistryLog } from "./registry-interfaces.js";
import { writeFault } from "./storage-topic-requirements.js";

const READ_BYTES = 1024 * 1024;
/** The cost of parsing and indexing a record, in time slice steps. */
const RECORD_STEPS = 20;
const RETRY_MS = 10;
const REPAIR_POLL_MS = 5_000;
/** How long a write waits for earlier records to be committed. */
const UNSETTLED_MS = 5_000;

const MOVED = registryError(50004, `The leader of the topic ${SCHEMAS_TOPIC} has changed.`);

export class RegistryShard implements RegistryLog {
  readonly leader: RegistryLeader;
  replayed = 0;
  /** Why the log cannot be read; null while it can. */
  corruption: string | null = null;
  readonly #others: ExternalWriterDetector;
  /** The log end offset when this shard was created. It covers all writes that earlier leaders acknowledged. */
  readonly #inherited: number;
  /** The state has all records below this offset. */
  #next: number;
  /** The base offset of the last batch that this shard wrote. At most one of its batches is unread at any time. */
  #ownBase = -1;
  #idFloorAfterCopy = 0;
  #closed = false;
  readonly #waiting = new Set<() => void>();
  readonly #replayer: Replayer = {
    replay: ({ key, value }) => {
      this.replayed++;
      this.leader.replay(key, value);
    },
    replayMarker: () => undefined,
  };

  constructor(
    readonly world: World,
    readonly log: LeaderLog,
    readonly settings: SettingsReader<"number">,
    registryGroups: () => Promise<RegistryGroups>,
    private readonly idFloorAt: (logStart: number) => number,
  ) {
    this.#inherited = log.end;
    this.#next = log.start;
    this.#others = new ExternalWriterDetector(world.clock, registryGroups);
    this.leader = createRegistryLeader(world, this);
    world.own(this.#follow(), `reading ${SCHEMAS_TOPIC}`);
  }

  get leading(): boolean {
    return !this.#closed && this.log.leading;
  }

  get idFloor(): number {
    return Math.max(this.idFloorAt(this.log.start), this.#idFloorAfterCopy);
  }

  get bytesMax(): number {
    return this.settings.number(BYTES_MAX_SETTING);
  }

  /** Waits until all currently committed records are replayed. Resolves to false on timeout or failure. */
  async catchUp(timeoutMs: number): Promise<boolean> {
    let stable: number | null = null;
    return await this.#until(timeoutMs, () => {
      if (this.log.highWatermark < this.#inherited) return false; // a new leader's high watermark may be stale
      return this.#next >= (stable ??= this.log.lastStable);
    });
  }

  async write(
    records: readonly CoordinatorRecord[],
    replayed: number,
  ): Promise<"committed" | "outdated" | RegistryResponse> {
    await this.#others.scan();
    await this.#until(UNSETTLED_MS, () => this.#next >= this.log.end);
    // Nothing is awaited from here to the append.
    if (!this.leading) return MOVED;
    const obstacle = this.corruption ?? this.#others.obstacle ?? (this.#next < this.log.end ? this.#unsettled : null);
    if (obstacle !== null) return registryError(50001, obstacle);
    if (replayed !== this.replayed) return "outdated";
    const timestamp = this.world.clock.wallMs();
    const batch = buildBatch(records.map(({ key, value }) => ({ key, value, timestamp, headers: [OWN_HEADER] })));
    const fault = writeFault(this.log.settings, batch.length);
    if (fault !== null) return registryError(fault.code, fault.message);
    const appended = this.log.append(batch);
    if (!appended.ok) return registryError(50001, appendErrorMessage(appended.error));
    this.#ownBase = appended.base;
    if (await this.#until(Infinity, () => this.#next > appended.last)) return "committed";
    return this.corruption === null ? MOVED : registryError(50001, this.corruption);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#wake();
    this.leader.close();
  }

  get #unsettled(): string {
    return this.log.lastStable < this.log.highWatermark
      ? `A transaction is open in the topic ${SCHEMAS_TOPIC}. Nothing was written: try again once it has ended.`
      : `Earlier records of the topic ${SCHEMAS_TOPIC} are not replicated yet. Nothing was written: try again.`;
  }

  /** Replays committed records while this broker is the leader. */
  async #follow(): Promise<void> {
    const { log, world } = this;
    const fromMs = world.clock.nowMs();
    let isLoaded = false;
    while (this.leading) {
      if (this.#next < log.lastStable) {
        const isRead = await unlessExhausted(() => this.#read()).catch((error: unknown) => this.#onReadFailed(error));
        if (isRead) this.corruption = null;
        else await world.clock.sleep(RETRY_MS);
        this.#wake();
        continue;
      }
      this.#wake();
      if (!isLoaded && log.highWatermark >= this.#inherited) {
        isLoaded = true;
        const tookMs = Math.round(world.clock.nowMs() - fromMs);
        world.logger.info({ epoch: log.epoch, records: this.replayed, tookMs }, "schema registry loaded");
      }
      await log.committed(offset(log.highWatermark + 1));
    }
    this.close();
  }

  async #read(): Promise<void> {
    const { log } = this;
    const { clock } = this.world;
    const from = offset(this.#next);
    const stable = log.lastStable;
    const aborted = log.abortedIn(from, stable);
    const read = await log.read(from, READ_BYTES);
    try {
      const [only, ...more] = read.parts;
      const bytes = only !== undefined && more.length === 0 ? asBuffer(only) : Buffer.concat(read.parts);
      const slice = this.world.slices.task("loading schemas");
      for (const span of splitBatches(bytes).spans) {
        const header = readBatchHeader(bytes, span.position);
        if (!this.leading || header.baseOffset >= stable) break;
        if (!header.control && !isAborted(header, aborted)) {
          if (header.baseOffset < this.#inherited)
            this.#others.noteStored(bytes.subarray(span.position, span.position + span.bytes), header);
          else if (header.baseOffset !== this.#ownBase) this.#others.noteArrival();
          replayBatch(this.#replayer, bytes, span);
          if (hasOriginMark(header)) this.#idFloorAfterCopy = idFloorAfterCopy(this.leader.highestId);
        }
        this.#next = header.lastOffset + 1;
        if (slice.isOver(RECORD_STEPS * header.recordCount)) await slice.next();
      }
    } finally {
      read.release();
    }
    if (!this.leading) return;
    this.#next = Math.max(this.#next, Math.min(read.next, stable)); // compaction leaves gaps
    if (this.#next === from) await clock.sleep(RETRY_MS);
    else if (this.#next < stable) await clock.yield();
  }

  /** The registry keeps loading while a repair is expected, and reports the corruption otherwise. */
  async #onReadFailed(error: unknown): Promise<false> {
    const { log, world } = this;
    if (!(error instanceof LogError)) throw error;
    if (!this.leading) return false;
    if (error.code !== "corrupt-batch") throw error;
    if (!log.isRepairExpected && this.corruption === null) {
      this.corruption = `The topic ${SCHEMAS_TOPIC} cannot be read: ${error.message}.`;
      world.logger.error({ detail: error.message }, "schema registry could not be loaded and is unavailable");
      this.#wake();
    }
    await log.untilRepaired(REPAIR_POLL_MS);
    return false;
  }

  /** Waits until `holds` returns true. Resolves to false on timeout, loss of leadership or log corruption. */
  async #until(timeoutMs: number, holds: () => boolean): Promise<boolean> {
    const isOver = () => !this.leading || this.corruption !== null;
    if (isOver()) return false;
    if (holds()) return true;
    return await new Promise((resolve) => {
      const end = (result: boolean) => {
        timer?.cancel();
        this.#waiting.delete(check);
        resolve(result);
      };
      const check = () => {
        if (isOver()) end(false);
        else if (holds()) end(true);
      };
      const timer = timeoutMs === Infinity ? null : this.world.clock.after(timeoutMs, () => end(false));
      this.#waiting.add(check);
    });
  }

  #wake(): void {
    for (const check of this.#waiting) check();
  }
}

function isAborted(
  { transactional, producerId, baseOffset }: BatchHeader,
  aborted: readonly AbortedTransaction[],
): boolean {
  return (
    transactional &&
    aborted.some((one) => one.producerId === producerId && one.firstOffset <= baseOffset && baseOffset < one.lastOffset)
  );
}

function appendErrorMessage(error: string): string {
  const why =
    error === "NOT_ENOUGH_REPLICAS"
      ? "too few of its replicas are in sync"
      : error === "KAFKA_STORAGE_ERROR"
        ? "its leader's disk is full or has failed"
        : error;
  return `Nothing was written to the topic ${SCHEMAS_TOPIC}: ${why}. "kontiki explain partition ${SCHEMAS_TOPIC} 0" shows the cause.`;
}
