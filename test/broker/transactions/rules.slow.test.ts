/**
 * Checks the transaction rules against a simple model. Producers of both protocols share one transactional id, lose
 * responses and retry requests. Old requests arrive late, transactions time out, and coordinators lose the state that
 * is not in the log. Invariants:
 *
 *  T1  the epoch of a producer id never decreases
 *  T2  a transaction has exactly one outcome
 *  T3  a commit or abort that is reported to a producer is the actual outcome
 *  T4  no two producers get the same id and epoch
 *  T5  a late request from an earlier epoch changes nothing
 *  T6  after a producer has initialized, earlier producers change nothing and are fenced
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { begin } from "../../../src/broker/transactions/init-producer-id.js";
import type { EndError, ProducerOutcome } from "../../../src/broker/transactions/requests.js";
import { abortOpen, complete, end } from "../../../src/broker/transactions/end-transaction.js";
import { addPartitions } from "../../../src/broker/transactions/add-partitions.js";
import { decodeTransactionRecord, transactionRecord } from "../../../src/broker/transactions/transaction-records.js";
import {
  checkTransaction,
  EPOCH_LAST,
  isEnding,
  isOpen,
  type Decision,
  type ProducerIdAndEpoch,
  type Transaction,
} from "../../../src/broker/transactions/transaction.js";
import { storedRecord } from "../groups/stored-records.js";

type Command =
  | {
      readonly do: "begin" | "renew" | "add" | "commit" | "abort" | "late";
      readonly who: number;
      readonly lost: boolean;
    }
  | { readonly do: "mark" | "expire" | "forget" };

/** Usually picks the same producer; otherwise fencing would keep every producer from making progress. */
const who = fc.constantFrom(0, 0, 0, 0, 0, 0, 1, 2);
const lost = fc.nat(7).map((n) => n === 0);
const command: fc.Arbitrary<Command> = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constantFrom("add" as const, "add" as const, "commit" as const, "abort" as const),
      who,
      lost,
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constantFrom("begin" as const, "renew" as const, "late" as const),
      who,
      lost,
    }),
  },
  { weight: 5, arbitrary: fc.record({ do: fc.constant("mark" as const) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constantFrom("expire" as const, "forget" as const) }) },
);

type Request = (transaction: Transaction | null, newProducerId: bigint | null) => Decision<unknown>;

class Producer {
  name: ProducerIdAndEpoch | null = null;
  /** The model's index of the transaction that this producer writes to. */
  writes: number | null = null;
  /** The unanswered request. An application may only retry it or initialize again. */
  asked: "commit" | "abort" | "renew" | "begin" | null = null;
  readonly sent: { readonly name: ProducerIdAndEpoch | null; readonly request: Request }[] = [];

  constructor(readonly rising: boolean) {}
}

class Model {
  transaction: Transaction | null = null;
  /** The outcome of each transaction, in order. */
  readonly fates: ("commit" | "abort" | null)[] = [];
  readonly epochs = new Map<bigint, number>();
  readonly holders = new Map<string, Producer>();
  readonly producers: readonly Producer[];
  told = 0;
  #ids = 0n;
  #nowMs = 1_000;

  constructor(rising: readonly boolean[]) {
    this.producers = rising.map((one) => new Producer(one));
  }

  drawn = (): bigint => ++this.#ids;

  /** Runs the request, repeats it with a new producer id if it needs one, and applies the decision. */
  ask<Answer>(request: (transaction: Transaction | null, newProducerId: bigint | null) => Decision<Answer>): Answer {
    let decision = request(this.transaction, null);
    if (decision.do === "needs-producer-id") decision = request(this.transaction, this.drawn());
    if (decision.do === "needs-producer-id") throw new Error("a rule asks for one id at most");
    if (decision.do === "write") this.apply(decision.next);
    return decision.reply;
  }

  apply(next: Transaction): void {
    const before = this.transaction;
    checkTransaction(next, before);
    expect(next.producerEpoch, "T1: epochs rise").toBeGreaterThanOrEqual(this.epochs.get(next.producerId) ?? 0);
    this.epochs.set(next.producerId, next.producerEpoch);
    const began = isOpen(next) && (before === null || !isOpen(before));
    if (began) this.fates.push(null);
    if (before !== null && isOpen(before) && !isOpen(next)) {
      expect(this.fates.at(-1), "T2: nothing was decided before").toBe(null);
      this.fates[this.fates.length - 1] = next.status === "PrepareCommit" ? "commit" : "abort";
    }
    this.transaction = next;
  }

  give(producer: Producer, { producerId, producerEpoch }: ProducerIdAndEpoch): void {
    const key = `${producerId} ${producerEpoch}`;
    expect(this.holders.get(key) ?? producer, "T4: one holder").toBe(producer);
    this.holders.set(key, producer);
    producer.name = { producerId, producerEpoch };
  }

