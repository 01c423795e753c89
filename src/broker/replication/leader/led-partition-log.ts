/** The log in which a coordinator stores its state, usable while this broker is the partition's leader. */
import { isCrowded } from "../../../platform/world/disk.js";
import { FULL_RETRY_MS } from "../../../platform/world/full-disk.js";
import {
  epoch as toEpoch,
  offset as toOffset,
  type Epoch,
  type Offset,
} from "../../../platform/base/branded-id-types.js";
import { isInternalTopic } from "../../../controller/metadata/topic-name.js";
import type { World } from "../../../platform/world/world.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import {
  LogError,
  type AppendResult,
  type LentBytes,
  type TransactionEnd,
  type VerificationGuard,
} from "../../log/partition-log.js";
import type { AbortedTransaction } from "../../log/producers/aborted-transaction-index-format.js";
import { hasReserve } from "../disks/low-space-write-rules.js";
import type { LogDirectories } from "../log-directories.js";
import type { Replica } from "../replica.js";
import type { Outcome } from "../request-types.js";
import { ANY_MOVE, type Purgatory } from "../purgatory.js";
import type { TransactionalProducer, TransactionVerifier } from "../transaction-verifier.js";
import { INTERRUPTED } from "../../log/read/read-records.js";
import { isCorruption, onCorruption, readIntact } from "./corrupt-batch-read-handling.js";
import { verifyTransaction } from "./transaction-gate.js";

/** The commit timeout for a coordinator's batch. It is long because resigning costs more than a client timeout. */
const COMMIT_WAIT_MS = 24 * 3_600_000;

export type LeaderLog = Omit<LedPartitionLog, "world" | "replica" | "waiting" | "verifier" | "directories">;

export type LeaderLogAppend =
  | { readonly ok: true; readonly base: Offset; readonly last: Offset; readonly committed: Promise<boolean> }
  | { readonly ok: false; readonly error: ErrorName };

export class LedPartitionLog {
  #epoch: Epoch;
  readonly #spansEpochs: boolean;

  /**
   * @param spansEpochs whether the log stays usable across consecutive epochs led by this broker, or only in `epoch`
   */
  constructor(
    readonly world: World,
    readonly replica: Replica,
    epoch: Epoch,
    readonly waiting: Purgatory,
    readonly verifier: TransactionVerifier,
    readonly directories: Pick<LogDirectories, "absorbs" | "attend">,
    spansEpochs = false,
  ) {
    this.#epoch = epoch;
    this.#spansEpochs = spansEpochs;
  }

