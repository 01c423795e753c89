/**
 * Copies the records of all partitions, in rounds. A round refreshes the leaders, adds the source's new topics and
 * partitions (tracked-topics.ts), looks up unknown positions, and runs one pipeline per source broker:
 *
 *   fetch ──▶ convert (convert-fetched-batches.ts)
 *         ──▶ append at the target's leaders, while the next fetch is in flight
 *
 * A retriable error removes the affected partitions from the round, and ends the round early. Each pipeline holds at
 * most two responses in memory.
 */
import { groupBy } from "../../platform/base/group-by.js";
import { Semaphore } from "../../platform/base/semaphore.js";
import type { Clock } from "../../platform/world/clock.js";
import { rejectionIn, UserError, Retriable } from "../../client/cluster/errors.js";
import { durationText } from "../../platform/format/durations.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { RetryNotes } from "../common/retry-notes.js";
import { pieceOf, type Piece, skip } from "./convert-fetched-batches.js";
import { emptyTailEnd, noRecordsText } from "./detect-empty-log-tail.js";
import type { PartitionCopy, Sides } from "./partition-copy.js";
import {
  appendCopied,
  fetchCommitted,
  fetchError,
  type Fetched,
  largestBatchBytes,
  NoDiskSpace,
} from "./fetch-and-append-requests.js";
import { DiskSpaceGate, Stopped } from "./disk-space-gate.js";
import type { TrackedTopics } from "./tracked-topics.js";
import { SizeLimits } from "./size-limits.js";

const RETRY_MS = 200;
const FETCH_WAIT_MS = 250;
const NOTE_MS = 5_000;
const LOCATING_MAX = 32;
/** Without --follow, the copy fails after this long without progress. A node restart takes less time. */
const NO_PROGRESS_TIMEOUT_MS = 120_000;

export interface RecordsOptions {
  readonly follow: boolean;
  readonly isStopped: () => boolean;
  /** Bytes per second, of all partitions together. */
  readonly throttle: number | null;
  /** The longest time that a round fetches. */
  readonly roundMs: number;
  /** Runs before the last comparison, which would miss records if it asked a replaced leader. */
  readonly checkLeaders?: () => Promise<void>;
}

type Sent = { readonly one: PartitionCopy; readonly piece: Piece };

export class RecordCopyLoop {
  readonly #clock: Clock;
  readonly #gate: DiskSpaceGate;
  readonly #limits: SizeLimits;
  #untilMs = 0;
  /** Whether an append was blocked by a lack of disk space in this round. */
  #isWaiting = false;
  #fault: string | null = null;
  readonly #retryNotes = new RetryNotes();
  #failure: { readonly error: unknown } | null = null;
  /** The time at which the bytes sent so far no longer exceed the throttle rate. */
  #paidMs = 0;

  constructor(
    readonly sides: Sides,
    readonly scope: TrackedTopics,
    readonly options: RecordsOptions,
  ) {
    this.#clock = sides.target.first.connectOptions.clock;
    this.#gate = new DiskSpaceGate(sides.target, { warn: sides.warn, isStopped: options.isStopped });
    this.#limits = new SizeLimits(sides);
  }

  get partitions(): readonly PartitionCopy[] {
    return this.scope.partitions;
  }

  /**
   * Copies until every partition reaches its `goal` or the copy is stopped, and then compares both clusters' offsets
   * once more.
   * @throws UserError
   */
  run(): Promise<void> {
    return this.#run().finally(() => this.#limits.setBack());
  }

