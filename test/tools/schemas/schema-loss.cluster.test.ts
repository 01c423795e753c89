/** No command deletes the registry's topic without consent, and no client makes it assign an id twice. */
import { expect, test } from "vitest";
import { deleteTopics } from "../../../src/client/admin/topics.js";
import { replay } from "../../../src/controller/metadata/replay.js";
import { schemasDeletedRecord } from "../../../src/controller/metadata/schema-id-reuse-prevention.js";
import type { TestCluster } from "../../../src/testing.js";
import { applyFile, type ApplyOptions } from "../../../src/tools/apply/apply.js";
import { alterAfterAsking, deleteAfterAsking, deleteIfExists } from "../../../src/tools/apply/confirm-topic-change.js";
import { loadClusterFile } from "../../../src/tools/cluster-file/load.js";
import { alterBrokersAfterAsking } from "../../../src/tools/cluster/broker-alter.js";
import { emptyAfterAsking } from "../../../src/tools/cluster/empty-topic.js";
import { alterTopic, deleteTopic } from "../../../src/tools/cluster/topics.js";
import { previewConfigure } from "../../../src/tools/console-views/changes/alter-topic.js";
import { applyDelete, previewDelete } from "../../../src/tools/console-views/changes/delete-topic.js";
import { previewEmpty } from "../../../src/tools/console-views/changes/empty-topic.js";
import { previewProduce } from "../../../src/tools/console-views/changes/produce-record.js";
import { differences } from "../../../src/tools/takeover/finish-or-undo/changes-since-takeover.js";
import { withClient } from "../../broker/server/client.js";
import { RandomRun } from "../../controller/coordination/random-run.js";
import { cluster } from "../../testing/kit/stage.js";
import { typed } from "../backup/shell.js";
import { backedUp, restored, stage } from "../backup/stage.js";

const topic = "_schemas";
const YES = { dryRun: false, ask: () => Promise.resolve(true) };
const CONSENT = { ...YES, deleteSchemas: true };
const LOSS = /subjects?: .*sales-value.*--delete-schemas/;
const ASKED = { confirm: "delete schemas", command: expect.stringContaining("--delete-schemas") as string };

async function register({ registry }: TestCluster, subject: string, type: string): Promise<unknown> {
  const body = JSON.stringify({ schema: `"${type}"` });
  const post = { method: "POST", headers: { "content-type": "application/json" }, body };
  return (await fetch(`${registry}/subjects/${subject}/versions`, post)).json();
}

async function withSales() {
  const kafka = await cluster({ schemas: true, nodes: 1, topics: {} });
  expect(await register(kafka, "sales-value", "long")).toMatchObject({ id: 1 });
  return kafka;
}

test("deleting the topic names its subjects and needs consent, unless it is empty or missing", async () => {
  const kafka = await withSales();
  await withClient(kafka, async (client) => {
    await expect(deleteAfterAsking(client, topic, YES)).rejects.toThrow(LOSS);
    await expect(deleteTopic(client, topic)).rejects.toThrow(LOSS);
    expect((await deleteAfterAsking(client, topic, { ...YES, dryRun: true })).text).toMatch(LOSS);
    expect(await previewDelete(client, { topic })).toMatchObject(ASKED);
    expect((await deleteAfterAsking(client, topic, CONSENT)).data).toMatchObject({ deleted: true });
    expect((await deleteIfExists(client, topic, YES)).data).toMatchObject({ deleted: false });

    await kafka.createTopics({ [topic]: { partitions: 1 } });
    await alterAfterAsking(client, topic, { config: [["cleanup.policy", "compact"]] }, YES);
    const empty = await previewDelete(client, { topic });
    expect(empty.confirm).toBe(topic);
    await register(kafka, "sales-value", "long");
    await expect(applyDelete(client, { topic }, empty.plan ?? "")).rejects.toThrow("preview it again");
  });
});

test("after any client has deleted the topic, ids are not assigned again, even after a restart", async () => {
  const kafka = await withSales();
  for (const id of [1_000_001, 2_000_001]) {
    await withClient(kafka, (client) => deleteTopics(client, [topic]));
    await kafka.broker(1).kill();
    await kafka.broker(1).start();
    expect(await register(kafka, "people-value", "int")).toMatchObject({ id });
    expect((await fetch(`${kafka.registry}/schemas/ids/1`)).status).toBe(404);
  }
});

