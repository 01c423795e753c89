/** `kontiki consume` with several topics, from the end, and in a group, against a cluster in simulated time. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { fetchOffsets } from "../../../src/client/admin/committed-offsets.js";
import { describeGroup } from "../../../src/client/admin/groups.js";
import { createPartitions, deleteTopics } from "../../../src/client/admin/topics.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import { consume, type Consumed, type ConsumeOptions } from "../../../src/tools/records/consume.js";
import { idleTimeout } from "../../../src/tools/records/idle-timeout.js";
import { keyFilter } from "../../../src/tools/records/key-filter.js";
import { emptyAfterAsking } from "../../../src/tools/cluster/empty-topic.js";
import { DamagedCluster } from "../../broker/replication/damaged-cluster.js";
import { drawsFrom } from "../../draws.js";
import { merged, placeOf, RecordsStage } from "../console-views/records-stage.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";

let cluster: DamagedCluster;
let stage: RecordsStage;
beforeAll(async () => {
  const settings = { "transaction.state.log.num.partitions": "1", "log.cleaner.backoff.ms": "100" };
  cluster = await DamagedCluster.make(3, settings);
  stage = new RecordsStage(cluster, await cluster.connect(1));
});
afterAll(() => cluster.end());

/** @param write is awaited before the records count as printed */
function start(
  topics: string | readonly string[],
  options: Partial<ConsumeOptions>,
  write: (records: readonly Consumed[]) => Promise<void> = () => Promise.resolve(),
) {
  const [records, notes]: [Consumed[], string[]] = [[], []];
  let resolve: () => void = () => undefined;
  const stop = new Promise<void>((resolved) => (resolve = resolved));
  const output = {
    show: async (more: readonly Consumed[]) => void (await write(more), records.push(...more)),
    note: (text: string) => void notes.push(text),
  };
  const end = cluster.withClient(1, (client) =>
    consume(client, topics, { from: "beginning", follow: true, stop, ...options }, output),
  );
  return { records, notes, end, stop: () => (resolve(), end) };
}

async function read(topics: string | readonly string[], options: Partial<ConsumeOptions> = {}) {
  const run = start(topics, { follow: false, ...options });
  await run.end;
  return run.records;
}

const valuesOf = (records: readonly Consumed[]) =>
  records.map(({ value }) =>
    Buffer.from(value ?? [])
      .toString()
      .trim(),
  );
const numbered = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => `${prefix}${i}`);
const put = (topic: string, partition: number, values: readonly string[], bytes = 0) =>
  stage.append(
    topic,
    partition,
    values.map((value) => stage.record(null, value.padEnd(bytes))),
  );
const committed = async (group: string) =>
  (await cluster.withClient(1, (client) => withCoordinator(client, group, (at) => fetchOffsets(at, group))))
    .map(placeOf)
    .sort();
const membersOf = async (group: string) =>
  (await cluster.withClient(1, (client) => withCoordinator(client, group, (at) => describeGroup(at, group)))).members;

test("several topics are read together, and each record names its own", async () => {
  for (const topic of ["left", "right"]) {
    await stage.create(topic, 3);
    for (const partition of [0, 1, 2]) await put(topic, partition, [`${topic}${partition}`]);
  }
  const records = await read(["left", "right", "left"]);
  expect(valuesOf(records).sort()).toEqual([...numbered("left", 3), ...numbered("right", 3)]);
  expect(records.map(({ topic, partition }) => `${topic}${partition}`)).toEqual(valuesOf(records));
  expect(valuesOf(await read(["left", "right"], { last: 1 }))).toEqual(["left2", "right2"]);
  await expect(read(["left", "rihgt"])).rejects.toThrow("topic rihgt does not exist; did you mean right?");
});

