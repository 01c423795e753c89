/**
 * Reconstructs transactions from producers' requests. A transaction begins with its first batch or offset commit, and
 * ends with an acknowledged EndTxn.
 *
 * Older clients keep the same epoch across transactions, so a request without a response may take effect in a later
 * transaction (docs/concepts/guarantees.md). Only transactions and batches without this ambiguity are checked.
 */
import { getOrInsert } from "../../simulator/map-helpers.js";
import type { Identity, Transaction } from "../../simulator/oracle/client-operation-history.js";
import { brokersResponse, type Call, type CallOf, callsOf, type Result, resultOf } from "./decode-recorded-requests.js";
import { acknowledgement, type Sent } from "./sent-batches.js";
import type { Source } from "./builder-context.js";
import { OPEN, shownUnless } from "./timeline.js";

/** One reconstructed transaction, with all its EndTxn attempts. */
export interface Course {
  readonly transaction: Transaction;
  readonly beganMs: number;
  readonly ends: End[];
  isCertain: boolean;
}

interface End extends Result {
  readonly call: CallOf<"EndTxn">;
}

export interface Courses {
  /** The transaction in which each batch was first sent. */
  readonly ofBatch: ReadonlyMap<Sent, Course>;
  /** The batches that cannot belong to any other transaction. */
  readonly certain: ReadonlySet<Sent>;
  readonly ofOffsets: readonly { readonly call: CallOf<"TxnOffsetCommit">; readonly course: Course }[];
}

interface Producer {
  readonly transactionalId: string;
  readonly producerId: bigint;
  readonly producerEpoch: number;
}

/** The first EndTxn version that bumps the producer epoch (KIP-890). */
const EPOCH_RISES = 5;

export function addTransactions(source: Source, sent: readonly Sent[]): Courses {
  const { evidence } = source;
  const producers = new Producers(identitiesOf(source));
  const ofBatch = new Map<Sent, Course>();
  const spanning = new Set<Sent>();
  const ofOffsets: { call: CallOf<"TxnOffsetCommit">; course: Course }[] = [];

  const steps: { readonly call: Call; readonly take: () => void }[] = [];
  for (const one of sent) {
    const { transactionalId, batch } = one;
    if (transactionalId === null || !batch.header.transactional) continue;
    for (const { call } of one.attempts) {
      const take = () => {
        const course = producers.work({ ...batch.header, transactionalId }, call);
        if (getOrInsert(ofBatch, one, () => course) !== course) spanning.add(one);
      };
      steps.push({ call, take });
    }
  }
  for (const call of callsOf(evidence, "TxnOffsetCommit"))
    steps.push({ call, take: () => ofOffsets.push({ call, course: producers.work(call.request, call) }) });
  for (const call of callsOf(evidence, "EndTxn")) steps.push({ call, take: () => producers.end(call) });
  for (const { take } of steps.sort((a, b) => a.call.sentMs - b.call.sentMs)) take();

  const byHand = callsOf(evidence, "WriteTxnMarkers").flatMap(({ request }) => request.markers);
  for (const course of producers.courses) {
    if (byHand.some(({ producerId }) => producerId === course.transaction.identity.producerId))
      course.isCertain = false;
    addEntries(source, course);
  }
  const certain = [...ofBatch].filter(
    ([one, course]) => !spanning.has(one) && isWithin(course, acknowledgement(one)?.call),
  );
  return { ofBatch, certain: new Set(certain.map(([one]) => one)), ofOffsets };
}

/**
 * Whether a request sent in this transaction cannot have taken effect in another.
 * @param acknowledged the acknowledged attempt, if any
 */
export function isWithin({ isCertain, ends: [end] }: Course, acknowledged: Call | undefined): boolean {
  if (!isCertain) return false;
  return end === undefined || end.call.version >= EPOCH_RISES || (acknowledged?.endedMs ?? Infinity) <= end.call.sentMs;
}

/**
 * Returns a transaction's outcome and when it became known, or null without an EndTxn. `fail` means that it will not
 * commit.
 */