  get circumstances() {
    return { wallMs: this.#nowMs++ };
  }

  run(command: Command): void {
    const { transaction } = this;
    switch (command.do) {
      case "mark":
        if (transaction !== null && isEnding(transaction)) this.apply(complete(transaction, this.#nowMs++));
        return;
      case "expire":
        if (transaction !== null && isOpen(transaction)) this.#expire(transaction);
        return;
      case "forget": {
        if (transaction === null) return;
        const { key, value } = transactionRecord("x", transaction);
        this.transaction = decodeTransactionRecord(storedRecord(key, value)).transaction;
        return;
      }
      default:
        // commands refer only to existing producers
        this.#runProducer(this.producers[command.who] as Producer, command);
    }
  }

  /** The transaction times out. */
  #expire(transaction: Transaction): void {
    const next = abortOpen(transaction, { ...this.circumstances, newProducerId: this.drawn() });
    if (next === null) throw new Error("an id is there");
    this.apply(next);
  }

  /** Clients retry an unanswered request, and initialize before sending any other request. */
  #runProducer(producer: Producer, { do: wanted, lost }: Extract<Command, { readonly who: number }>): void {
    const isFree = wanted === "begin" || wanted === "late";
    const what = isFree ? wanted : (producer.asked ?? (producer.name === null ? "begin" : wanted));
    switch (what) {
      case "begin":
      case "renew":
        return this.#begin(producer, what, lost);
      case "add":
        return this.#add(producer);
      case "commit":
      case "abort":
        return this.#end(producer, what, lost);
      case "late":
        return this.#late(producer);
    }
  }

  #begin(producer: Producer, what: "begin" | "renew", lost: boolean): void {
    if (what === "renew" && (producer.name === null || producer.asked === "begin")) return;
    const current = what === "renew" ? producer.name : null;
    const request = (transaction: Transaction | null, newProducerId: bigint | null) =>
      begin(transaction, { timeoutMs: 1_000, current }, { ...this.circumstances, newProducerId: newProducerId });
    if (current !== null) producer.sent.push({ name: producer.name, request });
    const outcome = this.ask(request);
    producer.asked = what;
    if (lost || (!outcome.ok && outcome.error === "CONCURRENT_TRANSACTIONS")) return;
    producer.asked = null;
    producer.writes = null;
    if (outcome.ok) this.give(producer, outcome);
    else producer.name = null;
  }

  #add(producer: Producer): void {
    const { name, asked, rising } = producer;
    if (name === null || asked !== null) return;
    const partitions = [{ topic: "t", partition: this.#nowMs % 5 }];
    const request = (transaction: Transaction | null) =>
      addPartitions(transaction, { producer: name, partitions, epochRises: rising }, this.circumstances);
    if (rising) producer.sent.push({ name: producer.name, request });
    const error = this.ask(request);
    if (error === "CONCURRENT_TRANSACTIONS") return;
    if (error === "NONE") {
      const writes = this.fates.length - 1;
      expect(producer.writes ?? writes, "a transaction is one until its producer ends it").toBe(writes);
      producer.writes = writes;
    } else this.#fenced(producer, error);
  }

  #end(producer: Producer, result: "commit" | "abort", lost: boolean): void {
    const { name, asked, rising, writes } = producer;
    if (name === null || writes === null || (asked !== null && asked !== result)) return;
    const request = (
      transaction: Transaction | null,
      newProducerId: bigint | null,
    ): Decision<ProducerOutcome<EndError>> =>
      end(
        transaction,
        { producer: name, commit: result === "commit", epochRises: rising },
        { ...this.circumstances, newProducerId: newProducerId },
      );
    if (rising) producer.sent.push({ name: producer.name, request });
    const outcome = this.ask(request);
    if (!outcome.ok && outcome.error === "INVALID_TXN_STATE" && !lost) {
      expect([result, this.fates[writes]], "T3: its time was over before it asked").toEqual(["commit", "abort"]);
      producer.asked = "abort"; // the abort then reports the transaction's outcome
      return;
    }
    if (!outcome.ok && outcome.error !== "CONCURRENT_TRANSACTIONS" && !lost)
      return this.#fenced(producer, outcome.error);
    producer.asked = result;
    if (lost || !outcome.ok) return;
    producer.asked = null;
    expect(this.fates[writes], "T3: the truth").toBe(result);
    this.told++;
    producer.writes = null;
    this.give(producer, outcome);
  }