test.each([1, 2])("the last records are counted without markers and aborted records, seed %i", async (seed) => {
  const [topic, draw] = [`mixed-${seed}`, drawsFrom(seed)];
  await stage.create(topic, 3);
  for (let i = 0; i < 24; i++) {
    const timestamp = () => cluster.wallMs - draw(200); // timestamps are not in offset order
    const records = numbered(`${i}-`, 1 + draw(5)).map((value) =>
      stage.record(null, value, { timestamp: timestamp() }),
    );
    if (draw(3) === 0) await stage.append(topic, draw(3), records);
    else await (await stage.begin(topic, draw(3), records))(draw(2) === 0);
  }
  await stage.settle();
  for (const committed of [true, false]) {
    const all = await stage.consumed(topic, committed);
    for (const count of [1, 2, 7, 500]) {
      const newest = merged(all, "older").slice(0, count).reverse();
      expect((await read(topic, { last: count, committed })).map(placeOf)).toEqual(newest.map(placeOf));
      const ofEach = [0, 1, 2].flatMap((index) => all.filter(({ partition }) => partition === index).slice(-count));
      expect((await read(topic, { from: { fromEnd: count }, committed })).map(placeOf).sort()).toEqual(
        ofEach.map(placeOf).sort(),
      );
    }
  }
});

test("the last records are found across compaction gaps, and new records follow", async () => {
  const configs = {
    "cleanup.policy": "compact",
    "internal.segment.bytes": "4000",
    "min.cleanable.dirty.ratio": "0.01",
  };
  await stage.create("prices", 1, Object.entries(configs));
  for (let i = 0; i < 10; i++)
    await stage.append(
      "prices",
      0,
      numbered(`${i}-`, 200).map((value, n) => stage.record(n === 0 ? value : "same", value)),
    );
  await cluster.sim.sleep(5_000);
  const all = valuesOf(await read("prices"));
  expect(all.length).toBeLessThan(500);
  expect(valuesOf(await read("prices", { from: { fromEnd: all.length - 2 } }))).toEqual(all.slice(2));
  const run = start("prices", { last: all.length - 2, max: all.length - 1 });
  await cluster.until("the last are printed", () => run.records.length === all.length - 2);
  await stage.append("prices", 0, [stage.record("new", "new")]);
  await run.end;
  expect(valuesOf(run.records)).toEqual([...all.slice(2), "new"]);
});

test("a group that stops early resumes at the next record, and finally commits past the last marker", async () => {
  await stage.create("steps", 3);
  for (const partition of [0, 1, 2])
    await (
      await stage.begin(
        "steps",
        partition,
        numbered(`${partition}-`, 5).map((value) => stage.record(null, value)),
      )
    )(true);
  await stage.settle();
  const runs = [await read("steps", { group: "stepper", max: 4, follow: true })];
  expect(await membersOf("stepper")).toEqual([]);
  runs.push(await read("steps", { group: "stepper", max: 7 }), await read("steps", { group: "stepper" }));
  expect(runs.map(({ length }) => length)).toEqual([4, 7, 4]);
  expect(valuesOf(runs.flat()).sort()).toEqual(valuesOf(await read("steps")).sort());
  expect(await committed("stepper")).toEqual(["0:6", "1:6", "2:6"]);
  const again = start("steps", { group: "stepper", follow: false, isStartNamed: true });
  await again.end;
  expect([again.records, again.notes]).toEqual([[], [expect.stringContaining("resumes at its committed offsets")]]);
});

test.each(["fails", "stalls"])(
  "if the output %s, the records that it has not accepted are not committed",
  async (how) => {
    await stage.create(how, 1);
    await put(how, 0, numbered("", 100), 1_000);
    let slices = 0;
    const broken = () => (how === "fails" ? Promise.reject(new Error("closed")) : new Promise<void>(() => undefined));
    const run = start(how, { group: how }, () => (++slices === 2 ? broken() : Promise.resolve()));
    if (how === "fails") await expect(run.end).rejects.toThrow("closed");
    else await cluster.until("it stalls", () => slices === 2).then(run.stop);
    expect(run.records.length).toBeGreaterThan(0);
    expect(await committed(how)).toEqual([`0:${run.records.length}`]);
    expect(await membersOf(how)).toEqual([]);
    expect(valuesOf([...run.records, ...(await read(how, { group: how }))])).toEqual(numbered("", 100));
  },
);

