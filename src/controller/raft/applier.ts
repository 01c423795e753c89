/**
 * Applies committed entries to the state machine, in order, and takes snapshots of it at intervals. This is
 * synchronous, unless there are many entries, large ones, or a snapshot to load.
 */
import { assert } from "../../platform/base/assert.js";
import type { World } from "../../platform/world/world.js";
import type { Effect } from "./core/messages.js";
import type { StateMachine } from "./quorum-interfaces.js";
import type { SnapshotFiles } from "./store/snapshot-files.js";
import { SLOW_TO_APPLY_BYTES, type Entry, type Index, type LogPoint, type Membership, type Snapshot } from "./types.js";

/** Effects for the state machine, and for calls that wait for it. */
export type Delivery = Extract<Effect, { do: "apply" | "restore" | "lead" | "read-ready" | "read-failed" }>;

/** The deliveries that go to `onNotice` instead of the state machine. */
export type Notice = Exclude<Delivery, { do: "apply" | "restore" }>;

export interface ApplierHooks {
  /** The state machine has applied the entry. */
  onApplied(entry: Entry): void;
  onRestored(point: LogPoint): void;
  onNotice(notice: Notice): void;
  /** Resolves once all writes so far are durable. A snapshot's term must be persisted before the snapshot. */
  written(): Promise<void>;
  snapshots(): SnapshotFiles;
  membersAt(index: Index): Membership;
  /** The snapshot is durable. */
  onSnapshot(snapshot: Snapshot): void;
}

export interface SnapshotEvery {
  readonly entries: number;
  readonly bytes: number;
}

/** The maximum number of entries, and the maximum time, per event loop iteration. */
const APPLY_AT_ONCE = 256;
const APPLY_MS = 10;

export class Applier {
  readonly #queue: Delivery[] = [];
  #running: Promise<void> | null = null;
  #applied: LogPoint = { index: 0, term: 0 };
  #snapshotAt: Index = 0;
  #bytesSinceSnapshot = 0;
  #snapshotting: Promise<void> | null = null;
  #closed = false;

  constructor(
    readonly world: World,
    readonly machine: StateMachine,
    readonly every: SnapshotEvery,
    readonly hooks: ApplierHooks,
  ) {}

  /** The last applied index. */
  get index(): Index {
    return this.#applied.index;
  }

  /** The number of queued deliveries. */
  get queued(): number {
    return this.#queue.length;
  }

  push(delivery: Delivery): void {
    this.#queue.push(delivery);
  }

  /** Processes the queue. Must not be called during a Raft step, since a delivery may trigger another step. */
  begin(): void {
    if (this.#running !== null || this.#queue.length === 0 || this.#closed) return;
    this.#running = Promise.resolve(); // set before the first delivery, which may push more
    const running = this.#run();
    if (this.#running !== null) this.#running = running; // otherwise it has finished already
    this.world.own(running, "applying the quorum's log");
  }

  /** Takes a snapshot as soon as an entry follows the newest one, whose file is damaged. */
  replaceSnapshot(): void {
    if (this.#snapshotting !== null) return;
    if (this.#bytesSinceSnapshot < Infinity)
      this.world.logger.error({ index: this.#snapshotAt }, "metadata snapshot is corrupt or missing: replacing it");
    this.#bytesSinceSnapshot = Infinity;
    if (this.#running === null) this.#considerSnapshot();
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#running;
    await this.#snapshotting;
  }

  async #run(): Promise<void> {
    if (this.#queue.some(isSlow)) await this.world.clock.yield(); // let pending messages be sent first
    for (let next = this.#queue.shift(); next !== undefined && !this.#closed; next = this.#queue.shift()) {
      if (next.do === "restore") await this.#restore(next.snapshot);
      else if (next.do === "apply") await this.#applyAll(next.entries);
      else this.hooks.onNotice(next);
    }
    this.#running = null;
    this.#considerSnapshot();
  }

  async #applyAll(entries: readonly Entry[]): Promise<void> {
    const { clock } = this.world;
    let turnMs = clock.nowMs();
    for (const [i, entry] of entries.entries()) {
      if (i > 0 && (i % APPLY_AT_ONCE === 0 || clock.nowMs() - turnMs > APPLY_MS)) {
        await clock.yield();
        turnMs = clock.nowMs();
      }
      this.#apply(entry);
    }
  }

  #apply(entry: Entry): void {
    assert(entry.index === this.#applied.index + 1, "entries are applied in order, without gaps");
    this.machine.apply(entry.kind === "data" ? entry : { ...entry, payload: new Uint8Array(0) });
    this.#applied = { index: entry.index, term: entry.term };
    this.#bytesSinceSnapshot += entry.payload.length;
    this.hooks.onApplied(entry);
  }

  async #restore(snapshot: Snapshot): Promise<void> {
    const point = { index: snapshot.index, term: snapshot.term };
    assert(point.index > this.#applied.index, "a snapshot lowers nothing");
    await this.machine.restore(point, this.hooks.snapshots().blocks(snapshot));
    this.#applied = point;
    this.#snapshotAt = point.index;
    this.#bytesSinceSnapshot = 0;
    this.hooks.onRestored(point);
  }

  #considerSnapshot(): void {
    if (this.#snapshotting !== null || this.#closed || this.index <= this.#snapshotAt) return;
    if (this.index - this.#snapshotAt < this.every.entries && this.#bytesSinceSnapshot < this.every.bytes) return;
    const point = this.#applied;
    this.#snapshotAt = point.index;
    this.#bytesSinceSnapshot = 0;
    this.#snapshotting = this.#snapshot(point, this.machine.snapshot());
    this.world.own(this.#snapshotting, "writing a snapshot");
  }

  async #snapshot(point: LogPoint, blocks: Iterator<Uint8Array>): Promise<void> {
    await this.hooks.written();
    const snapshot = await this.hooks.snapshots().write(point, this.hooks.membersAt(point.index), blocks);
    this.#snapshotting = null;
    if (snapshot === null)
      this.world.logger.error(
        { index: point.index },
        "could not write a metadata snapshot: the disk is full. The metadata log keeps growing until disk space is freed",
      );
    else this.hooks.onSnapshot(snapshot);
  }
}

function isSlow(delivery: Delivery): boolean {
  return delivery.do === "apply" && delivery.entries.some(({ payload }) => payload.length >= SLOW_TO_APPLY_BYTES);
}