export function fateOf({ ends }: Course): (Result & { readonly atMs: number; readonly isCommitted: boolean }) | null {
  const commits = ends.filter(({ call }) => call.request.committed);
  const end = ends.find(({ outcome }) => outcome === "ok") ?? ends.at(-1);
  if (end === undefined) return null;
  const { call, why } = end;
  if (end.outcome === "ok") {
    const isCommitted = call.request.committed;
    const asAsked = isCommitted || commits.length === 0;
    return { outcome: asAsked ? "ok" : "fail", why: asAsked ? "" : "aborted", atMs: call.endedMs, isCommitted };
  }
  const mayBeCommitted = commits.some(({ outcome }) => outcome === "info");
  return { outcome: mayBeCommitted ? "info" : "fail", why, atMs: call.endedMs, isCommitted: false };
}

function addEntries({ timeline }: Source, course: Course): void {
  const { transaction, beganMs, ends, isCertain } = course;
  timeline.add({ f: "transaction", type: "invoke", atMs: beganMs, transaction }, shownUnless(isCertain));
  for (const { call } of ends)
    timeline.change(call.sentMs, () => {
      if (transaction.asked !== "commit") transaction.asked = call.request.committed ? "commit" : "abort";
      transaction.askedMs = Math.min(transaction.askedMs, call.sentMs);
      transaction.attempts++;
    });
  const fate = fateOf(course);
  if (fate === null) return;
  const entry = { f: "transaction", type: fate.outcome, atMs: fate.atMs, transaction } as const;
  timeline.end(transaction, fate.why, entry, shownUnless(isCertain));
}

function identitiesOf({ evidence, timeline }: Source): Map<string, Identity> {
  const identities = new Map<string, Identity>();
  for (const call of callsOf(evidence, "InitProducerId")) {
    const { transactionalId } = call.request;
    const response = brokersResponse(call);
    if (transactionalId === null || response?.errorCode !== 0) continue;
    const { producerId, producerEpoch: epoch } = response;
    const identity = { transactionalId, producerId, epoch, invokedMs: call.sentMs, givenMs: call.endedMs };
    getOrInsert(identities, keyOf({ ...response, transactionalId }), () => identity);
    timeline.add({ f: "identity", atMs: call.endedMs, identity });
  }
  return identities;
}

function keyOf({ transactionalId, producerId, producerEpoch }: Producer): string {
  return `${producerId}/${producerEpoch}/${transactionalId}`;
}

/** Tracks the latest transaction of each producer id and epoch. Requests must be passed in send order. */
class Producers {
  readonly courses: Course[] = [];
  readonly #latest = new Map<string, Course>();
  /** Producers with an EndTxn that got no broker response and may still take effect. */
  readonly #late = new Set<string>();

  constructor(readonly identities: ReadonlyMap<string, Identity>) {}

  /** Returns the transaction that a batch or offset commit belongs to, and begins a new one if necessary. */
  work(producer: Producer, { client, sentMs }: Call): Course {
    const key = keyOf(producer);
    const last = this.#latest.get(key);
    if (last?.ends.length === 0) return last;
    // Without an acknowledged EndTxn, the coordinator may treat this transaction and the previous one as one.
    if (last !== undefined && !hasEnded(last, sentMs)) last.isCertain = false;
    const isCertain = last?.isCertain !== false && !this.#late.has(key);

    const { transactionalId, producerId, producerEpoch: epoch } = producer;
    const identity = this.identities.get(key) ?? {
      transactionalId,
      producerId,
      epoch,
      invokedMs: sentMs,
      givenMs: sentMs,
    };
    const number = this.courses.length;
    const transaction: Transaction = {
      ...OPEN,
      number,
      client,
      identity,
      writes: [],
      asked: "nothing",
      askedMs: Infinity,
      attempts: 0,
    };
    const course: Course = { transaction, beganMs: sentMs, ends: [], isCertain };
    this.courses.push(course);
    this.#latest.set(key, course);
    return course;
  }

  end(call: CallOf<"EndTxn">): void {
    const key = keyOf(call.request);
    const last = this.#latest.get(key);
    const end = { ...resultOf("end", call, call.response?.errorCode), call };
    if (end.outcome === "info" && brokersResponse(call) === null) this.#late.add(key);
    // The EndTxn of an empty transaction is ignored.
    if (last !== undefined && !hasEnded(last, call.sentMs)) last.ends.push(end);
  }
}

function hasEnded({ ends }: Course, byMs: number): boolean {
  return ends.some(({ outcome, call }) => outcome === "ok" && call.endedMs <= byMs);
}
