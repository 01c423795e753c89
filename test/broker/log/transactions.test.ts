/**
 * Checks a log's transaction rules (record-format.md §7 and §8) against a model that keeps the whole history and scans
 * it for each answer.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { TransactionEnd, VerificationGuard } from "../../../src/broker/log/partition-log.js";
import { OpenTransactions } from "../../../src/broker/log/producers/open-transactions.js";
import {
  decodeSnapshot,
  encodeBatches,
  encodeSnapshot,
  restoreBatches,
} from "../../../src/broker/log/producers/producer-snapshot.js";
import { ProducerStateManager } from "../../../src/broker/log/producers/producer-state-manager.js";
import {
  abortedIn,
  type AbortedTransaction,
} from "../../../src/broker/log/producers/aborted-transaction-index-format.js";
import { readBatchHeader, type BatchHeader } from "../../../src/protocol/records/batch.js";
import { decideBatch } from "../../../src/broker/log/producers/sequence-and-epoch-checks.js";
import { batch, drawsFrom } from "./world.js";
import { orderFactsWith } from "./order-facts.js";

const TEMPLATE = readBatchHeader(batch({ count: 1 }));

interface Entry {
  readonly producerId: bigint;
  readonly epoch: number;
  readonly base: number;
  readonly last: number;
  readonly transactional: boolean;
  /** -1 for batches that a coordinator writes. */
  readonly sequence: number;
  readonly end: { readonly commit: boolean; readonly coordinatorEpoch: number; readonly epochRises: boolean } | null;
}

interface Transaction {
  readonly producerId: bigint;
  readonly first: number;
  readonly marker: number | null;
  readonly commit: boolean;
}

/** Every batch that was ever appended. */
class History {
  readonly log: Entry[] = [];
  /** The guards of transaction verifications that no marker has ended yet, by producer id. */
  readonly asked = new Map<bigint, VerificationGuard>();

  get end(): number {
    return (this.log.at(-1)?.last ?? -1) + 1;
  }

  transactions(): Transaction[] {
    const all: Transaction[] = [];
    for (const entry of this.log) {
      const i = all.findIndex((one) => one.producerId === entry.producerId && one.marker === null);
      if (entry.end !== null) {
        if (i >= 0) all[i] = { ...(all[i] as Transaction), marker: entry.base, commit: entry.end.commit };
      } else if (entry.transactional && i < 0)
        all.push({ producerId: entry.producerId, first: entry.base, marker: null, commit: false });
    }
    return all;
  }

  of(producerId: bigint) {
    const own = this.log.filter((entry) => entry.producerId === producerId);
    const epoch = own.at(-1)?.epoch ?? null;
    const since = own.findLastIndex((entry) => entry.epoch !== epoch) + 1;
    const batches = own.slice(since).filter((entry) => entry.end === null);
    const open = this.transactions().some((one) => one.producerId === producerId && one.marker === null);
    const coordinatorEpoch = own.findLast((entry) => entry.end !== null)?.end?.coordinatorEpoch ?? -1;
    return { epoch, batches: batches.slice(-5), open, coordinatorEpoch };
  }

  /** Returns an error for each rule that the batch violates. A batch without errors is appended. */
  objections(
    sent: Entry,
    guard: VerificationGuard | null,
    { origin, refused }: { readonly origin: "client" | "coordinator"; readonly refused: number | null },
  ): Set<string> {
    const { epoch, batches, open } = this.of(sent.producerId);
    const count = sent.last - sent.base + 1;
    const broken = new Set<string>();
    const same = batches.some(
      (one) => one.epoch === sent.epoch && one.sequence === sent.sequence && one.last - one.base + 1 === count,
    );
    if (same && origin === "client") return new Set(["duplicate"]);
    const asked = this.asked.get(sent.producerId);
    if (epoch !== null && sent.epoch < epoch) broken.add("INVALID_PRODUCER_EPOCH");
    if (sent.transactional) {
      const mayBegin = !open && guard !== null && guard === asked && asked.producerEpoch === sent.epoch;
      if (!mayBegin && !(open && epoch === sent.epoch)) broken.add("INVALID_TXN_STATE");
    } else if (open) broken.add("INVALID_TXN_STATE");
    if (origin === "coordinator") return broken;
    const previous = batches.at(-1);
    const next = previous === undefined ? 0 : previous.sequence + (previous.last - previous.base + 1);
    const isNext = epoch === sent.epoch ? sent.sequence === next : sent.sequence === 0;
    const mayBegin =
      sent.sequence <= (refused ?? Infinity) &&
      (sent.sequence === 0 || !sent.transactional || guard?.epochRises !== true);
    // also true if only a marker is known for this epoch
    const unknown = epoch === null || (epoch === sent.epoch && batches.length === 0);
    if (unknown ? !mayBegin : !isNext) broken.add("OUT_OF_ORDER_SEQUENCE_NUMBER");
    return broken;
  }

