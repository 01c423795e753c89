/**
 * `kontiki groups reset` and `delete`: changes are previewed, applied only while the group has no members, and can be
 * undone.
 */
import * as fc from "fast-check";
import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../../src/node/in-process-cluster.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { createTopic } from "../../../src/tools/cluster/topics.js";
import { deleteGroups } from "../../../src/tools/groups/delete.js";
import { deleteGroupOffsets } from "../../../src/tools/groups/delete-offsets.js";
import { JoinGroupRequest, JoinGroupResponse } from "../../../src/protocol/wire/messages/11-join-group.js";
import { readPlan, resetOffset, topicChoice, type Change } from "../../../src/tools/groups/reset-plan.js";
import { resetGroup, type ResetOptions } from "../../../src/tools/groups/reset.js";
import { describeGroup, listGroups } from "../../../src/tools/groups/list-and-describe.js";
import { progress } from "../../../src/tools/groups/lag.js";
import { produce } from "../../../src/tools/records/produce.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../../src/protocol/wire/messages/68-consumer-group-heartbeat.js";
import { withClient } from "../../broker/server/client.js";
import { partitionKey } from "../../../src/client/cluster/topic-partition.js";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({
    nodes: 1,
    settings: { "offsets.topic.num.partitions": "2", "group.initial.rebalance.delay.ms": "0" },
  });
  await run((client) => createTopic(client, "former", { partitions: 2, replicas: 1, configs: [] }));
  await run((client) => createTopic(client, "sales", { partitions: 2, replicas: 1, configs: [] }));
  const lines = async function* () {
    yield await Promise.resolve(Buffer.from("1\n2\n3\n"));
  };
  // all records go to the first partition
  await run((client) => produce(client, "sales", lines(), { keySeparator: null }));
});
afterAll(() => cluster.close());
const run = <T>(command: (client: KafkaClient) => Promise<T>) => withClient(cluster, command);

const shown: string[] = [];
const reset = (group: string, goal: ResetOptions["goal"], more: Partial<ResetOptions> = {}) =>
  run((client) =>
    resetGroup(client, group, {
      goal,
      topics: [],
      dryRun: false,
      ask: (text) => Promise.resolve((shown.push(text), true)),
      note: () => undefined,
      ...more,
    }),
  );
const committed = async (group: string) => {
  const { data } = await run((client) => describeGroup(client, group));
  return (data as { partitions: readonly { committed: number }[] }).partitions.map((one) => one.committed);
};

test("a reset is previewed, applied, and undone with its own output, as data and as text", async () => {
  const sales = [topicChoice("sales")];
  const first = await reset("shop", { to: 2 }, { topics: sales });
  expect(shown.at(-1)).toMatch(/^TOPIC +PARTITION +BEFORE +AFTER +LAG AFTER\nsales +0 +- +2 +1\nsales +1 +- +0 +0\n/);
  expect(shown.at(-1)).toContain("Group shop does not exist: this creates it");
  expect(await committed("shop")).toEqual([2, 0]);

  const dry = await reset("shop", { to: "latest" }, { dryRun: true });
  expect(dry.data).toEqual({
    group: "shop",
    changed: false,
    partitions: [
      { topic: "sales", partition: 0, before: 2, after: 3 },
      { topic: "sales", partition: 1, before: 0, after: 0 },
    ],
  });
  await expect(reset("shop", { to: "latest" }, { ask: () => Promise.resolve(false) })).rejects.toThrow(
    "nothing was changed",
  );
  expect(await committed("shop")).toEqual([2, 0]);

  const file = Buffer.from(JSON.stringify(dry.data));
  await reset("shop", { wanted: readPlan("dry.json", file, "shop", "after") });
  expect(await committed("shop")).toEqual([3, 0]);
  await reset("shop", { wanted: readPlan("reset.txt", Buffer.from(shown.at(-1) ?? ""), "shop", "before") });
  expect(await committed("shop")).toEqual([2, 0]);
  await reset("shop", { shift: -1 }, { topics: [topicChoice("sales:0")] });
  expect(await committed("shop")).toEqual([1, 0]);
  await reset("shop", { to: { agoMs: 3_600_000 } });
  expect(await committed("shop")).toEqual([0, 0]);

  await reset("shop", { wanted: readPlan("first", Buffer.from(JSON.stringify(first.data)), "shop", "before") });
  // the group did not exist before the first reset either
  await expect(run((client) => describeGroup(client, "shop"))).rejects.toThrow("group shop does not exist");
});

