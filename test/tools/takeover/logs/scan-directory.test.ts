import { beforeAll, describe, expect, test } from "vitest";
import { offsetRecord } from "../../../../src/broker/groups/group-records.js";
import { encodeSnapshot } from "../../../../src/broker/log/producers/producer-snapshot.js";
import { ProducerStateManager } from "../../../../src/broker/log/producers/producer-state-manager.js";
import { epoch, offset } from "../../../../src/platform/base/branded-id-types.js";
import { readBatchHeader, stampBase } from "../../../../src/protocol/records/batch.js";
import { buildBatch } from "../../../../src/protocol/records/build-batch.js";
import { initCodecs } from "../../../../src/protocol/records/compression-codecs.js";
import { buildMarker } from "../../../../src/protocol/records/control-records.js";
import { rejectionsAcross } from "../../../../src/tools/takeover/logs/scan-directory.js";
import { NOW, readAll } from "../../../broker/log/world.js";
import { goldenFile, goldenFolders, goldenList } from "../../../golden.js";
import { batchAt, batches, checkpoint, flipped, logName, Stage, stoppedAt, type Files } from "./stage.js";

beforeAll(() => initCodecs());

const ZEROS = Buffer.alloc(5000);
const joined = (...parts: Uint8Array[]) => Buffer.concat(parts);
const killedAt = (point: number): Files => ({ "recovery-point-offset-checkpoint": checkpoint(point) });

test("a directory that Kafka 4.3 wrote is read without a finding, and is not changed", async () => {
  const folders = ["", ...goldenFolders("disk/broker").map((name) => `${name}/`)];
  const names = folders.flatMap((folder) => goldenList(`disk/broker/${folder}`).map((name) => folder + name));
  const files = Object.fromEntries(names.map((name) => [name, goldenFile(`disk/broker/${name}`)]));
  const stage = new Stage({ ...files, "t-0/partition.metadata": null });
  const before = stage.checksums();
  const { inventory: survey } = await stage.survey();
  expect(survey).toMatchObject({ nodeId: 1, refusals: [], notes: [] });
  expect(survey.logs.map(({ topic }) => topic)).not.toContain("__cluster_metadata");
  expect(survey.logs.find(({ topic }) => topic === "__consumer_offsets")?.groups).toBeGreaterThan(0);
  expect(stage.checksums()).toEqual(before);
});

test.each<[string, Files, readonly number[]]>([
  ["a preallocated segment", { [logName(0)]: joined(batches(0, 2), ZEROS) }, [0, 2]],
  [
    "a closed one that was not trimmed",
    { ...stoppedAt(4), [logName(0)]: joined(batches(0), ZEROS), [logName(2)]: batches(2) },
    [0, 2],
  ],
  ["half a batch", { ...killedAt(2), [logName(0)]: batches(0, 2).subarray(0, -5) }, [0]],
  ["a compaction that had not ended", { [logName(0)]: batches(0, 2), [logName(0, "log.cleaned")]: batches(2) }, [0, 2]],
  [
    "a swap that had begun",
    {
      [logName(0, "log.swap")]: batches(2),
      [logName(0, "log.deleted")]: batches(0),
      [logName(2)]: batches(2),
      [logName(4)]: batches(4),
    },
    [2, 4],
  ],
  [
    "half a split",
    { [logName(0)]: batches(0, 2), [logName(0, "log.cleaned")]: batches(0), [logName(2, "log.swap")]: batches(2) },
    [0, 2],
  ],
  [
    "segments below the start",
    { "log-start-offset-checkpoint": checkpoint(4), [logName(0)]: "junk", [logName(2)]: batches(2, 4) },
    [4],
  ],
  ["a start beyond the end", { "log-start-offset-checkpoint": checkpoint(9), [logName(0)]: batches(0) }, []],
  ["lines of Windows", { "log-start-offset-checkpoint": "0\r\n1\r\nt 0 2\r\n", [logName(0)]: batches(0, 2) }, [2]],
])("the log matches Kafka's with %s", async (_, files, bases) => {
  const stage = new Stage(files);
  const { survey } = await stage.takeOver();
  const { log } = await stage.open();
  expect(readAll(log)).toEqual(batches(...bases));
  expect(survey.logs).toMatchObject([{ start: log.start, end: log.end }]);
  expect(log.recovery.clean).toBe(true);
});

