/** Sequences about records. A generator yields steps and gets Apache Kafka's answers, so that most acknowledgements are of records that are held. */
import { merged, offsetsOf, parseRanges, rangesText } from "./ranges.mjs";

const CODECS = ["none", "none", "gzip", "snappy", "lz4", "zstd"];

/** What each kind of sequence draws from, beside producing, fetching and acknowledging. */
export const RECORD_KINDS = {
  plain: {},
  transactions: { transactional: 4, end: 4, produce: 1 },
  mistakes: { wrongAcks: 5, renew: 2 },
  sessions: { wrongRequest: 5, close: 2, reopen: 1, disconnect: 0.5, forget: 2, stranger: 1 },
  limits: { large: 3, configure: 0.5 },
  locks: { expire: 1.5, renew: 2 },
  trimmed: { trim: 2 },
  offsets: { offsets: 5, reset: 1, close: 1 },
};

export function* recordSequence(random, kind, length) {
  const sequence = new Sequence(random, kind);
  yield* sequence.begin();
  const weights = { produce: 3, fetch: 6, acknowledge: 5, close: 0.4, ...RECORD_KINDS[kind] };
  for (let i = 0; i < (kind === "locks" ? length / 2 : length); i++)
    yield* sequence[random.weighted(weights)](random.pick(sequence.members));
  yield* sequence.finish();
}

class Sequence {
  ends = new Map();
  /** The partitions of each open transaction. */
  transactions = new Map();

  constructor(random, kind) {
    this.random = random;
    this.kind = kind;
    this.partitions = random.chance(kind === "sessions" ? 0.7 : 0.15) ? ["a0", "a1", "b0"] : ["a0"];
    this.topics = [...new Set(this.partitions.map((at) => at[0]))];
    const modes = random.pick([[0], [0], [1], [0, 1]]);
    this.members = ["m1", "m2", "m3"].slice(0, random.between(1, 3)).map((who) => {
      const mode = random.pick(modes);
      return { who, mode, version: mode === 0 && random.chance(0.2) ? 1 : 2, session: null, held: new Map() };
    });
  }

  *begin() {
    const { random, kind } = this;
    const settings = {
      "share.assignment.interval.ms": 0,
      "share.record.lock.duration.ms": kind === "locks" ? 2000 : 60_000,
    };
    if (random.chance(0.85))
      settings["share.auto.offset.reset"] =
        random.chance(0.9) || this.partitions.length > 1 ? "earliest" : "by_duration:PT1H";
    if (random.chance(0.7)) settings["share.delivery.count.limit"] = random.pick([2, 3, 4, 6]);
    if (kind === "limits") settings["share.partition.max.record.locks"] = 100;
    if (kind === "transactions" && random.chance(0.7)) settings["share.isolation.level"] = "read_committed";
    if (kind === "mistakes" && random.chance(0.15)) settings["share.renew.acknowledge.enable"] = false;
    yield { op: "configure", settings };
    for (const topic of this.topics)
      yield { op: "create", topic, partitions: this.partitions.filter((at) => at[0] === topic).length };
    for (let i = random.between(1, 4); i > 0; i--) yield* this.produce();
    yield* this.join();
  }

  /** One member is enough: leaders do not ask who is in the group. */
  *join() {
    yield { op: "heartbeat", who: "m1", epoch: "join", topics: this.topics };
    yield { op: "settle" };
  }

  /** Whatever is not finished comes again. */
  *finish() {
    for (const transaction of this.transactions.keys()) yield { op: "end", transaction, commit: true };
    for (const member of this.members) yield* this.close(member);
    yield { op: "fetch", who: "last", epoch: "open", add: this.partitions, drain: true };
  }

  *produce(_, more = {}) {
    const { random } = this;
    const at = random.pick(this.partitions);
    const step = { op: "produce", at, count: random.pick([1, 1, 2, 3, 5, 8]), codec: random.pick(CODECS), ...more };
    this.ends.set(at, parseRanges((yield step).offsets)[0].last + 1);
    return at;
  }

  *large() {
    yield* this.produce(null, { count: this.random.pick([30, 45, 70, 120]) });
  }

  *transactional() {
    const transaction = this.random.pick(["t1", "t2"]);
    const at = yield* this.produce(null, { transaction });
    this.transactions.set(transaction, new Set(this.transactions.get(transaction)).add(at));
  }

