/** New records never get the offsets of records that were lost after the backup. */
import { expect, test } from "vitest";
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
