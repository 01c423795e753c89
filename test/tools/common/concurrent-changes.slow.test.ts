/** A destructive command affects only what it has shown, even if the cluster changes while it runs. */
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { DeleteTopicsRequest } from "../../../src/protocol/wire/messages/20-delete-topics.js";
import { DeleteRecordsRequest } from "../../../src/protocol/wire/messages/21-delete-records.js";
import { DeleteGroupsRequest } from "../../../src/protocol/wire/messages/42-delete-groups.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { configValues } from "../../../src/client/admin/configs.js";
import { emptyAfterAsking } from "../../../src/tools/cluster/empty-topic.js";
import { deleteGroups } from "../../../src/tools/groups/delete.js";
import { applyFile } from "../../../src/tools/apply/apply.js";
import { alterAfterAsking, deleteAfterAsking, deleteIfExists } from "../../../src/tools/apply/confirm-topic-change.js";
import { loadClusterFile } from "../../../src/tools/cluster-file/load.js";
import { deleteTopic } from "../../../src/tools/cluster/topics.js";
import { lookUpGroup } from "../../../src/tools/groups/read-group-state.js";
import {
  applyOffsetDeletion,
  deleteGroupOffsets,
  planOffsetDeletion,
} from "../../../src/tools/groups/delete-offsets.js";
import { resetGroup, type ResetOptions } from "../../../src/tools/groups/reset.js";
import { ask, ShareSim, textOf } from "../../broker/share/state/share-sim.js";
import { commit } from "../console-views/stage.js";
import { expectFailure, intercept } from "./failures.js";

let cluster: ShareSim;
beforeAll(async () => void (cluster = await ShareSim.with()));
afterAll(() => cluster.end());

const run = <T>(work: (client: KafkaClient) => Promise<T>) =>
  cluster.withClient(1, work).finally(() => cluster.sim.sleep(500));
const valuesIn = async (topic: string) => (await cluster.records(topic)).map(({ value }) => textOf(value));
const offsetsOf = async (group: string) =>
  Object.fromEntries((await run((client) => lookUpGroup(client, group))).committed);

/** Returns a confirmation prompt that applies this change before it answers yes. */
const confirmedAfter = (change?: () => Promise<unknown>) => ({
  dryRun: false,
  ask: async () => (await change?.(), true),
});

async function recreate(topic: string): Promise<void> {
  await run((client) => deleteTopic(client, topic));
  await cluster.createTopic(topic, [1]);
  await cluster.produce(topic, 0, ["new"]);
}

async function join(groupId: string, topic: string): Promise<void> {
  const member = { groupId, memberId: "member", memberEpoch: 0, rebalanceTimeoutMs: 60_000 };
  const request = { ...member, subscribedTopicNames: [topic], topicPartitions: [] };
  const response = await run((client) =>
    withCoordinator(client, groupId, (at) => ask(at, "ConsumerGroupHeartbeat", request)),
  );
  expect(response.errorCode).toBe(0);
}

