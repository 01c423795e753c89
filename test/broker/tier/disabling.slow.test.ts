import { expect, test } from "vitest";
import { nodeId, offset } from "../../../src/platform/base/branded-id-types.js";
import { alterAfterAsking } from "../../../src/tools/apply/confirm-topic-change.js";
import { DELAY_MS, range, T0, TieredStage } from "./tiered-stage.js";

const DISABLED = { "remote.storage.enable": "false", "remote.log.delete.on.disable": "true" };

/** Brokers 1 and 2 have offsets 0 to 12, and broker 3 has only the last offset. */
async function unequalReplicas(): Promise<TieredStage> {
  const stage = await TieredStage.make({ "local.retention.bytes": "-2" }, [1, 2]);
  await stage.write(13);
  await stage.until("the segments are uploaded", () => stage.row.end === 12);
  const partitions = [{ ...T0, replicas: [1, 2, 3].map(nodeId) }];
  await stage.admin({ kind: "reassign-partitions", partitions, factorMayChange: true });
  await stage.inSync(3);
  expect(startsOf(stage)).toEqual([0, 0, 12]);
  return stage;
}

const startsOf = (stage: TieredStage, ids = [1, 2, 3]) => ids.map((id) => stage.replica(id).log.start);
const aligned = (stage: TieredStage, ids?: number[]) =>
  stage.until("the replicas have the same start", () => startsOf(stage, ids).every((start) => start === 12));

const disable = (stage: TieredStage, dryRun: boolean) =>
  stage.withClient(1, (client) =>
    alterAfterAsking(client, "t", { config: Object.entries(DISABLED) }, { dryRun, ask: () => Promise.resolve(true) }),
  );

test("disabling deletes exactly the previewed records from every replica", async () => {
  const stage = await unequalReplicas();
  expect((await disable(stage, true)).text).toContain("currently loses 12 of its 13 records");
  await disable(stage, false);
  await aligned(stage);
  expect(await stage.offsetOf(-2)).toBe(12);
  expect(await stage.read(12)).toEqual([12]);
});

test("disabling keeps the records that every replica has", async () => {
  const stage = await TieredStage.make({ "local.retention.bytes": "-2" });
  await stage.write(13);
  await stage.until("the segments are uploaded", () => stage.row.end === 12);
  expect((await disable(stage, false)).text).toContain("currently loses 0 of its 13 records");
  await stage.until("the objects are deleted", () => stage.keys().length === 0);
  expect(await stage.read()).toEqual(range(0, 13));
});

test("disabling is rejected while a replica is out of sync", async () => {
  const stage = await unequalReplicas();
  stage.down(3);
  await stage.inSync(2);
  await expect(disable(stage, false)).rejects.toThrow("requires all replicas to be in sync, but some of t-0");
  expect(await stage.read()).toEqual(range(0, 13));
});

// The replica returns at different times between two sweeps, because a sweep may remove the marker.
test.each([0, 200, 400, 600, 800])(
  "after tiering is disabled, a new leader aligns the log start of a long-offline replica: %i ms",
  async (extraMs) => {
    const stage = await unequalReplicas();
    const { coordination } = stage.services(2);
    // simulates a crash before the log start offset is saved
    stage.replica(1).log.raiseStart = () => new Promise(() => undefined);
    await stage.alter(DISABLED);
    stage.down(3);
    await stage.inSync(2);
    stage.kill(1);
    await stage.leads(2);
    await stage.sim.sleep(20 * DELAY_MS + extraMs);
    expect(startsOf(stage, [1, 2])).toEqual([0, 0]);
    stage.cluster.node(3).start();
    await stage.inSync(3);
    await aligned(stage);
    await stage.until("the marker is gone", () => coordination.image.tiers.tombstones.size === 0);
  },
);

test("a leader ignores a follower's log start offset unless tiering was just disabled for that topic", async () => {
  const stage = await TieredStage.make();
  await stage.create("plain", {}, [1, 2]);
  await stage.write(3, { topic: "plain" });
  await stage.alter(DISABLED);
  const { log } = stage.replica(2, "plain");
  await log.raiseStart(log.end);
  await stage.write(1, { topic: "plain" });
  await stage.sim.sleep(DELAY_MS);
  expect(stage.replica(1, "plain").log.start).toBe(0);
});

