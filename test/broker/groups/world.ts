/**
 * A clock that the test advances, seeded Worlds, and a partition whose high watermark and leaders the test controls.
 */
import { epoch, offset, type Offset } from "../../../src/platform/base/branded-id-types.js";
import { OFFSETS_TOPIC } from "../../../src/broker/groups/offsets-topic.js";
import { ProducerStateManager } from "../../../src/broker/log/producers/producer-state-manager.js";
import { LogError } from "../../../src/broker/log/partition-log.js";
import { readMarker } from "../../../src/broker/log/producers/aborted-transaction-index-format.js";
import type { ErrorName } from "../../../src/protocol/wire/errors.js";
import { readBatchHeader, stampBase } from "../../../src/protocol/records/batch.js";
import { buildMarker } from "../../../src/protocol/records/control-records.js";
import type { LeaderLog, LeaderLogAppend } from "../../../src/broker/replication/leader/led-partition-log.js";
import type { TransactionVerifier } from "../../../src/broker/replication/transaction-verifier.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";
import type { SimWorld } from "../../../src/testing/sim-host/sim-world.js";
import type { Clock } from "../../../src/platform/world/clock.js";
import { decideBatch } from "../../../src/broker/log/producers/sequence-and-epoch-checks.js";

/** Longer than a chain of yields, and shorter than any coordinator timeout. */
const MOMENT_MS = 1;

export class SimTime {
  readonly simulation = new Simulation({ seed: "groups", text: true, logLevel: "warn" });
  #processes = 0;

  /** Runs all work that does not wait for a timer. */
  async settle(): Promise<void> {
    await this.advance(0);
  }

  async advance(ms: number): Promise<void> {
    await this.simulation.run(this.simulation.nowMs + ms + MOMENT_MS);
  }

  /** Returns the World of a new process. Earlier processes keep running, so a deposed broker can still respond. */
  world(): SimWorld {
    return this.simulation.machine(`broker ${++this.#processes}`).start().world({ role: "broker" });
  }
}

