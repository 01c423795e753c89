/** Whether records fit into a cluster. */
import { expect, test } from "vitest";
import {
  type Incoming,
  isDeletedEarly,
  nearBytesOf,
  checkDiskSpace,
  type TargetDisk,
} from "../../../src/tools/disks/copy-restore-space-check.js";
import { yieldsToPressure } from "../../../src/broker/log/delete/disk-pressure-deletion.js";
import * as broker from "../../../src/broker/log/directory/free-space-levels.js";

/**
 * A disk with 910 free bytes above its reserve plus the margin, and 830 above the threshold for deletion under
 * pressure.
 */
const disk = (more: Partial<TargetDisk> = {}): TargetDisk => ({
  ...{ broker: 1, folder: "/data", freeBytes: 1_000, reserveBytes: 80, isCordoned: false, atRisk: [] },
  replicas: new Map(),
  ...more,
});
const orders = (bytes: number, more: Partial<Incoming> = {}): Incoming => ({
  topic: "orders",
  partition: 0,
  bytes,
  replicas: 1,
  isAtRisk: false,
  ...more,
});
const holds = (topic: string, bytes: number) => new Map([[`${topic}-0`, { topic, bytes }]]);
const verdict = (disks: readonly TargetDisk[], ...incoming: Incoming[]) => checkDiskSpace({ disks }, incoming).is;

test("a disk is filled up to its reserve, or up to the threshold for deleting records", () => {
  for (const replicas of [new Map<string, never>(), holds("orders", 0)]) {
    expect([910, 911].map((bytes) => verdict([disk({ replicas })], orders(bytes)))).toEqual(["enough", "short"]);
    expect([830, 831].map((bytes) => verdict([disk({ replicas, atRisk: ["clicks"] })], orders(bytes)))).toEqual([
      "enough",
      "short",
    ]);
    expect([830, 831].map((bytes) => verdict([disk({ replicas })], orders(bytes, { isAtRisk: true })))).toEqual([
      "enough",
      "short",
    ]);
  }
});

test("a rejection names the disk and the topics that would lose records", () => {
  expect(checkDiskSpace({ disks: [disk({ atRisk: ["clicks"] })] }, [orders(900)])).toMatchObject({
    text: expect.stringContaining(
      "900 bytes: disk /data of broker 1 has 830 bytes left before records are deleted early to free space (clicks may lose records",
    ) as string,
  });
});

test("each replica needs a broker of its own, and a partition one disk", () => {
  const [large, small] = [disk({ freeBytes: 100_000 }), disk({ broker: 2 })];
  expect([910, 911].map((bytes) => verdict([large, small], orders(bytes, { replicas: 2 })))).toEqual([
    "enough",
    "short",
  ]);
  expect(verdict([large, small], orders(5_000))).toBe("enough");
  const two = [disk(), disk({ folder: "/more" })];
  expect(verdict(two, orders(900), orders(900, { partition: 1 }))).toBe("enough");
  expect(verdict(two, orders(1_000))).toBe("short");
  expect(verdict([{ ...large, isCordoned: true }, small], orders(5_000))).toBe("short");
});

test("an existing partition counts on its current disk, and a replaced partition frees its bytes", () => {
  const disks = [disk({ replicas: holds("orders", 500), atRisk: ["orders"] })];
  expect(verdict([...disks, disk({ broker: 2, freeBytes: 100_000 })], orders(900))).toBe("short");
  expect([1_410, 1_411].map((bytes) => checkDiskSpace({ disks }, [orders(bytes)], ["orders"]).is)).toEqual([
    "enough",
    "short",
  ]);
});

test("disks that cannot be inspected produce a note, and writing nothing needs no space", () => {
  expect(checkDiskSpace({ unknown: "hidden" }, [orders(1)])).toEqual({
    is: "unknown",
    text: "free disk space was not checked: hidden",
  });
  expect(verdict([disk({ freeBytes: 0 })], orders(0))).toBe("enough");
});

test("a topic is deleted early only if its settings allow deletion under pressure", () => {
  const usual = {
    "kontiki.retention.under.pressure": "delete",
    "cleanup.policy": "delete",
    "retention.ms": "1000",
    "retention.bytes": "-1",
  };
  const changes = [
    {},
    { "kontiki.retention.under.pressure": "keep" },
    { "cleanup.policy": "compact,delete" },
    { "retention.ms": "-1" },
    { "retention.bytes": "1" },
  ];
  expect(changes.map((one) => isDeletedEarly(new Map(Object.entries({ ...usual, ...one }))))).toEqual([
    true,
    false,
    false,
    false,
    false,
  ]);
});

test("the threshold for early deletion is the same as the brokers' threshold", () => {
  for (const reserveBytes of [0, 81, 2 ** 30]) expect(nearBytesOf(reserveBytes)).toBe(broker.nearBytesOf(reserveBytes));
});

test.each([0, 3_649, 3_650, 36_500])("a retention of %i days is interpreted as the brokers interpret it", (days) => {
  const retentionMs = days * 86_400_000;
  const settings = {
    "kontiki.retention.under.pressure": "delete",
    "cleanup.policy": "delete",
    "retention.ms": String(retentionMs),
  };
  expect(isDeletedEarly(new Map(Object.entries(settings)))).toBe(
    yieldsToPressure({ cleanupDelete: true, cleanupCompact: false, retentionMs, retentionBytes: -1 }),
  );
});
