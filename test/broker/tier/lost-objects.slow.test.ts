/** The bucket loses objects, or rejects some of them, while the brokers still have the records. */
import { expect, test, vi } from "vitest";
import { storeError } from "../../../src/broker/tier/bucket.js";
import { decodeDocument, type Documents, encodeDocument } from "../../../src/broker/tier/object-formats.js";
import { RemoteLog } from "../../../src/broker/tier/remote-log.js";
import { headersOf } from "../../../src/broker/tier/select-batches.js";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { crc32c } from "../../../src/platform/base/crc32c.js";
import type { BucketFault } from "../../../src/testing/sim-host/bucket.js";
import { damage, expectReadableFromBucket, KEPT, OFFLOADED, uploaded } from "./damaged-bucket.js";
import { range, T0, TieredStage } from "./tiered-stage.js";

test.each([
  ["remove", ""],
  ["remove", ".log"],
  ["remove", ".index"],
  ["remove", ".manifest"],
  ["remove", ".state"],
  ["shorten", ".log"],
  ["shorten", ".index"],
  ["shorten", ".manifest"],
] as const)("records are uploaded again before they are deleted locally (%s *%s)", async (how, suffix) => {
  const stage = await TieredStage.make(KEPT);
  await uploaded(stage, 13);
  damage(stage, stage.keys(suffix), how);
  await stage.alter(OFFLOADED);
  await expectReadableFromBucket(stage);
});

test("an object counts as corrupt only if two responses agree", async () => {
  const stage = await TieredStage.make(KEPT);
  await uploaded(stage, 13);
  const [key = ""] = stage.keys(".index");
  const outcome = () => {
    const reading = stage.services().tier.bucket.get(key, (bytes) => decodeDocument(key, bytes));
    const code = reading.then(
      () => "intact",
      (error: unknown) => storeError(error).code,
    );
    return stage.sim.sleep(1_000).then(() => code);
  };
  const heal = stage.bucket.inject({ corruptRate: 1, when: (request) => request.key === key });
  expect(await outcome()).toBe("unavailable");
  heal();
  expect(await outcome()).toBe("intact");
  damage(stage, [key], "shorten");
  expect(await outcome()).toBe("corrupt");
});

test("a failed download is retried with the offsets of the object that replaces the lost one", async () => {
  const stage = await TieredStage.make();
  await uploaded(stage, 9);
  await stage.offloaded();
  // The lost object had the offsets 0 to 7 in one block, as if from a leader with other segment boundaries.
  const blocks = vi.spyOn(RemoteLog.prototype, "blocks");
  blocks.mockImplementation(async function* () {
    const span = { base: 0, next: 8, recordsEnd: 8, maxTimestampMs: 0, bytes: 1 };
    const entry = { ...span, object: 0, position: 0, abortedBytes: 0, crc: 0 };
    yield await Promise.resolve({ id: `${"0".repeat(12)}-${"0".repeat(16)}`, entry });
    return undefined;
  });
  const [failed] = await stage.fetch({ t: 5 }).finally(() => blocks.mockRestore());
  expect(failed?.error).toBe("KAFKA_STORAGE_ERROR");
  await stage.sim.sleep(1_500);
  await stage.fetch({ t: 5 });
  expect(await stage.read(5)).toEqual(range(5, 9));
});

test("segments before a lost one are not uploaded again", async () => {
  const stage = await TieredStage.make(KEPT);
  for (const count of [5, 4, 4]) await uploaded(stage, count); // the keys within one upload are unordered
  const [first, second = ""] = stage.keys(".log");
  damage(stage, [second], "remove");
  await stage.alter(OFFLOADED);
  await expectReadableFromBucket(stage);
  await stage.until("the replaced objects are deleted", () => stage.keys(".log").length === 3);
  expect(stage.keys(".log")[0]).toBe(first);
});

test("if a segment and the producer state are lost from the bucket, earlier segments are uploaded again", async () => {
  const stage = await TieredStage.make(KEPT);
  for (const count of [5, 4, 4]) await uploaded(stage, count);
  const [first, second = ""] = stage.keys(".log");
  damage(stage, [second, ...stage.keys(".state")], "remove");
  await stage.alter(OFFLOADED);
  await expectReadableFromBucket(stage);
  await stage.until("the first segment was uploaded again", () => stage.keys(".log")[0] !== first);
});

