/** Commands that move replicas, while a second operator cancels, replaces or throttles the same moves. */
import { expect, onTestFinished, test } from "vitest";
import { configValues, incrementalAlterConfigs, type ResourceType } from "../../../src/client/admin/configs.js";
import { alterPartitionReassignments } from "../../../src/client/admin/reassignments.js";
import { deleteTopics } from "../../../src/client/admin/topics.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { writeRecord } from "../../../src/client/producer/write-record.js";
import { status } from "../../../src/tools/cluster/status.js";
import { balanceBrokers } from "../../../src/tools/reassign/balance.js";
import { drainBrokers } from "../../../src/tools/reassign/drain.js";
import { moveTopic } from "../../../src/tools/reassign/move-topic.js";
import { parseList } from "../../../src/tools/reassign/throttled-replica-list.js";
import { DiskCluster } from "../../broker/replication/disks/stage.js";
import { shape, throttles } from "../../cli/operated.js";

const SLOW = 1_000;
const RATE = "leader.replication.throttled.rate";
const LIST = "leader.replication.throttled.replicas";

/** Three brokers, and two large partitions that are both on the given brokers. */
async function staged(on: readonly number[] = [1], isAutomatic = false) {
  const stage = await DiskCluster.make(3, { "auto.leader.rebalance.enable": String(isAutomatic) });
  onTestFinished(() => stage.end());
  const run = <T>(work: (client: KafkaClient) => Promise<T>) => stage.withClient(1, work);
  await stage.create("t", 2, on.length);
  await run((client) => moveTopic(client, "t", { to: on, replicas: null }));
  for (const partition of [0, 1, 0, 1, 0, 1, 0, 1])
    await run((client) => writeRecord(client, "t", { partition, key: null, value: Buffer.alloc(600_000) }));
  /** Runs `second` once `first` has started a move. Returns the text or the error of `first`. */
  const during = (
    first: (client: KafkaClient) => Promise<{ text: string }>,
    second: (client: KafkaClient) => unknown,
  ) =>
    run(async (client) => {
      const outcome = first(client).then(({ text }) => text, String);
      for (let i = 0; i < 100 && stage.partitions().every(({ adding }) => adding.length === 0); i++)
        await client.connectOptions.clock.sleep(100);
      await second(client);
      return outcome;
    });
  return { stage, run, during, holders: () => stage.partitions().map(({ replicas }) => replicas.join()) };
}

const move = (client: KafkaClient, to: number, throttle: number | null, more: object = {}) =>
  moveTopic(client, "t", { to: [to], replicas: 1, throttle, ...more });
const cancel = (client: KafkaClient) => moveTopic(client, "t", { to: null, replicas: null });
const drain = (client: KafkaClient) => drainBrokers(client, [1], { throttle: SLOW });
const set = (client: KafkaClient, type: ResourceType, name: string, key: string, value: string | null) =>
  incrementalAlterConfigs(client, [{ type, name, configs: [[key, value]] }]);
const get = async (client: KafkaClient, type: ResourceType, name: string, key: string) =>
  (await configValues(client, type, [name], [key])).get(name)?.get(key);

test.each([
  ["drain --cancel", (client: KafkaClient) => drainBrokers(client, [1], { cancel: true }), "the drain was cancelled"],
  ["a removed cordon", (client: KafkaClient) => set(client, "broker", "1", "cordoned.log.dirs", null), "was cancelled"],
  ["topics move --cancel", cancel, "another command has cancelled the move"],
])("a running drain fails after %s, and leaves no move, cordon or throttle", async (_, second, message) => {
  const { run, during, holders } = await staged();
  expect(await during(drain, second)).toContain(message);
  expect(holders()).toEqual(["1", "1"]);
  expect((await run(shape)).cordoned).toEqual([]);
  expect(await run(throttles)).toEqual([]);
});

test("a drain succeeds if another command moves its partitions to other brokers", async () => {
  const { during, holders } = await staged();
  expect(await during(drain, (client) => move(client, 3, null))).toContain("broker 1 is drained");
  expect(holders()).toEqual(["3", "3"]);
});

test("of two concurrent drains that exclude each other, a rejected one leaves no cordon", async () => {
  const { run, holders } = await staged([1, 2]);
  const results = await run((client) => Promise.allSettled([1, 2].map((id) => drainBrokers(client, [id]))));
  const drained = [1, 2].filter((_, i) => results[i]?.status === "fulfilled");
  expect(drained.length).toBeLessThan(2);
  expect((await run(shape)).cordoned).toEqual(drained);
  for (const id of drained) expect(holders().join()).not.toContain(String(id));
});

test("a balance fails if its moves are cancelled", async () => {
  const { during, holders } = await staged();
  const balance = (client: KafkaClient) => balanceBrokers(client, { throttle: SLOW });
  expect(await during(balance, cancel)).toContain("another command has cancelled the move");
  expect(holders()).toEqual(["1", "1"]);
});

