/**
 * The same requests of streams groups to Apache Kafka and to a node of ours: scripted ones, random topologies, and random sequences. Answers and descriptions have to agree.
 *
 *   node compared.mjs [SEED [COUNT]]     STREAMS_KAFKA=HOST:PORT uses a running Kafka of one node
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Nodes } from "../nodes.mjs";
import { Side } from "./side.mjs";

let seed = Number(process.argv[2] ?? 1);
const count = Number(process.argv[3] ?? 30);
const below = (end) => Math.floor(((seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0) / 2 ** 32) * end);
const pick = (...items) => items[below(items.length)];

const prefix = `streams-${process.pid}-`;
const SOURCES = { one: 1, two: 2, three: 3, also3: 3, other: 1 };
const named = (name) => prefix + name;
const internal = (name, partitions = 0) => ({ name: named(name), partitions, replicationFactor: 0, topicConfigs: [] });
const simple = (fields = {}) => ({
  subtopologies: [{ subtopologyId: "0", sourceTopics: [named("three")], ...fields }],
});
const WORDS = {
  epoch: 1,
  subtopologies: [
    { subtopologyId: "0", sourceTopics: [named("three")], repartitionSinkTopics: [named("keyed")] },
    { subtopologyId: "1", repartitionSourceTopics: [internal("keyed")], stateChangelogTopics: [internal("counts")] },
  ],
};

const folder = mkdtempSync(join(tmpdir(), "kontiki-streams-"));
const settings = {
  "group.initial.rebalance.delay.ms": 0,
  "offsets.topic.num.partitions": 3,
  "transaction.state.log.num.partitions": 1,
};
const clusters = [await Nodes.start(join(folder, "ours"), 1, settings, { kafka: false })];
let sides = [];
let groups = 0;
let compared = 0;
let trail = [];

/** @throws where the brokers differ */
async function both(what, ask) {
  const [kafka, ours] = await Promise.all(sides.map(ask));
  if (what !== "settled") trail.push(`  ${what}: ${String(kafka).slice(0, 200)}`);
  compared++;
  if (kafka !== ours) throw new Error(`${what}\n    Kafka: ${kafka}\n    ours:  ${ours}`);
}

async function inNewGroup(run, own = {}) {
  const groupId = named(`g${groups++}`);
  trail = [];
  await Promise.all(sides.map((side) => side.begin(groupId, own)));
  try {
    await run();
    return null;
  } catch (error) {
    console.error(`${trail.slice(-12).join("\n")}\n${error.message}\n`);
    return error.message.split("\n")[0];
  } finally {
    await Promise.all(sides.map((side) => side.leaveAll()));
  }
}

async function check(what, runs) {
  const [before, differences] = [compared, []];
  for (const [run, own] of runs) differences.push(await inNewGroup(run, own));
  const found = differences.filter((one) => one !== null);
  const line = `streams groups as in Apache Kafka: ${runs.length} ${what}, ${compared - before} answers`;
  console.log(found.length === 0 ? `ok: ${line}` : `FAILED: ${line}: ${found.length} differ, first at ${found[0]}`);
}

const settled = (options) => both("settled", async (side) => (await side.settle(), side.describe(options)));

// prettier-ignore
const ODD_JOINS = [
  { memberId: "" }, { memberId: " " }, { groupId: "" }, { rackId: "" }, { instanceId: "static" }, { rebalanceTimeoutMs: -1 },
  { memberEpoch: -1 }, { memberEpoch: -2 }, { memberEpoch: -3 }, { memberEpoch: 1 }, { memberEpoch: 1, topology: null }, { memberEpoch: -1, topology: null },
  { topology: null }, { activeTasks: null }, { activeTasks: null, standbyTasks: null, warmupTasks: null }, { taskOffsets: [] }, { taskEndOffsets: [] },
  { activeTasks: [{ subtopologyId: "0", partitions: [0] }] }, { warmupTasks: [{ subtopologyId: "0", partitions: [0] }] },
  { processId: null }, { shutdownApplication: true }, { rackId: "r", clientTags: [{ key: "zone", value: "a" }] }, { topology: { subtopologies: [] } },
  ...[
    { sourceTopicRegex: ["a.*"] }, { sourceTopics: [] }, { sourceTopics: ["__consumer_offsets"] }, { sourceTopics: ["no name"] }, { sourceTopics: [named("absent")] },
    { stateChangelogTopics: [internal("fixed", 3)] }, { repartitionSourceTopics: [internal("unwritten")] }, { stateChangelogTopics: [internal("two")] },
    { sourceTopics: [], repartitionSourceTopics: [internal("loop")], repartitionSinkTopics: [named("loop")] },
    { stateChangelogTopics: [{ ...internal("wide"), replicationFactor: 9 }] },
    { sourceTopics: [named("two"), named("three")], copartitionGroups: [{ sourceTopics: [0, 1] }] },
  ].map((fields) => ({ topology: simple(fields) })),
];