test("a leader finds a loss among its local segments without deleting any", async () => {
  const stage = await TieredStage.make(KEPT);
  await uploaded(stage, 9);
  damage(stage, stage.keys(".log").slice(0, 1), "remove");
  const { generation } = stage.row;
  await stage.until("it has uploaded them again", () => stage.row.generation > generation);
  await stage.alter(OFFLOADED);
  await expectReadableFromBucket(stage);
});

test.each([".manifest", ".page"])("a lost %s is rebuilt from the indexes", async (suffix) => {
  const stage = await TieredStage.make({}, [1]);
  await uploaded(stage, suffix === ".page" ? 500 : 9);
  await stage.offloaded();
  await stage.alter(KEPT);
  await uploaded(stage, 40);
  await stage.stop();
  damage(stage, stage.keys(suffix), "remove");
  await stage.restart();
  await stage.alter(OFFLOADED);
  await uploaded(stage, 8);
  await expectReadableFromBucket(stage, [1]);
});

test("a lost manifest is not rebuilt over a missing segment, and the advised fix deletes no later record", async () => {
  const stage = await TieredStage.make({}, [1]);
  for (const count of [5, 4, 4, 4]) await uploaded(stage, count);
  await stage.offloaded();
  await stage.alter(KEPT);
  await uploaded(stage, 8);
  await stage.stop();
  damage(stage, [...stage.keys(".manifest"), ...stage.keys(".log").slice(1, 2)], "remove");
  await stage.restart();
  const status = () => stage.services().tier.status(stage.replica());
  await stage.until("it is reported", () => status()?.lasting?.code === "object-lost");
  await stage.until("the upload has stopped", () => status()?.problem?.includes("below offset 8"));
  expect(status()?.lasting?.lostEnd).toBe(8);
  await stage.deleteRecords(8);
  await stage.alter(OFFLOADED);
  await stage.offloaded();
  expect(await stage.read(8)).toEqual(range(8, 25));
});

test.each([1, 3])("an emptied bucket is refilled once confirmed, if broker %i leads", async (leader) => {
  const stage = await TieredStage.make(KEPT, [1, 2]);
  await uploaded(stage, 13);
  const assign = (ids: number[]) =>
    stage.admin({
      kind: "reassign-partitions",
      partitions: [{ ...T0, replicas: ids.map(nodeId) }],
      factorMayChange: true,
    });
  const lead = async (id: number) => {
    await assign([id, ...[1, 2, 3].filter((other) => other !== id)]);
    await stage.inSync(3);
    if (stage.leaderOf("t", 0) !== id)
      await stage.admin({ kind: "elect-leaders", type: "preferred", partitions: [T0] });
    await stage.leads(id);
  };
  await lead(1);
  expect([1, 2, 3].map((id) => stage.replica(id).log.start)).toEqual([0, 0, 12]);
  await stage.stop();
  stage.bucket.objects.clear();
  await stage.restart();
  await lead(leader);
  await stage.alter(OFFLOADED);
  await stage.write(4);
  await stage.sim.sleep(5_000);
  const { tier, coordination } = stage.services();
  const checked = await tier.location.verify(coordination.image.tiers).catch(String); // as `kontiki check` does
  const key = /create an empty object (\S+)/.exec(checked ?? "")?.[1] ?? "";
  expect(stage.keys(".log")).toEqual([]);
  stage.bucket.objects.set(key, new Uint8Array(0));
  if (leader === 3) {
    await stage.until("it lacks the records", () => tier.status(stage.replica())?.problem?.includes("below offset 12"));
    await lead(1);
  }
  await stage.offloaded(1);
  stage.bucket.objects.delete(key);
  await expectReadableFromBucket(stage);
});

test("a follower keeps the last copy, and uploads it once it leads", async () => {
  const stage = await TieredStage.make({}, [1, 2]);
  const heal = stage.bucket.inject({ machine: "n2", outage: "deny" });
  await uploaded(stage, 9);
  await stage.offloaded(1);
  damage(stage, stage.keys(".log"), "remove");
  heal();
  const problem = () => stage.services(2).tier.status(stage.replica(2))?.lasting?.detail ?? "";
  await stage.sim.sleep(60_000);
  expect(problem()).toContain("make it the leader");
  expect(stage.replica(2).log.start).toBe(0);
  await stage.moveTo(2);
  await expectReadableFromBucket(stage, [2]);
});

