/** Aborts transactions that have timed out, and expires unused transactional ids, a few milliseconds at a time. */
import { boundedDelayMs } from "../../platform/base/bounded-delay.js";
import type { CoordinatorRuntime } from "../shards/runtime.js";
import { expiryOf } from "../../platform/world/expiry.js";
import type { World } from "../../platform/world/world.js";
import { isOverdue } from "./end.js";
import type { TransactionShard } from "./transaction-shard.js";

const YIELD_AFTER_MS = 10;
const INTERVAL_LEAST_MS = 10;

export class Housekeeping {
  #closed = false;

  /** @param abort aborts the transaction of this id, if it is still overdue */
  constructor(
    readonly world: World,
    readonly runtime: CoordinatorRuntime<TransactionShard>,
    settings: { number(name: string): number },
    readonly abort: (transactionalId: string) => Promise<void>,
  ) {
    const every = (name: string) => boundedDelayMs(settings.number(name), INTERVAL_LEAST_MS);
    const expirationMs = settings.number("transactional.id.expiration.ms");
    world.own(
      this.#look(
        every("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
        (shard) => [...shard.open], // a copy: an id that begins a new transaction moves to the end, and would be visited for ever
        (shard, id) => this.#endLate(shard, id),
      ),
      "transaction timeouts",
    );
    world.own(
      this.#look(
        every("transaction.remove.expired.transaction.cleanup.interval.ms"),
        (shard) => shard.all.ids(),
        (shard, id) => shard.expire(id, world.clock.wallMs() - expirationMs),
      ),
      "expiry of transactional ids",
    );
  }

  close(): void {
    this.#closed = true;
  }

  #endLate(shard: TransactionShard, transactionalId: string): void {
    const { clock, logger } = this.world;
    const transaction = shard.flushed(transactionalId);
    if (transaction === null || !isOverdue(transaction, clock.wallMs())) return;
    const { producerId, producerEpoch, timeoutMs, startedMs } = transaction;
    logger.info(
      { transactionalId, producerId: String(producerId), producerEpoch, timeoutMs, tookMs: clock.wallMs() - startedMs },
      "transaction timed out: aborting it",
    );
    this.world.own(this.abort(transactionalId), "aborting a transaction that has timed out");
  }

  /** Iterates over the live table, not over a copy: there may be millions of ids. */
  async #look(
    intervalMs: number,
    ids: (shard: TransactionShard) => Iterable<string>,
    look: (shard: TransactionShard, transactionalId: string) => void,
  ): Promise<void> {
    const { clock } = this.world;
    while (!this.#closed) {
      await expiryOf(this.world).checks.sleep(intervalMs);
      let sinceMs = clock.nowMs();
      for (const context of this.runtime.contexts()) {
        if (!context.loaded) continue;
        for (const transactionalId of ids(context.shard)) {
          if (this.#closed || !context.leading) break;
          look(context.shard, transactionalId);
          if (clock.nowMs() - sinceMs < YIELD_AFTER_MS) continue;
          await clock.yield();
          sinceMs = clock.nowMs();
        }
      }
    }
  }
}