  /** A rejected producer must not be the current owner of the transactional id. */
  #fenced(producer: Producer, error: string): void {
    expect(["PRODUCER_FENCED", "INVALID_PRODUCER_ID_MAPPING"], error).toContain(error);
    const { transaction, fates } = this;
    const { name, writes, asked } = producer;
    expect(
      name?.producerId === transaction?.producerId && name?.producerEpoch === transaction?.producerEpoch,
      "T6: only others are fenced",
    ).toBe(false);
    // The outcome of a transaction is uncertain only if a response was lost.
    if (writes !== null && asked === null)
      expect(fates[writes], "what a fenced producer wrote is gone").not.toBe("commit");
    producer.name = null;
    producer.writes = null;
    producer.asked = null;
  }

  /** Delivers an old request again after its producer has moved to a new id or epoch. */
  #late({ sent, name }: Producer): void {
    const earlier = sent.findLast((one) => one.name !== name);
    if (earlier === undefined || name === null) return;
    expect(earlier.request(this.transaction, this.drawn()).do, "T5: it changes nothing").toBe("reply");
  }
}

test.each([
  ["classic", [false, false, false]],
  ["with epoch bumps", [true, true, true]],
  ["of both kinds", [true, false, true]],
] as const)("producers %s: every transaction has one outcome, which is reported to its producer", async (_, rising) => {
  let told = 0;
  await fc.assert(
    fc.property(fc.array(command, { minLength: 20, maxLength: 120, size: "max" }), fc.boolean(), (commands, old) => {
      const model = new Model(rising);
      model.run({ do: "begin", who: 0, lost: false });
      if (old) {
        // The producer epoch is close to its maximum.
        const [first] = model.producers as [Producer];
        if (model.transaction !== null) model.transaction = { ...model.transaction, producerEpoch: EPOCH_LAST - 2 };
        model.give(first, { producerId: 1n, producerEpoch: EPOCH_LAST - 2 });
      }
      for (const command of commands) model.run(command);
      told += model.told;
    }),
    { numRuns: 2_000 },
  );
  expect(told).toBeGreaterThan(2_000);
});

test("a producer that a classic one has replaced is not given its successor's epoch when it aborts", () => {
  const model = new Model([true, false]);
  const [replaced, successor] = model.producers as [Producer, Producer];
  model.run({ do: "begin", who: 0, lost: false });
  const old = replaced.name as ProducerIdAndEpoch;
  for (const what of ["begin", "add", "abort"] as const) model.run({ do: what, who: 1, lost: false });
  model.run({ do: "mark" });
  expect([successor.name?.producerEpoch, model.transaction?.status]).toEqual([old.producerEpoch + 1, "CompleteAbort"]);
  const asked = end(
    model.transaction,
    { producer: old, commit: false, epochRises: true },
    { wallMs: 1, newProducerId: null },
  );
  expect(asked).toEqual({ do: "reply", reply: { ok: false, error: "PRODUCER_FENCED" } });
});

test.each(["classic", "second"] as const)(
  "a timed-out producer aborts again, gets the next epoch under transaction protocol v2, and continues: %s",
  (protocol) => {
    const epochRises = protocol === "second";
    const model = new Model([epochRises]);
    for (const what of ["begin", "add"] as const) model.run({ do: what, who: 0, lost: false });
    model.run({ do: "expire" });
    model.run({ do: "mark" });
    const producer = model.producers[0]?.name as ProducerIdAndEpoch;
    const ask = (commit: boolean) =>
      end(model.transaction, { producer, commit, epochRises }, { wallMs: 1, newProducerId: null });
    const fenced = { do: "reply", reply: { ok: false, error: "PRODUCER_FENCED" } };
    const next = { ...producer, producerEpoch: producer.producerEpoch + 1 };
    expect(ask(false)).toEqual(epochRises ? { do: "reply", reply: { ok: true, ...next } } : fenced);
    expect(ask(true)).toEqual(epochRises ? { do: "reply", reply: { ok: false, error: "INVALID_TXN_STATE" } } : fenced);
    const partitions = [{ topic: "t", partition: 0 }];
    const added = addPartitions(model.transaction, { producer: next, partitions, epochRises: true }, { wallMs: 2 });
    expect(added).toMatchObject({ do: "write", reply: "NONE" });
  },
);

test("a producer epoch above the maximum is always fenced", () => {
  const model = new Model([false]);
  model.run({ do: "begin", who: 0, lost: false });
  const { transaction } = model;
  if (transaction === null) throw new Error("it has begun");
  const over: Transaction = { ...transaction, status: "CompleteAbort", producerEpoch: EPOCH_LAST + 1 };
  const producer = { producerId: over.producerId, producerEpoch: EPOCH_LAST + 1 };
  const now = { wallMs: 1, newProducerId: 9n };
  const fenced = { do: "reply", reply: { ok: false, error: "PRODUCER_FENCED" } };
  expect(end(over, { producer, commit: false, epochRises: true }, now)).toEqual(fenced);
  expect(begin(over, { timeoutMs: 1, current: producer }, now)).toEqual(fenced);
  const partitions = [{ topic: "t", partition: 0 }];
  const added = addPartitions(over, { producer, partitions, epochRises: false }, now);
  expect(added).toEqual({ do: "reply", reply: "PRODUCER_FENCED" });
});