test("a repeated balance finishes the elections of an interrupted one, and shows the real leaders", async () => {
  const { stage, run } = await staged([1, 2, 3], true);
  await run(balanceBrokers);
  const [first = [], second = []] = stage.partitions().map(({ replicas }) => replicas);
  const idle = first.filter((id) => id !== first[0] && id !== second[0]);
  const replicas = [...idle, ...first.filter((id) => !idle.includes(id))];
  await run((client) => alterPartitionReassignments(client, [{ topic: "t", partition: 0, replicas }]));
  const { text, data } = await run(balanceBrokers);
  expect(text).toContain("leadership of 1 partition moved");
  expect(stage.leaderOf("t", 0)).toBe(idle[0]);
  const leaders = { broker: idle[0], before: { leaders: 0 }, after: { leaders: 1 } };
  expect((data as { usage: { broker: number }[] }).usage.find(({ broker }) => broker === idle[0])).toMatchObject(
    leaders,
  );
});

test("a replaced move fails, and neither cancels nor unthrottles the move that replaced it", async () => {
  const { stage, run, during } = await staged();
  const replace = (client: KafkaClient) => move(client, 3, 2 * SLOW, { wait: false });
  expect(await during((client) => move(client, 2, SLOW), replace)).toContain("cancelled the move or changed it");
  expect(stage.partitions().map(({ adding }) => adding)).toEqual([[3], [3]]);
  expect(await run((client) => get(client, "broker", "1", RATE))).toBe(String(2 * SLOW));
  expect(await run((client) => get(client, "topic", "t", LIST))).toContain("0:1");
});

test("a move does not report success for a deleted topic", async () => {
  const { run, during } = await staged();
  const outcome = await during(
    (client) => move(client, 2, SLOW),
    (client) => deleteTopics(client, ["t"]),
  );
  expect(outcome).toContain("the cluster has changed");
  expect(await run(throttles)).toEqual([]);
});

test("a faster move keeps a slower move's rate with a note, and gets its own rate when that move ends", async () => {
  const { stage, run, holders } = await staged();
  await stage.create("u", 1, 1);
  await run((client) => moveTopic(client, "u", { to: [1], replicas: null }));
  for (let i = 0; i < 8; i++)
    await run((client) => writeRecord(client, "u", { partition: 0, key: null, value: Buffer.alloc(900_000) }));
  await run((client) => move(client, 2, SLOW, { wait: false }));
  const warnings: string[] = [];
  await run(async (client) => {
    const { clock } = client.connectOptions;
    const faster = moveTopic(client, "u", { to: [3], replicas: 1, throttle: 1e8, warn: (text) => warnings.push(text) });
    await clock.sleep(12_000);
    expect(await get(client, "topic", "u", LIST)).toContain("0:1"); // still moving
    expect(await get(client, "broker", "1", RATE)).toBe(String(SLOW));
    expect(await get(client, "topic", "t", LIST)).toContain("0:1");
    await cancel(client);
    const cancelledMs = clock.nowMs();
    await faster;
    expect(clock.nowMs() - cancelledMs).toBeLessThan(30_000);
  });
  expect(warnings).toEqual([expect.stringMatching(/on broker 1, .* these moves share that rate/)]);
  expect(holders().slice(0, 2)).toEqual(["1", "1"]);
  expect(await run(throttles)).toEqual([]);
});

test("a slower move says that it lowers the rate of a running one, and its cancellation restores that rate", async () => {
  const { stage, run } = await staged();
  await stage.create("u", 1, 1);
  await run((client) => moveTopic(client, "u", { to: [1], replicas: null }));
  for (let i = 0; i < 4; i++)
    await run((client) => writeRecord(client, "u", { partition: 0, key: null, value: Buffer.alloc(900_000) }));
  await run((client) => move(client, 2, 2 * SLOW, { wait: false }));
  const warnings: string[] = [];
  const warn = (text: string) => warnings.push(text);
  await run((client) => moveTopic(client, "u", { to: [3], replicas: 1, throttle: SLOW, wait: false, warn }));
  expect(warnings).toEqual([expect.stringContaining("they now share")]);
  expect(await run((client) => get(client, "broker", "1", RATE))).toBe(String(SLOW));
  await run((client) => moveTopic(client, "u", { to: null, replicas: null }));
  expect(await run((client) => get(client, "broker", "1", RATE))).toBe(String(2 * SLOW));
  await run(cancel);
  expect(await run(throttles)).toEqual([]);
});

test("a move keeps the throttle of a slower move of the same topic", async () => {
  const { run } = await staged();
  await run((client) => move(client, 2, SLOW, { partitions: [0], wait: false }));
  await run((client) => move(client, 3, 1e8, { partitions: [1], wait: false }));
  await run((client) => move(client, 3, null, { partitions: [1] }));
  expect(await run((client) => get(client, "broker", "1", RATE))).toBe(String(SLOW));
  expect(parseList(await run((client) => get(client, "topic", "t", LIST))).marked).toEqual(["0:1"]);
  await run(cancel);
  expect(await run(throttles)).toEqual([]);
});