test("a note names at most 20 partitions of a topic", async () => {
  await stage.create("wide", 46);
  const members = [start("wide", { group: "wide" }), start("wide", { group: "wide" })];
  const assignments = () => members.flatMap(({ notes }) => notes.filter((note) => note.includes("assigned")));
  await cluster.until("both have joined", () => assignments().length === 2);
  expect(assignments().sort()[0]).toMatch(/assigned partition 0, 1, .*, 19 and 3 more$/);
  for (const member of members) await member.stop();
});

test("each record is printed once while members join and leave, even from an added partition", async () => {
  await stage.create("shared", 4);
  for (const partition of [0, 1, 2, 3]) await put("shared", partition, numbered(`${partition}-`, 500), 1_000);
  const slowly = () => cluster.world.clock.sleep(700);
  const first = start("shared", { group: "team" }, slowly);
  await cluster.until("the first prints", () => first.records.length > 0);
  const second = start("shared", { group: "team" }, slowly);
  await cluster.until("the second prints", () => second.records.length > 0);
  expect([...first.notes, ...second.notes].sort()).toEqual([
    "group team has assigned partition 0, 1",
    "group team has assigned partition 2, 3",
  ]);
  await first.stop();
  await cluster.until("the second has all", () => second.notes.length === 2);
  await createPartitions(stage.client, [{ name: "shared", partitions: 5 }]);
  await stage.settle();
  await put("shared", 4, ["added"]);
  const printed = () => valuesOf([...first.records, ...second.records]);
  await cluster.until("all is printed", () => first.records.length + second.records.length >= 2_001);
  await second.stop();
  expect(printed().sort()).toEqual(valuesOf(await read("shared")).sort());
});

test("a member skips no record of a recreated topic, or of a partition added after starting at latest", async () => {
  await stage.create("anew", 1);
  await put("anew", 0, ["old"]);
  let pause = Promise.resolve();
  let resume: () => void = () => undefined;
  const run = start("anew", { group: "renewed", from: "latest" }, () => pause);
  await cluster.sim.sleep(8_000);
  await createPartitions(stage.client, [{ name: "anew", partitions: 2 }]);
  await stage.settle();
  await put("anew", 1, ["added"]);
  await cluster.until("the added partition is printed", () => run.records.length === 1);
  pause = new Promise((resolve) => (resume = resolve));
  await put("anew", 0, ["held"]);
  await cluster.sim.sleep(1_000);
  await deleteTopics(stage.client, ["anew"]);
  await stage.create("anew", 2);
  await put("anew", 0, numbered("", 4));
  resume();
  await cluster.until("the last is printed", () => valuesOf(run.records).includes("3"));
  await run.stop();
  expect(valuesOf(run.records)).toEqual(["added", "held", ...numbered("", 4)]);
});

test("a member that is stopped while it joins leaves immediately", async () => {
  await stage.create("idle", 1);
  const run = start("idle", { group: "hasty" });
  await cluster.sim.sleep(1_000);
  expect(await membersOf("hasty")).toHaveLength(1);
  await run.stop();
  expect(await membersOf("hasty")).toEqual([]);
});

test("records that read_committed would hide are marked as aborted or pending", async () => {
  await stage.create("marks", 1);
  const begin = (value: string) => stage.begin("marks", 0, [stage.record(null, value.padEnd(600_000))]);
  for (const commits of [false, true, false, true]) await (await begin(String(commits)))(commits);
  const end = await begin("open");
  await put("marks", 0, ["plain"]);
  await stage.settle();
  const marks = async (options = {}) => (await read("marks", options)).map((one) => one.transaction ?? "-").join(" ");
  expect(await marks()).toBe("aborted - aborted - pending -");
  expect(await marks({ last: 4 })).toBe("aborted - pending -");
  await expect(marks({ committed: true })).rejects.toThrow("an open transaction hides the last records");
  await end(true);
  await stage.settle();
  expect(await marks({ committed: true })).toBe("- - - -");
  expect(await marks()).toBe("aborted - aborted - - -");
});