/** The state that outlives coordinators: the batches and the high watermark. */
export class Partition {
  readonly batches: { readonly base: number; readonly last: number; readonly bytes: Uint8Array }[] = [];
  highWatermark = 0;
  epoch = 0;
  /** If set, appends are rejected with this error. */
  refuse: ErrorName | null = null;
  /** If true, uncommitted batches are not yet written to the segment file and cannot be read. */
  unwritten = false;
  /** Simulates corruption on disk. */
  damaged = false;
  /** If true, appends commit immediately. Otherwise they wait for `commit()`. */
  auto = true;
  /** Stands in for the transaction coordinator. */
  verifier: TransactionVerifier = { verify: () => Promise.resolve("NONE") };
  #producers = new ProducerStateManager();
  #leadership: {
    readonly waits: { readonly end: number; readonly done: (committed: boolean) => void }[];
    leading: boolean;
  } | null = null;

  constructor(readonly clock: Clock) {}

  get end(): number {
    return (this.batches.at(-1)?.last ?? -1) + 1;
  }

  commit(upTo = this.end): void {
    this.highWatermark = Math.max(this.highWatermark, upTo);
    const leadership = this.#leadership;
    if (leadership === null) return;
    for (const wait of leadership.waits.splice(0)) {
      if (wait.end <= this.highWatermark) wait.done(true);
      else leadership.waits.push(wait);
    }
  }

  /** Times out all waits for replication, as the log does after a day. */
  tireOfWaiting(): void {
    for (const wait of this.#leadership?.waits.splice(0) ?? []) wait.done(false);
  }

  endLeadership(): void {
    const leadership = this.#leadership;
    this.#leadership = null;
    if (leadership === null) return;
    leadership.leading = false;
    for (const wait of leadership.waits.splice(0)) wait.done(false);
  }

  /** Drops the uncommitted batches from this offset on, as a leader change can. */
  lose(from: number): void {
    const at = Math.max(from, this.highWatermark);
    while ((this.batches.at(-1)?.last ?? -1) >= at) this.batches.pop();
  }

  /** Appends a batch without validation. */
  take(batch: Uint8Array): { readonly base: number; readonly last: number } {
    const base = this.end;
    stampBase(batch, 0, { offset: base, epoch: this.epoch });
    const last = base + readBatchHeader(batch).lastOffsetDelta;
    this.batches.push({ base, last, bytes: batch });
    this.#apply(batch);
    return { base, last };
  }

  #apply(batch: Uint8Array): void {
    const header = readBatchHeader(batch);
    this.#producers.apply(header, header.control ? readMarker(batch, 0, batch.length) : null, 0);
  }

  beginLeadership(): LeaderLog {
    this.endLeadership();
    this.#producers = new ProducerStateManager();
    for (const { bytes } of this.batches) this.#apply(bytes);
    const leadership = { waits: [] as { end: number; done: (committed: boolean) => void }[], leading: true };
    this.#leadership = leadership;
    const number = ++this.epoch;
    const partition = this;
    const append = (batch: Uint8Array, committed: (end: Offset) => Promise<boolean>): LeaderLogAppend => {
      const { base, last } = partition.take(batch);
      if (partition.auto) partition.clock.soon(() => leadership.leading && partition.commit(last + 1));
      return { ok: true, base: offset(base), last: offset(last), committed: committed(offset(last + 1)) };
    };
    const refusal = (): ErrorName | null => (leadership.leading ? partition.refuse : "NOT_LEADER_OR_FOLLOWER");
    if (this.auto) this.clock.soon(() => leadership.leading && this.commit());
    return {
      epoch: epoch(number),
      start: offset(partition.batches[0]?.base ?? 0),
      isRepairExpected: false,
      untilRepaired: () => new Promise(() => undefined),
      get end() {
        return offset(partition.end);
      },
      get highWatermark() {
        return offset(partition.highWatermark);
      },
      get lastStable() {
        return offset(partition.highWatermark);
      },
      settings: { cleanupCompact: true, cleanupDelete: false, maxMessageBytes: Infinity },
      abortedIn: () => [],
      get leading() {
        return leadership.leading;
      },
      raiseStart(to: Offset) {
        while ((partition.batches[0]?.last ?? Infinity) < to && partition.batches.length > 1) partition.batches.shift();
        return Promise.resolve();
      },
      read(from: Offset, maxBytes: number) {
        if (partition.damaged) return Promise.reject(new LogError("corrupt-batch", "damaged", from));
        const parts: Uint8Array[] = [];
        let next: number = from;
        let bytes = 0;
        for (const batch of partition.batches) {
          if (batch.last < from) continue;
          if (partition.unwritten && batch.last >= partition.highWatermark) break;
          if (bytes > 0 && bytes + batch.bytes.length > maxBytes) break;
          parts.push(Buffer.from(batch.bytes));
          bytes += batch.bytes.length;
          next = batch.last + 1;
        }
        return Promise.resolve({ parts, next: offset(next), release: () => parts.forEach((part) => part.fill(0xee)) });
      },
      committed(end: Offset) {
        if (!leadership.leading || partition.highWatermark >= end) return Promise.resolve(leadership.leading);
        return new Promise((done) => leadership.waits.push({ end, done }));
      },
      append(batch, guard = null) {
        const error = refusal();
        if (error !== null) return { ok: false, error };
        const verdict = decideBatch(
          readBatchHeader(batch),
          partition.#producers,
          { origin: "coordinator", guard },
          Infinity,
        );
        if (verdict.kind === "refused") return { ok: false, error: verdict.error };
        return append(batch, (end) => this.committed(end));
      },
      appendEnd(end) {
        const error = refusal();
        if (error !== null) return { ok: false, error };
        const verdict = partition.#producers.checkEnd(end);
        if (verdict.kind === "refused") return { ok: false, error: verdict.error };
        return append(buildMarker(end, 0), (to) => this.committed(to));
      },
      async verify(producer, { add }) {
        const { producerId, producerEpoch } = producer;
        const producers = partition.#producers;
        if (producers.isInTransaction(producerId, producerEpoch)) return { ok: true, value: null };
        const guard = producers.guards.begin({ producerId, producerEpoch, epochRises: add }, 0);
        const error = await partition.verifier.verify(producer, { topic: OFFSETS_TOPIC, partition: 0 }, { add });
        return error === "NONE" ? { ok: true, value: guard } : { ok: false, error };
      },
    };
  }
}