test("a move onto a drained broker warns, and status shows the cordon", async () => {
  const { run } = await staged();
  await run((client) => drainBrokers(client, [3]));
  expect((await run(status)).text).toMatch(/^ +3 .* up, drained$/m);
  const warnings: string[] = [];
  const warn = (text: string) => warnings.push(text);
  await run((client) => move(client, 2, null, { warn }));
  expect(warnings).toEqual([]);
  const { data } = await run((client) => move(client, 3, null, { warn }));
  expect(warnings).toEqual([expect.stringContaining("puts replicas on cordoned broker 3")]);
  expect(data).toMatchObject({ warnings });
  expect((await run(status)).text).toMatch(/^ +3 .* up, cordoned$/m);
  expect((await run(status)).data.cordoned).toEqual([3]);
});

test("the progress does not count a cancelled move as moved", async () => {
  const { during } = await staged();
  const lines: string[] = [];
  await during(
    (client) => move(client, 2, SLOW, { everyMs: 1_000, note: (text: string) => lines.push(text) }),
    async (client) => {
      await alterPartitionReassignments(client, [{ topic: "t", partition: 0, replicas: null }]);
      await client.connectOptions.clock.sleep(5_000);
      await cancel(client);
    },
  );
  expect(lines.join("\n")).toMatch(/^0 of 2 partitions moved, 1 no longer moving, .* of 2.3 MiB/m);
  expect(lines.join("\n")).not.toContain("1 of 2");
});

test("during a drain, balance and status neither report a balance nor advise an election", async () => {
  const { run } = await staged();
  await run((client) => moveTopic(client, "t", { to: [1, 2], replicas: 2 })); // broker 1 keeps both leaders
  await run((client) => drainBrokers(client, [1], { throttle: SLOW, wait: false }));
  const targets = [0, 1].map((partition) => ({ topic: "t", partition, replicas: [2, 3] }));
  await run((client) => alterPartitionReassignments(client, targets)); // broker 2 is preferred, and in sync
  const { text } = await run(balanceBrokers);
  expect(text).toContain("the balance is incomplete, because it left out 2 moving partitions");
  expect(text).not.toContain("are balanced, as far");
  expect((await run(status)).data.leaderSkew).toBeNull();
});

test("after a cancelled drain, the advised balance spreads the preferred leaders again", async () => {
  const { stage, run } = await staged([1, 2]);
  await run((client) => drainBrokers(client, [1], { throttle: SLOW, wait: false }));
  expect((await run((client) => drainBrokers(client, [1], { cancel: true }))).text).toContain("brokers balance");
  expect(stage.partitions().map(({ replicas }) => replicas[0])).toEqual([2, 2]);
  await run(balanceBrokers);
  expect(new Set(stage.partitions().map(({ replicas }) => replicas[0])).size).toBe(2);
});

test("a move keeps an administrator's throttled replicas, and a rate that was changed during the move", async () => {
  const { run, during } = await staged();
  await run((client) => set(client, "topic", "t", LIST, "0:3"));
  const faster = async (client: KafkaClient) => {
    await set(client, "broker", "2", RATE.replace("leader", "follower"), "100000000");
    await set(client, "broker", "1", RATE, "100000000");
  };
  expect(await during((client) => move(client, 2, SLOW), faster)).toContain("on brokers 2");
  expect(await run((client) => get(client, "broker", "1", RATE))).toBe("100000000");
  expect(await run((client) => get(client, "topic", "t", LIST))).toBe("0:3");
});

test.each([
  ["ends last", false],
  ["is cancelled", true],
])("an administrator's rate is restored when the second of two overlapping moves %s", async (_, isCancelled) => {
  const { run, during } = await staged();
  const rate = "9007199254740993";
  await run((client) => set(client, "topic", "t", LIST, "0:3"));
  await run((client) => set(client, "broker", "1", RATE, rate));
  const first = (client: KafkaClient) => move(client, 2, 100_000, { partitions: [0] });
  const second = async (client: KafkaClient) => {
    for (let i = 0; i < 8; i++)
      await writeRecord(client, "t", { partition: 1, key: null, value: Buffer.alloc(900_000) });
    await move(client, 3, 200_000, { partitions: [1], wait: !isCancelled });
  };
  expect(await during(first, second)).toContain("on brokers 2");
  if (isCancelled) await run(cancel);
  expect(await run((client) => get(client, "broker", "1", RATE))).toBe(rate);
  expect(await run((client) => get(client, "topic", "t", LIST))).toBe("0:3");
});

test("status names a throttle that was left behind, and its advice removes it", async () => {
  const { stage, run, holders } = await staged();
  await run((client) => move(client, 2, 500_000, { wait: false }));
  expect((await run(status)).data.leftoverThrottles).toEqual([]);
  await stage.until("the moves have ended", () => holders().join() === "2,2");
  expect((await run(status)).text).toContain('"kontiki topics move t --cancel" removes');
  expect((await run(cancel)).text).toContain("removed the throttle");
  expect(await run(throttles)).toEqual([]);
  await expect(run(cancel)).rejects.toThrow("topic t is not moving");
});
