/** The ranges against a model with one object for each record, under random logs, fetches, acknowledgements, expiries and failovers. */
import { expect, test } from "vitest";
import type { DeadRecords } from "../../../../src/broker/share/dead-letters/dead-letters.js";
import {
  acknowledge,
  ACKNOWLEDGE_TYPES,
  type Acknowledgement,
} from "../../../../src/broker/share/in-flight/acknowledge.js";
import { acquire, dropBelow, heldBy, nextOffset, readEnd } from "../../../../src/broker/share/in-flight/acquire.js";
import type { Demand, LogBatch } from "../../../../src/broker/share/in-flight/acquire.js";
import { checkInFlight, NOT_STARTED } from "../../../../src/broker/share/in-flight/ranges.js";
import type { InFlight, Limits, Span } from "../../../../src/broker/share/in-flight/ranges.js";
import {
  expireLocks,
  giveUpExhausted,
  onLettersWritten,
  releaseMember,
} from "../../../../src/broker/share/in-flight/lock-expiry-transitions.js";
import {
  startLocks,
  takeLetters,
  undoAcquisition,
} from "../../../../src/broker/share/in-flight/lock-expiry-transitions.js";
import {
  changedBatches,
  fromStored,
  toStored,
  type Stored,
} from "../../../../src/broker/share/in-flight/stored-state.js";
import type { RecordState } from "../../../../src/broker/share/test-inspection-types.js";
import type { StateBatch } from "../../../../src/broker/share/persister.js";
import { drawsFrom, type Draw } from "../../../draws.js";

interface ModelRecord {
  state: RecordState;
  count: number;
  member: string | null;
  untilMs: number;
}

const LOCK_MS = 30;
const MEMBERS = ["a", "b", "c"];
const offsetsOf = ({ first, last }: Span) => Array.from({ length: last - first + 1 }, (_, i) => first + i);
const isOver = ({ state }: ModelRecord) => state === "acknowledged" || state === "archived";
/** The coordinator's precedence: the more advanced delivery state wins, then the higher delivery count. */
const rank = ({ deliveryState, deliveryCount }: StateBatch) =>
  ([0, 0, 2, 1, 2][deliveryState] ?? 0) * 100 + deliveryCount;

class Run {
  readonly limits: Limits;
  log: LogBatch[] = [];
  logStart = 0;
  logEnd = 0;
  nowMs = 0;
  state: InFlight = { start: 0, end: 0, ranges: [] };
  /** Indexed by offset, up to the log end offset. */
  readonly model: ModelRecord[] = [];
  readonly deliveries: number[] = [];
  /** The state that the leader knows to be stored, and the state that the coordinator actually holds. */
  written: Stored = { startOffset: 0, stateBatches: [] };
  readonly stored = new Map<number, StateBatch>();
  sending: (readonly DeadRecords[])[] = [];

  constructor(readonly draw: Draw) {
    this.limits = {
      deliveryCountLimit: 2 + draw(5),
      partitionMaxRecordLocks: 5 + draw(40),
    };
  }

  at(offset: number): ModelRecord {
    return this.model[offset] as ModelRecord;
  }

  append(): void {
    const first = this.logEnd + (this.draw(8) === 0 ? this.draw(10) : 0);
    this.logEnd = first + 1 + this.draw(9);
    this.log.push({ first, last: this.logEnd - 1, isAborted: this.draw(9) === 0 });
    while (this.model.length < this.logEnd) this.model.push({ state: "available", count: 0, member: null, untilMs: 0 });
  }

  compact(): void {
    if (this.log.length > 1) this.log.splice(this.draw(this.log.length - 1), 1);
  }

  deleteRecords(): void {
    this.logStart = Math.min(this.logEnd, this.logStart + this.draw(12));
    for (const record of this.model.slice(0, this.logStart)) this.end(record, "archived");
    this.state = dropBelow(this.state, this.logStart);
  }

