import { describe, expect, test } from "vitest";
import {
  type AdminWork,
  type Commit,
  type Entry,
  FOREIGN,
  type Identity,
  MARKER,
  type Poll,
  type Transaction,
  valueOf,
  type Write,
  type Writer,
} from "../../../src/testing/simulator/oracle/client-operation-history.js";
import type { Partition } from "../../../src/testing/simulator/oracle/client-operation-types.js";
import { Oracle, RULES } from "../../../src/testing/simulator/oracle/oracle.js";
import { outcomeOf, outcomeOfAll } from "../../../src/testing/simulator/oracle/error-outcomes.js";
import type { Allowances } from "../../../src/testing/simulator/oracle/rule-interface.js";
import type {
  Acknowledgement,
  DeadLetter,
  ShareGroup,
  AcknowledgeType,
} from "../../../src/testing/simulator/oracle/share-history.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";

type Done = "ok" | "fail" | "info";

/** A compact history builder. Each call advances the time by one millisecond. */
class Tale {
  readonly violations: string[] = [];
  readonly points: string[] = [];
  readonly oracle: Oracle;
  nowMs = 0;
  readonly p: Partition;
  readonly q: Partition;
  group: ShareGroup = { name: "s", readCommitted: true, deliveryLimit: 2, deadLetters: "none" };
  #writers = 0;
  #transactions = 0;

  constructor(terms: Partial<Allowances> = {}) {
    this.oracle = new Oracle({
      allowances: {
        mayLose: () => false,
        hasRetention: () => false,
        isCompacted: () => false,
        producerExpiresMs: () => Infinity,
        offsetsExpireMs: () => Infinity,
        ...terms,
      },
      violate: (rule) => void this.violations.push(rule),
      cover: (point) => void this.points.push(point),
    });
    this.p = this.oracle.observed.partition("t", "id-t", 0);
    this.q = this.oracle.observed.partition("t", "id-t", 1);
  }

  add(entry: Entry): void {
    this.oracle.add(entry);
  }

  tick(): number {
    return ++this.nowMs;
  }

  writer(options: Partial<Writer> = {}): Writer {
    return {
      number: ++this.#writers,
      client: `w${this.#writers}`,
      idempotent: true,
      perBatch: 1,
      writes: [],
      ...options,
    };
  }

  begin(
    writer: Writer,
    options: {
      readonly acks?: 0 | 1 | -1;
      readonly partition?: Partition;
      readonly count?: number;
      readonly attempts?: number;
      readonly refusals?: number;
      readonly epoch?: number;
    } & Pick<Write, "transaction" | "amount" | "closes" | "sources" | "keys"> = {},
  ): Write {
    const partition = options.partition ?? this.p;
    const attempts = options.attempts ?? 1;
    const before = writer.writes.filter((one) => one.partition === partition).at(-1) ?? null;
    const write: Write = {
      writer,
      index: writer.writes.length,
      partition,
      count: options.count ?? 1,
      acks: options.acks ?? -1,
      invokedMs: this.tick(),
      before,
      attempts,
      unknowns: attempts - 1 - (options.refusals ?? 0),
      epoch: options.epoch ?? 1,
      sentMs: this.nowMs,
      outcome: "open",
      endedMs: this.nowMs,
      why: "",
      offset: -1,
      baseOffsets: [],
      seenMs: [],
      ...(options.transaction === undefined ? {} : { transaction: options.transaction }),
      ...(options.amount === undefined ? {} : { amount: options.amount }),
      ...(options.closes === undefined ? {} : { closes: options.closes }),
      ...(options.sources === undefined ? {} : { sources: options.sources }),
      ...(options.keys === undefined ? {} : { keys: options.keys }),
    };
    writer.writes.push(write);
    options.transaction?.writes.push(write);
    this.add({ f: "write", type: "invoke", atMs: this.nowMs, write });
    return write;
  }

  end(write: Write, type: Done, offset = -1): Write {
    write.outcome = type;
    write.endedMs = this.tick();
    write.offset = offset;
    this.add({ f: "write", type, atMs: this.nowMs, write });
    return write;
  }

  write(writer: Writer, offset: number, options: Parameters<Tale["begin"]>[1] = {}): Write {
    return this.end(this.begin(writer, options), "ok", offset);
  }

  /** A poll that returns these values, starting at `position`. */
  poll(position: number, values: readonly number[], options: Partial<Poll> = {}): void {
    const offsets = values.map((_, i) => position + i);
    const last = values.length === 0 ? -1 : position + values.length - 1;
    const poll: Poll = {
      reader: "r",
      partition: this.p,
      position,
      epoch: 1,
      invokedMs: this.tick(),
      offsets,
      values,
      times: values.map(() => 0),
      last,
      early: -1,
      batchEpoch: values.length === 0 ? -1 : 1,
      highWatermark: Math.max(last + 1, position),
      logStart: 0,
      damage: null,
      ...options,
    };
    this.add({ f: "poll", atMs: this.tick(), poll });
  }

  final(
    values: readonly number[],
    options: {
      readonly times?: readonly number[];
      readonly start?: number;
      readonly epoch?: number;
      readonly end?: number;
      readonly lastStable?: number;
      readonly hidden?: readonly number[];
    } = {},
  ): void {
    const start = options.start ?? 0;
    this.add({
      f: "final-log",
      atMs: this.tick(),
      log: {
        partition: this.p,
        epoch: options.epoch ?? 1,
        start,
        end: options.end ?? start + values.length,
        values,
        times: options.times ?? values.map(() => 0),
        ...(options.lastStable === undefined
          ? {}
          : { committed: { lastStable: options.lastStable, hidden: new Set(options.hidden) } }),
      },
    });
  }

  /** Writes one record, at offset 0. @returns its value */
  job(options: Parameters<Tale["begin"]>[1] = {}): number {
    const writer = this.writer();
    this.write(writer, 0, options);
    return valueOf(writer.number, 0);
  }

  /** Delivers offset 0 to a member of the share group. */
  delivers(value: number | null, count: number, invokedMs = this.tick()): void {
    const records = [{ offset: 0, value, count }];
    const delivery = { group: this.group, partition: this.p, member: "m", invokedMs, records, damage: null };
    this.add({ f: "delivery", atMs: this.tick(), delivery });
  }

  says(verdict: AcknowledgeType, outcome: Done = "ok"): void {
    const acknowledgement: Acknowledgement = {
      group: this.group,
      partition: this.p,
      member: "m",
      records: [{ offset: 0, acknowledgeType: verdict }],
      outcome: "open",
      endedMs: 0,
      why: "",
    };
    this.add({ f: "acknowledge", type: "invoke", atMs: this.tick(), acknowledgement });
    Object.assign(acknowledgement, { outcome, endedMs: this.tick() });
    this.add({ f: "acknowledge", type: outcome, atMs: this.nowMs, acknowledgement });
  }

  /** Ends the history with only this value in the log, and no lag in the share group. */
  drained(value: number, letters: readonly DeadLetter[] = [], hidden: readonly number[] = []): void {
    this.final([value], { lastStable: 1, hidden });
    const share = { group: this.group, partition: this.p, start: 0, letters, lettersIn: [this.q] };
    this.add({ f: "final-share", atMs: this.tick(), share });
  }

  followerRefuses(at: { readonly position: number; readonly start: number }): void {
    const refused = { reader: "r", partition: this.p, epoch: 1, invokedMs: this.tick(), follower: 2, ...at };
    this.add({ f: "out-of-range", atMs: this.tick(), refused });
  }

  since(sinceMs: number, offset: number, epoch = 1): void {
    this.add({
      f: "time",
      atMs: this.tick(),
      shown: { reader: "r", partition: this.p, epoch, invokedMs: this.tick(), sinceMs, offset },
    });
  }

  ends(
    end: number,
    options: { readonly epoch?: number; readonly fetched?: boolean; readonly invokedMs?: number } = {},
  ): void {
    const invokedMs = options.invokedMs ?? this.tick();
    this.add({
      f: "end",
      atMs: this.tick(),
      shown: {
        reader: "r",
        partition: this.p,
        epoch: options.epoch ?? 1,
        invokedMs,
        end,
        fetched: options.fetched ?? false,
      },
    });
  }

  identity(epoch: number): Identity {
    const identity = {
      transactionalId: "id",
      producerId: 7n,
      epoch,
      invokedMs: this.tick(),
      givenMs: this.tick(),
    };
    this.add({ f: "identity", atMs: this.nowMs, identity });
    return identity;
  }

  transaction(identity = this.identity(0)): Transaction {
    return {
      number: ++this.#transactions,
      client: "w",
      identity,
      writes: [],
      asked: "nothing",
      askedMs: Infinity,
      attempts: 0,
      outcome: "open",
      endedMs: Infinity,
      why: "",
    };
  }