test.each<[string, Files, string]>([
  [
    "a wrong checksum below the recovery point",
    { ...killedAt(4), [logName(0)]: joined(batches(0), flipped(batches(2), 70)) },
    "damaged-log",
  ],
  [
    "a broken header after an orderly stop",
    { ...stoppedAt(2), [logName(0)]: joined(batches(0), flipped(batches(2), 16)) },
    "damaged-log",
  ],
  [
    "zeros in place of synced batches",
    { ...stoppedAt(6), [logName(0)]: joined(batches(0), ZEROS), [logName(4)]: batches(4) },
    "damaged-log",
  ],
  [
    "a damaged swap file",
    { [logName(0)]: batches(0), [logName(0, "log.swap")]: flipped(batches(0), 70) },
    "damaged-log",
  ],
  [
    "a swap file that ends beyond the active segment",
    { [logName(0, "log.swap")]: batches(0, 130), [logName(4)]: batches(4), [logName(6)]: batches(6) },
    "damaged-log",
  ],
  ["offsets that fall", { [logName(0)]: batches(0, 2, 2) }, "damaged-log"],
  ["leader epochs that fall", { [logName(0)]: joined(batchAt(0, { leaderEpoch: 2 }), batchAt(2)) }, "unusable-batch"],
  ["an end below the recovery point", { ...stoppedAt(4), [logName(0)]: batches(0) }, "short-log"],
  ["an unreadable list of log starts", { "log-start-offset-checkpoint": "0\n2\nt" }, "unreadable-file"],
  ["an unreadable topic id", { "t-0/partition.metadata": "version: 7" }, "unreadable-file"],
  ["no meta.properties", { "meta.properties": null }, "no-owner"],
  ["a journal that was not replayed", { "kontiki-journal": "x" }, "not-recovered"],
])("%s is rejected", async (_, files, code) => {
  expect(await new Stage(files).refusals()).toEqual([code]);
});

test("directories that Kafka has set aside are skipped, unless a future replica is the only copy", async () => {
  const aside = (name: string, kind: string) =>
    [`${name}.${"a".repeat(32)}-${kind}/00000000000000000000.log`, batches(0)] as const;
  const stage = new Stage(
    Object.fromEntries([aside("t-1", "delete"), aside("t-2", "stray"), aside("t-0", "future"), aside("t-3", "future")]),
  );
  const found = await stage.survey();
  expect(found.inventory).toMatchObject({ logs: [{ partition: 0 }], notes: [expect.stringContaining("t-2.")] });
  expect(rejectionsAcross([found])).toEqual([
    { code: "unfinished-move", message: expect.stringContaining("t-3.") as string },
  ]);
});