test("only partitions whose offset changes are counted, and an offset that does not exist is noted", async () => {
  const notes: string[] = [];
  const note = (text: string) => void notes.push(text);
  await reset("counted", { to: "beginning" }, { topics: [topicChoice("sales")] });
  const { text } = await reset("counted", { to: 99 }, { dryRun: true, note });
  expect(text).toContain("\n1 partition of counted would change; nothing was changed");
  expect(notes).toEqual([
    "sales-0 has no offset 99, and is reset to 3; sales-1 has no offset 99, and is reset to 0 (the nearest valid offset)",
  ]);
  expect((await reset("counted", { to: "latest" })).text).toContain("reset 1 partition of counted;");
  expect((await reset("counted", { to: "latest" })).text).toContain("already has these offsets; nothing was changed");
});

/** @returns a function that makes the member leave */
async function classicMember(groupId: string): Promise<() => Promise<void>> {
  const consumer = new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING }).consumer({ groupId });
  await consumer.connect();
  await consumer.subscribe({ topic: "sales" });
  const joined = new Promise<void>((resolve) => consumer.on("consumer.group_join", () => resolve()));
  await consumer.run({ autoCommit: false, eachMessage: () => Promise.resolve() });
  await joined;
  return () => consumer.disconnect();
}

async function newMember(groupId: string, memberId = "member-of-a-newer-client"): Promise<() => Promise<void>> {
  const beat = (memberEpoch: number) =>
    run((client) =>
      client.ask(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, {
        groupId,
        memberId,
        memberEpoch,
        ...(memberEpoch === 0
          ? { rebalanceTimeoutMs: 60_000, subscribedTopicNames: ["sales"], topicPartitions: [] }
          : {}),
      }),
    );
  expect(errorName((await beat(0)).errorCode)).toBe("NONE");
  return async () => void (await beat(-1));
}

test.each(["classic", "consumer"])(
  "the offsets of a %s group cannot be changed while it has members",
  async (protocol) => {
    const group = `busy-${protocol}`;
    await reset(group, { to: 1 }, { topics: [topicChoice("sales")] });
    const leave = protocol === "classic" ? await classicMember(group) : await newMember(group);
    const why = new RegExp(`^group ${group} has 1 member \\(.*127\\.0\\.0\\.1\\): stop its consumers first`);
    await expect(reset(group, { to: "beginning" })).rejects.toThrow(why);
    await expect(run((client) => deleteGroups(client, [group], { dryRun: true }))).rejects.toThrow(why);
    await leave();
    await reset(group, { to: "beginning" });
    expect(await committed(group)).toEqual([0, 0]);
  },
);

test("a dry run for a misspelled group says that it does not exist", async () => {
  const [notes, topics] = [[] as string[], [topicChoice("sales")]];
  await reset("billing", { to: 0 }, { topics });
  await reset("biling", { to: 0 }, { topics, dryRun: true, note: (text) => void notes.push(text) });
  expect(notes).toEqual(["group biling does not exist, so this reset creates it; did you mean billing?"]);
});

test("members without partitions are described: idle consumers and Connect workers", async () => {
  for (const id of ["busy", "idle"]) await newMember("crowded", id);
  for (const members of [false, true]) {
    const { text, data } = await run((client) => describeGroup(client, "crowded", { members }));
    expect(text).toMatch(/ busy +2 +sales:0,1\n.* idle +0 +-/);
    expect(text.includes("COMMITTED")).toBe(!members);
    expect(data).toMatchObject({ members: [{ id: "busy" }, { id: "idle", partitions: [] }] });
  }

  const protocols = [{ name: "sessioned", metadata: Buffer.from("worker") }];
  const join = { groupId: "workers", memberId: "", protocolType: "connect", protocols, sessionTimeoutMs: 30_000 };
  const { memberId } = await run((client) =>
    client.ask(JoinGroupRequest, JoinGroupResponse, { ...join, rebalanceTimeoutMs: 30_000 }, 3),
  );
  const { text, data } = await run((client) => describeGroup(client, "workers"));
  expect(text).toMatch(new RegExp(`connect protocol\nMEMBER .*\n.* ${memberId} `));
  expect(data).toMatchObject({ members: [{ id: memberId }] });
});