test("a read is limited by an end, by partitions and by a key, and a pattern gets advice", async () => {
  await stage.create("bounded", 3);
  const firstMs = cluster.wallMs - 100;
  for (const p of [0, 1, 2])
    await stage.append(
      "bounded",
      p,
      numbered(`${p}-`, 4).map((value, i) => stage.record(`k${i % 2}`, value, { timestamp: firstMs + i })),
    );
  const values = async (options: Partial<ConsumeOptions>) =>
    valuesOf(await read("bounded", options))
      .sort()
      .join(" ");
  expect(await values({ from: 1, until: 3, partition: [0, 2], follow: true })).toBe("0-1 0-2 2-1 2-2");
  expect(await values({ until: 0 })).toBe("");
  for (const until of [4, 5, { sinceMs: firstMs + 4, isLocal: false }])
    expect(await values({ until })).toBe(await values({}));
  expect(await values({ until: { sinceMs: firstMs + 1, isLocal: false }, group: "bounded" })).toBe("0-0 1-0 2-0");
  expect(await committed("bounded")).toEqual(["0:1", "1:1", "2:1"]);
  const byKey = { partition: 1, select: keyFilter("k0", null, expect.fail) };
  expect(await values({ ...byKey, max: 2 })).toBe("1-0 1-2");
  expect(await values({ ...byKey, last: 1 })).toBe("1-2");
  await expect(values({ partition: [0, 3] })).rejects.toThrow("has no partition 3");
  await expect(values({ from: 3, until: 2 })).rejects.toThrow("--from is later than --until");
  await expect(read("boun.*")).rejects.toThrow('"kontiki consume bounded"');
});

test.each([false, true])("records that are deleted during a bounded read need consent: %s", async (skipMissing) => {
  const topic = `shrinking-${skipMissing}`;
  await stage.create(topic, 1);
  for (const value of numbered("", 4)) await put(topic, 0, [value], 600_000);
  const caution = { dryRun: false, ask: () => Promise.resolve(true) };
  const run = start(topic, { follow: false, skipMissing }, async () => {
    await emptyAfterAsking(stage.client, topic, { partitions: null, before: 3 }, caution);
  });
  if (!skipMissing) return expect(run.end).rejects.toThrow("(2 offsets deleted); --skip-missing");
  await run.end;
  expect([valuesOf(run.records), run.notes]).toEqual([["0", "3"], [expect.stringContaining("2 offsets deleted")]]);
});

test("the idle timeout does not count the time of a slow output", async () => {
  const { clock } = cluster.world;
  const [idle, startMs] = [idleTimeout(clock, 100), clock.nowMs()];
  const [endMs] = await Promise.all([idle.expired.then(() => clock.nowMs()), idle.watch(() => clock.sleep(500))([])]);
  expect(Math.round(endMs - startMs)).toBeGreaterThanOrEqual(600);
});

test("a member survives the loss of its coordinator, and commits at the new coordinator", async () => {
  await createTopic(stage.client, "lasting", { partitions: 3, replicas: 3, configs: [] });
  await stage.settle();
  const run = start("lasting", { group: "steady" });
  await put("lasting", 0, ["before"]);
  await cluster.until("it prints", () => run.records.length === 1);
  const coordinator = cluster.leaderOf("__consumer_offsets", 0) ?? 0;
  cluster.down(coordinator);
  await cluster.sim.sleep(15_000);
  await put("lasting", 0, ["after"]);
  await cluster.until("it prints on", () => run.records.length === 2);
  await run.stop();
  expect(valuesOf(run.records)).toEqual(["before", "after"]);
  const other = coordinator === 1 ? 2 : 1;
  const offsets = await cluster.withClient(other, (client) =>
    withCoordinator(client, "steady", (at) => fetchOffsets(at, "steady")),
  );
  expect(offsets.map(placeOf)).toContain("0:2");
});
