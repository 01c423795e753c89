/** New records never get the offsets of records that were lost after the backup. */
import { expect, onTestFinished, test, vi } from "vitest";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.js";
import * as settings from "../../../src/controller/metadata/topic-settings.js";
import { FIRST_PRODUCED_OFFSET } from "../../../src/protocol/wire/internal/force-partition-recovery-api.js";
import * as skipping from "../../../src/tools/backup/restore/skip-lost-offsets.js";
import type { TopicPlan } from "../../../src/tools/backup/restore/types.js";
import { withClient } from "../../broker/server/client.js";
import type { TestCluster } from "../../../src/testing.js";
import { client, connected, producerOf, valuesOf } from "../../testing/kit/stage.js";
import { backedUp, emptyCluster, folderStore, restored, stage } from "./stage.js";

const BILLION = 1_000_000_000;

async function offsetOfNext(kafka: TestCluster, topic = "orders"): Promise<number> {
  const { producer } = await producerOf(client(kafka), { idempotent: true });
  const [sent] = await producer.send({ topic, messages: [{ value: "new" }] });
  return Number(sent?.baseOffset);
}

test.each([false, true])("offsets jump at the first produced record, with --standby %s", async (standby) => {
  const { source, store, send } = await stage();
  const target = await emptyCluster();
  for (const value of "ab") {
    await send([value]);
    await backedUp(source, store);
    expect((await restored(target, store, { standby })).data).toMatchObject({ complete: true, records: 1 });
  }
  const admin = await connected(client(target).admin());
  const resources = [{ type: 2, name: "orders", configEntries: [{ name: "retention.ms", value: "-1" }] }];
  await admin.alterConfigs({ validateOnly: false, resources }); // replaces all visible settings
  expect([await offsetOfNext(target), await offsetOfNext(target)]).toEqual([2 * BILLION, 2 * BILLION + 1]);
  expect(await valuesOf(target)).toEqual(["a", "b", "new", "new"]);

  const [later, third] = [await folderStore(), await emptyCluster()];
  await backedUp(target, later);
  await restored(third, later);
  expect(await offsetOfNext(third)).toBe(4 * BILLION);
  expect(await valuesOf(third)).toEqual(["a", "b", "new", "new", "new"]);
});

test("--replace skips the offsets of the replaced topic, and a topic under a new name skips none", async () => {
  const { source, store, send } = await stage();
  await send(["a"]);
  await backedUp(source, store);
  for (const first of [2 * BILLION, 4 * BILLION]) {
    await restored(source, store, { replace: true });
    expect(await offsetOfNext(source)).toBe(first);
  }
  await restored(source, store, { topics: ["orders"], as: "beside" });
  expect(await offsetOfNext(source, "beside")).toBe(1);
});

test.each([false, true])("a repeated restore does not lower the jump, after an interruption: %s", async (isCut) => {
  const { source, store, send } = await stage();
  await send(["a"]);
  await backedUp(source, store);
  const target = await emptyCluster();
  await restored(target, store);
  expect(await offsetOfNext(target)).toBe(2 * BILLION);
  onTestFinished(() => void vi.restoreAllMocks());
  if (isCut) vi.spyOn(skipping, "skipLostOffsets").mockRejectedValueOnce(new Error("interrupted"));
  const replacing = restored(target, store, { replace: true });
  await (isCut ? expect(replacing).rejects.toThrow("interrupted") : replacing);
  expect((await restored(target, store)).exitCode).toBe(0);
  expect(await offsetOfNext(target)).toBe(4 * BILLION);
});

test("a topic that is kept from the bucket skips above the bucket's end", async () => {
  const { source } = await stage();
  const cuts = [{ log: { end: 1 }, tail: { end: 2 * BILLION + 1 } }];
  const plan = { name: "orders", stored: { name: "orders" }, action: "keep", cuts, replacedEnd: 0 };
  await withClient(source, async (one) => {
    const side = new ClusterClient(one);
    await skipping.skipLostOffsets(side, [plan as unknown as TopicPlan]).finally(() => side.close());
  });
  expect(await offsetOfNext(source)).toBe(4 * BILLION);
});

test("a cluster that cannot skip offsets gets all records, and the restore fails until it is upgraded", async () => {
  const { source, store, send } = await stage();
  await send(["a"]);
  await backedUp(source, store);
  const target = await emptyCluster();
  const { topicSetting } = settings;
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(settings, "topicSetting").mockImplementation((name) =>
    name === FIRST_PRODUCED_OFFSET ? null : topicSetting(name),
  );
  const { exitCode, text } = await restored(target, store);
  expect(exitCode).toBe(1);
  expect(text).toMatch(/not complete: .* reuse the offsets of lost records: upgrade it/);
  expect(await valuesOf(target)).toEqual(["a"]);
  vi.restoreAllMocks();
  expect((await restored(target, store)).exitCode).toBe(0);
  expect(await offsetOfNext(target)).toBe(2 * BILLION);
});