test("offsets of a topic that a running group has left are deleted, and the output restores them", async () => {
  await reset("moved", { to: 1 }, { topics: ["former", "sales"].map(topicChoice) });
  const remove = (topics: readonly string[], dryRun = false) =>
    run((client) => deleteGroupOffsets(client, "moved", topics.map(topicChoice), { dryRun }));
  const leave = await newMember("moved");
  await expect(remove(["former", "sales"])).rejects.toThrow("are subscribed to sales");
  await expect(remove(["former", "sale"])).rejects.toThrow("has no offsets in topic sale, only in former");
  await expect(remove(["former:1-2"])).rejects.toThrow("has no offset in partition 2 of former");
  expect((await remove(["former:1"], true)).text).toContain("in 1 partition would be deleted");
  expect(await committed("moved")).toEqual([0, 0, 1, 0]);

  const { text } = await remove(["former"]);
  expect(await committed("moved")).toEqual([1, 0]);
  await leave();
  await reset("moved", { wanted: readPlan("deleted.txt", Buffer.from(text), "moved", "before") });
  expect(await committed("moved")).toEqual([0, 0, 1, 0]);
});

test("one unknown name among several prevents the deletion of all of them", async () => {
  for (const group of ["one", "two"]) await reset(group, { to: 1 }, { topics: [topicChoice("sales")] });
  const remove = (names: readonly string[], dryRun = false) => run((client) => deleteGroups(client, names, { dryRun }));
  const names = async () =>
    ((await run(listGroups)).data as { group: string }[])
      .map((one) => one.group)
      .filter((one) => /^(one|two)$/.test(one));
  await expect(remove(["one", "too"])).rejects.toThrow("group too does not exist");
  expect((await remove(["one", "two"], true)).text).toContain("2 groups would be deleted; nothing was deleted");
  expect(await names()).toEqual(["one", "two"]);
  expect((await remove(["one", "two"])).text).toContain("deleted 2 groups");
  expect(await names()).toEqual([]);
});

test("a reset always yields an offset between the partition's start and end offsets", async () => {
  const bounds = fc.tuple(fc.nat(100), fc.nat(100), fc.nat(100)).map(([start, more, since]) => ({
    start,
    end: start + more,
    since: Math.min(since, start + more),
  }));
  const goal = fc.oneof(
    fc.constantFrom("earliest" as const, "latest" as const, "since" as const),
    fc.record({ offset: fc.nat(300) }),
    fc.record({ shift: fc.integer({ min: -300, max: 300 }) }),
  );
  await fc.assert(
    fc.property(bounds, goal, fc.nat(300), (one, to, before) => {
      const after = resetOffset(to, one, before);
      expect(after).toBeGreaterThanOrEqual(one.start);
      expect(after).toBeLessThanOrEqual(one.end);
      const { lag } = progress(before, one);
      expect(lag).toBeLessThanOrEqual(one.end - one.start); // no lag exceeds the records that exist
    }),
  );
});

test("a file exported by Kafka's tool is accepted, and a file that is not a plan is rejected", () => {
  const read = (text: string, side: "before" | "after" = "after") =>
    [...readPlan("f", Buffer.from(text), "g", side)].map(([key, offset]) => `${key}=${offset}`);
  expect(read("sales,0,7\nsales,1,9\n")).toEqual(["sales-0=7", "sales-1=9"]);
  expect(read('"g","sales",0,7\r\n')).toEqual(["sales-0=7"]);
  const partitions: Change[] = [{ topic: "a", partition: 1, before: null, after: 3 }];
  const whole = JSON.stringify({ group: "g", partitions });
  expect(read(whole, "before")).toEqual([`${partitionKey({ topic: "a", partition: 1 })}=null`]);
  expect(() => read(whole.slice(0, -3))).toThrow("f is incomplete");
  expect(() => read(whole.replace('"g"', '"h"'))).toThrow("f is for group h, not for g");
  expect(() => read(whole.replace("3", "-3"))).toThrow('is not the output of "kontiki groups reset --json"');
  expect(() => read("nothing here")).toThrow("f has no offsets");
  expect(() => read("sales,0,7", "before")).toThrow("does not contain the offsets from before the reset");
});
