/** Commands and share groups. */
import { expect, test } from "vitest";
import { applyFile } from "../../../src/tools/apply/apply.js";
import { exportCluster } from "../../../src/tools/apply/export.js";
import { alterGroup } from "../../../src/tools/groups/alter.js";
import { deleteGroups } from "../../../src/tools/groups/delete.js";
import { deleteGroupOffsets } from "../../../src/tools/groups/delete-offsets.js";
import { resetGroup, type ResetOptions } from "../../../src/tools/groups/reset.js";
import { describeGroup, listGroups } from "../../../src/tools/groups/list-and-describe.js";
import { loadClusterFile } from "../../../src/tools/cluster-file/load.js";
import type { TestCluster } from "../../../src/testing.js";
import { withClient } from "../../broker/server/client.js";
import { jobs, numbers, QUICK, queueOf } from "../../client/queue/stage.js";
import { cluster } from "../../testing/kit/stage.js";
import { backedUp, emptyCluster, folderStore, restored } from "../backup/stage.js";
import { copied } from "../copy/stage.js";

const described = (kafka: TestCluster, group: string) => withClient(kafka, (one) => describeGroup(one, group));
const settingsOf = async (kafka: TestCluster, group: string) =>
  (await withClient(kafka, (one) => alterGroup(one, group, {}))).data;
const reset = (kafka: TestCluster, group: string, options: Pick<ResetOptions, "goal"> & Partial<ResetOptions>) =>
  withClient(kafka, (one) =>
    resetGroup(one, group, { topics: [], dryRun: false, ask: () => Promise.resolve(true), note: () => 0, ...options }),
  );

/** Of five records, 0 and 2 are acknowledged, and 1 is acquired for its second delivery. */
async function atWork() {
  const kafka = await cluster({ topics: {}, settings: QUICK });
  const staged = await jobs(kafka, numbers(5));
  await withClient(kafka, (one) =>
    alterGroup(one, staged.group, { config: [["share.auto.offset.reset", "earliest"]] }),
  );
  const { next, loop } = staged.take({ prefetch: 0 });
  await (await next()).done();
  await (await next()).retry();
  await next();
  const other = staged.take({ prefetch: 0 });
  await (await other.next()).done();
  await other.loop.return?.();
  return { kafka, stop: () => loop.return?.(), ...staged };
}

test("describe shows acquired records, holders and failures; reset and delete need an empty group", async () => {
  const { kafka, topic, group, stop, rest } = await atWork();
  expect((await withClient(kafka, listGroups)).data).toMatchObject([{ group, type: "share" }]);
  const { text, data } = await described(kafka, group);
  const ranges = [{ first: 1, last: 1, state: "held", failures: 1 }];
  expect(data).toMatchObject({ type: "share", partitions: [{ startOffset: 1, end: 5, lag: 3, held: 1, ranges }] });
  expect(text).toMatch(/ 1 +held +1 of 5 +[\d.]+ m?s +\d+ s +kontiki-queue \S*127\.0\.0\.1/);
  await expect(reset(kafka, group, { goal: { to: "latest" } })).rejects.toThrow("has 1 member");
  await stop();

  await reset(kafka, group, { goal: { to: 1 } }); // the start offset is already 1, but record 2 is delivered again
  expect(await rest()).toEqual(["1/1", "2/1", "3/1", "4/1"]);
  await reset(kafka, group, { goal: { wanted: new Map([[`${topic}-0`, null]]) } });
  expect((await described(kafka, group)).data).toMatchObject({ partitions: [] });
  await withClient(kafka, (one) => deleteGroups(one, [group], { dryRun: false }));
  expect((await described(kafka, group)).text).toContain("has only settings: no members and no offsets");

  await reset(kafka, group, { goal: { to: 4 }, share: true, topics: [{ topic, partitions: null }] });
  expect(await rest()).toEqual(["4/1"]);

  const remove = (partitions: readonly number[] | null) =>
    withClient(kafka, (one) => deleteGroupOffsets(one, group, [{ topic, partitions }], { dryRun: false }));
  await expect(remove([0])).rejects.toThrow("only be deleted for a whole topic");
  await remove(null);
  expect((await described(kafka, group)).data).toMatchObject({ partitions: [] });
});

test("a backup and a copy keep the start offset, and report what they omit", async () => {
  const { kafka, topic, group, stop } = await atWork();
  await stop();
  const [store, target, other] = [
    await folderStore(),
    await emptyCluster({ settings: QUICK }),
    await emptyCluster({ settings: QUICK }),
  ];
  expect((await backedUp(kafka, store)).text).toContain(
    "not their delivery counts or acknowledgements beyond the start offsets",
  );
  const { data, text } = await restored(target, store);
  expect(data).toMatchObject({ complete: true, groups: [{ group, state: "restored" }] });
  expect(text).toContain("later records are redelivered");
  expect(await settingsOf(target, group)).toEqual({ group, config: { "share.auto.offset.reset": "earliest" } });

  const copy = await copied({ source: kafka, target: other }, { topics: [topic] });
  expect(copy.data).toMatchObject({ complete: true, groups: [{ group, type: "share", state: "copied" }] });
  expect(copy.warnings.join()).toContain(`only the start offsets of share group ${group} are copied`);
  expect(copy.warnings.join()).toMatch(/"kontiki export --bootstrap (\S+)" and "kontiki apply --bootstrap (?!\1")/);
  for (const one of [target, other])
    expect((await queueOf(one, group).take(topic).next()).value).toMatchObject({ offset: 1, deliveryCount: 1 });
});

test("settings of groups are applied, exported and altered, with units and advice", async () => {
  const kafka = await cluster({ topics: {} });
  const load = (text: string) => loadClusterFile("cluster.yaml", { bytes: Buffer.from(text) });
  const apply = (text: string) => withClient(kafka, (one) => applyFile(one, load(text), {}));
  const file = "groups:\n  mailers: {config: {share.record.lock.duration.ms: 1min}}";
  expect(await apply(file)).toMatchObject({ outcome: "applied", changes: [{ kind: "configure-group" }] });
  const exported = (await withClient(kafka, (one) => exportCluster(one, () => 0))).text;
  expect(exported).toContain(file);
  expect((await apply(exported)).outcome).toBe("unchanged");
  expect((await apply(file.replace("1min", "1h"))).problems).toMatchObject([{ line: 2, message: /at most 60000/ }]);
  expect(load("groups: {g: {config: {auto.offset.reset: earliest}}}").problems[0]?.message).toContain(
    "did you mean share.auto.offset.reset?",
  );
  const letters = async (topic: string) =>
    (await apply(`groups: {g: {config: {errors.deadletterqueue.topic.name: ${topic}}}}`)).notes.join();
  expect(await letters("dead")).toContain("does not start with dlq.");
  expect(await letters("dlq.g")).toContain("until that topic exists");
  const changes = {
    config: [["share.delivery.count.limit", "3"]],
    removeConfig: ["share.record.lock.duration.ms"],
  } as const;
  await withClient(kafka, (one) => alterGroup(one, "mailers", changes));
  expect(await settingsOf(kafka, "mailers")).toMatchObject({ config: { "share.delivery.count.limit": "3" } });
});
