/** A manifest is lost while the bucket also has garbage. */
import { expect, test } from "vitest";
import { decodeDocument, type Documents, encodeDocument } from "../../../src/broker/tier/object-formats.js";
import { headersOf } from "../../../src/broker/tier/select-batches.js";
import { crc32c } from "../../../src/platform/base/crc32c.js";
import { damage, KEPT, OFFLOADED, uploaded } from "./damaged-bucket.js";
import { range, TIERED, TieredStage } from "./tiered-stage.js";

const DELAY_MS = 30_000;
const DELAYED = { "kontiki.remote.log.delete.delay.ms": String(DELAY_MS) };

/** Broker 1 is the cleaner, and has no cached manifests of its own partitions. */
async function withAbandonedUpload() {
  const stage = await TieredStage.make({}, [2], DELAYED);
  await uploaded(stage, 5);
  const { objects } = stage.bucket;
  const committed = (stage.keys(".index")[0] ?? "").replace(".index", "");
  const abandoned = committed.replace(/\w{16}$/, "0".repeat(16));
  const blocks = decodeDocument(`${committed}.index`, objects.get(`${committed}.index`) as Uint8Array);
  objects.set(`${abandoned}.index`, encodeDocument(`${abandoned}.index`, blocks as Documents["index"]));
  objects.set(`${abandoned}.0.log`, objects.get(`${committed}.0.log`) as Uint8Array);
  await stage.sim.sleep(DELAY_MS / 3); // the cleaner records this row
  await uploaded(stage, 4);
  await stage.offloaded();
  return { stage, committed, abandoned };
}

async function restartLeader(stage: TieredStage, lost: readonly string[] = []): Promise<void> {
  stage.cluster.node(2).stop();
  await stage.until("it has stopped", () => !stage.cluster.node(2).isUp);
  if (lost.length > 0) damage(stage, lost, "remove");
  stage.cluster.node(2).start();
  await stage.leads(2);
}

/** Restarts the leader without its manifest, and waits for the new one. */
async function rebuild(stage: TieredStage, lost: readonly string[] = []): Promise<void> {
  const { generation } = stage.row;
  await restartLeader(stage, [...stage.keys(".manifest").slice(-1), ...lost]);
  await stage.sim.sleep(5_000);
  expect(stage.row.generation).toBeGreaterThan(generation);
}

/** Replaces a segment with one block for each list of offsets. @param name its keys without the suffix */
function storeSegment(stage: TieredStage, name: string, blocks: readonly (readonly number[])[]): void {
  const { objects } = stage.bucket;
  const batches = new Map<number, Uint8Array>();
  for (const bytes of stage.keys(".log").map((key) => objects.get(key) as Uint8Array))
    for (const [header, at] of headersOf(bytes)) batches.set(header.baseOffset, bytes.subarray(at, at + header.bytes));
  const parts: Uint8Array[] = [];
  const index = blocks.map((offsets) => {
    const bytes = Buffer.concat(offsets.map((at) => batches.get(at) as Uint8Array));
    const position = Buffer.concat(parts).length;
    parts.push(bytes);
    const next = Math.max(...offsets) + 1;
    const span = { base: Math.min(...offsets), next, recordsEnd: next, maxTimestampMs: stage.wallMs };
    return { ...span, bytes: bytes.length, object: 0, position, abortedBytes: 0, crc: crc32c(bytes) };
  });
  objects.set(`${name}.0.log`, Buffer.concat(parts));
  objects.set(`${name}.index`, encodeDocument(`${name}.index`, index));
}

/** Corrupts the segment's first block. */
function flipBit({ bucket }: TieredStage, name: string): void {
  const bytes = Buffer.from(bucket.objects.get(`${name}.0.log`) as Uint8Array);
  bytes.writeUInt8(bytes.readUInt8(100) ^ 1, 100);
  bucket.objects.set(`${name}.0.log`, bytes);
}

/** The offsets below `end` at which a fetch returns no records. */
async function unreadable(stage: TieredStage, end: number): Promise<number[]> {
  const offsets: number[] = [];
  for (const at of range(0, end)) if ((await stage.fetch({ t: at }))[0]?.batches.length === 0) offsets.push(at);
  return offsets;
}

/** Adds a third segment. `second` has the offsets [4, 8), and is copied although it is not redundant. */
async function withLaterSegments() {
  const { stage } = await withAbandonedUpload();
  await uploaded(stage, 4);
  await stage.offloaded();
  return { stage, second: (stage.keys(".index")[2] ?? "").replace(".index", "") };
}

async function expectReadableAfterSweeps(stage: TieredStage): Promise<void> {
  await stage.sim.sleep(3 * DELAY_MS);
  await restartLeader(stage);
  expect(await stage.read()).toEqual(range(0, 9));
  expect(stage.keys(".log")).toHaveLength(2);
}