  asks(transaction: Transaction, asked: "commit" | "abort", outcome?: Done): void {
    transaction.asked = asked;
    transaction.askedMs = this.tick();
    this.add({ f: "transaction", type: "invoke", atMs: this.nowMs, transaction });
    if (outcome === undefined) return;
    transaction.outcome = outcome;
    transaction.endedMs = this.tick();
    this.add({ f: "transaction", type: outcome, atMs: this.nowMs, transaction });
  }

  holds(name: string, partitions: readonly Partition[]): void {
    const heardMs = this.tick();
    this.add({ f: "held", atMs: this.tick(), held: { member: { group: "g", name }, partitions, heardMs } });
  }

  /** A read_committed poll. `hidden` lists the offsets of aborted transactions. */
  pollCommitted(
    position: number,
    values: readonly number[],
    {
      hidden = [],
      ...options
    }: Partial<Poll> & { readonly hidden?: readonly number[]; readonly lastStable?: number } = {},
  ): void {
    const lastStable = options.lastStable ?? position + values.length;
    this.poll(position, values, { ...options, committed: { hidden, lastStable } });
  }

  assigned(
    name: string,
    generation: number,
    partitions: readonly Partition[],
    options: { readonly joinedMs?: number; readonly instance?: string } = {},
  ): void {
    const invokedMs = this.tick();
    this.add({
      f: "assigned",
      atMs: this.tick(),
      assigned: {
        member: { group: "g", name },
        memberId: `id of ${name}`,
        instance: options.instance ?? null,
        generation,
        joinedMs: options.joinedMs ?? invokedMs,
        invokedMs,
        partitions,
      },
    });
  }

  commits(offset: number, generation: number, partition = this.p): Commit {
    const commit: Commit = {
      member: { group: "g", name: "m" },
      generation,
      partition,
      offset,
      invokedMs: this.tick(),
      outcome: "open",
      endedMs: 0,
      why: "",
    };
    this.add({ f: "commit", type: "invoke", atMs: this.nowMs, commit });
    return commit;
  }

  committed(commit: Commit, type: Done): void {
    commit.outcome = type;
    commit.endedMs = this.tick();
    this.add({ f: "commit", type, atMs: this.nowMs, commit });
  }

  reads(offset: number, invokedMs = this.tick()): void {
    this.add({
      f: "committed",
      atMs: this.tick(),
      shown: { member: { group: "g", name: "m" }, partition: this.p, invokedMs, offset },
    });
  }

  admin(work: AdminWork, type: Done = "ok"): void {
    const op = { client: "a", work, invokedMs: this.tick(), outcome: type, endedMs: this.nowMs, why: "" };
    this.add({ f: "admin", type: "invoke", atMs: this.nowMs, op });
    this.add({ f: "admin", type, atMs: this.tick(), op });
  }

  metadata(
    topics: readonly { readonly name: string; readonly id: string; readonly epochs?: readonly number[] }[],
    options: {
      readonly unknown?: readonly string[];
      readonly broker?: string;
      readonly final?: boolean;
      readonly invokedMs?: number;
    } = {},
  ): void {
    const invokedMs = options.invokedMs ?? this.tick();
    const shown = topics.map(({ name, id, epochs }) => ({
      name,
      id,
      partitions: (epochs ?? [1]).map((epoch, index) => ({ index, leader: 1, epoch })),
    }));
    this.add({
      f: "metadata",
      atMs: this.tick(),
      shown: {
        client: "c",
        broker: options.broker ?? "n1#1",
        invokedMs,
        topics: shown,
        unknown: options.unknown ?? [],
        final: options.final ?? false,
      },
    });
  }
}

const v = (writer: Writer, counter: number) => valueOf(writer.number, counter);

/** Producers and the offsets of empty groups are forgotten after this time. */
const EXPIRY_MS = 100;
const EXPIRES: Partial<Allowances> = {
  producerExpiresMs: (sinceMs) => sinceMs + EXPIRY_MS,
  offsetsExpireMs: (sinceMs) => sinceMs + EXPIRY_MS,
};

interface Tales {
  readonly breaks: readonly ((t: Tale) => void)[];
  readonly holds: readonly ((t: Tale) => void)[];
  readonly excused?: readonly [Partial<Allowances>, (t: Tale) => void][];
  /** Histories that are violations even with expiry enabled, because too little time has passed. */
  readonly tooSoon?: readonly ((t: Tale) => void)[];
}

/** A timestamp lookup returns the second record, although the first record also matches the timestamp. */
function looksUp(t: Tale, [first, second]: readonly [string, string], answered: "before" | "after" = "after"): void {
  const w = t.writer();
  const keyed = (text: string) => ({ keys: [{ key: text.slice(0, 1), tombstone: text.endsWith("deleted") }] });
  t.write(w, 0, keyed(first));
  if (answered === "before") t.since(20, 1);
  t.write(w, 1, keyed(second));
  if (answered === "after") t.since(20, 1);
  t.final([v(w, 0), v(w, 1)], { times: [30, 30] });
}

/** Delivers one record once for each acknowledgement. @returns the record's value */
function worked(t: Tale, ...verdicts: readonly (readonly [AcknowledgeType, Done?])[]): number {
  const job = t.job();
  for (const [i, verdict] of verdicts.entries()) {
    t.delivers(job, i + 1);
    t.says(...verdict);
  }
  return job;
}

/**
 * Like `worked`, but in a group with dead letters, and completes the history.
 * @param letter overrides for the correct dead letter, or null for no dead letter
 */
function lettered(
  t: Tale,
  letter: Partial<DeadLetter> | null,
  ...verdicts: readonly (readonly [AcknowledgeType, Done?])[]
): void {
  t.group = { ...t.group, deadLetters: "copies" };
  const value = worked(t, ...verdicts);
  t.drained(value, letter === null ? [] : [{ offset: 0, count: verdicts.length, value, ...letter }]);
}

/** Writes a record in a transaction, and requests `end` with an unknown outcome. */
function transactionalJob(t: Tale, end: "commit" | "abort" | null): number {
  const transaction = t.transaction();
  const job = t.job({ transaction });
  if (end !== null) t.asks(transaction, end, "info");
  return job;
}

function unseenDelivery(t: Tale): void {
  t.add({ f: "delivery-unknown", atMs: t.tick(), of: { group: t.group, partition: t.p } });
}

const SHARE_STATE_LOST: Partial<Allowances> = { mayLoseShareState: () => true };

