/** `kontiki topics give-up` in whole clusters. */
import { afterEach, expect, test } from "vitest";
import { unregisterBroker } from "../../../src/tools/cluster/brokers.js";
import { createTopic, describeTopic } from "../../../src/tools/cluster/topics.js";
import { giveUp, type GiveUpOptions } from "../../../src/tools/give-up/accept-partition-data-loss.js";
import { lookUpGroup } from "../../../src/tools/groups/read-group-state.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import type { PartitionImage } from "../../../src/controller/metadata/image-interfaces.js";
import { OffsetCommitRequest, OffsetCommitResponse } from "../../../src/protocol/wire/messages/08-offset-commit.js";
import { DamagedCluster } from "../../broker/replication/damaged-cluster.js";
import { expectFailure } from "../common/failures.js";

let stage: DamagedCluster;
afterEach(async () => {
  expect(stage.faults).toEqual([]);
  await stage.end();
});

const FIRST = 2_000_000_000;
const OFFSETS = "__consumer_offsets";

/** @returns what was shown before the confirmation prompt, and the result */
async function givenUp(topic = "t", options: Partial<GiveUpOptions> = {}): Promise<string> {
  let shown = "";
  const ask = (text: string) => Promise.resolve((shown = text) !== "");
  const { text } = await stage.run((client) =>
    giveUp(client, [{ topic, partition: 0 }], { firstOffset: null, ask, ...options }),
  );
  return `${shown}\n${text}`;
}

function commit(groupId: string, at: number): Promise<void> {
  const partitions = [{ partitionIndex: 0, committedOffset: BigInt(at), committedMetadata: "" }];
  const topics = [{ name: "t", topicId: stage.partition().topicId, partitions }];
  return stage.run(async (client) => {
    await lookUpGroup(client, groupId);
    const answer = await withCoordinator(client, groupId, (coordinator) =>
      coordinator.ask(OffsetCommitRequest, OffsetCommitResponse, { groupId, topics }),
    );
    expect(answer.topics[0]?.partitions[0]?.errorCode).toBe(0);
  });
}

const committed = async (group: string) =>
  (await stage.run((client) => lookUpGroup(client, group))).committed.get("t-0");

async function gone(id: number): Promise<void> {
  await stage.stopNode(id);
  await stage.run((client) => unregisterBroker(client, id));
}

test("the plan does not claim that no group has offsets while their coordinator is offline", async () => {
  stage = await DamagedCluster.make(3, {
    "offsets.topic.replication.factor": "1",
    "offsets.topic.num.partitions": "3",
  });
  const [only = 0] = await stage.create(1);
  await commit("shop", 0);
  await gone(only);
  const text = await givenUp();
  expect(text).toContain("Some groups could not be listed");
  expect(text).toContain(`may have reached ${FIRST / 2}, specify a higher --first-offset`);
  expect(text).not.toContain("No group has");
});

test.each(["raft", "zookeeper"] as const)(
  "%s: without any copy a new log begins, and consumers continue in it",
  async (coordination) => {
    stage = await DamagedCluster.make(3, {}, coordination);
    const [only = 0] = await stage.create(1);
    await stage.write("a", "b", "c");
    await commit("shop", 2);
    await expect(givenUp()).rejects.toThrow(`broker ${only} is its leader, and has not detected any corrupt records`);
    await stage.stopNode(only);
    await expect(givenUp()).rejects.toThrow(
      `may still have a copy: start it, or if it is permanently lost, run "kontiki brokers unregister ${only}"`,
    );
    await stage.run((client) => unregisterBroker(client, only));

    await expect(givenUp("t", { ask: () => Promise.resolve(false) })).rejects.toThrow("nothing was changed");
    await expect(givenUp("t", { firstOffset: 1 })).rejects.toThrow("--first-offset must be at least 2");
    expect(await givenUp("t", { ask: null })).toContain("nothing was changed");
    expect(stage.partition().leader).toBeNull();
    const text = await givenUp();
    expect(text).toMatch(new RegExp(`${only} +unregistered +yes`));
    expect(text).toContain(
      `Lost: all records. The log had reached at least offset 1.\nNew records begin at offset ${FIRST}`,
    );
    expect(text).toMatch(/shop +2 /);

    await stage.write("d", "e", "f", "g");
    const written = ["d", "e", "f", "g"].map((value, i) => `${FIRST + i}:${value}`);
    for (const from of ["beginning", 2, 3] as const) expect(await stage.read(from)).toEqual(written);
    expect((await stage.run((client) => describeTopic(client, "t"))).text).not.toContain("first.new");

    await stage.startNode(only); // the node unexpectedly returns with its disk
    await stage.until("its log is set aside", () => stage.files(only, /-stray\/0+\.log$/).length === 1);
    await stage.stop();
    await stage.start();
    expect(await stage.read()).toEqual(written);
  },
);