  /** The leader epoch. It advances only by one, because a skipped epoch may have had another leader. */
  get epoch(): Epoch {
    const { role } = this.replica;
    if (this.#spansEpochs && role.name === "leader" && role.since <= this.#epoch && role.view.epoch === this.#epoch + 1)
      this.#epoch = toEpoch(role.view.epoch);
    return this.#epoch;
  }

  get start(): Offset {
    return this.replica.log.start;
  }

  get end(): Offset {
    return this.replica.log.end;
  }

  get highWatermark(): Offset {
    return this.replica.highWatermark;
  }

  get lastStable(): Offset {
    return this.replica.lastStable;
  }

  get settings(): Pick<Replica["rules"]["log"], "cleanupCompact" | "cleanupDelete" | "maxMessageBytes"> {
    return this.replica.rules.log;
  }

  /** @throws LogError "corrupt-batch" */
  abortedIn(from: Offset, upTo: Offset): readonly AbortedTransaction[] {
    try {
      return this.replica.log.producers.abortedIn(from, upTo);
    } catch (error) {
      if (isCorruption(error)) onCorruption(this.world, this.replica, error, from);
      throw error;
    }
  }

  /** Whether this broker is still the leader in this epoch. Recheck after every await. */
  get leading(): boolean {
    return this.replica.role.name === "leader" && this.replica.role.view.epoch === this.epoch;
  }

  /**
   * Reads whole batches starting at `from`, up to the log end. `next` is the offset for the next read.
   * @throws LogError "corrupt-batch" if the batch at `from` has an invalid checksum
   */
  async read(from: Offset, maxBytes: number): Promise<LentBytes & { readonly next: Offset }> {
    const { log } = this.replica;
    const at = toOffset(Math.max(from, log.start));
    try {
      const plan = log.plan(at, { maxBytes, upTo: log.writtenEnd, wholeFirstBatch: true, defersCold: true });
      if (plan.bytes === 0) return { parts: [], release: () => undefined, next: plan.next };
      const read = await readIntact(this.world, this.replica, plan, { from: at });
      if (typeof read !== "string") return read;
      if (read === INTERRUPTED && !this.leading) return { parts: [], release: () => undefined, next: at };
      if (read === INTERRUPTED && !log.isClosed) return this.read(from, maxBytes);
    } catch (error) {
      if (isCrowded(error)) {
        await this.world.clock.sleep(FULL_RETRY_MS);
        return this.leading ? this.read(from, maxBytes) : { parts: [], release: () => undefined, next: at };
      }
      if (this.directories.absorbs(log, error))
        throw new LogError("corrupt-batch", `the disk of ${log.key} has failed`, at);
      if (!isCorruption(error)) throw error;
      onCorruption(this.world, this.replica, error, at);
    }
    throw new LogError("corrupt-batch", `${log.topic}-${log.partition} is corrupt at offset ${at}`, at);
  }

  /** Whether another replica may still supply the corrupt records. */
  get isRepairExpected(): boolean {
    return this.replica.log.repair.isExpected;
  }

  /** Resolves when no corruption is known any more, when the leader epoch ends, or after the timeout. */
  untilRepaired(timeoutMs = COMMIT_WAIT_MS): Promise<boolean> {
    const { replica } = this;
    const tryComplete = () => (!this.leading ? false : replica.log.repair.isNeeded ? null : true);
    const awaited = [{ replica, end: ANY_MOVE }];
    const now = tryComplete();
    if (now !== null) return Promise.resolve(now);
    const later = this.waiting.until({ tryComplete, onExpiration: () => false, awaited, timeoutMs });
    return new Promise((resolve) => later.take(resolve));
  }

  /**
   * Deletes the records below `to`, which newer committed records have superseded. Followers learn the new log start
   * offset in their next fetch.
   */
  async raiseStart(to: Offset): Promise<void> {
    const { log } = this.replica;
    if (this.leading) await this.directories.attend(log, log.raiseStart(to));
  }

  /** Appends one batch (records/build-batch.ts). */
  append(batch: Uint8Array, guard: VerificationGuard | null = null): LeaderLogAppend {
    return this.#append((log, nowMs) =>
      log.appendAsLeader(batch, {
        epoch: this.epoch,
        nowMs,
        origin: "coordinator",
        guard,
        awaitsSync: this.replica.rules.durable,
      }),
    );
  }

  /** Appends the marker that ends a transaction in this partition. */
  appendEnd(end: TransactionEnd): LeaderLogAppend {
    return this.#append((log, nowMs) => {
      const result = log.appendEnd(end, { epoch: this.epoch, nowMs });
      if (result.ok) this.replica.traffic.history.countMarker(nowMs);
      return result;
    });
  }

  /**
   * Verifies a transaction with its coordinator before an append, unless it is already open in this partition. Pass the
   * returned guard to `append`.
   */
  verify(
    producer: TransactionalProducer,
    options: { readonly add: boolean },
  ): Promise<Outcome<VerificationGuard | null>> {
    return verifyTransaction(this.verifier, this.replica, producer, options);
  }

  #append(append: (log: Replica["log"], nowMs: number) => AppendResult): LeaderLogAppend {
    const { role, log } = this.replica;
    if (role.name !== "leader" || role.view.epoch !== this.epoch) return { ok: false, error: "NOT_LEADER_OR_FOLLOWER" };
    if (role.view.isr.length < role.view.minIsr) return { ok: false, error: "NOT_ENOUGH_REPLICAS" };
    if (!hasReserve(log) || (this.replica.fullFollower !== null && isInternalTopic(log.topic)))
      return { ok: false, error: "KAFKA_STORAGE_ERROR" };
    let result: AppendResult;
    try {
      result = append(log, this.world.clock.wallMs());
    } catch (error) {
      if (!this.directories.absorbs(log, error)) throw error;
      return { ok: false, error: "KAFKA_STORAGE_ERROR" };
    }
    if (!result.ok) return { ok: false, error: result.error };
    if (this.replica.rules.durable) log.requestSync();
    this.replica.notifyMoved();
    return { ok: true, base: result.base, last: result.last, committed: this.committed(toOffset(result.last + 1)) };
  }

  /**
   * Resolves to true when all records below `end` are committed. Resolves to false, meaning that the outcome is
   * unknown, if the leader epoch ends first or after a day.
   */
  committed(end: Offset): Promise<boolean> {
    const check = (): boolean | null => (!this.leading ? false : this.replica.highWatermark >= end ? true : null);
    const now = check();
    if (now !== null) return Promise.resolve(now);
    const awaited = [{ replica: this.replica, end }];
    const later = this.waiting.until({
      tryComplete: check,
      onExpiration: () => false,
      awaited,
      timeoutMs: COMMIT_WAIT_MS,
    });
    return new Promise((resolve) => later.take(resolve));
  }
}