describe("topics", () => {
  test.each([
    ["delete", deleteAfterAsking],
    ["delete-if-exists", deleteIfExists],
  ])("%s spares a topic that was recreated during the confirmation", async (topic, remove) => {
    await cluster.createTopic(topic, [1]);
    const caution = confirmedAfter(() => recreate(topic));
    await expect(run((client) => remove(client, topic, caution))).rejects.toThrow("the new topic was not deleted");
    expect(await valuesIn(topic)).toEqual(["new"]);
    await run((client) => remove(client, topic, confirmedAfter()));
    expect(cluster.image.topic(topic)).toBeNull();
  });

  test("--if-exists accepts a topic that was deleted during the confirmation", async () => {
    await cluster.createTopic("gone", [1]);
    const caution = confirmedAfter(() => run((client) => deleteTopic(client, "gone")));
    expect((await run((client) => deleteIfExists(client, "gone", caution))).data).toMatchObject({ deleted: false });
  });

  test("a broker that cannot delete by topic id is sent the topic name", async () => {
    await cluster.createTopic("by-name", [1]);
    await run((client) => {
      const { versions } = client.broker;
      const newest = versions.newest.bind(versions);
      vi.spyOn(versions, "newest").mockImplementation((request, ...rest) =>
        Object.is(request, DeleteTopicsRequest) ? 5 : newest(request, ...rest),
      );
      return deleteAfterAsking(client, "by-name", confirmedAfter());
    });
    expect(cluster.image.topic("by-name")).toBeNull();
  });

  test("apply --delete-topics spares a recreated topic, and deletes the others that it has shown", async () => {
    for (const topic of ["listed", "obsolete", "recreated"]) await cluster.createTopic(topic, [1]);
    const file = loadClusterFile("cluster.yaml", { bytes: Buffer.from("topics: {listed: {}}") });
    const options = { deleteTopics: true, ...confirmedAfter(() => recreate("recreated")) };
    expect(await run((client) => applyFile(client, file, options))).toMatchObject({
      outcome: "failed",
      changes: [
        { name: "obsolete", status: "done" },
        { name: "recreated", status: "failed" },
      ],
    });
    expect([...cluster.image.topics()].map(({ name }) => name).sort()).toEqual(["listed", "recreated"]);
    expect(await valuesIn("recreated")).toEqual(["new"]);
  });

  test("alter does not shorten the retention of a topic that was recreated during the confirmation", async () => {
    await cluster.createTopic("altered", [1]);
    await cluster.produce("altered", 0, ["old"]);
    const alter = (change?: () => Promise<void>) =>
      run((client) =>
        alterAfterAsking(client, "altered", { config: [["retention.bytes", "1"]] }, confirmedAfter(change)),
      );
    const limit = async () =>
      (await run((client) => configValues(client, "topic", ["altered"], ["retention.bytes"])))
        .get("altered")
        ?.get("retention.bytes");
    await expectFailure(
      alter(() => recreate("altered")),
      "deleted and recreated",
    );
    expect(await limit()).toBe("-1");
    await alter();
    expect(await limit()).toBe("1");
  });

  test("emptying a topic fails if one leader rejects it, and reports the partition that was emptied", async () => {
    await cluster.createTopic("half", [1, 2]);
    for (const partition of [0, 1]) await cluster.produce("half", partition, ["0", "1"]);
    const denied = { partitionIndex: 1, lowWatermark: -1n, errorCode: errorCode("TOPIC_AUTHORIZATION_FAILED") };
    intercept<{ topics: [{ partitions: [{ partitionIndex: number }] }] }>(DeleteRecordsRequest, (body, send) =>
      body.topics[0].partitions[0].partitionIndex === 1
        ? { topics: [{ name: "half", partitions: [denied] }] }
        : send(body),
    );
    const emptying = run((client) =>
      emptyAfterAsking(client, "half", { partitions: null, before: null }, confirmedAfter()),
    );
    await expectFailure(emptying, /cannot empty partition 1 .*already emptied: partition 0$/s);
    const startOf = (partition: number) => cluster.logs.offset({ topic: "half", partition }, "earliest");
    expect([await startOf(0), await startOf(1)]).toEqual([2, 0]);
  });
});

