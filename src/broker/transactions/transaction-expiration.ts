/** Aborts transactions that have timed out, and expires unused transactional ids, a few milliseconds at a time. */
import { boundedDelayMs } from "../../platform/base/clamp-timer-delay.js";
import type { CoordinatorRuntime } from "../shards/coordinator-runtime.js";
import { expiryOf } from "../../platform/world/expiry-clocks.js";
import type { World } from "../../platform/world/world.js";
import type { SettingsReader, BrokerNumberName } from "../../controller/metadata/broker-settings.js";
import { isOverdue } from "./end-transaction.js";
import type { TransactionShard } from "./transaction-shard.js";

/** Expiry waits for its tombstones to be committed after this many: each takes memory until then. */
const UNCOMMITTED_MAX = 2_000;
const EARLY_EXPIRY_INTERVAL_MS = 30_000;
const INTERVAL_MIN_MS = 10;
/**
 * The maximum delay of the first check. Restarts must not keep postponing the hourly check, but producers need time to
 * return after an outage.
 */
const FIRST_CHECK_MS = 600_000;

export class TransactionExpiration {
  #closed = false;
  #nextEarlyExpiryMs = 0;
  readonly #expirationMs: number;

  /** @param abort aborts the transaction of this id, if it is still overdue */
  constructor(
    readonly world: World,
    readonly runtime: CoordinatorRuntime<TransactionShard>,
    settings: SettingsReader<"number">,
    readonly abort: (transactionalId: string) => Promise<void>,
  ) {
    const every = (name: BrokerNumberName) => boundedDelayMs(settings.number(name), INTERVAL_MIN_MS);
    this.#expirationMs = settings.number("transactional.id.expiration.ms");
    const abortMs = every("transaction.abort.timed.out.transaction.cleanup.interval.ms");
    const expireMs = every("transaction.remove.expired.transaction.cleanup.interval.ms");
    world.own(
      this.#repeat(abortMs, () => this.#abortAllLate()),
      "transaction timeouts",
    );
    world.own(
      this.#repeat(expireMs, () => this.#expire()),
      "expiry of transactional ids",
    );
  }

  /** Expires unused ids when memory is short, because the next regular check may be an hour away. */
  expireEarly(): void {
    const { clock } = this.world;
    if (clock.nowMs() < this.#nextEarlyExpiryMs) return;
    this.#nextEarlyExpiryMs = Infinity;
    const expired = this.#expire().then(
      () => void (this.#nextEarlyExpiryMs = clock.nowMs() + EARLY_EXPIRY_INTERVAL_MS),
    );
    this.world.own(expired, "expiry of transactional ids");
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

  async #repeat(intervalMs: number, work: () => Promise<void>): Promise<void> {
    for (let delayMs = Math.min(intervalMs, FIRST_CHECK_MS); !this.#closed; delayMs = intervalMs) {
      await expiryOf(this.world).checks.sleep(delayMs);
      await work();
    }
  }

  async #abortAllLate(): Promise<void> {
    for (const context of this.runtime.contexts()) {
      if (!context.loaded) continue;
      // A copy: an id that begins a new transaction moves to the end of the set, and would be visited forever.
      await this.world.slices.forEach("transaction timeouts", [...context.shard.open], (id) => {
        if (!this.#closed && context.leading) this.#endLate(context.shard, id);
      });
    }
  }

  /** Iterates over the live table, not over a copy: there may be millions of ids. */
  async #expire(): Promise<void> {
    const { clock, slices } = this.world;
    const slice = slices.task("expiry of transactional ids");
    let expired = 0;
    for (const context of this.runtime.contexts()) {
      if (!context.loaded) continue;
      for (const transactionalId of context.shard.all.ids()) {
        if (this.#closed || !context.leading) break;
        const isExpired = context.shard.expire(transactionalId, clock.wallMs() - this.#expirationMs);
        if (isExpired && ++expired % UNCOMMITTED_MAX === 0 && (await this.runtime.confirm(context)) !== null) break;
        if (slice.isOver(isExpired ? 10 : 1)) await slice.next();
      }
    }
  }
}
