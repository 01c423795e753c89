/** The kinds of sequences. A sequence is named by its kind and seed, "plain-7". */
import { randomOf } from "./random.mjs";
import { rangesText } from "./ranges.mjs";
import { RECORD_KINDS, recordSequence } from "./record-sequences.mjs";

export const KINDS = ["members", "state", ...Object.keys(RECORD_KINDS)];

export function sequenceOf(name, length) {
  const [kind, seed] = name.split("-");
  const random = randomOf(Number(seed) * 100 + KINDS.indexOf(kind));
  if (kind === "members") return memberSequence(random, length);
  if (kind === "state") return stateSequence(random, length);
  return recordSequence(random, kind, length);
}

const SUBSCRIPTIONS = [["a"], ["a"], ["a"], ["a", "b"], ["a", "b"], ["b"], ["a", "c"], ["c"], ["a", "a"], []];
const CONSUMER_APIS = [
  "OffsetCommit",
  "OffsetFetch",
  "OffsetDelete",
  "Heartbeat",
  "LeaveGroup",
  "DescribeGroups",
  "ConsumerGroupDescribe",
  "ConsumerGroupHeartbeat",
];

/** Members come and go, topics too, and an operator reads, alters and deletes offsets. */
function* memberSequence(random, length) {
  const { pick, chance, between } = random;
  const settings = {
    "share.assignment.interval.ms": 0,
    "share.heartbeat.interval.ms": 7_000,
    "share.session.timeout.ms": 60_000,
  };
  yield { op: "configure", settings };
  const exist = new Set(["a", "b"]);
  for (const topic of exist) yield { op: "create", topic, partitions: between(1, 4) };
  yield { op: "produce", at: "a0", count: 5 };
  const joined = new Set();
  const somePartitions = () => [...new Set([pick(["a0", "b0"]), pick(["a0", "a1", "b1", "a9", "c0"])])];
  const groupId = () => (chance(0.05) ? { groupId: "" } : {});
  const weights = {
    join: 5,
    beat: 4,
    leave: 3,
    leaveAll: 1.5,
    topic: 1,
    offsets: 3,
    alter: 2,
    deleteOffsets: 1.5,
    deleteGroup: 1,
    list: 1,
    other: 1.5,
  };
  for (let i = 0; i < length; i++) {
    const who = pick(["m1", "m2", "m3", "m4"]);
    const what = random.weighted(weights);
    if (what === "join") {
      const odd = chance(0.1) ? pick([{ topics: null }, { memberId: "" }, { groupId: "" }, { rack: "" }]) : {};
      const rack = chance(0.2) ? { rack: pick(["r1", "r2"]) } : {};
      const { error } = yield { op: "heartbeat", who, epoch: "join", topics: pick(SUBSCRIPTIONS), ...rack, ...odd };
      if (error === "NONE") joined.add(who);
    } else if (what === "beat") {
      const topics = chance(0.5) ? { topics: pick(SUBSCRIPTIONS) } : {};
      yield {
        op: "heartbeat",
        who,
        epoch: pick(["current", "current", "current", "previous", "ahead", -2, -3]),
        ...topics,
      };
    } else if (what === "leave" || what === "leaveAll") {
      for (const one of what === "leave" ? [who] : [...joined]) {
        yield { op: "heartbeat", who: one, epoch: "leave" };
        joined.delete(one);
      }
    } else if (what === "topic") {
      const topic = pick(["b", "c"]);
      const op = exist.has(topic) ? pick(["grow", "grow", "drop"]) : "create";
      yield { op, topic, ...(op === "create" && { partitions: between(1, 3) }) };
      exist[op === "drop" ? "delete" : "add"](topic);
    } else if (what === "offsets") {
      // Apache Kafka never responds if a partition is beyond those of its topic.
      const at = chance(0.5) ? null : pick([["a0"], ["a0", "b0"], ["c0"], ["b0", "c0"], []]);
      yield { op: "offsets", at, version: pick([0, 1, 1]), ...groupId() };
    } else if (what === "alter") {
      const to = Object.fromEntries(somePartitions().map((at) => [at, pick([0, 0, 3, 5, 9])]));
      yield { op: "alterOffsets", to, ...groupId() };
    } else if (what === "deleteOffsets") {
      yield { op: "deleteOffsets", topics: pick([["a"], ["b"], ["a", "b"], ["a", "c"], []]), ...groupId() };
    } else if (what === "deleteGroup") {
      yield { op: "deleteGroup" };
    } else if (what === "list") {
      yield {
        op: "list",
        states: pick([[], [], ["Stable"], ["empty"]]),
        types: pick([[], ["share"], ["Share"], ["consumer"]]),
      };
    } else {
      yield { op: "asConsumerGroup", api: pick(CONSUMER_APIS) };
    }
    if (!["offsets", "list"].includes(what)) yield { op: "settle" };
  }
}

/** The persister's calls, mostly with the epochs that were last accepted. */
function* stateSequence(random, length) {
  const { pick, chance, between } = random;
  yield { op: "create", topic: "a", partitions: 2 };
  const now = { stateEpoch: 1, leaderEpoch: 0, start: 0 };
  let exists = false;
  // Most sequences keep to what leaders do, since the known differences of the others end a comparison early.
  const isOrderly = chance(0.7);
  const near = (value) => (chance(0.75) ? value : pick([value - 1, value + 1, value + 2, -1]));
  const batches = (from) => {
    const ranges = [];
    for (let count = between(0, 4), first = from + between(-2, 6); count > 0; count--) {
      const last = Math.max(0, first) + between(0, 6);
      ranges.push({ first: Math.max(0, first), last, note: `s${pick([0, 0, 2, 4])}x${between(1, 3)}` });
      first = last + between(1, 3);
    }
    return rangesText(ranges);
  };
  for (let i = 0; i < length; i++) {
    const call =
      !exists && chance(0.6)
        ? "initialize"
        : random.weighted({ initialize: 1.5, write: 8, read: 4, summary: 3, delete: 0.5 });
    const step = { op: "state", call, at: chance(0.92) ? "a0" : pick(["a1", "a5", "a-1", "z0"]) };
    if (call === "initialize" || call === "write") {
      step.stateEpoch = near(now.stateEpoch);
      step.start = chance(0.6) ? now.start : pick([-1, 0, now.start + 2, now.start + 5]);
    }
    if (call !== "initialize" && call !== "delete") step.leaderEpoch = near(now.leaderEpoch);
    if (call === "write") Object.assign(step, { batches: batches(now.start), complete: between(-1, 9) });
    if (isOrderly) {
      if (call === "initialize") step.stateEpoch = chance(0.8) ? now.stateEpoch + 1 : 0;
      if (call === "write") step.leaderEpoch = Math.min(step.leaderEpoch, now.leaderEpoch);
      if (call === "write" && step.start >= 0) step.start = Math.max(step.start, now.start);
      for (const name of ["stateEpoch", "leaderEpoch"]) if (step[name] < 0) step[name] = 0;
    }
    if (chance(0.04)) Object.assign(step, pick([{ groupId: "" }, { without: "topics" }, { without: "partitions" }]));
    const { error } = yield step;
    if (error !== "NONE" || step.at !== "a0" || call === "summary") continue;
    exists = call !== "delete";
    for (const name of Object.keys(now)) now[name] = Math.max(now[name], step[name] ?? 0);
  }
  yield { op: "state", call: "summary", at: "a0" };
  yield { op: "state", call: "read", at: "a0", leaderEpoch: now.leaderEpoch };
}