  async #run(): Promise<void> {
    const { follow, isStopped } = this.options;
    const isOpen = (one: PartitionCopy) => follow || !one.isLocated || one.end < one.goal;
    await this.#rounds(() => !isStopped() && (follow || this.partitions.some(isOpen)), isOpen);
    // A full disk may also reject the groups' offset commits, which would be retried for minutes.
    if (isStopped() && this.partitions.some((one) => one.waitsFor > 0))
      throw new Stopped(
        "stopped while waiting for disk space, before group offsets were copied; run the same command again to resume",
      );
    await this.options.checkLeaders?.();
    for (const one of this.partitions) one.isLocated = false;
    await this.#rounds(
      () => this.partitions.some((one) => !one.isLocated),
      () => false,
    );
  }

  async #rounds(goesOn: () => boolean, isOpen: (one: PartitionCopy) => boolean): Promise<void> {
    const reached = () => this.partitions.reduce((sum, one) => sum + BigInt(one.end), 0n);
    let [movedMs, soundMs] = [this.#clock.nowMs(), this.#clock.nowMs()];
    while (goesOn()) {
      const before = reached();
      await this.#round(isOpen);
      if (this.#failure !== null) throw this.#failure.error;
      const nowMs = this.#clock.nowMs();
      const isFollowing = this.options.follow && !this.options.isStopped();
      if (isFollowing || reached() > before) movedMs = nowMs;
      if (nowMs - movedMs >= NO_PROGRESS_TIMEOUT_MS && goesOn())
        throw new UserError(
          `no progress for ${durationText(NO_PROGRESS_TIMEOUT_MS)}: ${this.#fault ?? "the source sends no records"}; run the same command again to resume`,
        );
      if (this.#fault === null) {
        soundMs = nowMs;
        this.#retryNotes.reset();
      } else if (!this.#isWaiting && nowMs - soundMs >= NOTE_MS && this.#retryNotes.admit(this.#fault, nowMs))
        this.sides.warn(`${this.#fault}: trying again`);
      if (this.#fault !== null) await this.#clock.sleep(Math.max(0, this.#untilMs - nowMs));
    }
  }

  async #round(isOpen: (one: PartitionCopy) => boolean): Promise<void> {
    const { source } = this.sides;
    [this.#fault, this.#untilMs, this.#isWaiting] = [null, Infinity, false];
    await this.#attempt([], () => this.scope.refresh());
    if (this.#failure !== null || this.#untilMs < Infinity) return;
    await this.#locate(this.partitions);
    await this.#locate((await this.#attempt([], () => this.scope.grow())) ?? []);
    this.#untilMs = Math.min(this.#untilMs, this.#clock.nowMs() + this.options.roundMs);
    const waiting = new Set<PartitionCopy>(); // these partitions are not fetched until there is disk space
    for (const one of this.partitions.filter((some) => some.waitsFor > 0 && isOpen(some))) {
      const rejection = await this.#attempt([], () => this.#gate.check(one, one.waitsFor));
      if (rejection === null) continue;
      waiting.add(one);
      this.#fail([], rejection);
    }
    const byLeader = groupBy(
      this.partitions.filter((one) => !waiting.has(one)),
      (one) => source.leaderOf(one),
    );
    await Promise.all([...byLeader].map(([leader, ones]) => this.#copyFromLeader(leader, ones, isOpen)));
    if (this.partitions.length === 0) await this.#clock.sleep(RETRY_MS);
  }

  async #locate(all: readonly PartitionCopy[]): Promise<void> {
    const locating = new Semaphore(LOCATING_MAX);
    const lost = all.filter((one) => !one.isLocated);
    await Promise.all(lost.map((one) => locating.run(() => this.#attempt([one], () => one.locate(this.sides)))));
  }

  /**
   * Copies from one source broker. Fetches at least once, so that one partition's persistent error blocks no others.
   */
  async #copyFromLeader(
    leader: number,
    all: readonly PartitionCopy[],
    isOpen: (one: PartitionCopy) => boolean,
  ): Promise<void> {
    const { follow, isStopped } = this.options;
    const next = new Map(all.filter((one) => one.isLocated && isOpen(one)).map((one) => [one, one.end]));
    let appending: Promise<unknown> = Promise.resolve();
    do {
      for (const [one, offset] of next) if (!one.isLocated || (!follow && offset >= one.goal)) next.delete(one);
      if (next.size === 0 || this.#failure !== null || isStopped()) break;
      const fetched = await this.#fetch(leader, next);
      await appending;
      if (fetched === "nothing") break;
      const sent = fetched.filter(({ one }) => one.isLocated);
      for (const { one, piece } of sent) {
        next.delete(one); // move to the end of the next fetch, because a full response omits the last partitions
        next.set(one, piece.end);
      }
      const byLeader = groupBy(sent, ({ one }) => this.sides.target.leaderOf(one));
      appending = Promise.all([...byLeader].map(([to, some]) => this.#append(to, some, leader)));
      await this.#throttle(sent);
    } while (this.#clock.nowMs() < this.#untilMs);
    await appending;
  }

  /** @returns "nothing" if the source has records but does not return them */
  async #fetch(leader: number, next: ReadonlyMap<PartitionCopy, number>): Promise<readonly Sent[] | "nothing"> {
    const { throttle } = this.options;
    const wanted = [...next].map(([one, offset]) => ({ ...one.inSource, offset }));
    const behind = [...next].filter(([one, from]) => from < one.sourceStable);
    const maxWaitMs = behind.length > 0 ? 0 : FETCH_WAIT_MS;
    const limits = { maxWaitMs, ...(throttle !== null && { maxBytes: Math.min(throttle, 2 ** 20) }) };
    const fetched = await this.#attempt([...next.keys()], () =>
      this.sides.source.atBroker(leader, (client) => fetchCommitted(client, wanted, limits)),
    );
    const responses = [...(fetched?.values() ?? [])];
    const [starved] = behind;
    if (
      starved !== undefined &&
      responses.length > 0 &&
      responses.every((one) => one.errorCode === 0 && (one.records?.length ?? 0) === 0)
    )
      return this.#passTail(leader, ...starved);
    return [...next].flatMap(([one, from]) => {
      const found = fetched?.get(one.key);
      try {
        const piece = found === undefined ? null : take(this.sides.source, one, found, from);
        return piece === null ? [] : [{ one, piece }];
      } catch (error) {
        if (error instanceof UserError) error.inCluster("source");
        this.#fail([one], error);
        return [];
      }
    });
  }

  async #passTail(leader: number, one: PartitionCopy, from: number): Promise<readonly Sent[] | "nothing"> {
    const { source, warn } = this.sides;
    const to = await this.#attempt([one], () =>
      source.atBroker(leader, async (client) => {
        const end = await emptyTailEnd(client, one.inSource, from);
        if (end === null) throw new Retriable(noRecordsText(one, from));
        return end;
      }),
    );
    if (to === null) return "nothing";
    warn(`${one.key}: the source has no records at its last offsets, ${from} to ${to - 1}`);
    return [{ one, piece: skip({ from, to }, one.of.origin) }];
  }

  async #append(leader: number, all: readonly Sent[], connectionIndex: number): Promise<void> {
    const admitted: (Sent & { readonly done: () => void })[] = [];
    for (const { one, piece } of all) {
      const done = await this.#attempt([one], () => this.#gate.admit(one, piece.batches.length));
      if (done instanceof NoDiskSpace) this.#hold({ one, piece }, done);
      else if (done !== null) admitted.push({ one, piece, done });
    }
    if (admitted.length > 0) await this.#send(leader, admitted, connectionIndex);
    for (const { done } of admitted) done();
  }

  #hold({ one, piece }: Sent, rejection: NoDiskSpace): void {
    one.waitsFor = piece.batches.length;
    this.#fail([one], rejection);
  }

  async #send(leader: number, sent: readonly Sent[], connectionIndex: number): Promise<void> {
    for (const { one, piece } of sent)
      one.unconfirmed = { end: piece.end, records: piece.records, bytes: piece.batches.length };
    const items = sent.map(({ one, piece }) => ({ ...one.inTarget, records: piece.batches }));
    const outcomes = await this.#attempt(
      sent.map(({ one }) => one),
      () => this.sides.target.atBroker(leader, (client) => appendCopied(client, items), connectionIndex),
    );
    for (const [i, { one, piece }] of sent.entries()) {
      const outcome = outcomes?.[i];
      one.waitsFor = 0;
      if (outcome instanceof NoDiskSpace) this.#hold({ one, piece }, outcome);
      else if (outcome instanceof UserError) await this.#handleRejection({ one, piece }, outcome);
      else if (outcome !== undefined) one.confirm(outcome.end);
    }
  }

  async #handleRejection({ one, piece }: Sent, rejection: UserError): Promise<void> {
    const raise = () => this.#limits.raise(one.topic, largestBatchBytes(piece.batches), rejection);
    const error = rejectionIn(rejection)?.error === "MESSAGE_TOO_LARGE" ? await this.#attempt([one], raise) : rejection;
    if (error !== null) this.#fail([one], error);
  }

  async #throttle(sent: readonly Sent[]): Promise<void> {
    const { throttle, isStopped } = this.options;
    if (throttle === null) return;
    const bytes = sent.reduce((sum, { piece }) => sum + piece.batches.length, 0);
    const untilMs = (this.#paidMs = Math.max(this.#paidMs, this.#clock.nowMs()) + (1_000 * bytes) / throttle);
    while (this.#clock.nowMs() < untilMs && !isStopped())
      await this.#clock.sleep(Math.min(RETRY_MS, untilMs - this.#clock.nowMs()));
  }

  /** Never rejects, so that no concurrent work is left running. @returns null if `work` failed */
  async #attempt<T>(ones: readonly PartitionCopy[], work: () => Promise<T>): Promise<T | null> {
    try {
      return this.#failure === null ? await work() : null;
    } catch (error) {
      this.#fail(ones, error);
      return null;
    }
  }

  #fail(ones: readonly PartitionCopy[], error: unknown): void {
    for (const one of ones) one.isLocated = false;
    if (error instanceof NoDiskSpace) this.#gate.announce(error);
    this.#isWaiting ||= error instanceof NoDiskSpace;
    if (error instanceof Retriable)
      this.#fault ??= error.message
        .split("\n")
        .map((line) => line.trim())
        .join(" ");
    else this.#failure ??= { error };
    this.#untilMs = Math.min(this.#untilMs, this.#clock.nowMs() + RETRY_MS);
  }
}

/** @throws UserError, Retriable */
function take(source: ClusterClient, one: PartitionCopy, fetched: Fetched, from: number): Piece | null {
  const error = fetchError(source, one, fetched);
  if (error !== null) throw error;
  one.sourceStable = Math.max(one.sourceStable, Number(fetched.lastStableOffset));
  one.sourceEnd = Math.max(one.sourceEnd, Number(fetched.highWatermark));
  if (fetched.records === null) return null;
  try {
    return pieceOf(fetched.records, fetched.abortedTransactions ?? [], { from, origin: one.of.origin });
  } catch (fault) {
    throw fault instanceof UserError ? new UserError(`${one.key}: ${fault.message}`, fault.fault) : fault;
  }
}
