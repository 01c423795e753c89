/** Steps of share sessions: ShareFetch and ShareAcknowledge. */
import { baseOffsetAt, lastOffsetAt, splitBatches } from "../../../../../dist/protocol/records/batch.js";
import { errorName, pause } from "./cluster.mjs";
import { merged, offsetsOf, parseRanges, rangesText } from "./ranges.mjs";
import { byTopic, newId } from "./scene.mjs";

/** Acknowledgements are written "3-5:A 6-8:ArX": gap, Accept, release, reject (X), reNew, and a type that does not exist. */
const TYPES = "gArXN?";
/** How long a fetch waits: for a share partition to be loaded, for records that the other side has got, and otherwise. */
const WAIT_MS = { cold: 400, expected: 3_000, other: 10, reference: 40 };
/** A fetch is over before a broker that has read only markers, aborted or held records has looked further. So it is repeated, as clients do. */
const EMPTY_ROUNDS = 3;
const MAX_ROUNDS = 40;
/** Nothing tells when a broker has noticed a closed connection, or has written what a timer changed. */
const UNSEEN_MS = 400;
/** Apache Kafka responds to the end of a session before it has released the member's records. */
const RELEASE_MS = 200;

/** The machine was so slow that a lock may have expired before its step. */
export class TooSlow extends Error {}

export class RecordSteps {
  #scene;
  #members = new Map();
  #lockMs = Infinity;
  #firstLockAt = null;

  constructor(scene) {
    this.#scene = scene;
  }

  member(who) {
    if (!this.#members.has(who)) this.#members.set(who, { id: newId(), nextEpoch: 1, isCold: true });
    return this.#members.get(who);
  }

  /** @param expected  the other side's answer, if it is known; it only decides how long to wait */
  async fetch(step, expected) {
    const { who, epoch = 0, add = [], acks = {}, forget = [] } = step;
    const member = this.member(who);
    const isCold = member.isCold || add.length > 0 || epoch === "open";
    const got = new Map();
    const waitMs = (round) => {
      if (step.renew === true) return 0;
      if (expected === undefined) return round === 0 && isCold ? WAIT_MS.cold : WAIT_MS.reference;
      const isMissing = Object.entries(expected).some(
        ([field, value]) =>
          (field.endsWith(".error") && round === 0 && value !== "NONE") ||
          (field.endsWith(".acquired") &&
            offsetsOf(got.get(field.split(".")[0])?.ranges ?? []).length < offsetsOf(parseRanges(value)).length),
      );
      return isMissing ? WAIT_MS.expected : WAIT_MS.other;
    };
    const limits = step.renew === true && step.asks !== true ? {} : limitsOf(step);
    const first = await this.#ask("ShareFetch", step, {
      ...{ maxBytes: 0, ...limits, maxWaitMs: waitMs(0) },
      topics: this.#topics([...new Set([...add, ...Object.keys(acks)])], acks),
      forgottenTopicsData: byTopic(forget, (index) => index).map(this.#withId),
    });
    const answer = { error: errorName(first.errorCode) };
    if (answer.error !== "NONE") return answer;
    for (const [at, one] of this.#partitions(first))
      if (at in acks || one.acknowledgeErrorCode !== 0)
        answer[`${at}.acknowledged`] = errorName(one.acknowledgeErrorCode);
    let empty = this.#collect(first, got) ? 0 : 1;
    const repeats = () =>
      step.renew !== true && epoch !== "close" && empty < EMPTY_ROUNDS && (step.drain === true || got.size === 0);
    for (let round = 1; round < MAX_ROUNDS && repeats() && ![...got.values()].some(({ error }) => error); round++) {
      const next = await this.#ask(
        "ShareFetch",
        { who, version: step.version },
        { ...limits, maxWaitMs: waitMs(round) },
      );
      if (next.errorCode !== 0) return { ...answer, "next.error": errorName(next.errorCode) };
      empty = this.#collect(next, got) ? 0 : empty + 1;
    }
    member.isCold = [...got.values()].some(({ error }) => error);
    for (const [at, { error, ranges, batches }] of got) {
      if (error) answer[`${at}.error`] = error;
      if (ranges.length === 0) continue;
      answer.lockMs = first.acquisitionLockTimeoutMs;
      answer[`${at}.acquired`] = rangesText(merged(ranges.toSorted((a, b) => a.first - b.first)));
      if (step.drain === true) continue; // how partitions share a response depends on when each was ready
      answer[`${at}.ranges`] = rangesText(ranges);
      answer[`${at}.batches`] = rangesText(batches);
    }
    return answer;
  }

