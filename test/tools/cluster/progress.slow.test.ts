/** Stalled partitions, catch-ups and skewed leadership in `status`, `explain` and the console, in simulated time. */
import { expect, onTestFinished, test } from "vitest";
import { createTopics } from "../../../src/client/admin/topics.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { writeRecord } from "../../../src/client/producer/write-record.js";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { leaderSkew, leaderSkewNote } from "../../../src/tools/cluster/leader-skew.js";
import type { CatchUp } from "../../../src/tools/cluster/replication-status.js";
import { status } from "../../../src/tools/cluster/status.js";
import { explainPartition } from "../../../src/tools/explain/explain.js";
import { ViewCache } from "../../../src/tools/console-views/activity/view-cache.js";
import { overview } from "../../../src/tools/console-views/overview.js";
import { balanceBrokers } from "../../../src/tools/reassign/balance.js";
import { electLeaders } from "../../../src/tools/reassign/elect-leaders.js";
import { LiveCluster } from "../../node/live-cluster.js";

async function start(nodes: number, partitions: number, settings = {}) {
  const live = new LiveCluster(nodes, { "auto.leader.rebalance.enable": "false", ...settings });
  live.sim.onHalt = () => undefined;
  onTestFinished(() => live.end());
  await live.start();
  const run = <T>(work: (client: KafkaClient) => Promise<T>) => live.withClient(1, work);
  await run((client) => createTopics(client, [{ name: "t", partitions, replicas: nodes }]));
  await live.sim.sleep(1_000);
  const memory = new ViewCache();
  const indexes = Array.from({ length: partitions }, (_, i) => i);
  return {
    live,
    run,
    inSync: (count: number) =>
      live.until(`ISRs of ${count}`, () =>
        indexes.every((i) => live.image.topic("t")?.partition(i)?.isr.length === count),
      ),
    write: (bytes: number) =>
      run((client) => writeRecord(client, "t", { partition: 0, key: null, value: Buffer.alloc(bytes) })),
    status: async () => {
      const result = await run((client) => status(client));
      return { ...result, data: result.data as { catchUps: readonly CatchUp[] } };
    },
    console: () => run((client) => overview(client, memory)),
    explain: (partition = 0) => run((client) => explainPartition(client, { topic: "t", partition })),
  };
}

/**
 * One partition, with one follower behind a slow link. That follower is neither the controller nor the client's broker.
 */
async function withFollower() {
  const on = await start(4, 4);
  const leader = on.live.leaderOf("t", 0) ?? -1;
  const [follower = -1, controller = -1] = [2, 3, 4].filter((id) => id !== leader);
  // A controller on the leader's node would fence the follower as soon as their link fails.
  const elected = (await on.run(async (client) => (await client.reportedState())?.controllerId)) ?? -1;
  const quorum = on.live.cluster.node(elected).current?.controller?.quorum;
  if (elected !== controller) expect(await quorum?.transferLeadership(nodeId(controller))).toBe(true);
  await on.live.sim.sleep(1_000);
  const link = on.live.sim.network.link(`n${leader}`, `n${follower}`);
  const fallBehind = async (records: number, bytes: number, bytesPerSecond: number) => {
    on.live.down(follower);
    await on.inSync(3);
    for (let i = 0; i < records; i++) await on.write(bytes);
    link.bytesPerSecond = bytesPerSecond;
    on.live.cluster.node(follower).start();
  };
  return { ...on, leader, follower, link, fallBehind };
}

test("idle partitions and slow commits are healthy", async () => {
  const on = await start(3, 3);
  await on.live.sim.sleep(40_000);
  for (const node of on.live.cluster.nodes) node.machine.disk.syncDelayMs = 400;
  for (let i = 0; i < 40; i++) {
    const [result] = await Promise.all([on.status(), on.write(10)]);
    expect(result).toMatchObject({ exitCode: 0, data: { stalled: [], catchUps: [], leaderSkew: null } });
  }
});

test("the only replica is stalled while its disk hangs, and healthy afterwards", async () => {
  const on = await start(1, 2, { "log.dirs": "/disk1", "metadata.log.dir": "/data" });
  await on.write(10);
  expect((await on.console()).verdict.healthy).toBe(true);
  const { disk } = on.live.cluster.node(1).machine;
  disk.stallVolume("/disk1");
  await expect(on.write(10)).rejects.toThrow();
  const beganMs = on.live.sim.nowMs;
  const result = await on.status();
  expect(on.live.sim.nowMs - beganMs).toBeLessThan(2_000);
  expect(result).toMatchObject({ exitCode: 2, data: { stalled: [{ partition: 0, records: 1, waitsFor: [1] }] } });
  expect(result.text).toContain("1 of 2 partitions is stalled");
  expect(result.text).not.toMatch(/under-replicated|can be/);
  expect((await on.console()).troubles).toMatchObject([
    { health: "impaired", reason: "stalled: writes wait for the disk of broker 1", count: 1 },
  ]);
  expect(await on.explain()).toMatchObject({ cause: "partition-stalled", severity: "error" });
  disk.stallVolume("/disk1", false);
  await on.write(10);
  expect((await on.status()).exitCode).toBe(0);
  expect((await on.console()).verdict.healthy).toBe(true);
});