test("a reassignment copies the records that the bucket has lost", async () => {
  const stage = await TieredStage.make(KEPT, [1], { "kontiki.remote.log.delete.delay.ms": "900000" });
  await uploaded(stage, 13);
  damage(stage, stage.keys(".log"), "remove");
  const heal = stage.bucket.inject({ outage: "fail", when: ({ op }) => op === "put" });
  await stage.moveTo(2);
  heal();
  await stage.alter(OFFLOADED);
  await expectReadableFromBucket(stage, [2]);
});

test.each([
  ["stalls", { outage: "hang", when: ({ key }) => key.endsWith(".manifest") }],
  ["meets a silent bucket", { outage: "hang" }],
  ["meets a failing bucket", { outage: "fail" }],
] satisfies [string, BucketFault][])("a reassignment copies the local records if their check %s", async (_, fault) => {
  const stage = await TieredStage.make(KEPT, [1], { "kontiki.remote.log.delete.delay.ms": "900000" });
  await uploaded(stage, 13);
  damage(stage, stage.keys(".log"), "remove");
  const heal = stage.bucket.inject(fault);
  await stage.moveTo(2);
  heal();
  await stage.alter(OFFLOADED);
  await expectReadableFromBucket(stage, [2]);
});

test("a reassignment copies the records whose index is truncated", async () => {
  const stage = await TieredStage.make(KEPT, [1], { "kontiki.remote.log.delete.delay.ms": "900000" });
  await uploaded(stage, 13);
  damage(stage, stage.keys(".index"), "shorten");
  await stage.moveTo(2);
  await stage.alter(OFFLOADED);
  await expectReadableFromBucket(stage, [2]);
});

test.each([false, true])("a returning follower does not discard the last copy (outage: %s)", async (isOutage) => {
  const stage = await TieredStage.make(KEPT, [1, 2]);
  await uploaded(stage, 9);
  stage.cluster.node(2).stop();
  await stage.until("it has stopped", () => !stage.cluster.node(2).isUp);
  await stage.alter(OFFLOADED);
  await uploaded(stage, 8);
  await stage.offloaded(1);
  damage(stage, stage.keys(".log"), "remove");
  if (isOutage) stage.bucket.inject({ outage: "fail" });
  stage.cluster.node(2).start();
  await stage.sim.sleep(20_000);
  stage.bucket.heal();
  await stage.sim.sleep(90_000);
  expect(stage.replica(2).log.start).toBe(0);
  expect(stage.services(2).tier.status(stage.replica(2))?.lasting?.detail).toContain("keeps offsets 0 to 3");
  await stage.deleteRecords(16);
  await stage.inSync(2);
});

test("only a nearly full disk in an outage deletes segments unchecked, and it spares known losses", async () => {
  const stage = await TieredStage.make(KEPT, [1, 2]);
  for (const count of [5, 4, 4]) await uploaded(stage, count);
  const confirmed = () => stage.services(2).tier.confirmUploaded(stage.replica(2), 12);
  const heal = stage.bucket.inject({ outage: "hang" });
  expect(await confirmed()).toBe(0);
  // Only this log sees the level, so the broker deletes nothing by itself.
  const { log } = stage.replica(2);
  const space = new Proxy(log.space, { get: (real, name) => (name === "level" ? "near" : (real as never)[name]) });
  vi.spyOn(log, "space", "get").mockReturnValue(space);
  expect(await confirmed()).toBe(12);
  heal();
  const resume = stage.bucket.inject({ outage: "hang", when: ({ key }) => key.endsWith(".manifest") });
  expect(await confirmed()).toBe(0);
  resume();
  await stage.sim.sleep(2_000);
  stage.bucket.inject({ outage: "deny", when: ({ op }) => op === "put" });
  damage(stage, stage.keys(".log").slice(1, 2), "remove");
  expect(await confirmed()).toBe(4);
  stage.bucket.inject({ outage: "fail" });
  expect(await confirmed()).toBe(4);
});

test("one failed request does not count as an outage", async () => {
  const stage = await TieredStage.make(KEPT, [1], { "kontiki.remote.log.delete.delay.ms": "900000" });
  await uploaded(stage, 13);
  damage(stage, stage.keys(".log"), "remove");
  const last = stage.keys(".index").at(-1);
  stage.bucket.inject({ outage: "fail", when: ({ key }) => key === last });
  expect(await stage.services().tier.confirmUploaded(stage.replica(), 12)).toBe(0);
});

