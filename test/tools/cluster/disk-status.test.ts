import { beforeAll, expect, test } from "vitest";
import { type KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { describeLogDirs } from "../../../src/client/admin/log-dirs.js";
import {
  diskAdvice,
  diskProblems,
  diskStatuses,
  disksText,
  replicaTroubles,
} from "../../../src/tools/cluster/disk-status.js";
import { clientImpact, ISR_DISK_FULL, whyUnhealthy } from "../../../src/tools/cluster/unhealthy-partition-causes.js";
import { sizesIn } from "../../../src/tools/cluster/disk-usage.js";
import { errorCode } from "../../../src/protocol/wire/errors.js";
import { DescribeLogDirsResponse } from "../../../src/protocol/wire/messages/35-describe-log-dirs.js";
import type { Input } from "../../../src/protocol/wire/message.js";

type Directory = NonNullable<Input<typeof DescribeLogDirsResponse>["results"]>[number];

const mib = (count: number) => BigInt(count * 2 ** 20);

/** A 100 MiB disk with partition 0 of each topic. */
const disk = (logDir: string, level: string, free: number, topics: Readonly<Record<string, number>>): Directory => ({
  logDir,
  level,
  totalBytes: mib(100),
  usableBytes: mib(free),
  reserveBytes: mib(10),
  topics: Object.entries(topics).map(([name, size]) => ({ name, partitions: [{ partitionSize: mib(size) }] })),
});
const FAILED: Directory = { logDir: "/my disk", errorCode: errorCode("KAFKA_STORAGE_ERROR"), failure: "EIO" };

/** Passes the log directories of brokers 1, 2 and so on through the codec and the admin library. */
async function answers(...brokers: readonly (readonly Directory[])[]) {
  const described = brokers.map(async (results, i) => {
    const response = DescribeLogDirsResponse.decode(DescribeLogDirsResponse.toBytes({ results }, 5), 5);
    const broker = { ask: () => Promise.resolve(response) } as unknown as KafkaClient;
    return [i + 1, (await describeLogDirs(broker)).dirs] as const;
  });
  return new Map(await Promise.all(described));
}

let troubled: Awaited<ReturnType<typeof answers>>;
beforeAll(async () => {
  troubled = await answers(
    [disk("/a", "reserve", 9, { small: 1, orders: 80, __consumer_offsets: 5 })],
    [disk("/a", "ample", 90, { small: 1 }), FAILED],
    [disk("/a", "near", 15, { orders: 5 })],
  );
});

test("disks with enough space, and disks of brokers that report no level, are not mentioned", async () => {
  const disks = diskStatuses(await answers([disk("/a", "ample", 50, { t: 1 })], [disk("/a", "", 0, { t: 1 })]));
  expect(disks.map(({ state }) => state)).toEqual(["ample", "unknown"]);
  expect([...diskProblems(disks), ...disksText(disks), ...diskAdvice(disks)]).toEqual([]);
});

test("status mentions Kafka's leftover files after a takeover, and advises no ineffective retention", async () => {
  const kept = (level: string) => ({ ...disk("/a", level, 15, { orders: 80 }), keepsKafkaFiles: true });
  const disks = diskStatuses(await answers([kept("ample")], [disk("/a", "ample", 50, {})], [kept("near")]));
  expect(disks.map(({ keepsKafkaFiles }) => keepsKafkaFiles)).toEqual([true, undefined, true]);
  expect(diskProblems(disks)).toEqual([]);
  expect(diskAdvice(disks)).toEqual([
    expect.stringMatching(/^Kafka's files are still kept on brokers 1, 3, so retention .* "kontiki takeover finish"/),
    "to free disk space on broker 3, finish the takeover, or enlarge the disk",
  ]);
});

test("status reports each problem disk, its contents and the fix; a disk only near its reserve is healthy", () => {
  const disks = diskStatuses(troubled);
  expect(diskProblems(disks)).toEqual([
    "disk /a of broker 1 has less free space than its reserve of 10 MiB and rejects writes",
    "disk /my disk of broker 2 has failed (EIO)",
  ]);
  expect(disksText(disks)[0]?.split("\n")).toEqual([
    "BROKER  DISK      STATE                SIZE    LOGS    FREE  LARGEST TOPICS",
    "     1  /a        at its reserve    100 MiB  86 MiB   9 MiB  orders 80 MiB, __consumer_offsets 5 MiB, small 1 MiB",
    "     2  /my disk  failed                  -       -       -  -",
    "     3  /a        near its reserve  100 MiB   5 MiB  15 MiB  orders 5 MiB",
  ]);
  expect(diskAdvice(disks)).toEqual([
    expect.stringContaining(`"kontiki disks replace 2 '/my disk'"`),
    expect.stringContaining('"kontiki topics alter orders --config retention.ms='),
    expect.stringContaining("80 MiB of disk /a of broker 3 are used by files other than partition logs"),
  ]);
});

test("a replica whose disk is full or failed is not reported as catching up", () => {
  const troubleOf = replicaTroubles(troubled);
  const why = (name: string, leaderId: number, isrNodes: number[]) => {
    const troubleOn = (id: number) => troubleOf(id, { name, isInternal: name.startsWith("__") }, 0);
    return whyUnhealthy({ leaderId, isrNodes, replicaNodes: [1, 2, 3] }, { alive: new Set([1, 2, 3]), troubleOn }, 1)
      ?.reason;
  };
  expect(why("orders", 3, [3])).toBe("its disk has failed on broker 2; broker 1 is out of disk space");
  expect(why("orders", -1, [2])).toBe("no leader: its disk has failed on broker 2");
  expect(why("small", 3, [1, 3])).toBe("broker 2 is catching up");
  expect(why("__consumer_offsets", 3, [2, 3])).toContain("broker 1 is catching up");
  expect(
    clientImpact([ISR_DISK_FULL, { reason: "broker 1 is out of disk space", codes: ["replica-disk-full"] }], 4),
  ).toBe("1 of 4 partitions cannot be written until disk space is freed; 1 of 4 partitions is under-replicated");
});

test("a topic's size counts each partition once, by its largest replica", () => {
  const sizes = sizesIn([...troubled.values()].flat());
  expect(sizes.get("orders")).toEqual({ bytes: Number(mib(80)), diskBytes: Number(mib(85)) });
});