  objectionsToEnd(end: TransactionEnd): Set<string> {
    const { epoch, open, coordinatorEpoch } = this.of(end.producerId);
    const broken = new Set<string>();
    if (end.coordinatorEpoch < coordinatorEpoch) broken.add("TRANSACTION_COORDINATOR_FENCED");
    if (epoch !== null && (end.producerEpoch < epoch || (end.epochRises && open && end.producerEpoch === epoch)))
      broken.add("INVALID_PRODUCER_EPOCH");
    return broken;
  }
}

const headerOf = (entry: Entry): BatchHeader => ({
  ...TEMPLATE,
  producerId: entry.producerId,
  producerEpoch: entry.epoch,
  baseSequence: entry.sequence,
  baseOffset: entry.base,
  lastOffset: entry.last,
  lastOffsetDelta: entry.last - entry.base,
  transactional: entry.transactional,
  control: entry.end !== null,
});

const few = fc.nat(2);
/** A shift of -1, 0 or 1, usually 0. */
const shift = fc.nat(6).map((n) => (n === 0 ? -1 : n === 1 ? 1 : 0));
const action = fc.oneof(
  { weight: 6, arbitrary: fc.record({ is: fc.constant("send" as const), who: few, shift, jump: fc.nat(9), retry: fc.nat(3), count: few, plain: fc.nat(5), guard: fc.nat(3), refused: fc.nat(9) }) },
  { weight: 2, arbitrary: fc.record({ is: fc.constant("coordinator" as const), who: few, shift, guard: fc.nat(3) }) },
  { weight: 5, arbitrary: fc.record({ is: fc.constant("ask" as const), who: few, shift, rises: fc.boolean() }) },
  { weight: 4, arbitrary: fc.record({ is: fc.constant("end" as const), who: few, shift, commit: fc.boolean(), moved: shift, rises: fc.boolean() }) },
  { weight: 2, arbitrary: fc.record({ is: fc.constant("commit" as const), by: fc.nat(6) }) },
  { weight: 1, arbitrary: fc.record({ is: fc.constant("restart" as const) }) },
); // prettier-ignore

