/** Topics that change while a backup reads the group offsets of its consistent point. */
import { expect, onTestFinished, test, vi } from "vitest";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.js";
import { client, connected, producerOf, until, valuesOf } from "../../testing/kit/stage.js";
import { backedUp, commitAt, emptyCluster, offsetsIn, restored, stage } from "./stage.js";

/** Runs `change` once, after the backup has read the groups. A "fresh" response also reflects the change. */
function whileReadingGroups(response: "stale" | "fresh", change: () => Promise<void>): void {
  const { atBroker } = Object.getOwnPropertyDescriptors(ClusterClient.prototype);
  const spy = vi.spyOn(ClusterClient.prototype, "atBroker");
  spy.mockImplementation(async function (this: ClusterClient, ...request) {
    const result: unknown = await atBroker.value?.apply(this, request);
    if (!(result instanceof Object && "groups" in result)) return result;
    spy.mockRestore();
    await change();
    return response === "stale" ? result : this.atBroker(...request);
  });
  onTestFinished(() => spy.mockRestore());
}

test("a backup with a processor's offsets also has the output topic that it just created", async () => {
  const { source, store, send } = await stage();
  await send(["input"]);
  await commitAt(source, "processor", 0);
  const producer = await connected(client(source).producer());
  whileReadingGroups("fresh", async () => {
    await source.createTopics({ results: { partitions: 1 } });
    await producer.send({ topic: "results", messages: [{ value: "output" }] });
    await commitAt(source, "processor", 1);
  });
  await backedUp(source, store);
  const target = await emptyCluster();
  await restored(target, store);
  expect(await offsetsIn(target)).toEqual({ "processor orders-0": 1 });
  expect(await valuesOf(target, "results")).toEqual(["output"]);
});

test("a recreated topic does not inherit the deleted topic's group offsets in a backup", async () => {
  const { source, store, send } = await stage();
  await send(["old"]);
  await commitAt(source, "processor", 1);
  const admin = await connected(client(source).admin());
  whileReadingGroups("stale", async () => {
    await admin.deleteTopics({ topics: ["orders"] });
    await until(async () => expect(await offsetsIn(source)).toEqual({}));
    await source.createTopics({ orders: { partitions: 1 } });
    await (await producerOf(client(source))).send(["new"]);
  });
  await backedUp(source, store);
  const target = await emptyCluster();
  await restored(target, store);
  expect(await valuesOf(target)).toEqual(["new"]);
  expect(await offsetsIn(target)).toEqual({});
});