const oddJoin = (fields) => async () => {
  await both(`join with ${JSON.stringify(fields)}`, (side) => side.join("a", simple(), fields));
  await both("describe", (side) => side.describe());
};

async function handOver() {
  const [source, tasks] = [named("three"), (side) => side.member("a").tasks.activeTasks[0].partitions];
  const step = async (what, ask) => {
    await both(what, ask);
    await both("describe", (side) => side.describe());
  };
  await step("a joins", (side) => side.join("a", simple()));
  await both("a consumer joins", (side) => side.joinAsConsumer());
  await step("a task that does not exist", (side) => side.beat("a", { activeTasks: [{ subtopologyId: "0", partitions: [3] }] })); // prettier-ignore
  await step("b joins", (side) => side.join("b", simple()));
  await step("a is told to revoke", (side) => side.beat("a"));
  const moved = (side) => [0, 1, 2].find((partition) => !tasks(side).includes(partition));
  await step("a commits what it revokes", (side) => side.commit("a", 2, source, moved(side)));
  await step("b waits", (side) => side.beat("b"));
  await step("a has revoked", (side) => side.beat("a"));
  await step("a has missed the response", (side) => side.beat("a", { memberEpoch: 2 }));
  await step("b gets it", (side) => side.beat("b"));
  for (const commit of ["commit", "commitInTransaction"]) {
    await both(`old ${commit} of a kept task`, (side) => side[commit]("a", 2, source, tasks(side)[0]));
    await both(`old ${commit} of a moved task`, (side) => side[commit]("a", 2, source, moved(side)));
    await both(`${commit} from before the task`, (side) => side[commit]("b", 2, source, moved(side)));
  }
}

async function delayed() {
  for (const id of ["a", "b"]) await both(`${id} joins`, (side) => side.join(id, simple()));
  await settled();
}

/** A chain of subtopologies, each with sources, joins and stores by chance. */
async function randomTopology() {
  const name = `t${groups}-`;
  const length = 1 + below(4);
  const fixedAt = below(2 * length); // with several fixed topics Kafka compares even those that are not joined
  const keyed = (i) => internal(`${name}keyed${i}`, i === fixedAt ? 1 + below(3) : 0);
  const subtopologies = Array.from({ length }, (_, i) => {
    const sourceTopics = [...new Set(Array.from({ length: below(2) + (i === 0 ? 1 : 0) }, () => named(pick("one", "two", "three", "also3"))))]; // prettier-ignore
    const repartitionSourceTopics = i === 0 ? [] : [keyed(i)];
    const join = {
      sourceTopics: [...sourceTopics.keys()],
      repartitionSourceTopics: [...repartitionSourceTopics.keys()],
    };
    return {
      subtopologyId: String(i),
      sourceTopics,
      repartitionSourceTopics,
      repartitionSinkTopics: i + 1 < length ? [named(`${name}keyed${i + 1}`)] : [],
      stateChangelogTopics: below(2) === 0 ? [] : [{ ...internal(`${name}store${i}`), topicConfigs: [{ key: "cleanup.policy", value: "compact" }] }], // prettier-ignore
      copartitionGroups: sourceTopics.length > 0 && below(2) === 0 ? [join] : [],
    };
  });
  await both(`join with ${JSON.stringify(subtopologies)}`, (side) => side.join("a", { subtopologies }));
  await Promise.all(sides.map((side) => side.awaitTopics("a")));
  await settled({ withEpochs: false });
}

