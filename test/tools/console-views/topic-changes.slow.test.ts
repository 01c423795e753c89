/** The console's changes of topics and dead letters: they do what their preview has shown, and no more. */
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Applied, Preview } from "../../../src/protocol/reports/console-change-forms.js";
import { configValues } from "../../../src/client/admin/configs.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { deleteTopic, listTopics } from "../../../src/tools/cluster/topics.js";
import { dismissGivenUp } from "../../../src/tools/dead-letters/dismiss.js";
import {
  applyAddPartitions,
  applyConfigure,
  previewAddPartitions,
  previewConfigure,
} from "../../../src/tools/console-views/changes/alter-topic.js";
import { applyDelete, previewDelete } from "../../../src/tools/console-views/changes/delete-topic.js";
import { applyEmpty, previewEmpty } from "../../../src/tools/console-views/changes/empty-topic.js";
import {
  applyRedrive,
  deadLettersView,
  previewRedrive,
} from "../../../src/tools/console-views/changes/redrive-dead-letters.js";
import { consume } from "../../../src/tools/records/consume.js";
import { REJECT, ShareSim } from "../../broker/share/state/share-sim.js";

let cluster: ShareSim;
beforeAll(async () => void (cluster = await ShareSim.with()));
afterAll(() => cluster.end());

const settle = () => cluster.world.clock.sleep(500);
const ask = <T>(work: (client: KafkaClient) => Promise<T>) => cluster.withClient(1, work);

/** @returns the form's preview, with a function that applies it later */
function change<Form>(
  preview: (client: KafkaClient, form: Form) => Promise<Preview>,
  apply: (client: KafkaClient, form: Form, plan: string) => Promise<Applied>,
) {
  return async (form: Form) => {
    const shown = await ask((client) => preview(client, form));
    const applied = (sent = form) => ask((client) => apply(client, sent, shown.plan ?? "")).finally(settle);
    return { ...shown, apply: applied };
  };
}

const configure = change(previewConfigure, applyConfigure);
const addPartitions = change(previewAddPartitions, applyAddPartitions);
const empty = change(previewEmpty, applyEmpty);
const remove = change(previewDelete, applyDelete);
const redrive = change(previewRedrive, applyRedrive);

async function valuesIn(topic: string): Promise<readonly string[]> {
  const values: string[] = [];
  const show = (records: readonly { readonly value: Uint8Array | null }[]) =>
    Promise.resolve(void values.push(...records.map(({ value }) => Buffer.from(value ?? []).toString())));
  const options = { from: "beginning", follow: false, committed: false } as const;
  await ask((client) => consume(client, topic, options, { show, note: () => undefined }));
  return values.sort();
}

async function createAgain(topic: string, values: readonly string[]): Promise<void> {
  await ask((client) => deleteTopic(client, topic));
  await settle();
  await cluster.createTopic(topic, [1]);
  await cluster.produce(topic, 0, values);
}

const exists = async (topic: string) =>
  (await ask((client) => listTopics(client, { internal: false }))).text.includes(topic);

test("a setting accepts units, can be reset to its default, and does not overwrite a concurrent change", async () => {
  await cluster.createTopic("tuned", [1]);
  const name = "max.message.bytes";
  const now = async () =>
    (await ask((client) => configValues(client, "topic", ["tuned"], [name]))).get("tuned")?.get(name);
  const [usual, form] = [await now(), { topic: "tuned", name }];
  const [first, stale] = [await configure({ ...form, value: " 2MiB " }), await configure({ ...form, value: "3MiB" })];
  expect(first.summary).toBe("In topic tuned, max.message.bytes will be 2097152 (2MiB).");
  expect([first.confirm, await now()]).toEqual([undefined, usual]);
  await first.apply();
  await expect(stale.apply()).rejects.toThrow("preview it again");
  expect(await now()).toBe("2097152");
  expect((await configure({ ...form, value: "2097152" })).plan).toBeNull();
  await expect(configure({ ...form, value: "much" })).rejects.toThrow(/max\.message\.bytes.*must be/);

  await (await configure({ ...form, value: null })).apply();
  expect(await now()).toBe(usual);
});

test("a retention preview counts the records to delete, and is rejected as stale if zero no longer holds", async () => {
  await cluster.createTopic("aging", [1]);
  const form = { topic: "aging", name: "retention.ms", value: "1h" };
  const harmless = await configure(form);
  expect([harmless.notes, harmless.confirm]).toEqual([[], undefined]);
  await cluster.produce("aging", 0, [{ value: Buffer.from("old"), timestamp: cluster.wallMs - 7_200_000 }]);
  await cluster.produce("aging", 0, ["new"]);
  await expect(harmless.apply()).rejects.toThrow("preview it again");
  expect(await configure(form)).toMatchObject({ notes: [expect.stringMatching(/up to 1\.$/)], confirm: "aging" });
});

