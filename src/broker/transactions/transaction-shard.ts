/**
 * All transactional ids of one partition of `__transaction_state`. A pure function computes an id's next state, whose
 * record is appended and then replayed. Once a commit or abort decision is committed to the log, the markers are
 * written to the transaction's partitions, followed by a record that completes the transaction.
 */
import type { MemoryClient } from "../../platform/world/memory-budget.js";
import { assert } from "../../platform/base/assert.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import { ProtocolError } from "../../protocol/wire/message.js";
import { DeadlineHeap } from "../shards/deadline-heap.js";
import { ShardMemory } from "../shards/coordinator-memory-accounting.js";
import { PendingReplies } from "../shards/pending-replies.js";
import type { CoordinatorLog, CoordinatorShard, StoredRecord } from "../shards/coordinator-shard.js";
import type { World } from "../../platform/world/world.js";
import { complete } from "./end-transaction.js";
import type { MarkerWriter } from "./marker-writer.js";
import { decodeTransactionRecord, transactionRecord } from "./transaction-records.js";
import {
  checkTransaction,
  isEnding,
  isOpen,
  type DecideContext,
  type Decision,
  type Transaction,
} from "./transaction.js";
import { entryBytes, TransactionTable } from "./transaction-table.js";

export type Decided<Reply> =
  | { readonly kind: "needs-producer-id" }
  | { readonly kind: "lacks-memory" }
  /** The new state was written and committed. */
  | { readonly kind: "committed"; readonly reply: Reply }
  /** Nothing was written. The reply is based on records that may not be committed yet. */
  | { readonly kind: "read"; readonly reply: Reply }
  /** The log rejected the record, or its commit timed out. */
  | { readonly kind: "refused"; readonly error: ErrorName };

/** The delay before retrying the write of a CompleteCommit or CompleteAbort record. */
const RETRY_MS = 500;

export class TransactionShard implements CoordinatorShard {
  readonly #transactions = new TransactionTable();
  /** Ids with an open transaction, which may time out. */
  readonly #open = new Set<string>();
  readonly #ending = new Set<string>();
  /** Ids with a write that is not appended yet: at most one each. */
  readonly #queued = new Set<string>();
  readonly #replies = new PendingReplies();
  readonly #onEnded = new Map<string, (() => void)[]>();
  readonly #deadlines: DeadlineHeap;
  #log: CoordinatorLog | null = null;
  #skipped = 0;

  constructor(
    readonly world: World,
    readonly markers: Pick<MarkerWriter, "write">,
    readonly memory = new ShardMemory(),
  ) {
    this.#deadlines = new DeadlineHeap(world.clock, world);
  }

  // ---- Reads. They may see uncommitted records, so `CoordinatorRuntime.confirm` delays the response.

