/**
 * Writes a transactional producer's batches to one partition, one at a time, and assigns their sequence numbers within
 * one producer epoch.
 */
import { buildBatch } from "../../../protocol/records/build-batch.js";
import type { Transaction, Write, Writer } from "../oracle/client-operation-history.js";
import type { Partition } from "../oracle/client-operation-types.js";
import { outcomeOfAll } from "../oracle/error-outcomes.js";
import type { MetadataCache } from "./metadata-cache.js";
import type { ClientProcess } from "./client-context.js";
import { recordsOf } from "./payload.js";
import { nextAttempt, produce, type Produced } from "./single-produce-attempt.js";

/** A batch that is to be written. */
export interface Draft extends Pick<Write, "partition" | "count" | "amount" | "closes" | "sources" | "keys"> {
  readonly bytes: number;
}

interface Addressed extends Draft {
  readonly transaction: Transaction;
  readonly writer: Writer;
  /** Whether transaction protocol v2 (KIP-890) is used, in which the leader adds the partition to the transaction. */
  readonly second: boolean;
}

const RETRY_MS = 100;
const CLASSIC_PRODUCE = 11;
const NO_LEADER: Produced = { outcome: "fail", why: "no leader", isFinal: false, offset: -1 };

export class TransactionalPartitionWriter {
  #sequence = 0;
  #last: Write | null = null;

  constructor(
    readonly body: ClientProcess,
    readonly view: MetadataCache,
    readonly partition: Partition,
    readonly options: { readonly requestTimeoutMs: number; readonly giveUpMs: number },
  ) {}

  /** @returns whether the batch was acknowledged. If not, the producer needs a new epoch. */
  async write({ transaction, writer, second, count, bytes, partition, ...more }: Addressed): Promise<boolean> {
    const { context, world, draws } = this.body;
    const write = context.invokeWrite(writer, partition, { count, acks: -1, before: this.#last, transaction, ...more });
    const { producerId: id, epoch } = transaction.identity;
    const batch = buildBatch(recordsOf(write, bytes, world.clock.wallMs()), {
      transactional: true,
      producer: { id, epoch, sequence: this.#sequence },
    });
    this.#sequence += count;
    this.#last = write;
    const untilMs = context.nowMs() + this.options.giveUpMs;
    while (context.nowMs() < untilMs) {
      const { outcome, why, isFinal, offset } = await this.#send(write, batch, second);
      if (outcome === "ok") {
        context.endWrite(write, "ok", "", offset);
        return true;
      }
      if (write.outcome !== "open") return false; // the client's process has died
      if (outcome === "info") write.unknowns++;
      write.why = why;
      if (why === "OUT_OF_ORDER_SEQUENCE_NUMBER") context.add({ f: "sequence-broken", write });
      if (isFinal) break;
      await this.view.refresh();
      await world.clock.sleep(draws.between(RETRY_MS / 2, RETRY_MS * 2));
    }
    context.endWrite(write, outcomeOfAll(write), write.why);
    return false;
  }

  async #send(write: Write, records: Uint8Array, second: boolean): Promise<Produced> {
    const { context, versions } = this.body;
    const { requestTimeoutMs: timeoutMs } = this.options;
    const leader = this.view.leader(this.partition);
    const link = leader === null ? null : await this.view.live(leader.id);
    if (leader === null || link === null) return NO_LEADER;
    const version = second ? versions.produce : Math.min(versions.produce, CLASSIC_PRODUCE);
    const request = nextAttempt(this.body, write, leader.epoch, { records, timeoutMs });
    const produced = await produce(link, version, request, timeoutMs);
    context.tally(produced.outcome);
    return produced;
  }
}