  *end() {
    const transaction = this.random.pick([...this.transactions.keys()]);
    if (transaction === undefined) return;
    yield { op: "end", transaction, commit: this.random.chance(0.5) };
    for (const at of this.transactions.get(transaction)) this.ends.set(at, this.ends.get(at) + 1);
    this.transactions.delete(transaction);
  }

  *trim() {
    const at = this.random.pick(this.partitions);
    yield { op: "trim", at, offset: this.random.between(0, this.ends.get(at) ?? 0) };
  }

  *configure() {
    yield { op: "configure", settings: { "share.partition.max.record.locks": this.random.pick([100, 150, 200]) } };
  }

  *expire() {
    yield { op: "expire" };
    for (const member of this.members) if (this.random.chance(0.7)) member.held.clear();
  }

  *offsets() {
    yield { op: "offsets" };
  }

  *reset() {
    const { random } = this;
    for (const member of this.members) yield* this.close(member);
    // Apache Kafka serves from its cache of the old state until the members' connections have ended.
    for (const { who } of this.members) yield { op: "disconnect", who };
    yield { op: "heartbeat", who: "m1", epoch: "leave" };
    const at = random.pick(this.partitions);
    yield random.pick([
      { op: "alterOffsets", to: { [at]: random.between(0, this.ends.get(at) ?? 0) } },
      { op: "alterOffsets", to: { [at]: random.between(0, this.ends.get(at) ?? 0) } },
      { op: "deleteOffsets", topics: [at[0]] },
      { op: "deleteGroup" },
    ]);
    yield* this.join();
  }

