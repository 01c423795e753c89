/** Tail replication between brokers in simulated time, and when it falls back to Fetch. */
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { nodeId, offset, type Uuid } from "../../../src/platform/base/branded-id-types.js";
import { TAIL_LEVEL, TAIL_WINDOW_LEVEL } from "../../../src/controller/metadata/records.js";
import type { TailReport } from "../../../src/protocol/wire/internal/tail-replication-frames.js";
import { initCodecs } from "../../../src/protocol/records/compression-codecs.js";
import { HandCluster } from "./brokers.js";

let cluster: HandCluster;
let reports: TailReport[];
afterEach(() => {
  vi.restoreAllMocks();
  return cluster.end();
});

let level: number;
function atEachLevel(name: string, tests: () => void): void {
  describe.each([TAIL_LEVEL, TAIL_WINDOW_LEVEL])(`at level %i, ${name}`, (one) => {
    beforeEach(() => void (level = one));
    tests();
  });
}

const attached = () => reports.flatMap((report) => report.attached);
const sleep = (ms: number) => cluster.broker(1).world.clock.sleep(ms);

/** Broker 1 leads. @param levels the level that each broker's build supports */
async function stage({ partitions = 1, levels = [level, level], settings = {} } = {}): Promise<Uuid> {
  await initCodecs();
  cluster = new HandCluster();
  reports = [];
  cluster.onReport = (_, report) => (reports.push(report), report);
  for (const [i, supported] of levels.entries()) {
    cluster.featureLevel = supported;
    await cluster.start(i + 1);
  }
  const id = cluster.topic("t", { replicas: levels.map((_, i) => i + 1), partitions, settings });
  const led = () => [...cluster.broker(1).manager.held].filter(({ role }) => role.name === "leader");
  await cluster.until(() => led().length === partitions, "1 leads");
  if ((levels[0] ?? 0) >= TAIL_LEVEL)
    await cluster.until(() => attached().length >= partitions * (levels.length - 1), "all are attached");
  return id;
}

/** Writes a few records. @returns whether a Fetch has carried any of them */
async function usesFetch(id: Uuid, leader = 1): Promise<boolean> {
  const fetch = vi.spyOn(cluster.broker(leader).fetches, "fetch");
  for (let i = 0; i < 5; i++) expect((await cluster.produce(leader, id, ["v"])).error).toBe("NONE");
  const listed = fetch.mock.calls.some(([{ topics }]) => topics.length > 0);
  fetch.mockRestore();
  return listed;
}

/** Blocks the syncs of one broker's files until the returned function is called. */
function holdSyncs(broker: number, ofPath = /\.log$/): () => void {
  let release = () => undefined as void;
  const held = new Promise<void>((resolve) => (release = resolve));
  cluster.onSync = (on, path) => (on === broker && ofPath.test(path) ? held : null);
  return release;
}

atEachLevel("followers that are in sync", () => {
  test.each([{}, { "kontiki.acks.durable": "false" }])("replicate without Fetch: %o", async (settings) => {
    const id = await stage({ levels: [level, level, level], settings });
    expect(await usesFetch(id)).toBe(false);
    await cluster.until(() => [2, 3].every((on) => cluster.state(on).highWatermark === 5), "both know all");
  });

  test("keep using Fetch with a leader of an older build", async () => {
    const id = await stage({ levels: [TAIL_LEVEL - 1, TAIL_LEVEL] });
    expect(await usesFetch(id)).toBe(true);
    expect(reports).toEqual([]);
  });

  test("report only synced offsets, and a sync that hangs delays no other partition", async () => {
    const id = await stage({ partitions: 2 });
    const release = holdSyncs(2, /t-0\/.*\.log$/);
    expect((await cluster.produce(1, id, ["held"], { timeoutMs: 2_000 })).error).toBe("REQUEST_TIMED_OUT");
    expect((await cluster.produce(1, id, ["v"], { partition: 1, timeoutMs: 100 })).error).toBe("NONE");
    release();
    expect((await cluster.produce(1, id, ["after"])).error).toBe("NONE");
  });

  test("get large records in several deliveries, and no partition is starved", async () => {
    const id = await stage({ partitions: 6 });
    const sent = Array.from({ length: 24 }, (_, i) =>
      cluster.produce(1, id, ["v".repeat(400_000)], { partition: i % 6 }),
    );
    expect((await Promise.all(sent)).map(({ error }) => error)).toEqual(Array(24).fill("NONE"));
    expect(attached()).toHaveLength(6);
  });

  test("still get records pushed, without Fetch, after a long idle period", async () => {
    const id = await stage();
    await sleep(40_000);
    expect(await usesFetch(id)).toBe(false);
    expect(attached()).toHaveLength(1);
  });
});

