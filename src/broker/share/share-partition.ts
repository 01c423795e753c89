/**
 * One share partition on its leader, which drives the state machine in `in-flight/`. The object exists from the first
 * fetch until the partition is idle, leadership moves, or the stored state is reinitialized. Closing it discards all
 * locks.
 */
import { assert } from "../../platform/base/assert.js";
import type { ShareGroupSettings } from "../../controller/metadata/effective-group-settings.js";
import type { GivenUp } from "../../protocol/wire/internal/undeliverable-share-record-counts.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import type { Replica } from "../replication/replica.js";
import type { Timer } from "../../platform/world/clock.js";
import { expiryOf, type Expiry } from "../../platform/world/expiry-clocks.js";
import type { World } from "../../platform/world/world.js";
import { type ShareCounts, withGivenUp } from "./share-counts.js";
import type { DeadLetters, DeadRecords } from "./dead-letters/dead-letters.js";
import { Delays, FetchQueue } from "./fetch-queue-and-delays.js";
import { acknowledge, type Acknowledgement } from "./in-flight/acknowledge.js";
import { dropBelow, nextOffset } from "./in-flight/acquire.js";
import { checkInFlight, countOf, isDone, NOT_STARTED } from "./in-flight/ranges.js";
import type { Holder, InFlight, Limits, Lock } from "./in-flight/ranges.js";
import {
  endDelay,
  expireLocks,
  giveUpExhausted,
  nextExpiryMs,
  onLettersWritten,
} from "./in-flight/lock-expiry-transitions.js";
import { releaseMember, startLocks, takeLetters, undoAcquisition } from "./in-flight/lock-expiry-transitions.js";
import { fromStored } from "./in-flight/stored-state.js";
import { loadState, toRejection, type LoadParts } from "./load-state.js";
import type { SharePartitionKey } from "./persister.js";
import { NOT_LEADER, rejection, type Rejection } from "./request-error-type.js";
import { fits, OPEN_PARTITION_BYTES, RANGE_BYTES } from "./session-memory.js";
import { StateWriter, type Failed, type Write } from "./state-writer.js";

export type GroupRules = ShareGroupSettings & Limits & { readonly hasDeadLetters: boolean };

export interface PartitionParts extends LoadParts {
  readonly replicas: Pick<ReplicaManager, "listOffset" | "watch">;
  readonly deadLetters: DeadLetters;
  readonly counts: ShareCounts;
  readonly rules: () => GroupRules;
  readonly onClosed: () => void;
}

/**
 * Why a share partition was closed. `isStale` means that this broker is still the leader, but must reload the state.
 */
export type Closed = Rejection & { readonly isStale?: true };

/**
 * How often the leader rereads the stored state. A leader that delivers nothing writes nothing, so no fenced write
 * would reveal that the group's offsets were altered.
 */
const VALIDATE_MS = 5_000;
/** While memory is short, a partition with this many ranges delivers no new records until earlier ones are done. */
const FRAGMENTED_RANGES = 32;
const STALE: Closed = { ...rejection("NOT_LEADER_OR_FOLLOWER", "The group's offsets were changed."), isStale: true };

export class SharePartition {
  /** The in-flight state, or null while loading. */
  state: InFlight | null = null;
  closed: Closed | null = null;
  leaderEpoch: number;
  stateEpoch = -1;
  /** When a request last used this partition. */
  usedMs: number;
  expiredLocks = 0;
  /**
   * Whether an acquisition was undone. The stored delivery counts may still include it, so only the in-memory counts
   * are exact.
   */
  hasUndone = false;
  readonly #fetches = new FetchQueue();
  readonly #clock: Expiry["sessions"];
  readonly #delays: Delays;
  readonly #unwatch: () => void;
  #writer: StateWriter | null = null;
  /**
   * Counts of dead-lettered and dropped records. They are written together with the records' state, to avoid double
   * counting.
   */
  #givenUp: GivenUp | undefined;
  #nextOffset = Infinity;
  #countedBytes = 0;
  /**
   * Whether the last write failed. Acquisition pauses meanwhile, or each fetch would block here while holding records
   * of its other partitions.
   */
  #isStalled = false;
  /** The cached state may be stale, so nothing is acquired until it has been validated. */
  #isDistrusted = false;
  #expiry: { readonly atMs: number; readonly timer: Timer } | null = null;
  /** When the stored state was last read, or Infinity while a read is in flight. */
  #validatedMs = Infinity;