test("the longest stale replica leads, and the other one follows it", async () => {
  stage = await DamagedCluster.make(5, {}, "zookeeper");
  const [lost = 0, shorter = 0, longer = 0] = await stage.create(3);
  await stage.write("a");
  await expect(givenUp()).rejects.toThrow("and other in-sync replicas");
  await stage.stopNode(shorter);
  await stage.write("b");
  await stage.stopNode(longer);
  await stage.write("c");
  await gone(lost);
  await stage.startNode(shorter);
  await expect(givenUp()).rejects.toThrow(`broker ${longer} is down`);
  await stage.startNode(longer);
  expect(await givenUp("t", { firstOffset: 100 })).toContain(
    `from offset 2 onward. Broker ${longer} has the earlier records`,
  );
  await stage.inSync(3);
  expect(stage.partition().replicas).not.toContain(lost);
  await stage.write("d");
  expect(await stage.read()).toEqual(["0:a", "1:b", "100:d"]);
  for (const id of stage.partition().replicas) expect(stage.bytesOf(id)).toEqual(stage.bytesOf(longer));
});

test("a partition that changes during the confirmation is not given up", async () => {
  stage = await DamagedCluster.make(3);
  const [only = 0] = await stage.create(1);
  await stage.write("a");
  await gone(only);
  const ask = () => stage.startNode(only).then(() => true);
  await expect(givenUp("t", { ask })).rejects.toThrow("has changed since");
  expect(await stage.read()).toEqual(["0:a"]);
});

test("a later partition with more loss than was confirmed is kept, and the earlier one is reported", async () => {
  stage = await DamagedCluster.make(1, { "offsets.topic.replication.factor": "1" });
  await stage.create(1);
  await stage.write("a", "b", "c", "d", "e");
  for (const group of ["one", "two", "three"]) await commit(group, 1);
  await stage.stopNode(1, "clean");
  stage.flip(1, { batch: 1, byte: 70, bit: 0 }, OFFSETS);
  stage.flip(1, { batch: 1, byte: 62, bit: 0 });
  await stage.startNode(1);
  await expect(committed("one")).rejects.toThrow();
  await expect(stage.read()).rejects.toThrow();
  const ask = () => Promise.resolve((stage.flip(1, { batch: 3, byte: 62, bit: 0 }), true));
  const both = [OFFSETS, "t"].map((topic) => ({ topic, partition: 0 }));
  const size = stage.bytesOf(1).length;
  await expectFailure(
    stage.run((client) => giveUp(client, both, { firstOffset: null, ask })),
    /__consumer_offsets-0.*\ncannot give up t-0: the partition has changed since the plan was shown/s,
  );
  expect([await committed("one"), await committed("two")]).toEqual([1, undefined]);
  expect(stage.bytesOf(1)).toHaveLength(size);
  expect(stage.files(1, /\/t-0\/.*\.damaged$/)).toEqual([]);
});

