/** A copy of the topics that match a pattern, while the source changes. */
import { expect, onTestFinished, test, vi } from "vitest";
import { commitOffsets } from "../../../src/client/admin/committed-offsets.js";
import { incrementalAlterConfigs } from "../../../src/client/admin/configs.js";
import { createPartitions, deleteTopics } from "../../../src/client/admin/topics.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import { Retriable } from "../../../src/client/cluster/errors.js";
import { PartitionCopy } from "../../../src/tools/copy/partition-copy.js";
import type { CopyOptions } from "../../../src/tools/copy/copy.js";
import type { TestCluster } from "../../../src/testing.js";
import { withClient } from "../../broker/server/client.js";
import { client, cluster, producerOf, until } from "../../testing/kit/stage.js";
import { bounds, copied, expectEqual, type Pair } from "./stage.js";

function following(both: Pair, options: Partial<CopyOptions>) {
  let isStopped = false;
  const warnings: string[] = [];
  const copying = copied(both, { follow: true, checkIntervalMs: 50, isStopped: () => isStopped, ...options }, warnings);
  const stop = () => ((isStopped = true), copying);
  copying.catch((error: Error) => warnings.push(`ended: ${error.message}`));
  onTestFinished(async () => void (await stop().catch(() => undefined)));
  return { stop, says: (text: string) => until(() => expect(warnings.join("\n")).toContain(text)) };
}

async function send(kafka: TestCluster, topic: string, partition = 0, value = "a") {
  await (await producerOf(client(kafka))).producer.send({ topic, messages: [{ partition, value }] });
}

const grow = (kafka: TestCluster, name: string, partitions: number) =>
  withClient(kafka, (one) => createPartitions(one, [{ name, partitions }]));

test("new partitions and matching topics are copied with their groups, and a deleted topic stops nothing", async () => {
  const both = { source: await cluster({ topics: { other: {} } }), target: await cluster({ topics: {} }) };
  const selection = { topics: ["g.*"], exclude: [".*-test"] };
  await expect(copied(both, selection)).rejects.toThrow("source: --topic 'g.*' matches no topic");
  const { says, stop } = following(both, { ...selection, final: true });
  await says("waiting for a matching topic");
  await both.source.createTopics({ g1: {}, gone: {}, "g-test": {} });
  await says("g1 is new in the source, and is copied too");
  await says("gone is new in the source, and is copied too");

  await withClient(both.source, (one) => deleteTopics(one, ["gone"]));
  await says("gone was deleted in the source");
  await grow(both.source, "g1", 3);
  await says("g1 now has 3 partitions");
  await send(both.source, "g1", 2);
  const offsets = [{ topic: "g1", partition: 2, offset: 1 }];
  await withClient(both.source, (one) =>
    withCoordinator(one, "billing", (at) => commitOffsets(at, "billing", offsets)),
  );
  await until(async () => expect(await expectEqual(both, "g1")).toHaveLength(1));
  expect(await stop()).toMatchObject({
    exitCode: 0,
    data: { topics: [{ topic: "g1" }], groups: [{ state: "copied", offsets: [{ partition: 2, target: 1 }] }] },
  });
  const names = await withClient(both.target, async (one) => (await one.metadata(null)).topics.map(({ name }) => name));
  expect(names.filter((name) => !name?.startsWith("__")).sort()).toEqual(["g1", "gone"]);
});

test("a target topic with foreign records gets no records or partitions, and the copy is not complete", async () => {
  const both = { source: await cluster({ topics: { g1: {} } }), target: await cluster({ topics: { g1: {}, g2: {} } }) };
  await send(both.target, "g2", 0, "foreign");
  await grow(both.source, "g1", 2);
  const { says, stop } = following(both, { topics: ["g.*"], final: true });
  await says("g1 now has 2 partitions");
  await both.source.createTopics({ g2: { partitions: 2 } });
  await send(both.source, "g2");
  await says("g2 is new in the source, and is skipped for now: g2-0: the target's offset 0 was not copied");
  await send(both.source, "g1", 1);
  await until(async () => expect(await expectEqual(both, "g1")).toHaveLength(1));
  expect(await stop()).toMatchObject({ exitCode: 1, data: { newTopics: ["g2"] } });
  await expect(copied(both, { topics: ["g2"], follow: true })).rejects.toThrow("was not copied from this source");
  expect(await bounds(both.target, "g2")).toEqual([{ start: 0, end: 1 }]);
});

test("a batch written before the size limit was lowered is copied, and the target gets the lower limit", async () => {
  const both = { source: await cluster(), target: await cluster({ topics: {} }) };
  await send(both.source, "orders", 0, "x".repeat(5_000));
  const configs = [["max.message.bytes", "1000"]] as const;
  await withClient(both.source, (one) => incrementalAlterConfigs(one, [{ type: "topic", name: "orders", configs }]));
  await until(async () => expect(await both.source.settings("orders")).toMatchObject({ "max.message.bytes": "1000" }));
  expect(await copied(both, { final: true })).toMatchObject({
    exitCode: 0,
    warnings: [
      expect.stringContaining("above its max.message.bytes=1000: the target's limit is raised until the copy ends"),
    ],
  });
  expect(await expectEqual(both)).toHaveLength(1);
  await until(async () => expect(await both.target.settings("orders")).toMatchObject({ "max.message.bytes": "1000" }));
});

test("a limit that an operator sets while the copy has raised it is kept", async () => {
  const both = { source: await cluster(), target: await cluster({ topics: {} }) };
  const limit = (kafka: TestCluster, bytes: string) =>
    withClient(kafka, (one) =>
      incrementalAlterConfigs(one, [{ type: "topic", name: "orders", configs: [["max.message.bytes", bytes]] }]),
    );
  await send(both.source, "orders", 0, "x".repeat(5_000));
  await limit(both.source, "1000");
  await until(async () => expect(await both.source.settings("orders")).toMatchObject({ "max.message.bytes": "1000" }));
  const { stop } = following(both, {});
  await until(async () => expect(await expectEqual(both)).toHaveLength(1));
  await limit(both.target, "70000");
  await stop();
  expect(await both.target.settings("orders")).toMatchObject({ "max.message.bytes": "70000" });
}, 40_000);

test("deleting an explicitly named topic ends the copy", async () => {
  const both = { source: await cluster(), target: await cluster({ topics: {} }) };
  await send(both.source, "orders");
  const { says } = following(both, {});
  await until(async () => expect(await expectEqual(both)).toHaveLength(1));
  await withClient(both.source, (one) => deleteTopics(one, ["orders"]));
  await says("ended: source: topic orders was deleted during the copy");
});

test("a target topic that cannot be verified yet gets no new partitions", async () => {
  const both = { source: await cluster(), target: await cluster() };
  await send(both.target, "orders", 0, "foreign");
  await send(both.source, "orders");
  await grow(both.source, "orders", 2);
  const locating = vi.spyOn(PartitionCopy.prototype, "locate").mockRejectedValueOnce(new Retriable("no leader"));
  onTestFinished(() => locating.mockRestore());
  await expect(copied(both, { follow: true })).rejects.toThrow("was not copied from this source");
  expect(await bounds(both.target)).toEqual([{ start: 0, end: 1 }]);
});