/** Histories by rule. Each of `breaks` violates that rule and possibly others. Each of `holds` violates no rule. */
const TALES: { readonly [rule: string]: Tales } = {
  "lost-write": {
    breaks: [
      (t) => {
        const w = t.writer();
        t.write(w, 0);
        t.write(w, 1);
        t.final([v(w, 0)]);
      },
      (t) => {
        const w = t.writer({ perBatch: 3 });
        t.write(w, 0, { count: 3 });
        t.final([v(w, 0), v(w, 1)]);
      },
      (t) => {
        const w = t.writer({ idempotent: false });
        t.write(w, 0, { acks: 1, epoch: 4 });
        t.final([], { epoch: 4 });
      },
    ],
    holds: [
      (t) => {
        const w = t.writer({ perBatch: 2 });
        t.write(w, 0, { count: 2 });
        t.end(t.begin(w), "info");
        t.poll(0, [v(w, 0), v(w, 1)]);
        t.final([v(w, 0), v(w, 1)]);
      },
      (t) => {
        const w = t.writer({ idempotent: false });
        t.write(w, 0, { acks: 1, epoch: 4 }); // only a newer leader may lack this write
        t.end(t.begin(w, { acks: 0 }), "info");
        t.final([], { epoch: 5 });
        expect(t.points).toEqual(["written batch lost with its leader"]);
      },
    ],
    excused: [
      [
        { mayLose: () => true },
        (t) => {
          t.write(t.writer(), 0);
          t.final([]);
        },
      ],
      [
        { hasRetention: () => true },
        (t) => {
          const w = t.writer();
          t.write(w, 0);
          t.write(w, 1);
          t.final([v(w, 1)], { start: 1 });
        },
      ],
    ],
  },
  "aborted-read": {
    breaks: [
      (t) => {
        const [w, transaction] = [t.writer(), t.transaction()];
        t.write(w, 0, { transaction });
        t.pollCommitted(0, [v(w, 0)]); // the commit has not been requested yet
      },
      (t) => {
        const [w, transaction] = [t.writer(), t.transaction()];
        t.write(w, 0, { transaction });
        t.asks(transaction, "abort", "ok");
        t.pollCommitted(0, [v(w, 0), MARKER]);
      },
      (t) => {
        const [w, transaction] = [t.writer(), t.transaction()];
        t.write(w, 0, { transaction });
        t.asks(transaction, "commit");
        t.pollCommitted(0, [v(w, 0), MARKER]);
        t.asks(transaction, "commit", "fail");
      },
    ],
    holds: [
      (t) => {
        const [w, first, second] = [t.writer(), t.transaction(), t.transaction()];
        t.write(w, 0, { transaction: first });
        t.asks(first, "commit", "info");
        t.write(w, 2, { transaction: second });
        t.poll(0, [v(w, 0), MARKER, v(w, 1)]); // a read_uncommitted consumer sees every record
        t.asks(second, "abort", "ok");
        t.pollCommitted(0, [v(w, 0), MARKER, v(w, 1), MARKER], { hidden: [2] });
        t.final([v(w, 0), MARKER, v(w, 1), MARKER], { lastStable: 4 });
      },
    ],
    excused: [
      [
        { mayLose: () => true },
        (t) => {
          const [w, transaction] = [t.writer(), t.transaction()];
          t.write(w, 0, { transaction });
          t.pollCommitted(0, [v(w, 0)]);
        },
      ],
    ],
  },
  "torn-transaction": {
    breaks: [
      (t) => {
        const [w, transaction] = [t.writer(), t.transaction()];
        t.write(w, 0, { transaction });
        t.write(w, 1, { transaction });
        t.asks(transaction, "commit", "info");
        t.pollCommitted(0, [v(w, 0), v(w, 1), MARKER], { hidden: [1] });
      },
      (t) => {
        const [w, transaction] = [t.writer(), t.transaction()];
        t.write(w, 0, { transaction });
        t.asks(transaction, "commit", "ok");
        t.pollCommitted(0, [v(w, 0), MARKER], { hidden: [0] });
      },
    ],
    holds: [
      (t) => {
        const [w, transaction] = [t.writer(), t.transaction()];
        t.write(w, 0, { transaction });
        t.write(w, 0, { transaction, partition: t.q });
        t.asks(transaction, "commit", "info");
        t.pollCommitted(0, [v(w, 0), MARKER], { hidden: [0] });
        t.pollCommitted(0, [v(w, 1), MARKER], { partition: t.q, hidden: [0] });
      },
    ],
  },
  "books-balance": {
    breaks: [
      (t) => {
        const [w, transfer, closing] = [t.writer(), t.transaction(), t.transaction()];
        t.write(w, 0, { transaction: transfer, amount: -5 });
        t.end(t.begin(w, { transaction: transfer, amount: 5, partition: t.q }), "info");
        t.asks(transfer, "commit", "ok");
        t.write(w, 2, { transaction: closing, amount: 0, closes: true });
        t.write(w, 0, { transaction: closing, amount: 0, closes: true, partition: t.q });
        t.asks(closing, "commit", "ok");
        t.pollCommitted(0, [v(w, 0), MARKER, v(w, 2), MARKER]);
        t.pollCommitted(0, [v(w, 3), MARKER], { partition: t.q });
      },
    ],
    holds: [
      (t) => {
        const [w, transfer, closing] = [t.writer(), t.transaction(), t.transaction()];
        t.write(w, 0, { transaction: transfer, amount: -5 });
        t.write(w, 0, { transaction: transfer, amount: 5, partition: t.q });
        t.asks(transfer, "commit", "ok");
        t.write(w, 2, { transaction: closing, amount: 0, closes: true });
        t.write(w, 2, { transaction: closing, amount: 0, closes: true, partition: t.q });
        t.asks(closing, "commit", "ok");
        t.pollCommitted(0, [v(w, 0), MARKER, v(w, 2), MARKER]);
        t.pollCommitted(0, [v(w, 1), MARKER, v(w, 3), MARKER], { partition: t.q });
      },
    ],
  },
  "fenced-producer": {
    breaks: [
      (t) => {
        const transaction = t.transaction(t.identity(1));
        t.identity(2);
        t.write(t.writer(), 0, { transaction });
      },
      (t) => {
        const transaction = t.transaction(t.identity(1));
        t.identity(2);
        t.asks(transaction, "commit", "ok");
      },
    ],
    holds: [
      (t) => {
        const transaction = t.transaction(t.identity(1));
        const write = t.begin(t.writer(), { transaction });
        t.identity(2);
        t.end(write, "ok", 0);
        t.asks(transaction, "commit", "fail");
      },
    ],
  },
  "last-stable": {
    breaks: [
      (t) => t.pollCommitted(3, [], { lastStable: 5, highWatermark: 4 }),
      (t) => {
        const w = t.writer();
        t.write(w, 0);
        t.write(w, 1);
        t.pollCommitted(0, [v(w, 0), v(w, 1)], { lastStable: 1, highWatermark: 2 });
      },
      (t) => {
        t.pollCommitted(0, [], { lastStable: 5, highWatermark: 5 });
        t.pollCommitted(0, [], { lastStable: 4, highWatermark: 5 });
      },
      (t) => t.final([], { end: 3, lastStable: 1 }),
    ],
    holds: [
      (t) => {
        t.pollCommitted(0, [], { lastStable: 5, highWatermark: 5 });
        // a new leader may not know the previous last stable offset yet
        t.pollCommitted(0, [], { lastStable: 4, highWatermark: 5, epoch: 2 });
        t.pollCommitted(0, [], { lastStable: 5, highWatermark: 9 });
      },
    ],
  },
  "one-holder": {
    breaks: [
      (t) => {
        t.holds("m1", [t.p]);
        t.holds("m2", [t.q, t.p]);
      },
    ],
    holds: [
      (t) => {
        t.holds("m1", [t.p, t.q]);
        t.holds("m1", [t.q]);
        t.holds("m2", [t.p]);
        t.nowMs += 6_000;
        t.holds("m3", [t.q]); // m1 has been silent for 6 s
      },
    ],
  },
  "copied-once": {
    breaks: [
      (t) => {
        copies(t, [0, 0]);
        t.pollCommitted(0, [valueOf(1, 0), valueOf(1, 1), MARKER], { partition: t.q });
      },
      (t) => {
        copies(t, [0]);
        t.pollCommitted(0, [valueOf(1, 0), MARKER], { partition: t.q });
        const w = t.writer();
        t.write(w, 0);
        t.write(w, 1);
        t.final([v(w, 0), v(w, 1)]);
        t.add({ f: "over", atMs: t.tick() });
      },
    ],
    holds: [
      (t) => {
        copies(t, [0, 2]);
        t.pollCommitted(0, [valueOf(1, 0), valueOf(1, 1), MARKER], { partition: t.q });
        t.pollCommitted(0, [valueOf(1, 0), valueOf(1, 1), MARKER], { partition: t.q, reader: "another" });
        const w = t.writer();
        t.write(w, 0);
        t.write(w, 2);
        t.final([v(w, 0), MARKER, v(w, 1)]);
        t.add({ f: "over", atMs: t.tick() });
      },
    ],
  },
  "last-value": {
    breaks: [
      (t) => {
        const w = t.writer();
        t.write(w, 0, { keys: [{ key: "a", tombstone: false }] });
        t.write(w, 1, { keys: [{ key: "a", tombstone: false }] });
        t.final([v(w, 0)], { end: 2 });
      },
      (t) => {
        const w = t.writer();
        t.write(w, 0, { keys: [{ key: "a", tombstone: false }] });
        t.write(w, 1, { keys: [{ key: "a", tombstone: true }] });
        t.final([v(w, 0)], { end: 2 });
      },
      (t) => {
        const w = t.writer();
        t.end(t.begin(w, { keys: [{ key: "a", tombstone: true }] }), "info");
        t.write(w, 1, { keys: [{ key: "a", tombstone: false }] });
        t.end(t.begin(w, { keys: [{ key: "a", tombstone: true }] }), "fail");
        t.end(t.begin(w, { keys: [{ key: "a", tombstone: false }] }), "info");
        t.end(t.begin(w, { keys: [{ key: "b", tombstone: true }] }), "info");
        t.final([], { end: 4 });
      },
      (t) => {
        const [w, transaction] = [t.writer(), t.transaction()];
        t.write(w, 0, { keys: [{ key: "a", tombstone: false }] });
        t.write(w, 1, { transaction, keys: [{ key: "a", tombstone: true }] });
        t.write(w, 0, { transaction, partition: t.q });
        t.asks(transaction, "commit", "info");
        t.pollCommitted(0, [v(w, 2), MARKER], { partition: t.q, hidden: [0] });
        t.final([], { end: 3 });
      },
    ],
    holds: [],
    excused: [
      [
        { isCompacted: () => true, hasRetention: () => true },
        (t) => {
          const [w, transaction] = [t.writer(), t.transaction()];
          t.write(w, 0, { keys: [{ key: "a", tombstone: false }] });
          t.write(w, 1, { transaction, keys: [{ key: "a", tombstone: true }] });
          t.write(w, 0, { transaction, partition: t.q });
          t.asks(transaction, "commit", "info");
          t.pollCommitted(0, [v(w, 2), MARKER], { partition: t.q });
          t.final([], { start: 3, end: 3 });
        },
      ],
      [
        { isCompacted: () => true, hasRetention: () => true },
        (t) => {
          const w = t.writer();
          t.write(w, 0, { keys: [{ key: "a", tombstone: false }] });
          t.end(t.begin(w, { keys: [{ key: "a", tombstone: true }] }), "info");
          t.final([], { start: 2, end: 2 });
        },
      ],
      [
        { isCompacted: () => true, hasRetention: () => true },
        (t) => {
          const w = t.writer();
          t.write(w, 0, { keys: [{ key: "a", tombstone: false }] });
          t.write(w, 1, { keys: [{ key: "b", tombstone: false }] });
          t.write(w, 2, { keys: [{ key: "a", tombstone: false }] });
          t.write(w, 3, { keys: [{ key: "b", tombstone: true }] });
          t.poll(0, [v(w, 0)]);
          t.poll(1, [v(w, 2)], { offsets: [2], last: 3 });
          t.final([v(w, 2)], { start: 2, end: 4 });
        },
      ],
    ],
  },
  "log-start": {
    breaks: [
      (t) => t.final([], { start: 5 }),
      (t) =>
        t.add({
          f: "start",
          atMs: t.tick(),
          shown: { reader: "r", partition: t.p, invokedMs: t.nowMs, epoch: 1, start: 1 },
        }),
      (t) => {
        t.admin({ kind: "trim", partition: t.p, offset: 3, lowWatermark: 3 });
        t.final([], { start: 2 });
      },
      (t) => t.admin({ kind: "trim", partition: t.p, offset: 3, lowWatermark: 2 }),
    ],
    holds: [
      (t) => {
        t.admin({ kind: "trim", partition: t.p, offset: 3, lowWatermark: 3 });
        t.admin({ kind: "trim", partition: t.p, offset: 6, lowWatermark: -1 }, "info");
        t.final([], { start: 6 });
      },
    ],
    excused: [[{ hasRetention: () => true }, (t) => t.final([], { start: 5 })]],
  },
  duplicate: {
    breaks: [
      (t) => {
        const w = t.writer();
        t.write(w, 0, { attempts: 3 });
        t.poll(0, [v(w, 0), v(w, 0)]);
      },
      (t) => {
        const w = t.writer({ idempotent: false });
        t.end(t.begin(w, { attempts: 2 }), "info");
        t.poll(0, [v(w, 0), v(w, 0), v(w, 0)]);
      },
      (t) => {
        const w = t.writer({ idempotent: false });
        t.write(w, 1, { attempts: 2, refusals: 1 });
        t.poll(0, [v(w, 0), v(w, 0)]);
      },
    ],
    holds: [
      (t) => {
        const w = t.writer({ idempotent: false });
        t.write(w, 1, { attempts: 2 });
        t.poll(0, [v(w, 0), v(w, 0)]);
        t.poll(0, [v(w, 0), v(w, 0)]);
        t.final([v(w, 0), v(w, 0)]);
      },
    ],
    excused: [
      [
        EXPIRES,
        (t) => {
          const w = t.writer();
          const write = t.begin(w, { attempts: 2 });
          t.nowMs += EXPIRY_MS;
          t.end(write, "ok", 1);
          t.poll(0, [v(w, 0), v(w, 0)]);
          t.final([v(w, 0), v(w, 0)]);
        },
      ],
      [
        EXPIRES,
        (t) => {
          const w = t.writer();
          t.end(t.begin(w, { attempts: 3 }), "info");
          t.poll(0, [v(w, 0)]);
          t.nowMs += EXPIRY_MS;
          t.poll(1, [v(w, 0)]);
          t.nowMs += EXPIRY_MS;
          t.poll(2, [v(w, 0)]);
        },
      ],
    ],
    tooSoon: [
      (t) => {
        const w = t.writer();
        const write = t.begin(w, { attempts: 2 });
        t.nowMs += EXPIRY_MS / 2;
        t.end(write, "ok", 1);
        t.nowMs += EXPIRY_MS; // a late read does not make the retry late
        t.poll(0, [v(w, 0), v(w, 0)]);
      },
      (t) => {
        const w = t.writer();
        t.end(t.begin(w, { attempts: 3 }), "info");
        t.nowMs += EXPIRY_MS;
        t.poll(0, [v(w, 0), v(w, 0)]);
        t.nowMs += EXPIRY_MS / 2;
        t.poll(2, [v(w, 0)]); // one expiry cannot explain three copies
      },
    ],
  },
  "inconsistent-offsets": {
    breaks: [
      (t) => {
        const [a, b] = [t.writer(), t.writer()];
        t.end(t.begin(a), "info");
        t.end(t.begin(b), "info");
        t.poll(0, [v(a, 0)]);
        t.poll(0, [v(b, 0)]);
      },
      (t) => {
        const w = t.writer();
        t.write(w, 1);
        const other = t.writer();
        t.end(t.begin(other), "info");
        t.poll(0, [v(w, 0), v(other, 0)]);
      },
      (t) => {
        const w = t.writer();
        const write = t.begin(w);
        t.poll(0, [v(w, 0)]);
        t.end(write, "ok", 7); // the acknowledgement arrives after the record was read
      },
    ],
    holds: [
      (t) => {
        const w = t.writer();
        t.write(w, 0);
        t.poll(0, [v(w, 0)]);
        t.poll(0, [v(w, 0)], { reader: "another" });
      },
    ],
    excused: [
      [
        EXPIRES,
        (t) => {
          const w = t.writer();
          const write = t.begin(w, { attempts: 2 });
          t.poll(0, [v(w, 0)]);
          t.nowMs += EXPIRY_MS;
          t.end(write, "ok", 7);
        },
      ],
    ],
    tooSoon: [
      (t) => {
        const w = t.writer();
        const write = t.begin(w, { attempts: 2 });
        t.poll(0, [v(w, 0)]);
        t.nowMs += EXPIRY_MS / 2;
        t.end(write, "ok", 7);
      },
    ],
  },
  reordered: {
    breaks: [
      (t) => {
        const w = t.writer();
        t.end(t.begin(w), "info");
        t.end(t.begin(w), "info");
        t.poll(0, [v(w, 1)]);
        t.poll(1, [v(w, 0)]);
        t.final([v(w, 1), v(w, 0)]);
      },
      (t) => {
        const w = t.writer();
        t.end(t.begin(w), "info");
        t.end(t.begin(w), "info");
        t.poll(0, [v(w, 1)]); // the preceding batch is missing
        t.final([v(w, 1)]);
      },
      (t) => {
        const w = t.writer();
        for (let i = 0; i < 3; i++) t.end(t.begin(w), "info");
        t.poll(0, [v(w, 1), v(w, 0), v(w, 2)]);
        t.final([v(w, 1), v(w, 0), v(w, 2)]);
      },
    ],
    holds: [
      (t) => {
        const w = t.writer();
        for (let i = 0; i < 4; i++) t.end(t.begin(w, { partition: i % 2 === 0 ? t.p : t.q }), "info");
        t.poll(0, [v(w, 0), v(w, 2)]);
        t.poll(0, [v(w, 1), v(w, 3)], { partition: t.q });
        t.final([v(w, 0), v(w, 2)]);
      },
      (t) => {
        const w = t.writer({ idempotent: false });
        t.write(w, 1);
        t.write(w, 0);
        t.poll(0, [v(w, 1), v(w, 0)]);
        t.final([v(w, 1), v(w, 0)]);
      },
    ],
    excused: [
      [EXPIRES, (t) => skips(t, EXPIRY_MS)],
      [EXPIRES, (t) => swaps(t, EXPIRY_MS)],
      [
        EXPIRES,
        (t) => {
          const w = t.writer();
          for (let i = 0; i < 2; i++) t.end(t.begin(w, { attempts: 2 }), "info");
          t.nowMs += EXPIRY_MS;
          t.poll(2, [v(w, 0), v(w, 1)]); // the second copy
          t.poll(1, [v(w, 1)], { highWatermark: 4 }); // the first copy
        },
      ],
    ],
    tooSoon: [
      (t) => skips(t, EXPIRY_MS / 2),
      (t) => swaps(t, EXPIRY_MS / 2),
      (t) => {
        const w = t.writer();
        t.nowMs += EXPIRY_MS;
        for (let i = 0; i < 2; i++) t.end(t.begin(w), "info");
        t.nowMs += EXPIRY_MS;
        t.poll(0, [v(w, 1)]); // the broker had no state for this producer that could have expired
        t.final([v(w, 1)]);
      },
    ],
  },
  "refused-write-present": {
    breaks: [
      (t) => {
        const w = t.writer();
        t.end(t.begin(w), "fail");
        t.poll(0, [v(w, 0)]);
      },
      (t) => {
        const w = t.writer();
        const write = t.begin(w);
        t.poll(0, [v(w, 0)]);
        t.end(write, "fail");
      },
    ],
    holds: [
      (t) => {
        const w = t.writer();
        t.end(t.begin(w), "fail");
        t.end(t.begin(t.writer()), "info");
        t.poll(0, [valueOf(2, 0)]);
      },
    ],
  },
  "poll-skip": {
    breaks: [
      (t) => {
        const w = t.writer();
        for (let i = 0; i < 3; i++) t.write(w, i);
        t.poll(0, [v(w, 0), v(w, 2)], { offsets: [0, 2], last: 2 });
      },
      (t) => {
        const w = t.writer();
        for (let i = 0; i < 3; i++) t.write(w, i);
        t.poll(1, [v(w, 2)], { offsets: [2], last: 2 });
      },
    ],
    holds: [
      (t) => {
        const w = t.writer();
        for (let i = 0; i < 3; i++) t.write(w, i);
        t.poll(1, [v(w, 1), v(w, 2)]);
        t.poll(3, []);
      },
    ],
  },
  "nonmonotonic-poll": {
    breaks: [
      (t) => t.poll(5, [], { last: 3, early: 3, batchEpoch: 1 }),
      (t) => {
        const w = t.writer({ perBatch: 2 });
        t.end(t.begin(w, { count: 2 }), "info");
        t.poll(0, [v(w, 1), v(w, 0)], { offsets: [1, 0], last: 1 });
      },
    ],
    holds: [(t) => t.poll(5, [])],
  },
  "share-records": {
    breaks: [
      (t) => t.delivers(FOREIGN, 1),
      (t) => t.delivers(t.job({ partition: t.q }), 1),
      (t) => t.delivers(transactionalJob(t, null), 1),
      (t) => t.delivers(transactionalJob(t, "abort"), 1),
      (t) => {
        const job = transactionalJob(t, "commit");
        t.delivers(job, 1);
        t.drained(job, [], [0]);
      },
      (t) => {
        const job = t.job();
        t.delivers(null, 1); // acquired, but not delivered
        t.drained(job);
      },
      (t) => {
        const w = t.writer();
        t.end(t.begin(w), "info");
        t.delivers(v(w, 0), 1); // the record is truncated afterwards
        t.drained(t.job());
      },
    ],
    holds: [
      (t) => t.delivers(transactionalJob(t, "commit"), 1),
      (t) => t.drained(transactionalJob(t, "abort"), [], [0]),
      (t) => {
        t.group = { ...t.group, readCommitted: false };
        const job = transactionalJob(t, "abort");
        t.delivers(job, 1);
        t.says("accept");
        t.drained(job, [], [0]);
      },
      (t) => {
        t.delivers(MARKER, 1);
        t.says("gap");
        t.drained(MARKER);
      },
    ],
  },
  "share-acknowledged": {
    breaks: [(t) => t.delivers(worked(t, ["accept"]), 2), (t) => t.delivers(worked(t, ["reject"]), 2)],
    holds: [
      (t) => t.delivers(worked(t, ["release"]), 2),
      (t) => t.delivers(worked(t, ["accept", "info"]), 2),
      (t) => {
        const job = t.job();
        const invokedMs = t.tick();
        t.delivers(job, 2);
        t.says("accept");
        t.delivers(job, 1, invokedMs); // a late response
      },
    ],
    excused: [[SHARE_STATE_LOST, (t) => t.delivers(worked(t, ["accept"]), 2)]],
  },
  "share-delivery-count": {
    breaks: [
      (t) => t.delivers(t.job(), 0),
      (t) => t.delivers(worked(t, ["release"], ["release"]), 3),
      (t) => t.delivers(worked(t, ["release"]), 1),
      (t) => {
        const job = t.job();
        t.delivers(job, 2);
        t.delivers(job, 1);
      },
    ],
    holds: [(t) => t.delivers(t.job(), 2), (t) => t.delivers(worked(t, ["renew"]), 2)],
    excused: [[SHARE_STATE_LOST, (t) => t.delivers(worked(t, ["release"]), 1)]],
  },
  "share-lost": {
    breaks: [
      (t) => t.drained(t.job()),
      (t) => t.drained(worked(t, ["release"])),
      (t) => t.drained(worked(t, ["accept", "fail"])),
      (t) => {
        unseenDelivery(t);
        t.drained(t.job());
      },
    ],
    holds: [
      (t) => t.drained(worked(t, ["accept", "info"])),
      (t) => t.drained(worked(t, ["reject"])),
      (t) => t.drained(worked(t, ["release"], ["release"])),
      (t) => {
        unseenDelivery(t);
        t.drained(worked(t, ["release"]));
      },
    ],
    excused: [
      [{ mayLose: () => true }, (t) => t.drained(t.job())],
      [{ highestStart: () => 1 }, (t) => t.drained(t.job())],
    ],
  },
  "share-dead-letters": {
    breaks: [
      (t) => lettered(t, null, ["reject"]),
      (t) => lettered(t, null, ["release"], ["release"]),
      (t) => lettered(t, {}, ["accept"]),
      (t) => lettered(t, { value: null }, ["reject"]),
    ],
    holds: [
      (t) => lettered(t, {}, ["reject"]),
      (t) => lettered(t, {}, ["release"], ["release"]),
      (t) => lettered(t, null, ["release"], ["accept", "info"]),
    ],
    excused: [[{ mayLose: ({ index }) => index === 1 }, (t) => lettered(t, null, ["reject"])]],
  },
  "follower-in-range": {
    breaks: [(t) => t.followerRefuses({ position: 9, start: 0 })],
    holds: [
      (t) => t.followerRefuses({ position: 9, start: 12 }),
      (t) => {
        t.admin({ kind: "trim", partition: t.p, offset: 12, lowWatermark: 12 });
        t.poll(12, [], { logStart: 12 });
        t.followerRefuses({ position: 9, start: 0 }); // the log start offset comes from a replaced leader
      },
      (t) => {
        t.pollCommitted(9, []);
        t.pollCommitted(5, [], { follower: 2 }); // the follower lags
      },
    ],
    excused: [[{ mayLose: () => true }, (t) => t.followerRefuses({ position: 9, start: 0 })]],
  },
  "visible-then-gone": {
    breaks: [
      (t) =>
        t.add({
          f: "out-of-range",
          atMs: t.tick(),
          refused: { reader: "r", partition: t.p, epoch: 2, invokedMs: t.nowMs, position: 9, start: 0 },
        }),
      (t) => {
        const w = t.writer();
        t.end(t.begin(w), "info");
        t.poll(0, [v(w, 0)]);
        t.final([]);
      },
    ],
    holds: [
      (t) => {
        t.admin({ kind: "trim", partition: t.p, offset: 12, lowWatermark: 12 });
        t.add({
          f: "out-of-range",
          atMs: t.tick(),
          refused: { reader: "r", partition: t.p, epoch: 2, invokedMs: t.nowMs, position: 9, start: 12 },
        });
        t.final([], { start: 12 });
      },
    ],
  },
  "end-goes-back": {
    breaks: [
      (t) => {
        t.ends(10);
        t.ends(9);
      },
      (t) => {
        t.ends(10, { fetched: true });
        t.ends(9, { fetched: true });
      },
      (t) => {
        t.ends(10, { epoch: 1, fetched: true });
        t.ends(9, { epoch: 2 }); // the leader should have returned OFFSET_NOT_AVAILABLE
      },
    ],
    holds: [
      (t) => {
        t.ends(10, { epoch: 2 });
        t.ends(9, { epoch: 1 }); // an old leader
        t.ends(8, { epoch: 3, fetched: true }); // a new leader that does not know the high watermark yet
        t.ends(10, { epoch: 2, invokedMs: t.nowMs });
        const invokedMs = t.tick();
        t.ends(12, { epoch: 2 });
        t.ends(11, { epoch: 2, invokedMs }); // requested before the previous response arrived
      },
    ],
  },
  "found-by-time": {
    breaks: [
      (t) => {
        t.since(20, 0); // the returned record's timestamp is too early
        t.final([7, 7, 7], { times: [10, 30, 20] });
      },
      (t) => {
        t.since(20, 2); // not the first matching record
        t.final([7, 7, 7], { times: [10, 30, 20] });
      },
      (t) => {
        const w = t.writer();
        t.write(w, 0);
        t.since(20, -1);
        t.final([v(w, 0)], { times: [30] });
      },
    ],
    holds: [
      (t) => {
        const w = t.writer();
        t.since(20, -1); // the record is written after the lookup
        t.write(w, 0, { epoch: 2 });
        t.since(20, -1); // an old leader
        t.since(20, 0, 2);
        t.since(31, -1, 2);
        t.final([v(w, 0), 7], { times: [30, 30] });
      },
      (t) => {
        t.admin({ kind: "trim", partition: t.p, offset: 3, lowWatermark: 3 });
        t.since(5, 3); // the earlier records have been deleted
        t.since(5, 2);
        t.final([7], { start: 3, times: [30] });
      },
    ],
    // Excused if the leader at that time may have removed the first record.
    excused: [
      [
        { hasRetention: () => true },
        (t) => {
          t.since(20, 2);
          t.final([7, 7, 7], { times: [10, 30, 20] });
        },
      ],
      [{ isCompacted: () => true }, (t) => looksUp(t, ["a", "a"])],
      [{ isCompacted: () => true }, (t) => looksUp(t, ["a, deleted", "b"])],
    ],
  },
  unseen: {
    breaks: [
      (t) => {
        const w = t.writer();
        t.write(w, 0);
        t.final([v(w, 0)]);
        t.add({ f: "final-position", atMs: t.tick(), at: { reader: "r", partition: t.p, position: 0 } });
      },
    ],
    holds: [
      (t) => {
        const w = t.writer();
        t.write(w, 0);
        t.final([v(w, 0)]);
        t.add({ f: "final-position", atMs: t.tick(), at: { reader: "r", partition: t.p, position: 1 } });
      },
    ],
  },
  "bad-bytes": {
    breaks: [
      (t) => t.poll(0, [FOREIGN]),
      (t) => t.poll(0, [valueOf(77, 0)]), // no producer wrote this value
      (t) => t.poll(0, [], { damage: "a checksum" }),
      (t) => {
        const w = t.writer();
        t.write(w, 0, { partition: t.q });
        t.poll(0, [v(w, 0)]);
      },
    ],
    holds: [
      (t) => {
        const w = t.writer();
        t.write(w, 0, { partition: t.q });
        t.poll(0, [v(w, 0)], { partition: t.q });
      },
    ],
  },
  "deleted-data": {
    breaks: [
      (t) => {
        const w = t.writer();
        t.write(w, 0);
        t.poll(0, [v(w, 0)], { partition: t.oracle.observed.partition("t", "another id", 0) });
      },
    ],
    holds: [
      (t) => {
        const w = t.writer();
        const partition = t.oracle.observed.partition("t", "another id", 0);
        t.write(w, 0, { partition });
        t.poll(0, [v(w, 0)], { partition });
      },
    ],
  },
  "sequence-forgotten": {
    breaks: [
      (t) => {
        const w = t.writer();
        t.write(w, 0);
        t.add({ f: "sequence-broken", atMs: t.tick(), write: t.begin(w) });
      },
      (t) => t.add({ f: "sequence-broken", atMs: t.tick(), write: t.begin(t.writer()) }),
    ],
    holds: [
      (t) => {
        const w = t.writer();
        t.end(t.begin(w), "info");
        t.add({ f: "sequence-broken", atMs: t.tick(), write: t.begin(w) });
        const one = t.writer();
        t.write(one, 0, { acks: 1 });
        t.add({ f: "sequence-broken", atMs: t.tick(), write: t.begin(one, { acks: 1 }) });
      },
      (t) => {
        const w = t.writer();
        t.write(w, 0);
        // appended by a leader that never responded, and too old to deduplicate when it is retried
        const old = t.begin(w);
        for (let i = 2; i <= 6; i++) t.write(w, i);
        t.add({ f: "sequence-broken", atMs: t.tick(), write: old });
      },
    ],
    excused: [
      [EXPIRES, (t) => outruns(t, EXPIRY_MS)],
      [
        EXPIRES,
        (t) => {
          const w = t.writer();
          t.write(w, 0, { attempts: 2 }); // the other attempt arrived late
          t.nowMs += EXPIRY_MS;
          t.write(w, 1);
          t.nowMs += EXPIRY_MS;
          t.add({ f: "sequence-broken", atMs: t.tick(), write: t.begin(w) });
        },
      ],
    ],
    tooSoon: [
      (t) => outruns(t, EXPIRY_MS / 2),
      (t) => {
        const w = t.writer();
        t.write(w, 0);
        t.nowMs += EXPIRY_MS;
        // a leader accepts any sequence number from an unknown producer
        t.add({ f: "sequence-broken", atMs: t.tick(), write: t.begin(w) });
      },
    ],
  },
  "group-owner": {
    breaks: [
      (t) => {
        const joinedMs = t.tick();
        t.assigned("m1", 3, [t.p]);
        t.assigned("m2", 3, [t.p, t.q], { joinedMs });
      },
      (t) => {
        t.assigned("m1", 3, [t.p]);
        t.committed(t.commits(1, 3), "ok");
        t.assigned("m2", 3, [t.p, t.q]);
      },
    ],
    holds: [
      (t) => {
        t.assigned("m1", 3, [t.p]);
        t.assigned("m2", 3, [t.q]);
        t.assigned("m1", 3, [t.p]);
        t.assigned("m2", 4, [t.p, t.q]);
        t.assigned("m3", 5, [t.p], { instance: "i" });
        t.assigned("m4", 5, [t.p], { instance: "i" }); // the same static member has rejoined
      },
      (t) => {
        t.assigned("m1", 1, [t.p]); // an empty group without offsets is forgotten
        t.assigned("m2", 1, [t.p]);
      },
    ],
    excused: [
      [
        EXPIRES,
        (t) => {
          t.assigned("m1", 3, [t.p, t.q]);
          t.committed(t.commits(1, 3), "ok");
          t.nowMs += EXPIRY_MS;
          const joinedMs = t.tick();
          t.assigned("m2", 3, [t.p]);
          t.committed(t.commits(1, 3), "ok");
          t.assigned("m3", 3, [t.q], { joinedMs });
        },
      ],
    ],
    tooSoon: [
      (t) => {
        t.assigned("m1", 3, [t.p]);
        t.committed(t.commits(1, 3), "ok");
        t.nowMs += EXPIRY_MS / 2;
        t.assigned("m2", 3, [t.p]);
      },
      (t) => {
        t.assigned("m1", 3, [t.p]);
        t.committed(t.commits(1, 3), "ok");
        t.nowMs += EXPIRY_MS;
        const joinedMs = t.tick();
        t.assigned("m2", 3, [t.p]);
        t.assigned("m3", 3, [t.p], { joinedMs }); // both members are in the recreated group
      },
    ],
  },
  "generation-back": {
    breaks: [
      (t) => {
        t.assigned("m1", 3, []);
        t.committed(t.commits(1, 3), "ok");
        t.assigned("m2", 2, []);
      },
    ],
    holds: [
      (t) => {
        const joinedMs = t.tick();
        t.assigned("m1", 3, []);
        t.committed(t.commits(1, 3), "ok");
        t.assigned("m2", 2, [], { joinedMs });
        t.assigned("m2", 3, []);
        t.assigned("m2", 4, []);
      },
      (t) => {
        t.assigned("m1", 3, []); // an empty group without offsets is forgotten
        t.assigned("m1", 1, []);
        t.committed(t.commits(1, 1), "ok");
        t.assigned("m1", 2, []);
      },
    ],
    excused: [[EXPIRES, (t) => restarts(t, EXPIRY_MS)]],
    tooSoon: [
      (t) => restarts(t, EXPIRY_MS / 2),
      (t) => {
        restarts(t, EXPIRY_MS);
        t.assigned("m2", 1, []); // the recreated group's generation must not decrease either
      },
    ],
  },
  "old-generation-commit": {
    breaks: [
      (t) => {
        t.assigned("m1", 3, []);
        t.assigned("m2", 4, []);
        t.committed(t.commits(1, 3), "ok");
      },
    ],
    holds: [
      (t) => {
        t.assigned("m1", 3, []);
        const commit = t.commits(1, 3);
        t.assigned("m2", 4, []);
        t.committed(commit, "ok"); // the commit was requested before the new generation
        t.committed(t.commits(2, 3), "fail");
        t.committed(t.commits(2, 4), "ok");
      },
    ],
    excused: [[EXPIRES, (t) => restarts(t, EXPIRY_MS)]],
    tooSoon: [
      (t) => restarts(t, EXPIRY_MS / 2),
      (t) => {
        restarts(t, EXPIRY_MS);
        t.committed(t.commits(2, 1), "ok");
      },
    ],
  },
  "committed-offset": {
    breaks: [
      (t) => {
        t.committed(t.commits(5, 1), "ok");
        t.reads(-1);
      },
      (t) => {
        t.committed(t.commits(5, 1), "ok");
        t.committed(t.commits(6, 1), "ok");
        t.reads(5);
      },
      (t) => {
        t.committed(t.commits(5, 1), "fail");
        t.reads(5);
      },
      (t) => {
        t.committed(t.commits(4, 1), "info");
        t.assigned("m2", 2, []);
        t.committed(t.commits(5, 2), "ok"); // the old generation's commit can no longer take effect
        t.reads(4);
      },
      (t) => {
        t.committed(t.commits(5, 1), "ok");
        t.committed(t.commits(6, 1), "info");
        t.reads(6);
        t.reads(5); // an offset that has been read must not be rolled back
      },
      (t) => t.reads(0),
    ],
    holds: [
      (t) => {
        t.reads(-1);
        t.committed(t.commits(5, 1), "ok");
        t.reads(5);
        t.committed(t.commits(4, 1), "ok"); // lower, because a lower offset was committed
        t.reads(4);
        const unknown = t.commits(8, 1);
        t.committed(unknown, "info");
        t.reads(4);
        t.reads(8);
        t.committed(t.commits(7, 1), "info");
        const under = t.commits(9, 1);
        const invokedMs = t.tick();
        t.committed(under, "ok");
        t.reads(8, invokedMs); // requested before the commit was acknowledged
        t.reads(7); // the commit with the unknown outcome took effect late
      },
    ],
    excused: [
      [
        EXPIRES,
        (t) => {
          t.committed(t.commits(5, 1), "ok");
          t.nowMs += EXPIRY_MS;
          t.reads(5);
          t.reads(-1);
          t.reads(-1);
        },
      ],
      [
        EXPIRES,
        (t) => {
          t.committed(t.commits(5, 1), "ok");
          t.committed(t.commits(5, 1, t.q), "ok");
          t.nowMs += EXPIRY_MS;
          t.assigned("m2", 1, []);
          const invokedMs = t.tick();
          t.committed(t.commits(0, 1, t.q), "ok");
          t.reads(-1); // the offset expired before the group had members again
          t.committed(t.commits(1, 1), "ok");
          t.reads(-1, invokedMs); // requested before the new commit
        },
      ],
    ],
    tooSoon: [
      (t) => {
        t.committed(t.commits(5, 1), "ok");
        t.nowMs += EXPIRY_MS / 2;
        t.reads(-1);
      },
      (t) => {
        t.committed(t.commits(5, 1), "ok");
        t.nowMs += EXPIRY_MS / 2;
        t.committed(t.commits(5, 1, t.q), "ok"); // the group was not empty
        t.nowMs += EXPIRY_MS / 2;
        t.reads(-1);
      },
      (t) => {
        t.committed(t.commits(5, 1), "ok");
        t.nowMs += EXPIRY_MS / 2;
        t.assigned("m2", 2, []); // the group was not empty here either
        t.nowMs += EXPIRY_MS / 2;
        t.reads(-1);
      },
      (t) => {
        t.committed(t.commits(5, 1), "ok");
        t.nowMs += EXPIRY_MS;
        t.reads(-1);
        t.reads(5); // an expired offset must not reappear
      },
      (t) => {
        t.committed(t.commits(5, 1), "ok");
        t.nowMs += EXPIRY_MS;
        t.committed(t.commits(6, 1), "ok");
        t.reads(-1);
      },
      (t) => {
        t.committed(t.commits(5, 1), "ok");
        t.nowMs += EXPIRY_MS;
        t.reads(4);
      },
    ],
  },
  "topic-gone": {
    breaks: [
      (t) => {
        t.admin({ kind: "create", topic: "x", topicId: "1", partitions: 1 });
        t.metadata([{ name: "x", id: "1" }]);
        t.metadata([], { unknown: ["x"] });
      },
      (t) => {
        t.admin({ kind: "create", topic: "x", topicId: "1", partitions: 1 });
        t.metadata([], { unknown: ["x"], final: true });
      },
      (t) => {
        t.admin({ kind: "create", topic: "x", topicId: "1", partitions: 1 });
        t.admin({ kind: "grow", topic: "x", topicId: "1", partitions: 2 });
        t.metadata([{ name: "x", id: "1" }], { final: true });
      },
      (t) => {
        t.admin({ kind: "create", topic: "x", topicId: "1", partitions: 1 });
        t.admin({ kind: "delete", topic: "x", topicId: "1" });
        t.metadata([{ name: "x", id: "1" }], { final: true });
      },
      (t) => {
        t.admin({ kind: "create", topic: "x", topicId: "1", partitions: 1 });
        t.admin({ kind: "delete", topic: "x", topicId: "1", byName: true });
        t.admin({ kind: "create", topic: "x", topicId: "2", partitions: 1 });
        t.metadata([{ name: "x", id: "2" }]);
        t.metadata([], { unknown: ["x"] });
      },
    ],
    holds: [
      (t) => {
        t.admin({ kind: "create", topic: "x", topicId: "1", partitions: 1 });
        t.metadata([], { unknown: ["x"] }); // the broker does not know the topic yet
        t.metadata([{ name: "x", id: "1" }]);
        t.metadata([], { unknown: ["x"], broker: "n2#1" });
        t.admin({ kind: "delete", topic: "x", topicId: "1" }, "info");
        t.metadata([], { unknown: ["x"] });
        t.admin({ kind: "create", topic: "x", topicId: "2", partitions: 2 });
        t.metadata([{ name: "x", id: "2", epochs: [1, 1] }], { final: true });
      },
      (t) => {
        t.admin({ kind: "create", topic: "x", topicId: "1", partitions: 1 });
        t.admin({ kind: "delete", topic: "x", topicId: "1", byName: true }, "info"); // the deletion is still in flight
        t.admin({ kind: "create", topic: "x", topicId: "2", partitions: 1 });
        t.metadata([{ name: "x", id: "2" }]);
        t.metadata([], { unknown: ["x"] });
      },
    ],
  },
  "topic-id-reused": {
    breaks: [
      (t) => {
        t.admin({ kind: "create", topic: "x", topicId: "1", partitions: 1 });
        t.admin({ kind: "delete", topic: "x", topicId: "1" });
        t.admin({ kind: "create", topic: "x", topicId: "1", partitions: 1 });
      },
      (t) =>
        t.metadata([
          { name: "x", id: "1" },
          { name: "y", id: "1" },
        ]),
    ],
    holds: [
      (t) => {
        t.admin({ kind: "create", topic: "x", topicId: "1", partitions: 1 });
        t.admin({ kind: "delete", topic: "x", topicId: "1" });
        t.admin({ kind: "create", topic: "x", topicId: "2", partitions: 1 });
        t.metadata([
          { name: "x", id: "2" },
          { name: "y", id: "3" },
        ]);
      },
    ],
  },
  "metadata-back": {
    breaks: [
      (t) => {
        t.metadata([{ name: "x", id: "1", epochs: [3, 4] }]);
        t.metadata([{ name: "x", id: "1", epochs: [3, 3] }]);
      },
      (t) => {
        t.metadata([{ name: "x", id: "1" }]);
        t.metadata([], { unknown: ["x"] });
        t.metadata([{ name: "x", id: "1" }]);
      },
      (t) => {
        t.metadata([{ name: "x", id: "1" }]);
        t.metadata([{ name: "x", id: "2" }]);
        t.metadata([{ name: "x", id: "1" }]);
      },
    ],
    holds: [
      (t) => {
        const invokedMs = t.tick();
        t.metadata([{ name: "x", id: "1", epochs: [3] }]);
        t.metadata([{ name: "x", id: "1", epochs: [2] }], { invokedMs }); // the two requests were concurrent
        t.metadata([{ name: "x", id: "1", epochs: [2] }], { broker: "n2#1" });
        t.metadata([{ name: "x", id: "1", epochs: [2] }], { broker: "n1#2" });
        t.metadata([], { unknown: ["x"] });
        t.metadata([{ name: "x", id: "2", epochs: [0] }]);
      },
    ],
  },
  "schema-id-once": {
    breaks: [
      (t) => schemas(t, ["registered", 1, "a"], ["deleting", 1, "a"], ["registered", 1, "b"]),
      (t) => schemas(t, ["registered", 1, "a"], ["read", 1, "b"]),
    ],
    holds: [(t) => schemas(t, ["registered", 1, "a"], ["registered", 2, "b"], ["read", 1, "a"])],
  },
  "schema-kept": {
    breaks: [(t) => schemas(t, ["registered", 1, "a"], ["read", 1, null])],
    holds: [(t) => schemas(t, ["read", 1, null], ["registered", 1, "a"], ["deleting", 1, "a"], ["read", 1, null])],
  },
};

