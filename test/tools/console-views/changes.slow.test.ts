/** The console's changes: a preview changes nothing, and what is applied is what was previewed. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { lookUpGroup } from "../../../src/tools/groups/read-group-state.js";
import { readPlan } from "../../../src/tools/groups/reset-plan.js";
import { moveTopic } from "../../../src/tools/reassign/move-topic.js";
import { applyCreate, previewCreate } from "../../../src/tools/console-views/changes/create-topic.js";
import { applyMove, previewMove } from "../../../src/tools/console-views/changes/move-replicas.js";
import { applyReset, previewReset } from "../../../src/tools/console-views/changes/reset-offsets.js";
import { DamagedCluster } from "../../broker/replication/damaged-cluster.js";
import { RecordsStage } from "./records-stage.js";

let cluster: DamagedCluster;
let stage: RecordsStage;
beforeAll(async () => {
  cluster = await DamagedCluster.make(3, { "num.partitions": "4", "default.replication.factor": "2" });
  stage = new RecordsStage(cluster, await cluster.connect(1));
});
afterAll(() => cluster.end());

test("a topic is created with the defaults that the preview showed", async () => {
  const form = { name: " orders ", partitions: "", replicas: "", settings: "cleanup.policy = compact,delete\r\n\n" };
  const preview = await previewCreate(stage.client, form);
  expect(preview).toMatchObject({
    summary: "Topic orders will be created with 4 partitions, 2 replicas each.",
    command: "kontiki topics create orders --partitions 4 --replicas 2 --config 'cleanup.policy=compact,delete'",
  });
  await expect(applyCreate(stage.client, { ...form, partitions: "5" }, preview.plan ?? "")).rejects.toThrow(
    "preview it again",
  );
  expect(cluster.image.topic("orders")).toBeFalsy();

  await applyCreate(stage.client, form, preview.plan ?? "");
  expect(cluster.partition("orders").replicas).toHaveLength(2);
  await expect(previewCreate(stage.client, form)).rejects.toThrow("topic orders already exists");
});

test("a topic's times and sizes may have units", async () => {
  const form = { name: "new", partitions: "", replicas: "", settings: "retention.ms=1d\nsegment.bytes=10MiB" };
  expect((await previewCreate(stage.client, form)).rows).toEqual([
    ["retention.ms", "86400000"],
    ["segment.bytes", "10485760"],
  ]);
});

test.each([
  [{ name: "a b" }, /^cannot create topic a b: (?!INVALID)/],
  [{ partitions: "many" }, /^partitions: must be a whole number/],
  [{ replicas: "4" }, /^cannot create topic new: (?!INVALID).*\b4\b/],
  [{ settings: "retention.ms" }, /^settings: each line must be name=value/],
  [{ settings: "retention.ms=soon" }, /^(?!.*INVALID).*retention\.ms/],
])("the preview of a topic rejects %j", async (wrong, error) => {
  const form = { name: "new", partitions: "", replicas: "", settings: "", ...wrong };
  await expect(previewCreate(stage.client, form)).rejects.toThrow(error);
});

test("one partition moves as previewed, unless it has moved meanwhile", async () => {
  await stage.create("moved", 3);
  const replicas = () => [0, 1, 2].map((index) => cluster.image.topic("moved")?.partition(index)?.replicas.join());
  const before = replicas();
  const [to = "", other = ""] = [before[0], before[2]];
  const form = { topic: "moved", partition: "1", to, replicas: "", throttle: "" };
  const stale = await previewMove(stage.client, form);
  expect(stale.rows).toEqual([["1", before[1], to, "0 bytes"]]);
  expect(stale.command).toBe(`kontiki topics move moved --partition 1 --to ${to} --no-wait`);
  expect(replicas()).toEqual(before);

  await moveTopic(stage.client, "moved", { to: [Number(other)], replicas: null, partitions: [1] });
  await stage.settle();
  await expect(applyMove(stage.client, form, stale.plan ?? "")).rejects.toThrow("preview it again");
  expect(replicas()).toEqual([to, other, other]);

  await applyMove(stage.client, form, (await previewMove(stage.client, form)).plan ?? "");
  await cluster.until("it has moved", () => replicas().join() === [to, to, other].join());
  await stage.settle();
  expect((await previewMove(stage.client, form)).plan).toBeNull();
  await expect(previewMove(stage.client, { ...form, partition: "3" })).rejects.toThrow("has no partition 3");
});

test("a group gets the previewed offsets even if the log has grown, unless it has committed since", async () => {
  await stage.create("read", 2);
  const append = () =>
    stage.append(
      "read",
      0,
      Array.from({ length: 5 }, () => stage.record(null, "v")),
    );
  const committed = async () => Object.fromEntries((await lookUpGroup(stage.client, "my group")).committed);
  const formOf = (to: string, shiftBy = "") => ({ group: "my group", topic: "read", to, shiftBy });
  await append();
  const preview = await previewReset(stage.client, formOf("latest"));
  expect(preview.command).toBe("kontiki groups reset 'my group' --to latest --topic read");
  await append();
  expect(await committed()).toEqual({});
  await applyReset(stage.client, formOf("latest"), preview.plan ?? "");
  expect(await committed()).toEqual({ "read-0": 5, "read-1": 0 });

  const [stale, back] = [
    await previewReset(stage.client, formOf("earliest")),
    await previewReset(stage.client, formOf("", "-2")),
  ];
  expect(back.rows).toEqual([["read", "0", "5", "3", "2 back"]]);
  const { undo } = await applyReset(stage.client, formOf("", "-2"), back.plan ?? "");
  expect(readPlan("file", Buffer.from(undo?.content ?? ""), "my group", "before").get("read-0")).toBe(5);
  await expect(applyReset(stage.client, formOf("earliest"), stale.plan ?? "")).rejects.toThrow("preview it again");
  expect(await committed()).toEqual({ "read-0": 3, "read-1": 0 });
});