function randomStep(offset) {
  const id = pick("a", "b", "c", "d");
  const shift = pick(0, 0, 0, 1, -100);
  const epoch = (side) => Math.max(1, side.member(id).epoch + shift);
  const topic = named(pick("three", "three", "keyed", "other"));
  const process = { a: 1, b: 1, c: 2, d: 3 }[id];
  const profile = {
    processId: `p${process}`,
    userEndpoint: { host: "host", port: process },
    rackId: pick(null, "r1", "r2"),
  };
  const topology = pick(WORDS, WORDS, WORDS, WORDS, { ...WORDS, epoch: 0 }, { ...WORDS, epoch: 2 });
  const [standbys, commit] = [below(4), pick("commit", "commitInTransaction")];
  const shutdownApplication = below(8) === 0;
  const joins = [`${id} joins, topology ${topology.epoch}`, (side) => side.join(id, topology, profile)];
  const leaving = (side) => ({ memberEpoch: -1, shutdownApplication: shutdownApplication && side.member(id).isIn });
  const leaves = [`${id} leaves`, (side) => side.beat(id, leaving(side))];
  // With a stale epoch, the answer for a topic of the topology depends on the assignor's choice.
  const committed = shift < 0 ? named("other") : topic;
  // prettier-ignore
  return pick(
    joins, joins, joins, joins, leaves, leaves,
    [`${id} beats, ${shift}`, (side) => side.beat(id, { memberEpoch: shift < 0 ? 1_000 : epoch(side), rackId: profile.rackId, shutdownApplication })],
    [`${id}: ${commit}, ${shift}, ${committed}`, (side) => side[commit](id, epoch(side), committed, 0, offset)],
    [`nobody: ${commit}, ${topic}`, (side) => side[commit]("", -1, topic, 0, offset)],
    [`${id} fetches, ${shift}`, (side) => side.fetch(id, epoch(side), topic)],
    ["nobody fetches", (side) => side.fetch(null, -1, topic)],
    [`delete the offset of ${topic}`, (side) => side.deleteOffset(topic)],
    ["delete the group", (side) => side.deleteGroup()],
    [`${standbys} standbys`, (side) => side.set({ "streams.num.standby.replicas": standbys })],
    ["all leave", (side) => side.leaveAll()],
    ["a classic member visits", (side) => side.visitClassic(() => side.join(id, topology, profile))],
    ["other kinds", (side) => side.askAsOthers(id)],
    [`endpoints of ${id}`, async (side) => (side.member(id).isIn ? side.endpoints(id) : "")],
  );
}

async function randomSequence() {
  for (let offset = 1; offset <= 25; offset++) {
    await both(...randomStep(offset));
    await settled();
  }
}

try {
  if (process.env.STREAMS_KAFKA === undefined)
    clusters.push(await Nodes.start(join(folder, "kafka"), 1, settings, { kafka: true }));
  const addresses = [process.env.STREAMS_KAFKA ?? clusters[1].brokers[0], clusters[0].brokers[0]];
  sides = await Promise.all(addresses.map((address) => Side.open(address)));
  const topics = Object.entries({ ...SOURCES, keyed: 3, counts: 3 }).map(([name, size]) => [named(name), size]);
  await Promise.all(sides.map((side) => side.prepare(Object.fromEntries(topics), named("producer"))));
  const scripts = [...ODD_JOINS.map((one) => [oddJoin(one)]), [handOver]];
  await check("scripts", [...scripts, [delayed, { "streams.initial.rebalance.delay.ms": 60_000 }]]);
  await check("random topologies", Array(count).fill([randomTopology]));
  await check("random sequences", Array(count).fill([randomSequence]));
  await Promise.all(sides.map((side) => side.clean(prefix)));
} catch (error) {
  console.log(`FAILED: streams groups as in Apache Kafka: ${error.message}`);
  console.error(clusters[0].tail());
} finally {
  await Promise.all(clusters.map((nodes) => nodes.close()));
  rmSync(folder, { recursive: true, force: true });
}
process.exit(0);
