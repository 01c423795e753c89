/**
 * A topic that was deleted before the newest backup: the advice of a restore, and the warning of a prune that removes
 * the topic's last backup.
 */
import { expect, test } from "vitest";
import { prune } from "../../../src/tools/backup/prune.js";
import { clientWorld } from "../../broker/server/client.js";
import { client, cluster, connected, producerOf, valuesOf } from "../../testing/kit/stage.js";
import { commandsIn, follow } from "./restore-stage.js";
import { messageOf } from "./shell.js";
import { backedUp, emptyCluster, restored, stage } from "./stage.js";

const world = clientWorld();

async function afterDeletion() {
  const { source, store, send } = await stage({ topics: { logs: {}, orders: {} } });
  await send(["a", "b"]);
  await send(["line"], { topic: "logs" });
  const { id } = (await backedUp(source, store)).data;
  const admin = await connected(client(source).admin());
  await admin.deleteTopics({ topics: ["orders"] });
  const makeAnew = async () => {
    await admin.createTopics({ topics: [{ topic: "orders", numPartitions: 1 }] });
    await (await producerOf(client(source))).send(["new"]);
  };
  return { source, store, id, makeAnew };
}

test("for a recreated topic, the advice names the backup of the deleted topic", async () => {
  const { source, store, id, makeAnew } = await afterDeletion();
  await makeAnew();
  await backedUp(source, store);
  const refusal = (topics: string[] | null) => messageOf(restored(source, store, { topics }));
  const message = await refusal(["orders"]);
  expect(commandsIn(message).map((one) => one.includes(`--backup ${id}`))).toEqual([true, false, true]);
  expect(commandsIn(await refusal(null))[0]).toBe(commandsIn(message)[0]);

  // After another backup the user may just as well want to restore the current topic, so the --replace advice no longer
  // points to the deleted topic.
  await backedUp(source, store);
  expect(commandsIn(await refusal(["orders"])).map((one) => one.includes(id))).toEqual([true, false, false]);

  await follow(message, source);
  expect(await valuesOf(source, "orders-restored")).toEqual(["a", "b"]);
  expect(await follow(message, source, 2)).toContain("would delete orders with 1 record");
  expect(await valuesOf(source)).toEqual(["new"]);
});

test.each([1, 2])(
  "if the last %i backups lack a deleted topic, the restore error first suggests restoring that topic",
  async (nights) => {
    const { source, store } = await afterDeletion();
    for (let i = 0; i < nights; i++) await backedUp(source, store);
    const message = await messageOf(restored(source, store));
    expect(commandsIn(message)[0]).toBe(`kontiki restore --from ${store.location} --topic orders`);
    await follow(message, source);
    expect([await valuesOf(source), await valuesOf(source, "logs")]).toEqual([["a", "b"], ["line"]]);
  },
);

test("a topic that was recreated after the newest backup is offered under another name", async () => {
  const { source, store, id, makeAnew } = await afterDeletion();
  await backedUp(source, store);
  await makeAnew();
  const [first] = commandsIn(await messageOf(restored(source, store)));
  expect(first).toContain(`--backup ${id} --topic orders --as orders-restored`);
});

test("a prune reports removing a topic's last backup, and a restore reports using another cluster's", async () => {
  const { source, store } = await afterDeletion();
  await backedUp(source, store);
  const next = await cluster({ topics: { logs: {}, orders: {} } });
  await (await producerOf(client(next))).send(["line"], { topic: "logs" });
  const nightly = async () => (await backedUp(next, store, { allowOtherClusters: true })).data;
  await nightly();
  await (await connected(client(next).admin())).deleteTopics({ topics: ["orders"] });
  await nightly();
  const { id, clusterId } = await nightly();
  const dry = await prune(store, world, { keep: 2, spare: id, dryRun: true });
  expect.soft(dry.text).toContain("no remaining backup would contain topic orders");
  const { text, data } = await prune(store, world, { keep: 2, spare: id });
  expect.soft(text).toContain("no remaining backup contains topic orders (only a different topic with the same name)");
  expect.soft(data).toMatchObject({ lostTopics: [{ topic: "orders", clusterId }] });
  expect((await prune(store, world, { keep: 1, spare: id })).text).not.toContain("no remaining backup");

  const { notes } = (await restored(await emptyCluster(), store, { topics: ["orders"] })).data;
  expect(notes).toEqual([
    expect.stringMatching(`belongs to cluster .* the newest backup belongs to cluster ${clusterId}`),
  ]);
});