test.each([
  ["uploaded records, after the alignment", 8, "aligned"],
  ["later records, after the alignment", 16, "aligned"],
  ["later records, before the alignment", 16, "immediately"],
  ["uploaded records, while another follower is down", 8, "down"],
] as const)(
  "after tiering is disabled, a follower's own deletion does not move the leader's log start: %s",
  async (_, below, when) => {
    const stage = await TieredStage.make({ "local.retention.bytes": "-2" });
    await stage.write(13);
    await stage.until("the segments are uploaded", () => stage.row.end === 12);
    await stage.alter(DISABLED);
    if (when === "down") stage.down(2);
    await stage.write(4);
    if (when !== "immediately") await stage.sim.sleep(DELAY_MS);
    await stage.replica(3).log.deleteBelow(offset(below)); // simulates the deletion that a full disk triggers
    await stage.write(1);
    await stage.sim.sleep(DELAY_MS);
    expect(startsOf(stage, [1, 3])).toEqual([0, below]);
  },
);

test("once disabling has aligned the replicas' log start offsets, a new leader does not align them again", async () => {
  const stage = await TieredStage.make({ "local.retention.bytes": "-2" });
  await stage.write(13);
  await stage.until("the segments are uploaded", () => stage.row.end === 12);
  await stage.alter(DISABLED);
  await stage.sim.sleep(DELAY_MS);
  await stage.replica(3).log.deleteBelow(offset(8));
  stage.kill(1);
  await stage.leads(2);
  await stage.sim.sleep(DELAY_MS);
  expect(startsOf(stage, [2, 3])).toEqual([0, 8]);
});

test("records that DeleteRecords removes stay deleted if tiering is enabled while the deletion is queued", async () => {
  const stage = await TieredStage.make({ "remote.storage.enable": "false", "local.retention.bytes": "-2" });
  await stage.write(13);
  const { promise: queue, resolve: unblock } = Promise.withResolvers<undefined>();
  const blocked = stage.replica().log.parts.taskQueue.run(() => queue);
  const deletion = stage.services().replicas.deleteRecords(T0, { before: 8n, timeoutMs: 10_000 });
  await stage.alter({ "remote.storage.enable": "true" });
  await stage.sim.sleep(100);
  unblock(undefined);
  await blocked;
  expect((await deletion).error).toBe("NOT_LEADER_OR_FOLLOWER");
  await stage.deleteRecords(8);
  await stage.until("the segments are uploaded", () => stage.row.end === 12);
  expect(await stage.offsetOf(-2)).toBe(8);
  expect(await stage.read(8)).toEqual(range(8, 13));
});

test("DeleteRecords takes effect if tiering is disabled while the deletion is queued", async () => {
  const stage = await TieredStage.make({ "local.retention.bytes": "-2" }, [1]);
  await stage.write(13);
  await stage.until("the segments are uploaded", () => stage.row.end === 12);
  const { promise: queue, resolve: unblock } = Promise.withResolvers<undefined>();
  const blocked = stage.replica().log.parts.taskQueue.run(() => queue);
  const deletion = stage.deleteRecords(8);
  await stage.until("the tier's start is committed", () => stage.row.start === 8);
  await stage.alter(DISABLED);
  await stage.until("the replica is untiered", () => stage.replica().tier === null);
  unblock(undefined);
  await Promise.all([blocked, deletion]);
  expect(await stage.offsetOf(-2)).toBe(8);
});

test("a follower's queued deletion is repeated if tiering is enabled meanwhile", async () => {
  const stage = await TieredStage.make({ "remote.storage.enable": "false", "local.retention.bytes": "-2" });
  await stage.write(13);
  const { promise: queue, resolve: unblock } = Promise.withResolvers<undefined>();
  const blocked = stage.replica(3).log.parts.taskQueue.run(() => queue);
  const deletion = stage.deleteRecords(8);
  await stage.until("the other replicas have deleted", () => startsOf(stage, [1, 2]).every((start) => start === 8));
  await stage.alter({ "remote.storage.enable": "true" });
  await stage.until("the follower is tiered", () => stage.replica(3).tier !== null);
  unblock(undefined);
  await Promise.all([blocked, deletion]);
  expect(startsOf(stage)).toEqual([8, 8, 8]);
});