describe("groups", () => {
  beforeAll(async () => {
    for (const topic of ["a", "b"]) {
      await cluster.createTopic(topic, [1, 2]);
      for (const partition of [0, 1]) await cluster.produce(topic, partition, ["0", "1", "2"]);
    }
  });
  const reset = (group: string, goal: ResetOptions["goal"], more: Partial<ResetOptions> = {}) =>
    run((client) => resetGroup(client, group, { goal, topics: [], note: vi.fn(), ...confirmedAfter(), ...more }));

  test("a reset does not overwrite an offset that was committed during the confirmation", async () => {
    await run((client) => commit(client, "batch", "a", [1, 1]));
    const caution = confirmedAfter(() => run((client) => commit(client, "batch", "a", [1, 3])));
    await expect(reset("batch", { shift: -1 }, caution)).rejects.toThrow("in a-1 has changed since it was shown");
    expect(await offsetsOf("batch")).toEqual({ "a-0": 1, "a-1": 3 });
    await reset("batch", { shift: -1 });
    expect(await offsetsOf("batch")).toEqual({ "a-0": 0, "a-1": 2 });
  });

  test("a reset does not overwrite the offsets of a member that joined during the confirmation", async () => {
    await run((client) => commit(client, "active", "a", [1, 1]));
    await expect(
      reset(
        "active",
        { to: "latest" },
        confirmedAfter(() => join("active", "a")),
      ),
    ).rejects.toThrow("has joined");
    expect(await offsetsOf("active")).toEqual({ "a-0": 1, "a-1": 1 });
  });

  test("a reset from a file skips a deleted topic, and changes nothing if a partition or the type is wrong", async () => {
    await run((client) => commit(client, "undone", "a", [1, 1]));
    const wanted = (key: string) => ({ wanted: new Map(Object.entries({ "a-0": null, [key]: 2 })) });
    await expect(reset("undone", wanted("b-7"))).rejects.toThrow("partition 7");
    await expect(reset("undone", wanted("b-0"), { share: true })).rejects.toThrow("is not a share group");
    expect(await offsetsOf("undone")).toEqual({ "a-0": 1, "a-1": 1 });
    await reset("undone", wanted("deleted-0"));
    expect(await offsetsOf("undone")).toEqual({ "a-1": 1 });
  });

  test("deleting groups stops at a group that a member has joined, and reports the deleted groups", async () => {
    const groups = ["first", "second", "third"];
    for (const group of groups) await run((client) => commit(client, group, "a", [1]));
    let joined: Promise<void> | undefined;
    intercept(DeleteGroupsRequest, (body, send) => (joined ??= join("second", "a")).then(() => send(body)));
    await expectFailure(
      run((client) => deleteGroups(client, groups, { dryRun: false })),
      /second was not deleted.*; first was deleted$/,
    );
    expect(await Promise.all(groups.map(offsetsOf))).toEqual([{}, { "a-0": 1 }, { "a-0": 1 }]);
  });

  test("deleting offsets stops at a topic that a new member reads, and reports which are deleted", async () => {
    for (const topic of ["a", "b"]) await run((client) => commit(client, "partial", topic, [1, 2]));
    const topics = ["a", "b"].map((topic) => ({ topic, partitions: null }));
    const plan = await run((client) => planOffsetDeletion(client, "partial", topics));
    await join("partial", "b");
    await expect(run((client) => applyOffsetDeletion(client, plan))).rejects.toThrow(
      /subscribed to b.*in a were deleted/,
    );
    expect(await offsetsOf("partial")).toEqual({ "b-0": 1, "b-1": 2 });
  });

  test("deleting one partition's offset does not delete the other offsets of a share group", async () => {
    const topics = ["a", "b"].map((topic) => ({ topic, partitions: null }));
    await reset("queue", { to: 1 }, { topics, share: true });
    const remove = (partitions: number[] | null) =>
      run((client) => deleteGroupOffsets(client, "queue", [{ topic: "a", partitions }], { dryRun: false }));
    await expect(remove([0])).rejects.toThrow("whole topic");
    await expect(reset("queue", { wanted: new Map([["a-0", null]]) })).rejects.toThrow("omits a-1");
    expect(await offsetsOf("queue")).toEqual({ "a-0": 1, "a-1": 1, "b-0": 1, "b-1": 1 });
    await remove(null);
    expect(await offsetsOf("queue")).toEqual({ "b-0": 1, "b-1": 1 });
  });
});