  fetch(member: string, isDelivered: boolean): void {
    const { state, limits, draw } = this;
    const demand: Demand = { maxRecords: 1 + draw(20), batchSize: 1 + draw(20), isStrict: draw(2) === 0 };
    const from = nextOffset(state, limits);
    const hasRoom = state.end - state.start < limits.partitionMaxRecordLocks;
    const firstFree = this.model.findIndex((one) => one.state === "available");
    if (firstFree >= 0) expect(from).toBe(firstFree < state.end || hasRoom ? firstFree : Infinity);
    if (from >= this.logEnd) return;
    const upTo = readEnd(state, demand, limits);
    const ahead = this.log.filter(({ last }) => last >= from);
    const batches = ahead.filter(({ first }) => first < upTo).slice(0, 1 + draw(6)); // simulates a byte limit
    const next = batches.length === 0 ? (ahead[0]?.first ?? this.logEnd) : (batches.at(-1)?.last ?? 0) + 1;
    const holder = { memberId: member, clientId: "", host: "", sinceMs: this.nowMs };
    this.state = acquire(state, { from, next, batches }, holder, demand, limits);

    for (const record of this.model.slice(from, batches[0]?.first ?? next))
      if (record.state === "available") this.end(record, "archived");
    const isAborted = (at: number) => batches.some((one) => one.isAborted && one.first <= at && at <= one.last);
    const got = heldBy(this.state, holder).flatMap(offsetsOf);
    for (const at of offsetsOf({ first: from, last: next - 1 }))
      if (isAborted(at) && this.at(at).state === "available" && this.actual(at).state === "archived")
        this.end(this.at(at), "archived");
    expect(this.at(from).state !== "available" || got[0] === from, "the oldest record is served").toBe(true);
    if (demand.isStrict) expect(got.length).toBeLessThanOrEqual(demand.maxRecords);
    const lastNew = batches.findLast(({ first }) => first < this.state.end)?.first ?? 0;
    if (got.some((at) => at >= state.end))
      expect(lastNew - Math.max(state.end, batches[0]?.first ?? 0) + state.end - this.state.start).toBeLessThan(
        limits.partitionMaxRecordLocks,
      );
    for (const at of got) {
      const record = this.at(at);
      expect([record.state, isAborted(at), at < next]).toEqual(["available", false, true]);
      if (limits.deliveryCountLimit > 2 && record.count === limits.deliveryCountLimit - 1) expect(got).toEqual([at]);
      Object.assign(record, { state: "acquired", count: record.count + 1, member, untilMs: NOT_STARTED });
    }
    this.compare();
    this.store();
    this.state = isDelivered
      ? startLocks(this.state, holder, this.nowMs + LOCK_MS)
      : undoAcquisition(this.state, holder);
    for (const at of got) {
      const record = this.at(at);
      if (isDelivered) record.untilMs = this.nowMs + LOCK_MS;
      else Object.assign(record, { state: "available", count: record.count - 1, member: null, untilMs: 0 });
      if (isDelivered) this.deliveries[at] = (this.deliveries[at] ?? 0) + 1;
      expect(this.deliveries[at] ?? 0).toBeLessThanOrEqual(limits.deliveryCountLimit);
    }
  }

  /** Usually acknowledges records that the member holds, and occasionally arbitrary offsets. */
  acknowledge(member: string): void {
    const { draw, state } = this;
    const acknowledgements: Acknowledgement[] = [];
    for (let first = Math.max(0, state.start - 2); first < state.end + 2;) {
      let last = first;
      while (draw(4) > 0 && this.model[last + 1]?.member === member) last++;
      const type = ACKNOWLEDGE_TYPES[[1, 1, 1, 2, 2, 2, 3, 4, 0][draw(9)] ?? 0] ?? "gap";
      if (this.model[first]?.member === member ? draw(4) > 0 : draw(150) === 0)
        acknowledgements.push({ first, last, type, reason: draw(2) === 0 ? "why" : null });
      first = last + 1;
    }
    const each = acknowledgements
      .flatMap((one) => offsetsOf(one).map((at) => ({ at, type: one.type })))
      .filter(({ at }) => at >= state.start);
    const renewUntilMs = this.nowMs + LOCK_MS;
    const outcome = acknowledge(state, acknowledgements, { memberId: member, renewUntilMs }, this.limits);
    expect(outcome.ok).toBe(each.every(({ at }) => this.model[at]?.member === member));
    if (!outcome.ok) return;
    this.state = outcome.state;
    for (const { at, type } of each) {
      const record = this.at(at);
      if (type === "renew") record.untilMs = renewUntilMs;
      else if (type === "release") this.release(record);
      else if (type === "reject") this.giveUp(record);
      else this.end(record, type === "accept" ? "acknowledged" : "archived");
    }
  }

  pass(ms: number): void {
    this.nowMs += ms;
    this.state = expireLocks(this.state, this.nowMs, this.limits);
    for (const record of this.model) if (record.member !== null && record.untilMs <= this.nowMs) this.release(record);
  }