/** Sequential calls to the schema registry. */
function schemas(t: Tale, ...calls: readonly ["registered" | "read" | "deleting", number, string | null][]): void {
  for (const [step, id, schema] of calls)
    t.add({ f: "schema", shown: { step, id, schema, broker: "n1#1", invokedMs: t.tick() }, atMs: t.tick() });
}

/** The leader skips a batch and accepts the next one. */
function skips(t: Tale, silentMs: number): void {
  const w = t.writer();
  t.write(w, 0);
  t.end(t.begin(w), "info");
  const next = t.begin(w);
  t.nowMs += silentMs;
  t.end(next, "ok", 1);
  t.nowMs += EXPIRY_MS;
  t.poll(0, [v(w, 0), v(w, 2)]);
  t.final([v(w, 0), v(w, 2)]);
}

/** The leader accepts two batches in reverse order. */
function swaps(t: Tale, silentMs: number): void {
  const w = t.writer();
  t.end(t.begin(w, { attempts: 2 }), "info");
  t.end(t.begin(w), "info");
  t.poll(0, [v(w, 1)]);
  t.nowMs += silentMs;
  t.poll(1, [v(w, 0)]);
  t.final([v(w, 1), v(w, 0)]);
}

/** A transaction writes copies of these offsets of the first partition to the second, and is committed. */
function copies(t: Tale, offsets: readonly number[]): void {
  const transaction = t.transaction();
  const sources = offsets.map((offset) => ({ partition: t.p, offset }));
  const w = t.writer({ perBatch: offsets.length });
  t.write(w, 0, { transaction, partition: t.q, count: offsets.length, sources });
  t.asks(transaction, "commit", "ok");
}

