/** `brokers balance` and `brokers drain` in a simulated cluster whose brokers have two disks each. */
import { expect, onTestFinished, test } from "vitest";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { alterPartitionReassignments } from "../../../src/client/admin/reassignments.js";
import { deleteTopics } from "../../../src/client/admin/topics.js";
import { configValues } from "../../../src/client/admin/configs.js";
import { withClusterClient } from "../../../src/client/cluster/cluster-client.js";
import { clusterState } from "../../../src/tools/reassign/cluster-state.js";
import { reassign, type ReassignOptions } from "../../../src/tools/reassign/reassign.js";
import { balanceBrokers } from "../../../src/tools/reassign/balance.js";
import { drainBrokers, drainMoves } from "../../../src/tools/reassign/drain.js";
import { moveTopic } from "../../../src/tools/reassign/move-topic.js";
import { writeRecord } from "../../../src/client/producer/write-record.js";
import { DiskCluster } from "../../broker/replication/disks/stage.js";

/** Six partitions. All records are in the two partitions that broker 1 leads. */
async function skewed(replicas: number) {
  const stage = await DiskCluster.make(3, { "auto.leader.rebalance.enable": "false" });
  onTestFinished(() => stage.end());
  const run = <T>(work: (client: KafkaClient) => Promise<T>) => stage.withClient(1, work);
  await stage.create("t", 6, replicas);
  const busy = stage.partitions().flatMap(({ leader, index }) => (leader === 1 ? index : []));
  for (const partition of [...busy, ...busy])
    await run((client) => writeRecord(client, "t", { partition, key: null, value: Buffer.alloc(600_000) }));
  return { stage, run, busy, leaders: () => new Set(busy.map((i) => stage.leaderOf("t", i))) };
}

test("a large replica moves to the log directory that stays within the limit, and only once", async () => {
  const { stage, run, busy, leaders } = await skewed(1);
  // The broker itself would choose /a, which has more free bytes but is 90 % full.
  for (const id of [1, 2, 3]) Object.assign(stage.volume(id, "/a"), { capacityBytes: 2e10, usedBytes: 18e9 });
  const { text, data } = await run(balanceBrokers);
  expect(text).toMatch(/^ *1 .* 2\.\d+ MiB -> 1\.\d+ MiB/m);
  expect(data).toMatchObject({ usage: { length: 3 } });
  expect(leaders().size).toBe(2);
  expect([2, 3].flatMap((id) => stage.held(id, "/b")).filter((i) => busy.includes(i))).toHaveLength(1);
  expect((await run((client) => drainBrokers(client, [1], { dryRun: true }))).text).toContain(
    "would move off broker 1",
  );
  const again = await run(balanceBrokers);
  expect(again.data).toMatchObject({ moves: [] });
  expect(again.text).not.toContain("cordoned");
});

test("busy partitions get different leaders without a copy, but not while a broker is down", async () => {
  const { stage, run, leaders } = await skewed(3);
  stage.cluster.node(3).stop();
  await stage.until("broker 3 has stopped", () => !stage.cluster.node(3).isUp);
  const early = await run(balanceBrokers);
  expect(early.data).toMatchObject({ moves: [] });
  expect(early.text).toContain("skipped broker 3");
  stage.cluster.node(3).start();
  await stage.inSync();
  await stage.until("broker 3 is ready", () => stage.isReady(3));
  const { data, text } = await run(balanceBrokers);
  expect(data).toMatchObject({ replicas: 0 });
  expect(text).toMatch(/^\d preferred leaders? changed: /m);
  expect(leaders().size).toBe(2);
  expect((await run(balanceBrokers)).data).toMatchObject({ moves: [] });
});

test("a run during another reassignment succeeds, and moves only other partitions", async () => {
  const { stage, run, busy } = await skewed(1);
  await run((client) => moveTopic(client, "t", { to: [2], replicas: null, throttle: 1_000, wait: false }));
  const { exitCode, text } = await run(balanceBrokers);
  expect(exitCode).toBeUndefined();
  expect(text).toMatch(/still in progress/);
  expect(busy.map((i) => stage.partitions()[i]?.adding)).toContainEqual([2]);
});