test("a manifest is rebuilt twice for a leader whose log starts within an uploaded segment", async () => {
  const stage = await TieredStage.make(KEPT, [1, 2]);
  await stage.write(22);
  await stage.replica(2).log.closeSegment();
  await uploaded(stage, 3);
  await stage.replica(2).log.dropLocal(22);
  await stage.moveTo(2);
  for (const settings of [KEPT, OFFLOADED]) {
    await stage.sim.sleep(2_000);
    await stage.stop();
    damage(stage, stage.keys(".manifest"), "remove");
    await stage.restart();
    await stage.alter(settings);
    await uploaded(stage, 8);
  }
  await expectReadableFromBucket(stage, [2]);
});

test.each([false, true])("a rebuild skips an abandoned upload, unless its records differ (%s)", async (differs) => {
  const stage = await TieredStage.make({}, [1]);
  await uploaded(stage, 9);
  await stage.offloaded();
  await stage.stop();
  const index = stage.keys(".index")[0] ?? "";
  const blocks = decodeDocument(index, stage.bucket.objects.get(index) as Uint8Array) as Documents["index"];
  const data = Buffer.from(stage.bucket.objects.get(index.replace(".index", ".0.log")) as Uint8Array);
  // overwrites each batch's checksum
  if (differs) for (const [, position] of headersOf(data)) data.writeUInt32BE(0, position + 17);
  const copy = index.replace(/-\w{16}\.index$/, "-0123456789abcdef");
  const copied = blocks.map((block) => ({ ...block, crc: crc32c(data) }));
  stage.bucket.objects.set(`${copy}.index`, encodeDocument(`${copy}.index`, copied));
  stage.bucket.objects.set(`${copy}.0.log`, data);
  damage(stage, stage.keys(".manifest"), "remove");
  await stage.restart();
  await stage.sim.sleep(10_000);
  if (differs) await expect(stage.read()).rejects.toThrow("KAFKA_STORAGE_ERROR at offset 0");
  else expect(await stage.read()).toEqual(range(0, 9));
});

test("a failing object is retried alone, under its key", async () => {
  const stage = await TieredStage.make({ "internal.segment.bytes": String(20 * 2 ** 20) }, [1]);
  const heal = stage.bucket.inject({ outage: "fail", when: ({ op, key }) => op === "put" && key.endsWith(".2.log") });
  await stage.write(22, { bytes: 1_000_000 });
  await stage.sim.sleep(20_000);
  heal();
  await stage.offloaded();
  const puts = stage.requests.filter(({ op, key }) => op === "put" && key.endsWith(".log")).map(({ key }) => key);
  expect(new Set(puts)).toEqual(new Set(stage.keys(".log")));
  expect(puts.filter((key) => !key.endsWith(".2.log"))).toHaveLength(stage.keys(".log").length - 1);
  expect(await stage.read()).toEqual(range(0, 22));
});

test.each([
  { lost: "before", segment: 1, start: 0 },
  { lost: "at the start of", segment: 2, start: 0 },
  { lost: "within", segment: 3, start: 12 },
  { lost: "after", segment: 4, start: 16 },
])(
  "with a lost object $lost a corrupt range, a repair deletes local records only if that helps",
  async ({ segment, start }) => {
    const stage = await TieredStage.make(KEPT, [1], { "kontiki.remote.log.delete.delay.ms": "900000" });
    for (const count of [5, 4, 4, 4, 4]) await uploaded(stage, count);
    await stage.stop();
    for (const base of ["08", "12"])
      stage.cluster.node(1).machine.disk.tree.unlink(`/data/t-0/${"0".repeat(18)}${base}.log`);
    const key = stage.keys(".log")[segment] ?? "";
    const intact = stage.bucket.objects.get(key) as Uint8Array;
    damage(stage, [key], "remove");
    stage.bucket.inject({ outage: "deny", when: ({ op }) => op === "put" }); // no upload replaces the object
    await stage.restart();
    await stage.fetch({ t: 8 });
    await stage.sim.sleep(10_000);
    expect(stage.replica().log.start).toBe(start);

    stage.bucket.objects.set(key, intact);
    await stage.until("the bucket replaces the range", () => stage.replica().log.start === 16);
    expect(await stage.read()).toEqual(range(0, 21));
  },
);