/** A batch is rejected because its successor was accepted first. */
function outruns(t: Tale, silentMs: number): void {
  const w = t.writer();
  t.write(w, 0);
  t.nowMs += silentMs;
  const write = t.begin(w);
  t.begin(w);
  t.add({ f: "sequence-broken", atMs: t.tick(), write });
}

/** A group that had offsets is recreated and continues from its new state. */
function restarts(t: Tale, emptyMs: number): void {
  t.assigned("m1", 3, []);
  t.committed(t.commits(1, 3), "ok");
  t.nowMs += emptyMs;
  t.assigned("m1", 1, []);
  t.committed(t.commits(1, 1), "ok");
  t.assigned("m1", 2, []);
  t.committed(t.commits(1, 2), "ok");
}

describe("each rule detects its violations and nothing else", () => {
  test("every rule has test histories", () => {
    expect(Object.keys(TALES).sort()).toEqual(RULES.map(({ name }) => name).sort());
  });

  for (const [rule, { breaks, holds, excused, tooSoon }] of Object.entries(TALES)) {
    breaks.forEach((tell, i) => {
      test(`${rule} is violated (${i + 1})`, () => {
        const tale = new Tale();
        tell(tale);
        expect(tale.violations).toContain(rule);
      });
    });
    holds.forEach((tell, i) => {
      test(`${rule} holds (${i + 1})`, () => {
        const tale = new Tale();
        tell(tale);
        expect(tale.violations).toEqual([]);
      });
    });
    excused?.forEach(([terms, tell], i) => {
      test(`${rule}: a violating history is accepted only if the run is configured to allow it (${i + 1})`, () => {
        const excusing = new Tale(terms);
        tell(excusing);
        expect(excusing.violations).toEqual([]);
        const strict = new Tale();
        tell(strict);
        expect(strict.violations.length).toBeGreaterThan(0);
      });
    });
    tooSoon?.forEach((tell, i) => {
      test(`${rule}: state that has not expired yet excuses no violation (${i + 1})`, () => {
        const tale = new Tale(EXPIRES);
        tell(tale);
        expect(tale.violations).toContain(rule);
      });
    });
  }
});

