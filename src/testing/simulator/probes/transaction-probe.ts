/** Decisions of transaction coordinators, read from __transaction_state. */
import { TransactionLogValue } from "../../../protocol/wire/internal/transaction-log.js";
import { decodeVersioned } from "../../../protocol/wire/internal/version-prefix.js";
import { eachRecord } from "../../../protocol/records/record-reader.js";
import type { LogProbe } from "./log-probe.js";
import type { LogReplica } from "./replica-segments-probe.js";
import type { BatchFact, PartitionBatches } from "./partition-batches.js";

const TOPIC = "__transaction_state";
const PREPARE_COMMIT = 2;
const PREPARE_ABORT = 3;

export interface TransactionDecision {
  readonly end: "commit" | "abort";
  /** The coordinator's node, and where it wrote the decision. */
  readonly node: number;
  readonly facts: PartitionBatches;
  readonly fact: BatchFact;
}

export class TransactionProbe {
  /** Newest decision, by producer and epoch. */
  readonly #decisions = new Map<string, TransactionDecision>();
  /** All outcomes, by producer and epoch. */
  readonly #ever = new Set<string>();

  constructor(logs: LogProbe) {
    logs.onFirstAdded.on(({ replica, fact }) => {
      if (replica.facts.topic === TOPIC && !fact.control) this.#read(replica, fact);
    });
  }

  /** The newest decision for this epoch; null if there is none. */
  decision(producerId: number, epoch: number): TransactionDecision | null {
    return this.#decisions.get(`${producerId}/${epoch}`) ?? null;
  }

  /** Whether any transaction of this producer and epoch had this outcome. */
  everDecided(producerId: number, epoch: number, end: TransactionDecision["end"]): boolean {
    return this.#ever.has(`${producerId}/${epoch}/${end}`);
  }

  #read(replica: LogReplica, fact: BatchFact): void {
    for (const { value } of eachRecord(replica.bytesOf(fact) ?? new Uint8Array(0))) {
      if (value === null) continue;
      const { producerId, producerEpoch, transactionStatus } = decodeVersioned(TransactionLogValue, value, "read-last");
      if (transactionStatus !== PREPARE_COMMIT && transactionStatus !== PREPARE_ABORT) continue;
      const end = transactionStatus === PREPARE_COMMIT ? "commit" : "abort";
      this.#decisions.set(`${producerId}/${producerEpoch}`, { end, node: replica.node, facts: replica.facts, fact });
      this.#ever.add(`${producerId}/${producerEpoch}/${end}`);
    }
  }
}