  constructor(
    readonly world: World,
    readonly key: SharePartitionKey,
    readonly replica: Replica,
    readonly parts: PartitionParts,
  ) {
    this.leaderEpoch = replica.epoch;
    this.usedMs = world.clock.nowMs();
    this.#clock = expiryOf(world).sessions;
    this.#delays = new Delays(world, (delay) => this.state !== null && this.#set(endDelay(this.state, delay)));
    this.#unwatch = parts.replicas.watch(key.topicId, key.partition, () => this.onReplicaMoved());
    this.#count();
    world.own(this.#load(), "loading a share partition");
  }

  /** The current time on the clock that locks use. */
  get nowMs(): number {
    return this.#clock.nowMs();
  }

  get isWriting(): boolean {
    return this.#writer?.isWriting === true;
  }

  /** Whether the partition can be evicted from memory without losing anything. */
  get isIdle(): boolean {
    const isBusy = this.state?.ranges.some(({ lock, letter }) => lock !== null || letter !== null) === true;
    return !isBusy && !this.isWriting && this.#fetches.isEmpty && this.#delays.isEmpty;
  }

  /** The last stable offset or the high watermark, depending on the group's isolation level. */
  get readableEnd(): number {
    return this.parts.rules().isolationLevel === "read_committed"
      ? this.replica.lastStable
      : this.replica.highWatermark;
  }

  /** The number of offsets below the high watermark that are neither acknowledged nor archived (KIP-1226). */
  get lag(): number {
    const { state, replica } = this;
    return state === null ? 0 : Math.max(0, replica.highWatermark - state.start - countOf(state.ranges, isDone));
  }

  lockLeftMs(lock: Lock | null): number {
    if (lock?.untilMs === NOT_STARTED) return this.parts.rules().recordLockDurationMs;
    return lock === null ? 0 : Math.max(0, lock.untilMs - this.nowMs);
  }

  enqueue(wake: () => void): void {
    this.#fetches.add(wake);
    if (this.state !== null) this.#plan(this.state); // the settings may have changed
    this.usedMs = this.world.clock.nowMs();
    if (this.#isDistrusted || this.usedMs - this.#validatedMs > VALIDATE_MS) this.validate();
  }

  dequeue(wake: () => void): void {
    this.#fetches.delete(wake);
    this.#wakeFirst();
  }

  /**
   * Returns the offset from which the fetch may acquire, or null if there are no records or it is another fetch's turn.
   */
  offerTo(wake: () => void): number | null {
    return this.#hasRecords && this.#fetches.hasTurn(wake) ? this.#nextOffset : null;
  }

  /** Lets the next fetch in the queue acquire, because this fetch is waiting for more bytes than are available. */
  passTurn(wake: () => void): void {
    if (!this.#hasRecords || this.#fetches.first !== wake) return;
    this.#fetches.pass(wake);
    this.#wakeFirst();
  }

  /** Resolves once the acknowledgements are committed. After COORDINATOR_NOT_AVAILABLE they may still take effect. */
  async acknowledge(memberId: string, acknowledgements: readonly Acknowledgement[]): Promise<Rejection | null> {
    this.usedMs = this.world.clock.nowMs();
    if (this.state === null)
      return rejection(
        "INVALID_RECORD_STATE",
        "The records are no longer acquired, because the share partition was reloaded.",
      );
    const rules = this.parts.rules();
    const renewUntilMs = rules.mayRenew ? this.nowMs + rules.recordLockDurationMs : null;
    const outcome = acknowledge(this.state, acknowledgements, { memberId, renewUntilMs }, rules);
    if (!outcome.ok) return outcome;
    if (acknowledgements.some(({ delay }) => delay !== undefined)) this.#delays.start(outcome.state);
    this.change(outcome.state);
    return await this.committed();
  }

  /** Resolves with null once all changes so far are committed, or with the write's error. */
  async committed(): Promise<Rejection | null> {
    const outcome = await this.#writer?.committed();
    return outcome === undefined || outcome.ok ? null : (this.closed ?? toRejection(outcome));
  }

  /**
   * Completes an acquisition after its write: starts the locks if the records are delivered, and otherwise undoes it.
   */
  settle(holder: Holder, { isDelivered }: { readonly isDelivered: boolean }): void {
    if (this.state === null) return;
    const untilMs = this.nowMs + this.parts.rules().recordLockDurationMs;
    this.hasUndone ||= !isDelivered;
    if (isDelivered) this.#set(startLocks(this.state, holder, untilMs));
    else this.change(undoAcquisition(this.state, holder));
  }

  release(memberId: string): void {
    if (this.state !== null) this.change(releaseMember(this.state, memberId, this.parts.rules()));
  }

  /** Applies the new state and schedules its write. */
  change(next: InFlight): void {
    if (next === this.state || this.closed !== null) return;
    const { state, letters } = takeLetters(next);
    if (letters.length > 0 && !this.parts.rules().hasDeadLetters) return this.#archive(state, letters, "dropped");
    this.#set(state);
    this.#writer?.save(state, this.#givenUp);
    if (letters.length > 0) this.world.own(this.#sendLetters(letters), "writing dead letters");
  }

  /** Marks the cached state as possibly stale. The group may now be empty, which allows its offsets to be altered. */
  distrust(): void {
    this.#isDistrusted = this.state !== null;
  }

  /**
   * Checks that the stored state has not been reinitialized. Fetches continue meanwhile, because stale writes are
   * fenced.
   */
  validate(): void {
    if (this.#validatedMs === Infinity) return;
    this.#validatedMs = Infinity;
    this.world.own(this.#validate(), "validating a share partition");
  }

  /**
   * Handles a change of the replica. Locks survive a leader epoch bump of one, because no other broker led in between.
   */
  onReplicaMoved(): void {
    const { role, epoch, log } = this.replica;
    if (role.name !== "leader" || log.isClosed) return this.close(NOT_LEADER);
    if (epoch > this.leaderEpoch + 1) return this.close({ ...NOT_LEADER, isStale: true });
    this.leaderEpoch = epoch;
    if (this.state !== null) this.change(dropBelow(this.state, log.visibleStart));
    this.#fetches.requeuePassed();
    this.#wakeFirst();
  }

  close(why: Closed): void {
    if (this.closed !== null) return;
    this.closed = why;
    this.state = null;
    this.#nextOffset = Infinity;
    this.#count();
    this.#unwatch();
    this.#expiry?.timer.cancel();
    this.#delays.close();
    this.#writer?.close();
    this.parts.onClosed();
    for (const wake of this.#fetches.all) wake();
  }

  readonly #isWanted = (): boolean => this.closed === null;

  async #load(): Promise<void> {
    const { key, leaderEpoch, parts, usedMs: beganMs } = this;
    const { offsetReset } = parts.rules();
    const loaded = await loadState(this.world, parts, { key, leaderEpoch, offsetReset, isWanted: this.#isWanted });
    if (this.closed !== null) return;
    if ("error" in loaded) return this.close(loaded);
    const { stored, startOffset } = loaded;
    this.stateEpoch = stored.stateEpoch;
    this.#givenUp = stored.givenUp;
    this.#validatedMs = this.world.clock.nowMs();
    parts.counts.onLoaded(this.#validatedMs - beganMs);
    this.#writer = new StateWriter(this.world, stored, this.#write);
    const state = dropBelow(fromStored({ ...stored, startOffset }, parts.rules()), this.replica.log.visibleStart);
    this.change(giveUpExhausted(state, parts.rules()));
    const { topic, partition, log } = this.replica;
    if (state.end > log.end)
      this.world.logger.warn(
        { group: key.groupId, topic, partition, endOffset: state.end, logEnd: log.end },
        "share group offset is beyond the log end offset: new records below that offset are skipped unless the group's offsets are reset",
      );
  }

  readonly #write: Write = async (changes) => {
    const { key, stateEpoch, leaderEpoch } = this;
    const write = { ...changes, stateEpoch, leaderEpoch };
    const outcome = await this.parts.persister.write(key, write, { isWanted: this.#isWanted });
    this.#isStalled = !outcome.ok;
    if (outcome.ok) this.#wakeFirst();
    else if (this.closed === null) this.#onFailed(outcome);
    return outcome;
  };

  async #validate(): Promise<void> {
    const committedStart = this.#writer?.startOffset ?? -1;
    const read = await this.parts.persister.read(this.key, this.leaderEpoch, { isWanted: this.#isWanted });
    this.#validatedMs = this.world.clock.nowMs();
    if (!read.ok) this.#closeIfFenced(read);
    else if (read.value.stateEpoch !== this.stateEpoch || read.value.startOffset < committedStart) this.close(STALE);
    this.#isDistrusted = false;
    this.#wakeFirst();
  }

  #onFailed(failed: Failed): void {
    if (this.#closeIfFenced(failed) || !this.parts.counts.onWriteFailed(this.world.clock.nowMs())) return;
    const { topic, partition } = this.replica;
    this.world.logger.warn(
      { group: this.key.groupId, topic, partition, detail: failed.message },
      "share state could not be written: record delivery is paused until the write succeeds",
    );
  }

  #closeIfFenced(failed: Failed): boolean {
    if (failed.error === "FENCED_STATE_EPOCH" || failed.error === "INVALID_REQUEST") this.close(STALE);
    else if (failed.error === "FENCED_LEADER_EPOCH") this.close(toRejection(failed));
    return this.closed !== null;
  }

  /**
   * Sends dead letters only after the archiving state is committed. Until then, a new leader could still deliver the
   * records and have them accepted.
   */
  async #sendLetters(letters: readonly DeadRecords[]): Promise<void> {
    while ((await this.committed()) !== null) if (this.closed !== null) return;
    const outcome = await this.parts.deadLetters.send(this.key, letters, this.#isWanted);
    if (outcome !== "abandoned" && this.state !== null)
      this.#archive(this.state, letters, outcome === "written" ? "lettered" : "dropped");
  }

  #archive(state: InFlight, records: readonly DeadRecords[], kind: "lettered" | "dropped"): void {
    this.#givenUp = withGivenUp(this.#givenUp, records, { kind, wallMs: this.world.clock.wallMs() });
    this.change(onLettersWritten(state, records));
  }

  #set(state: InFlight): void {
    checkInFlight(state);
    assert(state.start >= (this.state?.start ?? 0), "the start offset of a share partition never falls");
    this.#fetches.requeuePassed();
    this.state = state;
    this.#plan(state);
    this.#armExpiry(nextExpiryMs(state));
    this.#wakeFirst();
  }

  #plan(state: InFlight): void {
    this.#count();
    this.#nextOffset = nextOffset(state, this.parts.rules());
    if (this.#nextOffset !== state.end || state.ranges.length < FRAGMENTED_RANGES) return;
    // Acknowledgements are always stored, so this is also what limits the ranges at the share coordinator.
    const { "share-sessions": own, "share-state": stored } = this.world.memoryBudget.shares;
    if (fits(own, "growth", null) && fits(stored, "growth", null)) return;
    this.#nextOffset = Infinity;
    own.noteWait();
  }

  #count(): void {
    const bytes = this.closed === null ? OPEN_PARTITION_BYTES + (this.state?.ranges.length ?? 0) * RANGE_BYTES : 0;
    this.world.memoryBudget.shares["share-sessions"].add(bytes - this.#countedBytes);
    this.#countedBytes = bytes;
  }

  get #hasRecords(): boolean {
    if (this.#isStalled || this.#isDistrusted) return false;
    return this.#nextOffset < this.replica.highWatermark && this.#nextOffset < this.readableEnd;
  }

  #wakeFirst(): void {
    if (!this.#fetches.isEmpty && this.#hasRecords) this.#fetches.first?.();
  }

  /** An earlier timer is kept. It finds no expired locks when it fires, and schedules the next check. */
  #armExpiry(atMs: number): void {
    if (atMs >= (this.#expiry?.atMs ?? Infinity)) return;
    this.#expiry?.timer.cancel();
    this.#expiry = { atMs, timer: this.#clock.after(Math.max(0, atMs - this.nowMs), () => this.#expire(atMs)) };
  }

  #expire(atMs: number): void {
    this.#expiry = null;
    if (this.state === null) return;
    const nowMs = Math.max(atMs, this.nowMs);
    this.expiredLocks += countOf(this.state.ranges, ({ lock }) => (lock?.untilMs ?? Infinity) <= nowMs);
    const state = expireLocks(this.state, nowMs, this.parts.rules());
    this.change(state);
    this.#armExpiry(nextExpiryMs(state));
  }
}
