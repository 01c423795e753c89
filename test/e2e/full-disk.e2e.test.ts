/** Real nodes on real file systems that fill up or fail. The first test always runs; the others with KONTIKI_DISKS=all. They print how soon writes return. */
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { listTopics } from "../../src/tools/cluster/topics.js";
import { COORDINATORS, until } from "./cluster.js";
import { type Layout, MIB, SmallCluster, whyNoSmallDisks } from "./small-disks.js";

const KEEP = { "kontiki.retention.under.pressure": "keep" };
const DELETE = { "kontiki.retention.under.pressure": "delete" };
const ALL = [1, 2, 3];
/** The documented limit is one second. The margin allows for a machine that runs other tests. */
const RETURN_MS = 5_000;

let running: SmallCluster | null = null;
beforeEach(async ({ skip }) => {
  const why = await whyNoSmallDisks();
  if (why !== null) skip(why);
});
afterEach(async () => {
  await running?.close();
  running = null;
});

const start = async (layout: Layout) => (running = await SmallCluster.start(layout));

function expectSoon(what: string, { ms }: { readonly ms: number }): void {
  console.log(`${what}: ${ms} ms`);
  expect(ms, what).toBeLessThan(RETURN_MS);
}

const logStart = async (cluster: SmallCluster, topic: string) =>
  Number((await cluster.admin((admin) => admin.fetchTopicOffsets(topic)))[0]?.low);

async function fillAllAtOnce(layout: Layout): Promise<void> {
  const cluster = await start(layout);
  const all = ALL.slice(0, layout.nodes);
  const kept = await cluster.topic("kept", all);
  const refusal = await kept.fill();
  expect(refusal.error).toBe("KAFKA_STORAGE_ERROR");
  expect(refusal.message).toMatch(/reserve|disk space/);

  const { text, exitCode } = await cluster.status();
  expect(exitCode).toBe(2);
  expect(text).toMatch(/at its reserve .* kept [\d.]+ MiB/);
  expect(text).toContain("1 of 1 partition cannot be written until disk space is freed");
  expect(text).toContain("kontiki topics alter kept");
  const sizes = await cluster.ask((client) => listTopics(client, { internal: false, size: true }));
  expect(sizes.text).toMatch(/^kept .* MiB .* MiB$/m);
  await kept.expectKept();

  const logs = await cluster.topic("logs", all, DELETE);
  await cluster.admin((admin) => admin.deleteTopics({ topics: ["kept"] }));
  expectSoon(`${all.length} full, a topic deleted`, await logs.insist());

  const { refusals } = await logs.insist(cluster.disk(1).bytes * 1.25);
  console.log(`more than a disk written with deletion under pressure: refused ${refusals} times`);
  await cluster.healthy();
  for (const id of all) expect(cluster.events(id, "disk-has-room").length).toBeGreaterThan(0);
  expect(all.flatMap((id) => cluster.events(id, "deleted-under-pressure"))[0]).toContain('"log":"logs-0"');
  const from = await logStart(cluster, "logs");
  expect(from).toBeGreaterThan(0);
  expect(from).toBeLessThan(logs.acknowledged.size * 0.8);
  await logs.expectKept(from);
  cluster.expectAllRunning();
}

test("a full disk blocks only writes, and a topic that allows deletion under pressure cannot fill it", () =>
  fillAllAtOnce({ nodes: 1, bytes: 32 * MIB }));