test("retention and emptying need consent, however young the schemas are, and free no id", async () => {
  const kafka = await withSales();
  await withClient(kafka, async (client) => {
    const all = { partitions: null, before: null };
    await expect(emptyAfterAsking(client, topic, all, YES)).rejects.toThrow("kontiki schemas delete SUBJECT");
    for (const change of [
      { config: [["cleanup.policy", "compact,delete"] as const] },
      { removeConfig: ["cleanup.policy"] },
    ])
      await expect(alterAfterAsking(client, topic, change, YES)).rejects.toThrow(LOSS);
    // allowed, because the topic is compacted
    await alterAfterAsking(client, topic, { config: [["retention.ms", "1h"]] }, YES);
    await alterAfterAsking(client, topic, { removeConfig: ["retention.ms"] }, YES);
    expect(await previewConfigure(client, { topic, name: "cleanup.policy", value: "delete" })).toMatchObject(ASKED);

    const apply = (entry: string, options: ApplyOptions) =>
      applyFile(
        client,
        loadClusterFile("cluster.yaml", { bytes: Buffer.from(`topics: {${topic}: ${entry}}`) }),
        options,
      );
    const expiring = "{config: {cleanup.policy: delete}}";
    expect((await apply("{}", { resetSettings: true, deleteRecords: true })).problems[0]?.message).toMatch(LOSS);
    expect((await apply(expiring, { deleteRecords: true })).problems[0]?.message).toMatch(LOSS);
    expect((await apply(expiring, { deleteSchemas: true })).outcome).toBe("applied");
    expect((await apply(expiring, {})).outcome).toBe("unchanged");

    const shorter = alterBrokersAfterAsking(client, { config: [["log.retention.ms", "1d"]] }, YES);
    await expect(shorter).rejects.toThrow("alter _schemas --config cleanup.policy=compact");
    await expect(emptyAfterAsking(client, topic, all, YES)).rejects.toThrow(LOSS);
    expect(await previewEmpty(client, { topic, partitions: "", before: "" })).toMatchObject(ASKED);
    await emptyAfterAsking(client, topic, all, CONSENT);
    await alterTopic(client, topic, { config: [["cleanup.policy", "compact"]] });
  });
  await kafka.broker(1).kill();
  await kafka.broker(1).start();
  expect(await register(kafka, "people-value", "int")).toMatchObject({ id: 3 }); // two records were deleted
});

test("writing to the topic needs consent, because a record can delete or replace a schema", async () => {
  const kafka = await withSales();
  const key = JSON.stringify({ keytype: "SCHEMA", subject: "sales-value", version: 1, magic: 1 });
  const command = `echo NULL | kontiki produce ${topic} --key '${key}' --null-marker NULL`;
  expect(await typed(command, kafka)).toEqual({ code: 1, said: expect.stringMatching(LOSS) as string });
  expect((await fetch(`${kafka.registry}/schemas/ids/1`)).status).toBe(200);
  const parts = { key: { as: "text", text: key }, value: { as: "null", text: "" } } as const;
  const form = { topic, partition: "", ...parts, headers: [], source: null };
  expect(await withClient(kafka, (client) => previewProduce(client, form))).toMatchObject(ASKED);
  expect(await typed(`${command} --delete-schemas`, kafka)).toMatchObject({ code: 0 });
});

test("undoing a takeover does not report the schema topic's deletion counter as a changed broker setting", () => {
  const { image } = new RandomRun();
  expect(differences(image, replay(image, [schemasDeletedRecord(image)], image.position + 1n)).kept).toEqual({});
});

test("a restore needs consent to replace schemas that are newer than its backup", async () => {
  const { source, store } = await stage({ schemas: true });
  await register(source, "orders-value", "string");
  await backedUp(source, store);
  const dryRun = async () => (await restored(source, store, { replace: true, dryRun: true })).text;
  expect(await dryRun()).not.toContain("--delete-schemas");

  await register(source, "sales-value", "long");
  expect(await dryRun()).toMatch(LOSS);
  await expect(restored(source, store, { replace: true })).rejects.toThrow(LOSS);
  await restored(source, store, { replace: true, deleteSchemas: true });
  expect(await (await fetch(`${source.registry}/subjects`)).json()).toEqual(["orders-value"]);
});