describe("producers", () => {
  const sent = (base: number, id: bigint, sequence: number, transactional = true) =>
    batchAt(base, { producer: { id, epoch: 0, sequence }, transactional });
  const marker = (at: number, producerId: bigint, commit: boolean) => {
    const bytes = buildMarker({ producerId, producerEpoch: 0, commit, coordinatorEpoch: 0 }, NOW);
    stampBase(bytes, 0, { offset: at, epoch: 0 });
    return bytes;
  };
  const snapshotOf = (...all: Uint8Array[]) => {
    const producers = new ProducerStateManager();
    for (const batch of all) producers.apply(readBatchHeader(batch), null, NOW);
    return encodeSnapshot(producers);
  };

  test("transactions are open, aborted or not yet stable as the batches say, whatever lies beyond the end", async () => {
    const kept = joined(sent(0, 1n, 0), marker(2, 1n, false), sent(3, 2n, 0), marker(5, 2n, true), sent(6, 3n, 0));
    const stage = new Stage({
      "replication-offset-checkpoint": checkpoint(5),
      [logName(0)]: joined(kept, marker(8, 3n, false).subarray(0, -1)),
      [logName(9, "snapshot")]: snapshotOf(),
    });
    expect((await stage.takeOver()).survey.logs).toMatchObject([
      { end: 8, openTransactions: [{ producerId: 3n }], highestProducerId: 3n },
    ]);
    const { log } = await stage.open();
    expect(log.producers.abortedIn(offset(0), log.end)).toMatchObject([
      { producerId: 1n, firstOffset: 0, lastOffset: 2 },
    ]);
    expect([log.producers.unstableFrom(offset(5)), log.producers.unstableFrom(log.end)]).toEqual([3, 6]);
  });

  test("Kafka's snapshots supply deleted and expired producers, and the batches detect earlier retries", async () => {
    const [deleted, expired, first, second] = [
      sent(0, 7n, 0),
      sent(2, 1n, 0, false),
      sent(4, 2n, 0, false),
      sent(6, 2n, 2, false),
    ];
    const stage = new Stage({
      ...stoppedAt(8),
      [logName(2)]: joined(expired, first, second),
      [logName(8, "snapshot")]: snapshotOf(deleted, second),
    });
    expect((await stage.takeOver()).survey.logs).toMatchObject([
      { openTransactions: [{ producerId: 7n, firstEpoch: null }], highestProducerId: 7n },
    ]);
    const { log } = await stage.open();
    expect([...log.producers.describe()].map(({ producerId }) => producerId)).toEqual([7n, 2n]);
    const retry = log.appendAsLeader(sent(0, 2n, 0, false), { epoch: epoch(9), nowMs: NOW, origin: "client" });
    expect([retry, log.end]).toMatchObject([{ ok: true, base: 4 }, 8]);
  });
});

describe("the records of coordinators", () => {
  type Stored = { readonly key: Uint8Array; readonly value: Uint8Array | null };
  const surveyOf = async (topic: string, ...records: Stored[]) => {
    const batch = buildBatch(
      records.map((record) => ({ ...record, timestamp: NOW })),
      { codec: "zstd" },
    );
    return (await new Stage({ [`${topic}-0/00000000000000000000.log`]: batch }).survey()).inventory;
  };
  const typed = (type: number, value: Uint8Array | null = Uint8Array.of(0, 0)) => ({
    key: Uint8Array.of(0, type, 0, 1, 103),
    value,
  });
  const committed = { offset: 1n, leaderEpoch: 0, metadata: "", commitMs: NOW, expireMs: -1, topicId: null };

  test("a group counts until its last record is deleted", async () => {
    const records = [
      offsetRecord("a", "t", 0, committed),
      offsetRecord("a", "t", 1, committed),
      offsetRecord("b", "t", 0, committed),
    ];
    const { logs } = await surveyOf(
      "__consumer_offsets",
      ...records,
      offsetRecord("a", "t", 0, null),
      offsetRecord("b", "t", 0, null),
    );
    expect(logs[0]?.groups).toBe(1);
  });

  test.each([
    ["__consumer_offsets", 77],
    ["__consumer_offsets", 3],
    ["__transaction_state", 0],
    ["__transaction_state", 1],
  ])("an unreadable record of %s with type %d is rejected and named, unless it is deleted", async (topic, type) => {
    expect((await surveyOf(topic, typed(type))).refusals).toEqual([
      { code: "unknown-record", message: expect.stringContaining(`(type ${type}, for g)`) as string },
    ]);
    expect((await surveyOf(topic, typed(type), typed(type, null))).refusals).toEqual([]);
  });

  test("topic metadata stored by preview versions of share and streams groups is dropped with a note", async () => {
    expect(await surveyOf("__consumer_offsets", typed(9))).toMatchObject({ refusals: [], notes: [expect.any(String)] });
  });
});