describe.runIf(process.env["KONTIKI_DISKS"] === "all")("with KONTIKI_DISKS=all", { timeout: 600_000 }, () => {
  test("three nodes recover after their disks fill up at the same time", () => fillAllAtOnce({ nodes: 3 }));

  test("a cluster on ZooKeeper recovers from full disks", () => fillAllAtOnce({ nodes: 3, coordination: "zookeeper" }));

  test("a node on XFS recovers from a full disk", async ({ skip }) => {
    const why = await whyNoSmallDisks("xfs");
    if (why !== null) skip(why);
    await fillAllAtOnce({ nodes: 1, fileSystem: "xfs" });
  });

  test.each(["a producer", "another writer"])(
    "the disks of a leader, a follower and the active controller are filled in turn by %s",
    async (by) => {
      const cluster = await start({ nodes: 3 });
      for (const role of ["leader", "follower", "controller"]) {
        const controller = await cluster.controller();
        const [leader = 0, follower = 0] = ALL.filter((id) => id !== controller);
        const full = role === "leader" ? leader : role === "follower" ? follower : controller;
        const writer = await cluster.topic(role, [leader, follower, controller], {
          ...KEEP,
          "file.delete.delay.ms": "0",
        });
        await writer.insist(MIB);
        const giveBack = by === "a producer" ? cluster.leaveFree(full, 12 * MIB) : await cluster.disk(full).fill();
        expectSoon(`${role} filled by ${by}, longest pause of the producer`, await writer.insist(16 * MIB));
        const others = ALL.filter((id) => id !== full);
        await until(10_000, "it is out", async () => (await cluster.partition(role)).isr.join() === others.join());
        const { text } = await cluster.status();
        expect(text).toContain(`broker ${full} is out of disk space`);
        await (await cluster.topic(`${role}-meanwhile`, others)).insist();
        await writer.expectKept();

        giveBack();
        await cluster.healthy();
        await writer.insist(MIB);
        await writer.expectKept();
        await cluster.admin((admin) => admin.deleteTopics({ topics: [role] }));
        await until(70_000, "the topic's room is free", () => ALL.every((id) => cluster.freeBytes(id) > 40 * MIB));
        cluster.expectAllRunning();
      }
    },
  );

  test("if another writer fills all disks, no data is deleted, and reads and elections continue", async () => {
    const cluster = await start({ nodes: 3 });
    const controller = await cluster.controller();
    const logs = await cluster.topic("logs", [controller, ...ALL.filter((id) => id !== controller)], DELETE);
    await logs.insist(10 * MIB);
    await logs.expectKept();
    const giveBacks = await Promise.all(ALL.map((id) => cluster.disk(id).fill()));
    expect((await logs.fill()).error).toBe("KAFKA_STORAGE_ERROR");
    const { text } = await cluster.status();
    expect(text).toContain("are used by files other than partition logs: delete files that do not belong to Kontiki");

    const { leader } = await cluster.partition("logs");
    await cluster.processes.kill(leader);
    await until(30_000, "another leads", async () => ![leader, -1].includes((await cluster.partition("logs")).leader));
    expect(await logStart(cluster, "logs")).toBe(0);
    cluster.processes.launch(leader);
    await cluster.processes.ready();

    for (const giveBack of giveBacks) giveBack();
    expectSoon("all three filled by another writer, its files removed", await logs.insist());
    await cluster.healthy();
    await logs.expectKept();
    cluster.expectAllRunning();
  });

  test("a single node resumes writes after DeleteRecords, shorter retention, and a start on a full disk", async () => {
    const cluster = await start({ nodes: 1 });
    const kept = await cluster.topic("kept", [1], { ...KEEP, "segment.bytes": String(4 * MIB) });
    const alter = async (setting: string) =>
      expect(await cluster.processes.command("topics", "alter", "kept", "--config", setting, "--yes")).toMatchObject({
        code: 0,
      });
    await kept.fill();
    const partitions = [{ partition: 0, offset: "300" }];
    await cluster.admin(async (admin) => {
      await admin.fetchTopicOffsets("kept"); // kafkajs does not look up the leader by itself
      await admin.deleteTopicRecords({ topic: "kept", partitions });
    });
    expectSoon("DeleteRecords", await kept.insist());

    await kept.fill();
    await cluster.processes.stop(1);
    await cluster.disk(1).fill();
    cluster.processes.launch(1);
    await cluster.processes.ready();
    expect((await kept.write(() => false)).error).toBe("KAFKA_STORAGE_ERROR");
    await alter(`retention.bytes=${16 * MIB}`);
    expectSoon("less retention", await kept.insist());
    await kept.expectKept(await logStart(cluster, "kept"));
    cluster.expectAllRunning();
  });

  test.each(COORDINATORS)("with %s, one of a node's two disks fails and is replaced", async (coordination) => {
    const cluster = await start({ nodes: 3, disksEach: 2, coordination });
    const writers = [];
    for (const name of ["a", "b", "c", "d"]) writers.push(await cluster.topic(name, ALL, KEEP));
    for (const writer of writers) await writer.insist(2 * MIB);
    const disk = cluster.disk(1, 1); // The second disk, because the first holds the metadata log.
    await disk.losePower();
    for (const writer of writers) expectSoon(`disk failed, topic ${writer.topic}`, await writer.insist(MIB));
    const leaders = await Promise.all(writers.map(async ({ topic }) => (await cluster.partition(topic)).leader));
    expect(leaders.filter((id) => id === 1)).toHaveLength(2);
    const { text } = await cluster.status();
    expect(text).toContain("its disk has failed on broker 1");
    expect(text).toContain(`"kontiki disks replace 1 ${disk.path}"`);

    await disk.wipe();
    expect(await cluster.processes.command("disks", "replace", "1", disk.path)).toMatchObject({ code: 0 });
    await cluster.healthy();
    cluster.expectAllRunning();
    for (const id of [2, 3]) {
      await cluster.processes.stop(id);
      cluster.processes.launch(id);
      await cluster.processes.ready();
      await cluster.healthy();
    }
    for (const { topic } of writers) expect((await cluster.partition(topic)).leader).toBe(1);
    for (const writer of writers) await writer.expectKept();
  });
});