test.each([1, 3])(
  "accepting the loss revives a partition whose only replica's disk has failed, with %i brokers",
  async (nodes) => {
    stage = await DamagedCluster.make(nodes, { "log.dirs": "/a,/b", "metadata.log.dir": "/data" });
    const [only = 0] = await stage.create(1);
    await stage.write("a");
    const { disk } = stage.cluster.node(only).machine;
    const volume = disk.volume(stage.files(only, /\/t-0\//)[0]?.slice(0, 2) ?? "");
    volume.failed = true;
    await stage.read().catch(() => undefined);
    await stage.until("it has no leader", () => stage.partition().leader === null);
    expect(await givenUp()).toMatch(new RegExp(`${only} +disk failed`));
    await stage.inSync(1);
    await stage.write("b");
    expect(await stage.read()).toEqual(["1000000000:b"]);

    await stage.stopNode(only, "clean");
    volume.failed = false;
    await stage.startNode(only);
    await stage.inSync(1);
    expect(await stage.read()).toEqual(["1000000000:b"]);
    await stage.until("the old log is set aside", () => stage.files(only, /-stray\/0+\.log$/).length === 1);
  },
);

test("all partitions of a failed disk are given up by one command, on the only broker", async () => {
  stage = await DamagedCluster.make(1, { "log.dirs": "/a,/b", "metadata.log.dir": "/data" });
  await stage.run((client) => createTopic(client, "t", { partitions: 6, replicas: 1, configs: [] }));
  await stage.write("a", "b", "c", "d", "e", "f");
  stage.cluster.node(1).machine.disk.volume("/b").failed = true;
  const all = () => [0, 1, 2, 3, 4, 5].map((i) => stage.image.topic("t")?.partition(i) as PartitionImage);
  await stage.until("three have no leader", () => all().filter(({ leader }) => leader === null).length === 3);
  const lost = all().flatMap(({ leader, index }) => (leader === null ? [{ topic: "t", partition: index }] : []));
  const options = { firstOffset: null, ask: () => Promise.resolve(true) };
  const withOneThatWorks = [...lost, { topic: "t", partition: all().findIndex(({ leader }) => leader !== null) }];
  await expect(stage.run((client) => giveUp(client, withOneThatWorks, options))).rejects.toThrow("is its leader");
  await stage.run((client) => giveUp(client, lost, options));
  await stage.until("all have a leader", () => all().every(({ leader }) => leader !== null));
});

test("a corrupt sole replica loses only the corrupt batch, and a batch with a wrong offset is repaired", async () => {
  stage = await DamagedCluster.make(1);
  await stage.create(1);
  await stage.write("a", "b", "c", "d", "e");
  await stage.stopNode(1, "clean");
  stage.flip(1, { batch: 1, byte: 62, bit: 0 });
  stage.flip(1, { batch: 3, byte: 6, bit: 0 });
  await stage.startNode(1);
  await expect(stage.read()).rejects.toThrow();
  const text = await givenUp();
  expect(text).toContain("Lost: the corrupt records at offsets 1 to 1.");
  expect(text).toContain("Restored: offsets 3 to 3");
  await stage.write("f");
  const left = ["0:a", "2:c", "3:d", "4:e", "5:f"];
  expect(await stage.read()).toEqual(left);
  expect(stage.files(1, /\.damaged$/)).toHaveLength(2);
  await stage.stopNode(1);
  await stage.startNode(1);
  expect(await stage.read()).toEqual(left);
  await expect(givenUp()).rejects.toThrow("has not detected any corrupt records");
});

test("a coordinator loads what is left of its corrupt partition", async () => {
  stage = await DamagedCluster.make(1, { "offsets.topic.replication.factor": "1" });
  await stage.create(1);
  for (const [i, group] of ["one", "two", "three"].entries()) await commit(group, 10 + i);
  await stage.stopNode(1, "clean");
  stage.flip(1, { batch: 1, byte: 70, bit: 0 }, OFFSETS);
  await stage.startNode(1);
  await expect(committed("one")).rejects.toThrow();
  expect(await givenUp(OFFSETS)).toContain("Groups that this partition coordinates lose the affected offset commits");
  expect([await committed("one"), await committed("two"), await committed("three")]).toEqual([10, undefined, 12]);
});

test("groups continue when the partition with their offsets is lost", async () => {
  stage = await DamagedCluster.make(3, { "offsets.topic.replication.factor": "1" });
  await stage.create(3);
  await commit("shop", 1);
  const [only = 0] = stage.partition(OFFSETS).replicas;
  stage.entry = (only % 3) + 1;
  await gone(only);
  expect(await givenUp(OFFSETS)).not.toContain("New records begin");
  expect(await committed("shop")).toBeUndefined();
  await commit("shop", 2);
  expect(await committed("shop")).toBe(2);
});