  *fetch(member, more = {}) {
    const { random } = this;
    if (member.gotNothing && random.chance(0.7)) yield* this.produce();
    const step = { op: "fetch", who: member.who };
    if (member.session === null) Object.assign(step, { epoch: "open", add: this.#somePartitions() });
    else if (random.chance(0.5)) step.acks = this.#acks(member, random.pick([undefined, "AAXg"]));
    else if (member.session.size < this.partitions.length) step.add = this.#somePartitions();
    Object.assign(step, more);
    if (member.mode === 1) step.mode = 1;
    const partitions = new Set([...(member.session ?? []), ...(step.add ?? []), ...Object.keys(step.acks ?? {})]);
    // Apache Kafka acquires while the acknowledgements of the same request are being written: what they free comes in this response or in the next.
    const frees = Object.values(step.acks ?? {}).some((text) => this.kind === "limits" || text.includes("r"));
    if (partitions.size > 1 || frees) step.drain = true;
    else {
      step.maxRecords = random.pick(this.kind === "limits" ? [5, 40, 90, 500] : [1, 2, 3, 5, 10, 500]);
      if (random.chance(0.3)) step.batchSize = random.pick([1, 2, 4]);
      if (random.chance(0.1)) step.maxBytes = random.pick([1, 200, 500]);
    }
    yield* this.#send(member, step);
  }

  *acknowledge(member, more = {}) {
    if (member.session === null || member.held.size === 0) return yield* this.fetch(member);
    yield* this.#send(member, { op: "acknowledge", who: member.who, acks: this.#acks(member), ...more });
  }

  *renew(member) {
    if (member.session === null || member.version === 1) return;
    const { random } = this;
    const step = { op: random.pick(["fetch", "acknowledge"]), who: member.who, acks: this.#acks(member, "NNNAr") };
    if (this.kind !== "mistakes" || random.chance(0.8)) step.renew = true;
    else if (step.op === "fetch") step.drain = true;
    if (this.kind === "mistakes" && step.op === "fetch" && random.chance(0.15)) step.asks = true;
    yield* this.#send(member, step);
  }

  *close(member) {
    if (member.session === null) return;
    const acks = this.random.chance(0.5) ? { acks: this.#acks(member) } : {};
    yield* this.#send(member, {
      op: this.random.pick(["acknowledge", "acknowledge", "fetch"]),
      who: member.who,
      epoch: "close",
      ...acks,
    });
  }

  *reopen(member) {
    member.session = null;
    yield* this.fetch(member);
  }

  *disconnect(member) {
    yield { op: "disconnect", who: member.who };
    member.held.clear();
    if (this.random.chance(0.7)) member.session = null;
  }

  *forget(member) {
    if (member.session !== null) yield* this.fetch(member, { forget: [this.random.pick(this.partitions)], add: [] });
  }

  /** A partition or topic that does not exist. */
  *stranger(member) {
    const at = this.random.pick(["a7", "z0"]);
    if (member.session !== null && this.random.chance(0.5))
      return yield* this.#send(member, { op: "acknowledge", who: member.who, acks: { [at]: "0:A" } });
    yield* this.close(member);
    yield* this.#send(member, { op: "fetch", who: member.who, epoch: "open", add: [at] });
    yield* this.close(member);
  }

  *wrongRequest(member) {
    const { random } = this;
    const wrong = random.pick([
      { epoch: 1 },
      { epoch: 7 },
      { epoch: -1000 },
      { epoch: "open", acks: { a0: "0:A" } },
      { who: "nobody", epoch: "close" },
      { who: "nobody" },
      { groupId: null },
      { groupId: "" },
      { memberId: null },
      { memberId: "" },
      { memberId: "x".repeat(40) },
    ]);
    yield* this.#send(member, { op: random.pick(["fetch", "acknowledge"]), who: member.who, drain: true, ...wrong });
  }

  *wrongAcks(member) {
    if (member.session === null) return yield* this.fetch(member);
    const { random } = this;
    const at = random.pick([...member.session]);
    const first = random.pick([...(member.held.get(at) ?? []), random.between(0, (this.ends.get(at) ?? 0) + 2)]);
    const last = first + random.between(0, 5);
    const type = random.pick([..."ArXg"]);
    const text = random.pick([
      ...Array(6).fill(`${first}-${last}:${type}`),
      `${first}:${type} ${last + 1}-${last + 3}:A`,
      `${last + 1}-${first}:A`,
      `${first}-${last}:A ${last}-${last + 1}:A`,
      `${last + 1}:A ${first}:A`,
      `${first}-${first + 2}:Ar`,
      `${first}-${last}:`,
      `${first}-${last}:?`,
      `-1-${last}:A`,
    ]);
    yield* this[random.pick(["acknowledge", "fetch"])](member, { acks: { [at]: text } });
  }

  #somePartitions() {
    const some = this.partitions.filter(() => this.random.chance(0.6));
    return some.length > 0 ? some : ["a0"];
  }

  /** Of all that a member holds, or of a part; with one type for a range, or one for each offset. */
  #acks(member, types = "AAArrrXg") {
    const { random } = this;
    const acks = {};
    for (const [at, held] of member.held) {
      const share = random.pick([1, 1, 0.8, 0.4]);
      const chosen = [...held].sort((a, b) => a - b).filter(() => random.chance(held.size > 20 ? share ** 0.1 : share));
      const ranges = merged(chosen.map((offset) => ({ first: offset, last: offset }))).map((range) => {
        const count = range.last - range.first < 12 && random.chance(0.4) ? range.last - range.first + 1 : 1;
        return { ...range, note: `:${Array.from({ length: count }, () => random.pick([...types])).join("")}` };
      });
      if (ranges.length > 0) acks[at] = rangesText(ranges);
    }
    return acks;
  }

  /** Sends a request, and notes what the member holds afterwards. */
  *#send(member, step) {
    if (member.version === 1) step.version = 1;
    if (Object.keys(step.acks ?? {}).length === 0) delete step.acks;
    const answer = yield step;
    if (step.who !== member.who) return;
    if (answer.error !== "NONE") {
      if (/SESSION/.test(answer.error) && step.epoch === undefined) member.session = null;
      return;
    }
    if (step.epoch === "close") return void Object.assign(member, { session: null, held: new Map() });
    if (step.epoch === "open") member.session = new Set();
    if (step.op === "fetch") member.gotNothing = answer.lockMs === undefined;
    if (step.op === "fetch")
      for (const at of [...(step.add ?? []), ...Object.keys(step.acks ?? {})]) member.session?.add(at);
    for (const at of this.partitions) {
      const held = member.held.get(at) ?? new Set();
      if (answer[`${at}.acknowledged`] === "NONE" || this.kind !== "mistakes")
        for (const range of parseRanges(step.acks?.[at]))
          for (const [i, offset] of offsetsOf([range]).entries())
            if ((range.note[i + 1] ?? range.note[1]) !== "N") held.delete(offset);
      for (const offset of offsetsOf(parseRanges(answer[`${at}.acquired`]))) held.add(offset);
      if (held.size > 0) member.held.set(at, held);
      else member.held.delete(at);
    }
  }
}