test("a follower that cannot fetch first stalls the partition, then makes no progress outside the ISR", async () => {
  const on = await withFollower();
  const { live, follower, leader } = on;
  live.cluster.node(leader).machine.links([`n${follower}`], { state: "black-hole" });
  await expect(on.write(10)).rejects.toThrow();
  expect(await on.status()).toMatchObject({ exitCode: 2, data: { stalled: [{ partition: 0, waitsFor: [follower] }] } });
  await live.sim.sleep(20_000);
  expect((await on.status()).data).toMatchObject({ stalled: [], catchUps: [{ follower, state: "no-progress" }] });
  expect((await on.console()).troubles).toMatchObject([
    { reason: `broker ${follower} is behind and making no progress` },
  ]);
  expect((await on.explain()).evidence.join()).toContain("has made no progress for");
});

test("a catch-up is reported with its rate and remaining time", async () => {
  const on = await withFollower();
  await on.fallBehind(60, 100_000, 100_000);
  await on.live.sim.sleep(35_000);
  expect((await on.console()).verdict.notes.join()).toMatch(/copying .*\/s, about .* remaining/);
  expect((await on.explain()).evidence.join()).toMatch(/copying .*\/s, about .* remaining/);
  const [catchUp] = (await on.status()).data.catchUps;
  const reportedMs = on.live.sim.nowMs;
  await on.inSync(4);
  expect(Math.abs((catchUp?.bytesPerSecond ?? 0) - 100_000)).toBeLessThan(25_000);
  expect(Math.abs((catchUp?.remainingMs ?? 0) - (on.live.sim.nowMs - reportedMs))).toBeLessThan(8_000);
  await on.live.sim.sleep(2_000);
  expect(await on.status()).toMatchObject({ exitCode: 0, data: { catchUps: [] } });
});

test("a batch that takes over a minute to arrive is not reported as lack of progress", async () => {
  const on = await withFollower();
  await on.fallBehind(1, 900_000, 12_000);
  await on.live.sim.sleep(50_000);
  const { text, data } = await on.status();
  expect(data.catchUps).toMatchObject([{ state: "receiving" }]);
  expect(data.catchUps[0]?.idleMs).toBeGreaterThan(30_000);
  expect(text).not.toContain("no progress");
});

test("skewed leadership is reported once an election can fix it, and the advised command fixes it", async () => {
  const on = await start(3, 12);
  const { live, run } = on;
  const displaced = [0, 1, 2].find((i) => live.leaderOf("t", i) === 3) ?? -1;
  live.down(3);
  await on.inSync(2);
  expect((await on.status()).text).not.toContain("skewed");
  const early = await run(electLeaders);
  expect(early).toMatchObject({ exitCode: 1, data: { moved: [], failed: { length: 4 } } });
  expect(early.text).toContain("broker 3 is not in sync");
  live.cluster.node(3).start();
  await on.inSync(3);
  await live.sim.sleep(2_000);
  const advice = /leadership is skewed: .* instead of 4\. "kontiki brokers elect-leaders"/;
  expect((await on.status()).text).toMatch(advice);
  expect((await on.console()).verdict.notes.join()).toMatch(advice);
  expect((await run(balanceBrokers)).text).toMatch(advice);
  expect((await on.explain(displaced)).remedies).toMatchObject([{ command: "kontiki brokers elect-leaders" }]);
  await expect(run((client) => electLeaders(client, { topic: ["u"] }))).rejects.toThrow("topic u does not exist");
  expect((await run((client) => electLeaders(client, { dryRun: true }))).text).toContain("4 partitions would move");
  expect(live.leaderOf("t", displaced)).not.toBe(3);
  expect(await run(electLeaders)).toMatchObject({ exitCode: 0, data: { moved: { length: 4 }, failed: [] } });
  expect(live.leaderOf("t", displaced)).toBe(3);
  expect((await on.status()).text).not.toContain("skewed");
  expect((await run(electLeaders)).text).toContain("nothing to do");
});

test("no election is advised in favor of a broker that is still catching up in another partition", () => {
  const displaced = { leaderId: 1, replicaNodes: [2, 1], isrNodes: [1, 2] };
  const skew = (isrNodes: number[]) =>
    leaderSkew([{ partitions: [displaced, displaced, { ...displaced, isrNodes }] }], new Set([1, 2]));
  expect([skew([1]), skew([1, 2])]).toEqual([null, { broker: 1, leaders: 3, balanced: 0 }]);
});

test("if an election would take all leaders from a broker, the note also offers a balance", () => {
  const noteOf = (balanced: number) => leaderSkewNote({ broker: 4, leaders: 21, balanced }, { offer: String });
  expect(noteOf(0)).toContain("To keep leaders on broker 4, run kontiki brokers balance");
  expect(noteOf(1)).not.toContain("brokers balance");
});