  /** @returns whether the response has records */
  #collect(response, got) {
    let hasRecords = false;
    for (const [at, { errorCode, acquiredRecords, records }] of this.#partitions(response)) {
      if (errorCode === 0 && acquiredRecords.length === 0) continue;
      if (!got.has(at)) got.set(at, { ranges: [], batches: [] });
      const one = got.get(at);
      if (errorCode !== 0) one.error = errorName(errorCode);
      for (const { firstOffset, lastOffset, deliveryCount } of acquiredRecords) {
        one.ranges.push({ first: Number(firstOffset), last: Number(lastOffset), note: `x${deliveryCount}` });
        hasRecords = true;
        this.#firstLockAt ??= performance.now();
        this.#lockMs = response.acquisitionLockTimeoutMs;
      }
      for (const { position } of splitBatches(records ?? new Uint8Array()).spans)
        one.batches.push({ first: baseOffsetAt(records, position), last: lastOffsetAt(records, position) });
    }
    return hasRecords;
  }

  async acknowledge(step) {
    const { acks = {} } = step;
    const response = await this.#ask("ShareAcknowledge", step, { topics: this.#topics(Object.keys(acks), acks) });
    const answer = { error: errorName(response.errorCode) };
    if (answer.error === "NONE" && step.renew === true) answer.lockMs = response.acquisitionLockTimeoutMs;
    for (const [at, one] of this.#partitions(response)) answer[`${at}.acknowledged`] = errorName(one.errorCode);
    return answer;
  }

  async disconnect({ who }) {
    this.#scene.cluster.leader(who).close();
    await pause(UNSEEN_MS);
  }

  /** Waits until all locks have expired. */
  async expire() {
    if (this.#firstLockAt === null) return;
    await pause(this.#lockMs + UNSEEN_MS);
    this.#firstLockAt = null;
  }

  /** @param epoch  "open", "close", or how far it is from the right one */
  async #ask(name, { who, epoch = 0, version = 2, mode = 0, renew = false, groupId, memberId }, fields) {
    const member = this.member(who);
    const shareSessionEpoch = { open: 0, close: -1 }[epoch] ?? member.nextEpoch + epoch;
    const response = await this.#scene.cluster.leader(who).ask(name, version, {
      groupId: groupId === undefined ? this.#scene.group : groupId,
      memberId: memberId === undefined ? member.id : memberId,
      shareSessionEpoch,
      isRenewAck: renew,
      shareAcquireMode: mode,
      ...fields,
    });
    if (epoch === "close" && this.#scene.isReference) await pause(RELEASE_MS);
    if (response.errorCode === 0) member.nextEpoch = Math.max(1, shareSessionEpoch + 1);
    if (this.#firstLockAt !== null && performance.now() - this.#firstLockAt > this.#lockMs * 0.8) throw new TooSlow();
    return response;
  }

  #withId = ({ topic, partitions }) => ({ topicId: this.#scene.idOf(topic), partitions });

  #topics(names, acks) {
    const each = (partitionIndex, at) => ({
      partitionIndex,
      acknowledgementBatches: parseRanges(acks[at]).map(({ first, last, note }) => ({
        firstOffset: BigInt(first),
        lastOffset: BigInt(last),
        acknowledgeTypes: [...note.slice(1)].map((letter) => TYPES.indexOf(letter)),
      })),
    });
    return byTopic(names, each).map(this.#withId);
  }

  #partitions({ responses }) {
    return responses.flatMap(({ topicId, partitions }) =>
      partitions.map((one) => [`${this.#scene.topicOfId(topicId)}${one.partitionIndex}`, one]),
    );
  }
}

function limitsOf({ maxRecords = 500, batchSize = maxRecords, maxBytes = 1 << 20, mode = 0 }) {
  return { minBytes: 1, maxBytes, maxRecords, batchSize, shareAcquireMode: mode };
}