test("a rebuilt manifest survives a deletion of garbage that was sent before the rebuild", async () => {
  const { stage, abandoned } = await withAbandonedUpload();
  const heal = stage.bucket.inject({
    outage: "hang",
    when: ({ op, key }) => op === "remove" && key.startsWith(abandoned),
  });
  await stage.until("the sweep has begun", () =>
    stage.requests.some(({ op, key }) => op === "remove" && key.startsWith(abandoned)),
  );
  const { generation } = stage.row;
  await restartLeader(stage, stage.keys(".manifest").slice(-1));
  await stage.until("the manifest is rebuilt", () => stage.row.generation > generation);
  heal();
  await expectReadableAfterSweeps(stage);
});

test("a rebuild uses the other copy if the one that it is reading is deleted", async () => {
  const { stage, abandoned } = await withAbandonedUpload();
  const heal = stage.bucket.inject({ outage: "fail", when: ({ op, key }) => op === "put" && key.endsWith(".log") });
  await restartLeader(stage, stage.keys(".manifest").slice(-1));
  await stage.until("the garbage is deleted", () => !stage.bucket.objects.has(`${abandoned}.0.log`));
  heal();
  await expectReadableAfterSweeps(stage);
});

test("a rebuild uses the other copy if one has corrupt data", async () => {
  const { stage, abandoned } = await withAbandonedUpload();
  const key = `${abandoned}.0.log`;
  stage.bucket.objects.set(key, new Uint8Array(stage.bucket.objects.get(key)?.length ?? 0));
  await restartLeader(stage, stage.keys(".manifest").slice(-1));
  await stage.sim.sleep(5_000);
  expect(await stage.read()).toEqual(range(0, 9));
});

test("a corrupt block that a rebuild copies stays corrupt, and all other blocks are readable", async () => {
  const { stage, second } = await withLaterSegments();
  storeSegment(stage, second, [range(4, 6), range(6, 8)]);
  flipBit(stage, second);
  await rebuild(stage);
  expect(await unreadable(stage, 13)).toEqual([4, 5]);
  expect(await stage.read(6)).toEqual(range(6, 13));
});

test("a rebuild keeps a segment with a corrupt block if its other copy is incomplete", async () => {
  const { stage, committed, abandoned } = await withAbandonedUpload();
  storeSegment(stage, committed, [range(0, 2), range(2, 4)]);
  flipBit(stage, committed);
  await rebuild(stage, [`${abandoned}.0.log`]);
  expect(await unreadable(stage, 9)).toEqual([0, 1]);
});

test("a corrupt block that is cut does not hide the records of the next segment", async () => {
  const { stage, second } = await withLaterSegments();
  storeSegment(stage, second, [range(4, 9), [9]]);
  flipBit(stage, second);
  await rebuild(stage);
  expect(await unreadable(stage, 13)).toEqual(range(4, 8));
});

test("a rebuild copies a segment that is cut in an offset gap", async () => {
  const { stage, second } = await withLaterSegments();
  storeSegment(stage, second, [[4, 5, 6, 9]]);
  // Ends the test if the copy repeats a block forever.
  let reads = 0;
  stage.bucket.inject({
    outage: "fail",
    when: ({ op, key }) => op === "get" && key === `${second}.0.log` && ++reads > 20,
  });
  await rebuild(stage);
  expect(await stage.read()).toEqual([...range(0, 7), ...range(8, 13)]);
});

test("a rebuild does not copy a segment of which only deleted records remain", async () => {
  const { stage, abandoned } = await withAbandonedUpload();
  storeSegment(stage, abandoned, [range(0, 6)]);
  await stage.deleteRecords(5);
  await stage.until("a manifest has the new start", () => stage.row.generation > 2);
  const before = stage.keys(".log");
  await rebuild(stage);
  expect(stage.keys(".log").filter((key) => !before.includes(key))).toEqual([]);
  expect(await stage.read(5)).toEqual(range(5, 9));
});

test("the cleaner spares former garbage that a rebuilt manifest references as the only copy", async () => {
  const { stage, committed } = await withAbandonedUpload();
  await restartLeader(stage, [...stage.keys(".manifest").slice(-1), `${committed}.index`, `${committed}.0.log`]);
  await expectReadableAfterSweeps(stage);
});

test("a manifest is rebuilt while the bucket still has segments that were uploaded again", async () => {
  const stage = await TieredStage.make(KEPT, [2], { "kontiki.remote.log.delete.delay.ms": "900000" });
  for (const count of [5, 4, 4]) await uploaded(stage, count);
  damage(stage, stage.keys(".log").slice(1, 2), "remove");
  await stage.alter(OFFLOADED);
  await stage.offloaded();
  await restartLeader(stage, stage.keys(".manifest"));
  await stage.sim.sleep(10_000);
  expect(await stage.read()).toEqual(range(0, 13));
});