test("an expiry is recorded only where it took effect", () => {
  const tale = new Tale(EXPIRES);
  const w = tale.writer();
  const write = tale.begin(w, { attempts: 2 });
  tale.reads(-1);
  tale.committed(tale.commits(5, 1), "ok");
  tale.nowMs += EXPIRY_MS;
  tale.reads(5);
  tale.poll(0, [v(w, 0)]);
  expect(tale.points).toEqual([]);
  tale.end(write, "ok", 1);
  tale.reads(-1);
  tale.poll(1, [v(w, 0)]);
  expect(tale.points).toEqual(["committed offset expired", "batch taken again from a forgotten producer"]);
});

describe("outcomes", () => {
  test("a definite rejection is a failure, and an error that can follow an append is an unknown outcome", () => {
    const of = (subject: "produce" | "commit" | "admin", name: Parameters<typeof errorCode>[0]) =>
      outcomeOf(subject, errorCode(name));
    expect(of("produce", "NONE")).toBe("ok");
    expect(of("produce", "NOT_ENOUGH_REPLICAS")).toBe("fail");
    expect(of("produce", "OUT_OF_ORDER_SEQUENCE_NUMBER")).toBe("fail");
    for (const name of [
      "NOT_ENOUGH_REPLICAS_AFTER_APPEND",
      "REQUEST_TIMED_OUT",
      "NOT_LEADER_OR_FOLLOWER",
      "KAFKA_STORAGE_ERROR",
      "UNKNOWN_SERVER_ERROR",
    ] as const)
      expect(of("produce", name)).toBe("info");
    expect(of("commit", "ILLEGAL_GENERATION")).toBe("fail");
    expect(of("commit", "NOT_COORDINATOR")).toBe("info");
    expect(of("admin", "TOPIC_ALREADY_EXISTS")).toBe("fail");
    expect(of("admin", "REQUEST_TIMED_OUT")).toBe("info");
  });

  test("a retried operation counts as rejected only if every attempt was rejected", () => {
    expect(outcomeOfAll({ attempts: 3, unknowns: 0 })).toBe("fail");
    expect(outcomeOfAll({ attempts: 3, unknowns: 1 })).toBe("info");
  });
});