/** Plans to move the two large partitions from broker 1 to broker 3. */
async function planned() {
  const { stage, run, busy } = await skewed(1);
  const seen = await run((client) => withClusterClient(client, clusterState));
  const moves = drainMoves({ ...seen, brokers: seen.brokers.filter(({ id }) => id !== 2) }, new Set([1]));
  const execute = (options: ReassignOptions = {}) =>
    run((client) => withClusterClient(client, (cluster) => reassign(cluster, moves, options)));
  const fill = (id: number, fraction: number) => {
    for (const path of ["/a", "/b"])
      Object.assign(stage.volume(id, path), { capacityBytes: 1e11, usedBytes: 1e11 * fraction });
  };
  return {
    stage,
    run,
    busy,
    moves,
    execute,
    fill,
    holders: () => busy.map((i) => stage.partitions()[i]?.replicas.join()),
  };
}

test("neither the command nor the controller lets an older plan refill a drained broker", async () => {
  const { run, moves, execute, holders } = await planned();
  await run((client) => drainBrokers(client, [3]));
  await expect(execute()).rejects.toThrow("has changed since the plan");
  const { partitions } = await run((client) => alterPartitionReassignments(client, moves, true));
  expect(partitions.map(({ error }) => error)).toEqual(moves.map(() => "INVALID_REPLICA_ASSIGNMENT"));
  expect(holders()).toEqual(["1", "1"]);
});

test("an older plan skips a partition that has gained a replica, and moves the others", async () => {
  const { run, busy, execute, holders } = await planned();
  await run((client) => moveTopic(client, "t", { to: [1, 2], replicas: 2, partitions: busy.slice(0, 1) }));
  await expect(execute()).rejects.toThrow(`skipped t-${busy[0]},`);
  expect(holders()).toEqual(["1,2", "3"]);
});

test("an older plan skips a recreated topic", async () => {
  const { stage, run, execute, holders } = await planned();
  await run((client) => deleteTopics(client, ["t"]));
  await stage.create("t", 6, 1);
  await run((client) => moveTopic(client, "t", { to: [1], replicas: 1 }));
  await expect(execute()).rejects.toThrow("has changed since the plan");
  expect(holders()).toEqual(["1", "1"]);
});

test("moves wait for space on a disk that has filled up since the plan, and fail if it stays full", async () => {
  const { execute, fill, holders } = await planned();
  fill(3, 0.9);
  await expect(execute({ wait: false })).rejects.toThrow("without --no-wait");
  await expect(execute()).rejects.toThrow("no longer fits");
  expect(holders()).toEqual(["1", "1"]);
  await execute({ note: () => fill(3, 0.5) });
  expect(holders()).toEqual(["3", "3"]);
});

test("a drain onto nearly full disks names the option with which it completes", async () => {
  const { run, fill, holders } = await planned();
  for (const id of [2, 3]) fill(id, 0.9);
  await expect(run((client) => drainBrokers(client, [1]))).rejects.toThrow("--max-disk-usage");
  await run((client) => drainBrokers(client, [1], { maxDiskUsage: 95 }));
  expect(holders().sort()).toEqual(["2", "3"]);
});

test("a drain that needs a stopped broker advises starting it, and then succeeds", async () => {
  const { stage, run } = await skewed(2);
  const drain = () => run((client) => drainBrokers(client, [2]));
  stage.cluster.node(3).stop();
  await stage.until("broker 3 has stopped", () => !stage.cluster.node(3).isUp);
  await expect(drain()).rejects.toThrow("broker 3 is down or does not respond: start it");
  stage.cluster.node(3).start();
  await stage.inSync();
  await stage.until("broker 3 is ready", () => stage.isReady(3));
  expect((await drain()).text).toContain("broker 2 is drained");
});

test.each([false, true])("a balance removes the throttle of abandoned moves (cancelled: %s)", async (cancel) => {
  const { stage, run, execute } = await planned();
  const name = "leader.replication.throttled.replicas";
  const throttled = async () =>
    (await run((client) => configValues(client, "topic", ["t"], [name]))).get("t")?.get(name) ?? "";
  await execute({ throttle: 100_000, wait: false });
  expect((await run((client) => balanceBrokers(client, { dryRun: true }))).text).toContain(
    "topics move TOPIC --cancel",
  );
  expect(await throttled()).not.toBe("");
  if (cancel) await run((client) => moveTopic(client, "t", { to: null, replicas: null }));
  await stage.until("the moves have ended", () => stage.partitions().every(({ replicas }) => replicas.length === 1));
  const notes: string[] = [];
  await run((client) => balanceBrokers(client, { throttle: 1e7, warn: (text) => void notes.push(text) }));
  expect(notes[0]).toContain("after Ctrl-C, started moves continue");
  expect(await throttled()).toBe("");
});
