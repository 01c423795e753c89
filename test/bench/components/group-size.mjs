/**
 * What a classic group of ten thousand members costs its coordinator, and what a million committed offsets do: time, the longest turn of the event loop, memory.
 * `npm run bench -- group-size [MEMBERS=10000]`
 */
import { createRequire } from "node:module";
import { join } from "node:path";
import "../arguments.mjs";

const require = createRequire(import.meta.url);
const ours = (file) => require(join(import.meta.dirname, "../../../dist", file));
const { GroupCoordinatorShard } = ours("broker/groups/group-coordinator-shard.js");

const MEMBERS = Number(process.argv[2] ?? 10_000);
const METADATA = Buffer.concat([Buffer.from([0, 1, 0, 0, 0, 1, 0, 6]), Buffer.from("orders"), Buffer.alloc(8, 255)]);
const ASSIGNMENT = Buffer.alloc(60, 1);

let nowMs = 0;
const timers = [];
const clock = {
  nowMs: () => nowMs,
  wallMs: () => 1_700_000_000_000 + nowMs,
  after: (ms, ring) => {
    const timer = { atMs: nowMs + ms, ring, cancel: () => timers.splice(timers.indexOf(timer), 1) };
    timers.push(timer);
    return timer;
  },
};
const logger = { debug() {}, info() {}, warn() {}, error() {}, with: () => logger };
const world = { clock, logger, own: () => undefined, slices: { task: () => ({ isOver: () => false }) } };

function advance(ms) {
  nowMs += ms;
  for (;;) {
    const at = timers.findIndex((timer) => timer.atMs <= nowMs);
    if (at < 0) return;
    timers.splice(at, 1)[0].ring();
  }
}

let base = 0;
let written = 0;
const log = {
  leading: true,
  flush() {},
  write(write) {
    written = write.records.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
    write.appended(base);
    base += write.records.length;
    write.committed();
  },
};
const heap = () => {
  globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return (heapUsed + arrayBuffers) / 2 ** 20;
};
const SETTINGS = { number: () => 0, text: () => null };
const shard = new GroupCoordinatorShard(
  world,
  { membersMax: 2 ** 31 - 1, initialDelayMs: 3_000 },
  { settings: SETTINGS },
);
shard.store.open(log);

let longestMs = 0;
const step = (name, work) => {
  longestMs = 0;
  const from = performance.now();
  work();
  console.log(`${name}: ${(performance.now() - from).toFixed(0)} ms, longest turn ${longestMs.toFixed(1)} ms`);
};
const turn = (work) => {
  const from = performance.now();
  work();
  longestMs = Math.max(longestMs, performance.now() - from);
};

const before = heap();
const members = [];
const ask = (i, memberId) => ({
  memberId,
  newMemberId: `orders-reader-${i}-2f0c8a52-7f0e-4d9b-a3c1-${String(i).padStart(12, "0")}`,
  instanceId: null,
  clientId: `orders-reader-${i}`,
  clientHost: "/10.0.0.1",
  sessionTimeoutMs: 45_000,
  rebalanceTimeoutMs: 300_000,
  protocolType: "consumer",
  protocols: [
    { name: "range", metadata: Buffer.from(METADATA) },
    { name: "cooperative-sticky", metadata: Buffer.from(METADATA) },
  ],
  needsId: false,
  maySkipAssignment: true,
});
const take = (i) => (answer) => (members[i] = answer);
const all = Array.from({ length: MEMBERS }, (_, i) => i);

step(`${MEMBERS} members join`, () => all.forEach((i) => turn(() => shard.join("g", ask(i, ""), take(i)))));
step("the generation is complete", () => {
  while (members.length < MEMBERS) turn(() => advance(3_000));
});
const { generation, leader } = members[0];
const call = (i) => ({ memberId: members[i].memberId, instanceId: null, generation });
const sync = (i) => {
  const assignments = new Map(members[i].memberId === leader ? members.map((one) => [one.memberId, ASSIGNMENT]) : []);
  const asked = { ...call(i), protocolType: null, protocolName: null, assignments };
  turn(() => shard.sync("g", asked, ({ error }) => error === "NONE" || console.log(error)));
};
step("all sync, the leader last", () => [...all].reverse().forEach(sync));
console.log(`the group's record: ${(written / 2 ** 20).toFixed(1)} MiB`);
step("each sends a heartbeat", () => all.forEach((i) => turn(() => shard.heartbeat("g", call(i)))));
step("each joins again", () => {
  members.length = 0;
  const known = [...shard.store.find("g").group.members.keys()];
  known.forEach((id, i) => turn(() => shard.join("g", ask(i, id), take(i))));
});
console.log(`memory: ${(heap() - before).toFixed(1)} MiB`);

const OFFSETS = 1_000_000;
const PER_COMMIT = 1_000;
const start = heap();
step(`${OFFSETS} offsets of one group, ${PER_COMMIT} a commit`, () => {
  const caller = { memberId: "", instanceId: null, generation: -1 };
  for (let at = 0; at < OFFSETS; at += PER_COMMIT) {
    const items = Array.from({ length: PER_COMMIT }, (_, i) => {
      const value = {
        offset: BigInt(at + i),
        leaderEpoch: 3,
        metadata: "",
        commitMs: clock.wallMs(),
        expireMs: -1,
        topicId: null,
      };
      return { topic: `orders-${at}`, partition: i, value };
    });
    turn(() => shard.commitOffsets("offsets", caller, { items, notFound: "GROUP_ID_NOT_FOUND" }, () => undefined));
  }
});
console.log(`memory: ${(heap() - start).toFixed(1)} MiB`);
step("a look for what has expired", () => {
  const turns = shard.expire("offsets", { wallMs: clock.wallMs(), retentionMs: 1e12 });
  for (let done = false; !done;) turn(() => (done = turns.next().done));
});
step("a topic is deleted", () => turn(() => shard.forgetTopics(new Map([["id", "orders-0"]]))));