/** The segment [4, 8) has lost its data, and is cut at 5, where the log of the leader starts. */
async function withCutSegment() {
  const stage = await TieredStage.make(KEPT, [1, 2]);
  await uploaded(stage, 5);
  await stage.replica(2).log.closeSegment();
  await uploaded(stage, 8);
  const bytes = stage.replica().log.bytes;
  await stage.replica(2).log.dropLocal(5);
  await stage.moveTo(2);
  damage(stage, stage.keys(".log").slice(1, 2), "remove");
  await stage.sim.sleep(20_000); // an audit finds the loss
  return { stage, bytes };
}

test("a segment that was cut to upload its remainder again does not make older records expire", async () => {
  const { stage, bytes } = await withCutSegment();
  // Without its first segment, the partition has 9 of 13 records.
  await stage.alter({ "retention.bytes": String(Math.round((bytes * 10) / 13)) });
  await stage.sim.sleep(5_000);
  expect(stage.row.start).toBe(0);
});

const problemOf = (stage: TieredStage) => stage.services(2).tier.status(stage.replica(2))?.lasting;

async function expectStoppedRebuild(stage: TieredStage, lost: readonly string[]): Promise<void> {
  const { generation } = stage.row;
  await restartLeader(stage, [...stage.keys(".manifest").slice(-1), ...lost]);
  await stage.sim.sleep(10_000);
  expect(stage.row.generation).toBe(generation);
  await expect(stage.read()).rejects.toThrow("KAFKA_STORAGE_ERROR");
}

/** Broker 3 stores the offsets [0, 4) without a commit, and broker 2 replaces them after an unclean election. */
async function afterUncleanElection() {
  const stage = await TieredStage.make({ "unclean.leader.election.enable": "true" }, [3, 2], {
    "kontiki.remote.log.delete.delay.ms": "900000",
  });
  stage.cluster.node(2).stop();
  await stage.until("it has stopped", () => !stage.cluster.node(2).isUp);
  const heal = stage.bucket.inject({ outage: "fail", when: ({ op, key }) => op === "put" && key.endsWith("manifest") });
  await stage.write(5, { key: "replaced" });
  await stage.until("the segment is stored", () => stage.keys(".index").length > 0);
  await stage.sim.sleep(500);
  const abandoned = stage.keys();
  stage.cluster.node(3).stop();
  await stage.until("it has stopped", () => !stage.cluster.node(3).isUp);
  heal();
  stage.cluster.node(2).start();
  await stage.leads(2);
  await uploaded(stage, 5);
  const committed = stage.keys().filter((key) => !abandoned.includes(key) && /\.(log|index)$/.test(key));
  await uploaded(stage, 4);
  await stage.offloaded();
  return { stage, committed };
}

test("a rebuild does not replace a lost segment with records that an unclean election discarded", async () => {
  const { stage, committed } = await afterUncleanElection();
  await expectStoppedRebuild(stage, committed);
  expect(problemOf(stage)).toMatchObject({ code: "object-lost", lostEnd: 4 });
});

test("a rebuild ignores records that an unclean election discarded", async () => {
  const { stage } = await afterUncleanElection();
  await rebuild(stage);
  expect(await stage.read()).toEqual(range(0, 9));
  expect((await stage.fetch({ t: 0 }))[0]?.batches.includes("replaced")).toBe(false);
});

test.each(["intact", "corrupt", "lost"])(
  "other records of the same epoch stop a rebuild, without advice to delete records (committed data: %s)",
  async (state) => {
    const { stage, committed, abandoned } = await withAbandonedUpload();
    const { objects } = stage.bucket;
    stage.bucket.inject({ outage: "fail", when: ({ op }) => op === "remove" });
    const data = Buffer.from(objects.get(`${committed}.0.log`) as Uint8Array);
    for (const [, position] of headersOf(data)) data.writeUInt32BE(0, position + 17); // each batch's checksum
    const blocks = decodeDocument(`${abandoned}.index`, objects.get(`${abandoned}.index`) as Uint8Array);
    const index = (blocks as Documents["index"]).map((block) => ({ ...block, crc: crc32c(data) }));
    objects.set(`${abandoned}.index`, encodeDocument(`${abandoned}.index`, index));
    objects.set(`${abandoned}.0.log`, data);
    const intact = objects.get(`${committed}.0.log`) as Uint8Array;
    if (state === "corrupt") flipBit(stage, committed);
    await expectStoppedRebuild(stage, state === "lost" ? [`${committed}.0.log`] : []);
    expect(problemOf(stage)?.code).toBe("upload-failing");
    expect(problemOf(stage)?.detail).toContain(`${abandoned}.index`);

    objects.set(`${committed}.0.log`, intact);
    damage(stage, [`${abandoned}.index`], "remove");
    await stage.sim.sleep(20_000);
    expect(await stage.read()).toEqual(range(0, 9));
  },
);