  /**
   * Appends any queued write of the id and then returns its state, so that decisions are based on the log's contents.
   */
  flushed(transactionalId: string): Transaction | null {
    if (this.#queued.has(transactionalId)) this.log.flush();
    return this.#transactions.get(transactionalId);
  }

  get all(): Pick<TransactionTable, "size" | "get" | "ids"> {
    return this.#transactions;
  }

  get open(): ReadonlySet<string> {
    return this.#open;
  }

  get ending(): ReadonlySet<string> {
    return this.#ending;
  }

  /** Resolves when the ending transaction is complete, or this broker is no longer its coordinator. */
  async whenEnded(transactionalId: string): Promise<void> {
    if (!this.#ending.has(transactionalId) || this.#log?.leading !== true) return;
    await new Promise<void>((resolve) => {
      const waiting = this.#onEnded.get(transactionalId);
      if (waiting === undefined) this.#onEnded.set(transactionalId, [resolve]);
      else waiting.push(resolve);
    });
  }

  // ---- changes

  /** Runs `rule` on the id's current state, and writes the resulting state. */
  async decide<Reply>(
    transactionalId: string,
    rule: (transaction: Transaction | null, context: DecideContext) => Decision<Reply>,
    newProducerId: bigint | null = null,
    client: MemoryClient | null = null,
  ): Promise<Decided<Reply>> {
    const before = this.flushed(transactionalId);
    const decision = rule(before, { wallMs: this.world.clock.wallMs(), newProducerId });
    if (decision.do === "needs-producer-id") return { kind: "needs-producer-id" };
    if (decision.do === "reply") return { kind: "read", reply: decision.reply };
    checkTransaction(decision.next, before);
    // Only a new id and added partitions take memory, so a transaction can always end.
    const bytes = entryBytes(transactionalId, decision.next) - entryBytes(transactionalId, before);
    if (!this.memory.admit(before === null ? "new" : "upkeep", bytes, client)) return { kind: "lacks-memory" };
    const error = await this.#write(transactionalId, decision.next);
    return error === null ? { kind: "committed", reply: decision.reply } : { kind: "refused", error };
  }

  /** Deletes an id that was not used since `beforeMs`. @returns false if it is in use */
  expire(transactionalId: string, beforeMs: number): boolean {
    const transaction = this.flushed(transactionalId);
    if (transaction === null || isOpen(transaction) || isEnding(transaction) || transaction.changedMs > beforeMs)
      return false;
    void this.#write(transactionalId, null);
    return true;
  }

  // ---- Loading and replaying the log

  replay(record: StoredRecord): void {
    try {
      const { transactionalId, transaction } = decodeTransactionRecord(record);
      this.#replay(transactionalId, transaction);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#skipped++; // A client may have produced an invalid record, which must not prevent loading.
    }
  }

  /** There are no transactional writes to this topic. */
  replayMarker(): void {}

  onLoaded(log: CoordinatorLog): void {
    this.#log = log;
    if (this.#skipped > 0)
      this.world.logger.warn({ records: this.#skipped }, "skipped unreadable records of the transactions topic");
    for (const transactionalId of this.#ending) this.#writeMarkers(transactionalId);
  }

  onClosed(): void {
    this.#deadlines.close();
    this.#replies.close();
    const waiting = [...this.#onEnded.values()].flat();
    this.#onEnded.clear();
    for (const resolve of waiting) resolve();
  }

  get log(): CoordinatorLog {
    assert(this.#log !== null, "a partition is used once it is loaded");
    return this.#log;
  }

  // ---- Helpers

  #replay(transactionalId: string, transaction: Transaction | null): void {
    if (transaction === null) this.#transactions.delete(transactionalId);
    else this.#transactions.set(transactionalId, transaction);
    this.memory.add(this.#transactions.bytes - this.memory.usedBytes);
    if (transaction !== null && isOpen(transaction)) this.#open.add(transactionalId);
    else this.#open.delete(transactionalId);
    if (transaction !== null && isEnding(transaction)) this.#ending.add(transactionalId);
    else if (this.#ending.delete(transactionalId)) {
      for (const resolve of this.#onEnded.get(transactionalId) ?? []) resolve();
      this.#onEnded.delete(transactionalId);
    }
  }

  /** @returns null once committed */
  #write(transactionalId: string, next: Transaction | null): Promise<ErrorName | null> {
    return new Promise((resolve) => {
      const reply = this.#replies.ofWrite(resolve);
      this.#queued.add(transactionalId);
      this.log.write({
        ...reply,
        records: [transactionRecord(transactionalId, next)],
        rejected: (error) => {
          this.#queued.delete(transactionalId);
          reply.rejected(error);
        },
        appended: () => {
          this.#queued.delete(transactionalId);
          this.#replay(transactionalId, next);
        },
        committed: () => {
          reply.committed();
          if (next !== null && isEnding(next)) this.#writeMarkers(transactionalId);
        },
      });
    });
  }

  /** The decision is committed: markers are written, and then a record that completes the transaction. */
  #writeMarkers(transactionalId: string): void {
    const ended = this.#transactions.get(transactionalId);
    assert(ended !== null && isEnding(ended), "a decision stands until it is completed");
    const { producerId, producerEpoch, status, epochRises, partitions, changedMs } = ended;
    const written = this.markers.write(
      {
        transactionalId,
        producerId,
        producerEpoch,
        commit: status === "PrepareCommit",
        epochRises,
        partitions,
        coordinatorEpoch: this.log.epoch,
        decidedMs: changedMs,
      },
      () => this.log.leading,
    );
    this.world.own(
      written.then(() => this.#complete(transactionalId, ended)),
      "writing transaction markers",
    );
  }

  async #complete(transactionalId: string, ended: Transaction): Promise<void> {
    if (!this.log.leading) return;
    assert(this.flushed(transactionalId) === ended, "a decision stands until it is completed");
    const error = await this.#write(transactionalId, complete(ended, this.world.clock.wallMs()));
    // Do not retry a record that was appended, even if its commit timed out: the next transaction may already be
    // ending.
    if (error === null || !this.log.leading || this.#transactions.get(transactionalId) !== ended) return;
    this.#deadlines.at(this.world.clock.nowMs() + RETRY_MS, () =>
      this.world.own(this.#complete(transactionalId, ended), "completing a transaction"),
    );
  }
}