test("batches, markers, last stable offset and aborted transactions match the model for any order of operations", async () => {
  const seen = new Map<string, number>();
  const note = (what: string) => seen.set(what, (seen.get(what) ?? 0) + 1);
  await fc.assert(
    fc.property(fc.array(action, { minLength: 10, maxLength: 60 }), (actions) => {
      const history = new History();
      let producers = new ProducerStateManager();
      const index: AbortedTransaction[] = [];
      const guards: VerificationGuard[] = [];
      let highWatermark = 0;
      const append = (entry: Entry) => {
        const opens = entry.transactional && entry.end === null && !history.of(entry.producerId).open;
        history.log.push(entry);
        const endedEpoch = entry.end?.epochRises === true ? entry.epoch - 1 : entry.epoch;
        const asked = history.asked.get(entry.producerId);
        if (opens || (entry.end !== null && (asked?.producerEpoch ?? -1) <= endedEpoch))
          history.asked.delete(entry.producerId);
        const aborted = producers.apply(headerOf(entry), entry.end, 0);
        if (aborted !== null) index.push(aborted);
      };
      const judge = (entry: Entry, origin: "client" | "coordinator", which: number, refused: number | null = null) => {
        const guard = guards.findLast((one) => one.producerId === entry.producerId || which === 0) ?? null;
        const orderFacts = orderFactsWith({ recentlyRejected: refused });
        const verdict = decideBatch(headerOf(entry), producers, { origin, guard, orderFacts }, Infinity);
        const result = verdict.kind === "refused" ? verdict.error : verdict.kind;
        // A client whose verification guard has ended gets a retriable error for the same violation.
        const told = result === "NOT_ENOUGH_REPLICAS" && guard !== null ? "INVALID_TXN_STATE" : result;
        const objections = history.objections(entry, guard, { origin, refused });
        note(told);
        if (objections.size === 0) expect(told).toBe("append");
        else expect(objections).toContain(told);
        if (verdict.kind === "append") append(entry);
      };
      for (const one of actions) {
        const producerId = "who" in one ? BigInt(one.who) : 0n;
        const base = history.end;
        const known = history.of(producerId);
        const epoch = Math.max(0, (known.epoch ?? 0) + ("shift" in one ? one.shift : 0));
        if (one.is === "send") {
          const { batches } = known;
          const [previous, older] = [batches.at(-1), batches.at(-one.jump)];
          const next = previous === undefined ? 0 : previous.sequence + previous.last - previous.base + 1;
          const sent = { producerId, base, transactional: one.plain > 0, end: null };
          const isRetry = one.retry === 0 && older !== undefined && older.sequence >= 0;
          judge(
            isRetry
              ? { ...sent, epoch: known.epoch ?? 0, last: base + older.last - older.base, sequence: older.sequence }
              : { ...sent, epoch, last: base + one.count, sequence: one.jump > 2 ? next : one.jump },
            "client",
            one.guard,
            one.refused > 2 ? null : one.refused,
          );
        } else if (one.is === "coordinator")
          judge(
            { producerId, epoch, base, last: base, transactional: true, sequence: -1, end: null },
            "coordinator",
            one.guard,
          );
        else if (one.is === "ask") {
          const before = history.asked.get(producerId);
          const guard = producers.guards.begin({ producerId, producerEpoch: epoch, epochRises: one.rises }, 0);
          if (before === undefined || before.producerEpoch < epoch) history.asked.set(producerId, guard);
          expect(history.asked.get(producerId)).toBe(guard);
          guards.push(guard);
        } else if (one.is === "end") {
          const { commit, rises: epochRises } = one;
          const coordinatorEpoch = Math.max(5, known.coordinatorEpoch) + one.moved;
          const producerEpoch = epoch + (epochRises ? 1 : 0);
          const end = { producerId, producerEpoch, commit, coordinatorEpoch, epochRises };
          const verdict = producers.checkEnd(end);
          const objections = history.objectionsToEnd(end);
          const told = verdict.kind === "refused" ? verdict.error : verdict.kind;
          note(`end: ${told}`);
          if (objections.size === 0) expect(told).toBe("append");
          else expect(objections).toContain(told);
          if (verdict.kind === "append")
            append({ producerId, epoch: producerEpoch, base, last: base, transactional: true, sequence: -1, end });
        } else if (one.is === "commit") highWatermark = Math.min(history.end, highWatermark + one.by);
        else {
          const [snapshot, batches] = [encodeSnapshot(producers), encodeBatches(producers)];
          producers = decodeSnapshot(snapshot, 0) ?? new ProducerStateManager();
          expect(restoreBatches(producers, batches)).toBe(true);
          history.asked.clear(); // a restart discards pending verifications
          note("restart");
        }
        const transactions = history.transactions();
        const unsettled = transactions.filter(({ marker }) => marker === null || marker >= highWatermark);
        expect(producers.transactions.unstableFrom(highWatermark)).toBe(
          unsettled.length === 0 ? null : Math.min(...unsettled.map(({ first }) => first)),
        );
      }
      const aborted = history.transactions().filter(({ marker, commit }) => marker !== null && !commit);
      for (let from = 0; from <= history.end; from += 3) {
        for (let upTo = from; upTo <= history.end; upTo += 2) {
          const overlap = aborted.filter(({ first, marker }) => (marker ?? 0) >= from && first < upTo);
          const found = abortedIn(index, from, upTo);
          expect(found.map(({ producerId, firstOffset }) => `${producerId} ${firstOffset}`).sort()).toEqual(
            overlap.map(({ producerId, first }) => `${producerId} ${first}`).sort(),
          );
        }
      }
    }),
    { seed: 17, numRuns: 800 },
  );
  const verdicts = [
    "append",
    "duplicate",
    "INVALID_PRODUCER_EPOCH",
    "INVALID_TXN_STATE",
    "OUT_OF_ORDER_SEQUENCE_NUMBER",
  ];
  const ends = ["append", "INVALID_PRODUCER_EPOCH", "TRANSACTION_COORDINATOR_FENCED"].map((one) => `end: ${one}`);
  for (const one of [...verdicts, ...ends, "restart"]) expect(seen.get(one) ?? 0, one).toBeGreaterThan(20);
});

test.each([1, 2, 3])("the oldest of hundreds of open transactions is tracked as each completes, seed %i", (seed) => {
  const draw = drawsFrom(seed);
  const transactions = new OpenTransactions();
  // first offset by producer; this transaction stays open for a long time
  const open = new Map<number, number>([[1_000, 0]]);
  transactions.open(1_000n, 0);
  for (let at = 1; at < 6_000; at++) {
    const who = at === 4_000 ? 1_000 : draw(300);
    const first = open.get(who);
    if (first === undefined) {
      open.set(who, at);
      transactions.open(BigInt(who), at);
    } else {
      open.delete(who);
      transactions.close(BigInt(who), first, { marker: at, commit: true });
    }
    expect(transactions.unstableFrom(at + 1)).toBe(open.size === 0 ? null : Math.min(...open.values()));
  }
});

test("an unused verification guard expires, and the oldest guard is evicted at the limit", () => {
  const producers = new ProducerStateManager();
  const ask = (id: number, nowMs: number) =>
    producers.guards.begin({ producerId: BigInt(id), producerEpoch: 0, epochRises: false }, nowMs);
  const told = (guard: VerificationGuard) => {
    const { producerId } = guard;
    const entry = { producerId, epoch: 0, base: 5, last: 5, transactional: true, sequence: 0, end: null };
    return decideBatch(headerOf(entry), producers, { origin: "client", guard }, Infinity).kind;
  };
  const [first, second] = [ask(0, 0), ask(1, 500_000)];
  producers.expire(600_000, 86_400_000);
  expect([told(first), told(second)]).toEqual(["refused", "append"]);
  for (let id = 2; id < 10_001; id++) ask(id, 600_000);
  expect(told(second)).toBe("append");
  expect([told(ask(10_001, 600_000)), told(second)]).toEqual(["append", "refused"]);
});