test("a corrupt block in which two segments overlap does not stop a rebuild", async () => {
  const { stage, second } = await withLaterSegments();
  storeSegment(stage, second, [range(4, 10)]);
  flipBit(stage, second);
  await rebuild(stage);
  expect(await unreadable(stage, 13)).toEqual(range(4, 8));
});

/** Compaction leaves offset gaps before, between and after the uploaded segments. */
async function formerlyCompacted() {
  const stage = await TieredStage.empty({ "log.cleaner.backoff.ms": "500" });
  const compacted = { "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "retention.ms": "-1" };
  await stage.create("t", { ...compacted, "internal.segment.bytes": "5000" }, [2]);
  for (const at of range(0, 21)) await stage.write(1, { key: at % 4 === 0 && at < 20 ? "k" : `k${at % 20}` });
  await stage.write(4, { key: "k" });
  await stage.sim.sleep(30_000);
  const offsets = await stage.read();
  expect(offsets.slice(0, 6)).toEqual([1, 2, 3, 5, 6, 7]);
  await stage.alter({ "cleanup.policy": "delete" });
  await stage.alter(TIERED);
  await stage.offloaded();
  return { stage, offsets };
}

test.each([false, true])("a rebuild accepts the gaps of compaction (abandoned upload: %s)", async (isAbandoned) => {
  const { stage, offsets } = await formerlyCompacted();
  stage.bucket.inject({ outage: "fail", when: ({ op }) => op === "remove" });
  if (isAbandoned)
    storeSegment(stage, (stage.keys(".index")[0] ?? "").replace(/\w{16}\.index$/, "0".repeat(16)), [[1, 2, 3, 5]]);
  await rebuild(stage);
  expect(await stage.read()).toEqual(offsets);
});

test("a rebuild does not mistake a lost segment for a gap of compaction", async () => {
  const { stage } = await formerlyCompacted();
  const index = stage.keys(".index")[0] ?? "";
  await expectStoppedRebuild(stage, [index, index.replace(".index", ".0.log")]);
  expect(problemOf(stage)?.detail).toContain("restore the lost objects, including the manifest");
});

test("a rebuild does not mistake a lost segment that was cut for a gap of compaction", async () => {
  const { stage } = await withCutSegment();
  const { generation } = stage.row;
  const lost = [...stage.keys(".manifest").slice(-1), ...stage.keys(".index").slice(1, 2)];
  stage.cluster.node(1).stop();
  await stage.until("it has stopped", () => !stage.cluster.node(1).isUp);
  await restartLeader(stage, lost);
  await stage.sim.sleep(20_000);
  expect(stage.row.generation).toBe(generation);
  expect(problemOf(stage)).toMatchObject({ code: "object-lost", lostEnd: 5 });
});

test("a lost page below the local log is rebuilt once a read has missed it", async () => {
  const stage = await TieredStage.make({ "internal.segment.bytes": "1100" }, [2]);
  await stage.write(140);
  await stage.offloaded();
  await restartLeader(stage, stage.keys(".page"));
  await stage.fetch({ t: 0 });
  await stage.sim.sleep(30_000);
  expect(problemOf(stage)).toBeNull();
  expect(await stage.read()).toEqual(range(0, 140));
}, 60_000);

test.each([
  { which: "oldest", page: 0, segment: 60 },
  { which: "newest", page: 1, segment: 200 },
])(
  "uploads continue if the $which page is lost and cannot be rebuilt",
  async ({ page: lost, segment }) => {
    const stage = await TieredStage.make({ "internal.segment.bytes": "1100" }, [2]);
    for (let page = 0; page < 2; page++) {
      await stage.write(140);
      await stage.offloaded();
    }
    expect(stage.keys(".page")).toHaveLength(2);
    await restartLeader(stage, [
      ...stage.keys(".page").slice(lost, lost + 1),
      ...stage.keys(".log").slice(segment, segment + 1),
    ]);
    await stage.fetch({ t: segment - 10 });
    await stage.sim.sleep(30_000);
    expect(problemOf(stage)).toMatchObject({ code: "object-lost" });
    const bytesPerRecord = stage.row.bytes / stage.row.end;
    await stage.write(5);
    await stage.until("they are uploaded", () => stage.row.end >= 284);
    expect(stage.row.bytes).toBe(bytesPerRecord * stage.row.end);
    await stage.sim.sleep(30_000);
    expect(problemOf(stage)).toMatchObject({ code: "object-lost" });
  },
  60_000,
);