  leave(member: string): void {
    this.state = releaseMember(this.state, member, this.limits);
    for (const record of this.model) if (record.member === member) this.release(record);
  }

  sendLetters(): void {
    const { state, letters } = takeLetters(this.state);
    this.state = state;
    this.sending.push(letters);
    const written = this.sending.splice(this.draw(this.sending.length + 1), 1)[0] ?? [];
    this.state = onLettersWritten(this.state, written);
    for (const { firstOffset: first, lastOffset: last } of written)
      for (const at of offsetsOf({ first, last })) if (at >= this.logStart) this.end(this.at(at), "archived");
  }

  store(): void {
    const next = toStored(this.state);
    for (const batch of changedBatches(this.written, next))
      for (const at of offsetsOf({ first: batch.firstOffset, last: batch.lastOffset })) {
        const known = this.stored.get(at);
        if (known === undefined || rank(batch) > rank(known))
          this.stored.set(at, { ...batch, firstOffset: at, lastOffset: at });
      }
    this.written = next;
  }

  /**
   * The next leader recovers everything except the locks. An acquisition that was rolled back may still count as a
   * delivery.
   */
  failover(): void {
    this.store();
    const { startOffset } = this.written;
    const stateBatches = [...this.stored.values()]
      .filter(({ firstOffset }) => firstOffset >= startOffset)
      .sort((a, b) => a.firstOffset - b.firstOffset);
    this.written = { startOffset, stateBatches };
    this.state = giveUpExhausted(fromStored(this.written, this.limits), this.limits);
    this.sending = [];
    for (const [at, record] of this.model.entries()) {
      if (record.state !== "available" && record.state !== "acquired") continue;
      const count = this.stored.get(at)?.deliveryCount ?? 0;
      expect(count - record.count).toBeOneOf([0, 1]);
      record.count = count;
      this.release(record);
    }
  }

  end(record: ModelRecord, state: RecordState): void {
    Object.assign(record, { state, member: null, untilMs: 0 });
  }

  giveUp(record: ModelRecord): void {
    this.end(record, "archiving");
  }

  release(record: ModelRecord): void {
    if (record.count >= this.limits.deliveryCountLimit) this.giveUp(record);
    else this.end(record, "available");
  }

  actual(at: number): ModelRecord {
    const range = this.state.ranges.find(({ last }) => last >= at);
    if (at < this.state.start) return { state: "archived", count: 0, member: null, untilMs: 0 };
    const { state = "available", deliveryCount: count = 0, lock = null } = range ?? {};
    return { state, count, member: lock?.holder.memberId ?? null, untilMs: lock?.untilMs ?? 0 };
  }

  compare(): void {
    const { start, end } = this.state;
    checkInFlight(this.state);
    const text = (one: ModelRecord) => `${one.state} ${isOver(one) ? "" : one.count} ${one.member} ${one.untilMs}`;
    const firstOpen = this.model.findIndex((one) => !isOver(one));
    const actual = [start, ...this.model.slice(start).map((_, i) => text(this.actual(start + i)))].join("\n");
    const expected = [firstOpen < 0 ? end : firstOpen, ...this.model.slice(start).map(text)].join("\n");
    if (actual !== expected) expect(actual).toBe(expected);
  }

  step(): void {
    const member = MEMBERS[this.draw(MEMBERS.length)] ?? "";
    const what = this.draw(100);
    if (what < 12) this.append();
    else if (what < 50) this.fetch(member, this.draw(12) > 0);
    else if (what < 76) this.acknowledge(member);
    else if (what < 84) this.pass(this.draw(LOCK_MS));
    else if (what < 92) this.sendLetters();
    else if (what < 95) this.leave(member);
    else if (what < 97) this.compact();
    else if (what < 98) this.deleteRecords();
    else this.failover();
    this.compare();
  }
}

const SEEDS = Number(process.env["SHARE_SEEDS"] ?? 25);

test(
  "ranges match a per-record model, and every record completes within the delivery limit",
  { timeout: 600_000 },
  () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const run = new Run(drawsFrom(seed));
      try {
        for (let i = 0; i < 200; i++) run.step();
        for (let i = 0; i < 5_000 && run.state.start < run.logEnd; i++) {
          run.fetch("a", true); // the member never acknowledges
          run.pass(LOCK_MS);
          run.sendLetters();
        }
        run.compare();
        expect(run.state).toEqual({ start: run.logEnd, end: run.logEnd, ranges: [] });
      } catch (cause) {
        throw new Error(`seed ${seed}`, { cause });
      }
    }
  },
);