test("in a compacted log a share group may miss what its leader has removed, and nothing else", () => {
  const judged = (tombstone: boolean) => {
    const tale = new Tale({ isCompacted: () => true });
    const job = tale.job({ keys: [{ key: "k", tombstone }] });
    tale.delivers(null, 1);
    tale.drained(job);
    return tale.violations;
  };
  expect(judged(true)).toEqual([]);
  expect(judged(false)).toEqual(["share-records", "share-lost"]);
});

test("a timestamp lookup in a compacted log may miss only records that compaction may have removed", () => {
  const judged = (...story: [readonly [string, string], ("before" | "after")?]) => {
    const tale = new Tale({ isCompacted: () => true });
    looksUp(tale, ...story);
    return tale.violations;
  };
  expect(judged(["a", "a"])).toEqual([]);
  expect(judged(["a", "b"])).toEqual(["found-by-time"]);
  expect(judged(["a", "a"], "before")).toEqual(["found-by-time"]);
  expect(judged(["a, deleted", "b"], "before")).toEqual(["found-by-time"]);
});

test.each([
  { missed: "a marker", sinceMs: 35, offset: 2, tombstone: false, end: "commit", isRemovable: true },
  { missed: "an aborted record", sinceMs: 20, offset: 1, tombstone: false, end: "abort", isRemovable: true },
  { missed: "a tombstone before a marker", sinceMs: 20, offset: 1, tombstone: true, end: "commit", isRemovable: true },
  { missed: "a committed value", sinceMs: 20, offset: 1, tombstone: false, end: "commit", isRemovable: false },
] as const)("a lookup by time may miss $missed only if compaction can remove it", (story) => {
  const { sinceMs, offset, tombstone, end, isRemovable } = story;
  for (const isCompacted of [true, false]) {
    const tale = new Tale({ isCompacted: () => isCompacted });
    const [writer, transaction] = [tale.writer(), tale.transaction()];
    tale.write(writer, 0, { transaction, keys: [{ key: "a", tombstone }] });
    tale.asks(transaction, end, "ok");
    tale.since(sinceMs, offset);
    tale.final([v(writer, 0), MARKER, MARKER], {
      times: [30, 40, 50],
      lastStable: 3,
      hidden: end === "abort" ? [0] : [],
    });
    expect(tale.violations).toEqual(isCompacted && isRemovable ? [] : ["found-by-time"]);
  }
});

test("a history is written as one JSON line per entry, with what was known at that time", () => {
  const tale = new Tale();
  const writer = tale.writer();
  tale.write(writer, 3);
  tale.poll(3, [v(writer, 0)]);
  const lines = [...tale.oracle.history.lines()].map(
    (line) =>
      JSON.parse(line) as {
        readonly f: string;
        readonly type?: string;
        readonly offset?: number;
        readonly values?: readonly string[];
      },
  );
  expect(lines.map(({ f, type }) => `${f} ${type ?? ""}`)).toEqual(["write invoke", "write ok", "poll "]);
  expect(lines[0]?.offset).toBeUndefined();
  expect(lines[1]?.offset).toBe(3);
  expect(lines[2]?.values).toEqual(["1.0"]);
});