test("partitions are added once, and never removed", async () => {
  await cluster.createTopic("grown", [1, 2]);
  const form = (partitions: string) => ({ topic: "grown", partitions });
  for (const wrong of ["", "1", "2"])
    await expect(addPartitions(form(wrong))).rejects.toThrow("more than the current 2");
  const [first, stale] = [await addPartitions(form("3")), await addPartitions(form("5"))];
  await first.apply();
  await expect(stale.apply()).rejects.toThrow("preview it again");
  expect((await addPartitions(form("5"))).summary).toContain("get 2 new partitions");
});

test("emptying deletes the counted records, but not later records or those of another topic", async () => {
  for (const topic of ["full", "other"]) {
    await cluster.createTopic(topic, [1, 2]);
    await cluster.produce(topic, 0, ["a", "b", "c"]);
  }
  const form = { topic: "full", partitions: "", before: "" };
  await (await empty({ ...form, partitions: "0", before: "1" })).apply();
  const all = await empty(form);
  expect(all).toMatchObject({ rows: [["0", "3", "2", "0"]], confirm: "full" });
  await cluster.produce("full", 0, ["d"]);
  await cluster.produce("full", 1, ["e"]);
  await expect(all.apply({ ...form, topic: "other" })).rejects.toThrow("preview it again");
  expect((await all.apply()).summary).toBe("2 records of full were deleted.");
  expect([await valuesIn("full"), await valuesIn("other")]).toEqual([
    ["d", "e"],
    ["a", "b", "c"],
  ]);

  const stale = await empty({ ...form, partitions: "0" });
  await createAgain("full", ["new"]);
  await expect(stale.apply()).rejects.toThrow("preview it again");
  expect(await valuesIn("full")).toEqual(["new"]);
});

test("a topic that is being written to is deleted, but a topic recreated after the preview is not", async () => {
  await cluster.createTopic("doomed", [1]);
  const form = { topic: "doomed" };
  const ofFormer = await remove(form);
  await createAgain("doomed", ["b"]);
  await expect(ofFormer.apply()).rejects.toThrow("nothing was deleted");

  const fresh = await remove(form);
  expect([fresh.summary, await exists("doomed")]).toEqual([expect.stringContaining("with 1 record."), true]);
  await cluster.produce("doomed", 0, ["c"]);
  await fresh.apply();
  expect(await exists("doomed")).toBe(false);
});

test("only previewed dead letters are redriven, once; a later one stays and still counts as discarded", async () => {
  await cluster.createTopic("mails", [1, 2]);
  await cluster.createTopic("dlq.mails", [3], { "errors.deadletterqueue.group.enable": "true" });
  const view = () => ask((client) => deadLettersView(client, "mailers"));
  expect(await view()).toEqual({ topic: null, total: 0, letters: [] });
  await cluster.configure("group", "mailers", {
    "share.auto.offset.reset": "earliest",
    "errors.deadletterqueue.topic.name": "dlq.mails",
  });
  const fail = async (partition: number, values: readonly string[]) => {
    await cluster.produce("mails", partition, values);
    await cluster.work("mailers", "mails", partition, REJECT, "no address");
    await cluster.archivedUpTo("mailers", values.length, partition);
  };
  await fail(0, ["a", "b"]);
  const form = { group: "mailers", to: "", max: "" };
  expect((await redrive({ ...form, max: "1" })).summary).toMatch(/^1 record will be .* 1 dead letter will remain\.$/);
  const both = await redrive(form);
  await fail(1, ["c"]);
  expect((await both.apply()).summary).toBe("2 records were redriven into mails.");
  await expect(both.apply()).rejects.toThrow("preview it again");
  expect(await valuesIn("mails")).toEqual(["a", "a", "b", "b", "c"]);
  expect(await view()).toMatchObject({
    total: 1,
    letters: [{ source: { partition: 1, offset: 0 }, reason: "no address" }],
  });
  expect((await ask((client) => dismissGivenUp(client, "mailers"))).data).toMatchObject({ dismissed: { count: 1 } });

  await expect(addPartitions({ topic: "__consumer_offsets", partitions: "99" })).rejects.toThrow(
    "it is an internal topic",
  );
  await expect(remove({ topic: "__consumer_offsets" })).rejects.toThrow("it is an internal topic");
});
