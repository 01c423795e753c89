/** Each row of the table in sequence-and-epoch-checks.ts, and the precedence between rows. */
import { expect, test } from "vitest";
import { decideBatch } from "../../../src/broker/log/producers/sequence-and-epoch-checks.js";
import type { Producer } from "../../../src/broker/log/producers/producer-state-manager.js";
import type { OrderFacts } from "../../../src/broker/log/types.js";
import { readBatchHeader, type BatchHeader } from "../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";
import { orderFactsWith } from "./order-facts.js";

const SEGMENT_BYTES = 1000;
const MAX = 0x7fffffff;
const HEADER = readBatchHeader(
  buildBatch([{ key: null, value: null, timestamp: 0 }], { producer: { id: 7n, epoch: 1, sequence: 5 } }),
);

/** By default, a client sends sequence 5 in epoch 1 of an unknown producer. */
interface Case extends Partial<BatchHeader>, Partial<OrderFacts> {
  readonly known?: Producer;
  readonly origin?: "coordinator";
  readonly guard?: "valid" | "ended";
  readonly epochRises?: boolean;
}

function decide(facts: Case) {
  const header = { ...HEADER, transactional: facts.guard !== undefined, ...facts };
  const guard = facts.guard === undefined ? null : { kind: "guard" as const, epochRises: false, ...header };
  const producers = { get: () => facts.known, guards: { holds: () => facts.guard === "valid" } };
  const context = { origin: facts.origin ?? "client", guard, orderFacts: orderFactsWith(facts) } as const;
  return decideBatch(header, producers, context, SEGMENT_BYTES);
}

function after(...sequences: number[]): Producer {
  const batches = sequences.map((lastSequence, i) => ({ lastSequence, offsetDelta: 0, lastOffset: i, timestampMs: 9 }));
  return { epoch: 1, coordinatorEpoch: -1, lastTimestampMs: 9, usedMs: 0, openSince: null, batches };
}

const known = after(3, 4);
const open = { ...known, openSince: 0 };
const bytes = SEGMENT_BYTES + 1;

const CASES: Record<string, Record<string, Case>> = {
  append: {
    "an expired producer": {},
    "a producer that is known only by a marker": { known: after() },
    "the next sequence, whatever was rejected": { known, recentlyRejected: 1, isNewLeader: true },
    "a sequence that wraps": { known: after(MAX), baseSequence: 0 },
    "sequence 0 in a new epoch": { known, producerEpoch: 2, baseSequence: 0 },
    "sequence 0 on a new leader": { baseSequence: 0, isNewLeader: true },
    "sequence 0, whatever was rejected": { baseSequence: 0, recentlyRejected: MAX },
    "KafkaJS on a new leader": { isNewLeader: true, retriesInOrder: false },
    "the retry of the rejected batch": { recentlyRejected: 5, isNewLeader: true },
    "a batch before the rejected one": { rejected: 6 },
    "no producer id": { producerId: -1n, isNewLeader: true },
    "exactly one segment": { bytes: SEGMENT_BYTES },
    "a coordinator's batch of any size and sequence": { origin: "coordinator", known, bytes, baseSequence: -1 },
    "a verified transaction": { guard: "valid" },
    "an open transaction": { known: open, guard: "ended" },
  },
  duplicate: {
    "a retry, even outside the open transaction": { known: open, baseSequence: 4 },
    "a retry, even if it is now larger than a segment": { known, baseSequence: 4, bytes },
  },
  NOT_LEADER_OR_FOLLOWER: {
    "resuming on a new leader": { isNewLeader: true },
    "resuming on a new leader, even if too large": { isNewLeader: true, bytes },
  },
  NOT_ENOUGH_REPLICAS: {
    "resuming after an old rejection": { rejected: 4, retriesInOrder: false },
    "resuming on a replaced connection": { recentlyRejected: 5, isConnectionReplaced: true },
    "resuming while rejections are untracked": { isIncomplete: true },
    "an ended guard": { guard: "ended" },
  },
  RECORD_LIST_TOO_LARGE: {
    "no producer id": { producerId: -1n, bytes },
    "the next sequence": { known, bytes },
    "even out of order": { known, baseSequence: 6, bytes },
  },
  OUT_OF_ORDER_SEQUENCE_NUMBER: {
    "a gap, even in an unverified transaction": { known, baseSequence: 6, transactional: true },
    "a retry that is no longer cached": { known, baseSequence: 2 },
    "an overlap with cached batches": { known, baseSequence: 3, lastOffsetDelta: 1 },
    "a new epoch that does not start at 0": { known, producerEpoch: 2 },
    "resuming after a recent rejection": { recentlyRejected: 4 },
    "resuming after a recent rejection, across the wrap": { recentlyRejected: MAX },
    "resuming although each transaction has a new epoch": { guard: "valid", epochRises: true },
  },
  INVALID_PRODUCER_EPOCH: {
    "an older epoch, whatever its sequence and guard": { known, producerEpoch: 0, baseSequence: 4, guard: "ended" },
    "an older epoch from a coordinator": { known, producerEpoch: 0, origin: "coordinator" },
  },
  INVALID_TXN_STATE: {
    "an unverified transaction, even after a recent rejection": { transactional: true, recentlyRejected: 4 },
    "a non-transactional batch in an open transaction": { known: open },
    "a new epoch in an open transaction": { known: open, producerEpoch: 2, baseSequence: 0, guard: "valid" },
    "a coordinator's ended guard": { origin: "coordinator", guard: "ended" },
  },
};

for (const [expected, cases] of Object.entries(CASES))
  test.each(Object.entries(cases))(`${expected}: %s`, (_, facts) => {
    const decision = decide(facts);
    expect("error" in decision ? decision.error : decision.kind).toBe(expected);
  });

test("a duplicate gets the offsets and the timestamp of the original", () => {
  expect(decide({ known, baseSequence: 3 })).toEqual({ kind: "duplicate", base: 0, last: 0, timestampMs: 9 });
});

test("a forced retry counts as a precaution only if no earlier batch of the producer was rejected", () => {
  expect(decide({ isNewLeader: true })).toMatchObject({ isPrecaution: true });
  expect(decide({ isNewLeader: true, rejected: 4 })).toMatchObject({ isPrecaution: false });
});