atEachLevel("a slot ends", () => {
  test("when the leader epoch ends, and the partition's next push subscription gets another slot number", async () => {
    const id = await stage();
    await cluster.produce(1, id, ["v"]);
    cluster.elect(id, 1);
    await sleep(500);
    await cluster.produce(1, id, ["v"]);
    await cluster.until(() => attached().length === 2, "it is attached again");
    expect(attached()).toMatchObject([
      { slot: 0, leaderEpoch: 0 },
      { slot: 1, leaderEpoch: 1 },
    ]);
    expect(await usesFetch(id)).toBe(false);
  });

  test("on the leader too, if the follower has not learned of the next epoch", async () => {
    const id = await stage();
    cluster.broker(2).coordination.hears = false;
    cluster.elect(id, 1);
    expect((await cluster.produce(1, id, ["v"], { timeoutMs: 2_000 })).error).toBe("REQUEST_TIMED_OUT");
    expect(cluster.state(2).end).toBe(0);
  });

  test("when records are deleted, so that the follower deletes them too", async () => {
    const id = await stage();
    await cluster.produce(1, id, ["a", "b", "c"]);
    const deleting = { before: 2n, timeoutMs: 400 };
    const outcome = await cluster.broker(1).manager.deleteRecords({ topicId: id, partition: 0 }, deleting);
    expect(outcome).toEqual({ error: "NONE", lowWatermark: 2n });
    expect(cluster.state(2).start).toBe(2);
  });

  test("when the follower's own log start moves, so that the leader knows which offsets it has", async () => {
    const id = await stage();
    await cluster.produce(1, id, ["a", "b", "c"]);
    await cluster.broker(2).manager.replica(id, 0)?.log.raiseStart(offset(2));
    const { role } = cluster.broker(1).manager.replica(id, 0) ?? {};
    await cluster.until(() => role?.name === "leader" && role.view.followers.get(nodeId(2))?.logStart === 2, "1 knows");
  });

  test("when the follower leaves the ISR, and it joins again by Fetch", async () => {
    const id = await stage();
    cluster.settings.set("replica.lag.time.max.ms", 1_000);
    const release = holdSyncs(2);
    const sent = cluster.produce(1, id, ["v"], { acks: 1 });
    await cluster.until(() => cluster.partition(id).isr.length === 1, "2 has left");
    await sent;
    release();
    await cluster.until(() => cluster.partition(id).isr.length === 2, "2 is back");
    expect(reports.flatMap(({ synced }) => synced)).toEqual([]);
  });

  test("with its connection, and replication continues", async () => {
    const id = await stage();
    const sent = cluster.produce(1, id, ["v"]);
    for (const connection of cluster.broker(1).connections) connection.destroy();
    expect((await sent).error).toBe("NONE");
    await cluster.until(() => attached().length === 2, "it is attached again");
    expect(await usesFetch(id)).toBe(false);
  });
});

atEachLevel("a leader commits nothing by", () => {
  type Attached = TailReport["attached"][number];

  test.each<[string, Partial<Attached>]>([
    ["a broker epoch that the connection has not proven", { replicaEpoch: 1n }],
    ["another broker's id", { replicaId: 1 }],
    ["another leader epoch", { leaderEpoch: 7 }],
    ["an end offset beyond the leader's", { end: 3 }],
    ["an invalid end offset", { end: 1.5 }],
    ["a log that diverges", { lastEpoch: 7 }],
    ["valid fields (the control case, which commits)", {}],
  ])("a follower's push subscription advances the high watermark only if it is valid: %s", async (_, wrong) => {
    const id = await stage();
    const release = holdSyncs(2);
    await cluster.produce(1, id, ["a", "b"], { acks: 1 });
    await cluster.until(() => cluster.state(1).durableEnd === 2, "the leader has synced");
    const right = attached()[0] as Attached;
    const feed = cluster.broker(1).manager.feedTail({
      isCongested: () => false,
      onDelivered: () => undefined,
      send: () => undefined,
      proves: (from, brokerEpoch) => from === right.replicaId && brokerEpoch === right.replicaEpoch,
    });
    feed.onReport({
      attached: [{ ...right, end: 2, lastEpoch: 0, ...wrong }],
      detached: [],
      synced: [],
      windowBytes: 0,
    });
    expect(cluster.state(1).highWatermark).toBe(Object.keys(wrong).length === 0 ? 2 : 0);
    feed.close();
    release();
  });

  test("a leader does not trust a follower that reports more synced records than were pushed to it", async () => {
    const id = await stage({ levels: [level, level] });
    const beyond = level === TAIL_LEVEL ? 1 : 2; // with a window, the second record is sent too
    const marks: number[] = [];
    cluster
      .broker(1)
      .manager.watch(id, 0, () => marks.push(cluster.state(1).highWatermark - cluster.state(2).durableEnd));
    cluster.onReport = (_, report) => ({
      ...report,
      synced: report.synced.map((one) => ({ ...one, end: one.end + beyond })),
    });
    const release = holdSyncs(2);
    const first = cluster.produce(1, id, ["a"]);
    await cluster.until(() => cluster.state(2).end === 1, "2 has the first");
    const second = cluster.produce(1, id, ["b"]);
    await cluster.until(() => cluster.state(1).durableEnd === 2, "1 has both");
    release();
    expect((await Promise.all([first, second])).map(({ error }) => error)).toEqual(["NONE", "NONE"]);
    expect(Math.max(...marks)).toBe(0);
  });
});
