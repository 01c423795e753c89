/**
 * A node with an 8 MiB disk in simulated time: how it recovers from a full disk, and what the commands and the console
 * report.
 */
import { afterEach, expect, test, vi } from "vitest";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { alterBrokers } from "../../../src/tools/cluster/broker-alter.js";
import { status } from "../../../src/tools/cluster/status.js";
import { alterTopic, createTopic, describeTopic } from "../../../src/tools/cluster/topics.js";
import { listDisks } from "../../../src/tools/disks/list.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import { consume } from "../../../src/tools/records/consume.js";
import { produce } from "../../../src/tools/records/produce.js";
import { ViewCache } from "../../../src/tools/console-views/activity/view-cache.js";
import { overview } from "../../../src/tools/console-views/overview.js";
import { topicView } from "../../../src/tools/console-views/topics.js";
import type * as Founding from "../../../src/controller/coordination/decide/bootstrap-records.js";
import { UNDER_PRESSURE } from "../../../src/controller/metadata/setting-layers.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import { OffsetCommitRequest, OffsetCommitResponse } from "../../../src/protocol/wire/messages/08-offset-commit.js";
import { DiskCluster } from "../../broker/replication/disks/stage.js";

const founder = vi.hoisted(() => ({ storesDelete: false }));
vi.mock("../../../src/controller/coordination/decide/bootstrap-records.js", async (original) => {
  const real = await original<typeof Founding>();
  const foundingRecords: typeof real.bootstrapRecords = (...given) => {
    const changes = [{ name: `${UNDER_PRESSURE}.default`, value: "delete" }];
    const stored = { kind: "config-changed", type: "broker", name: "", changes } as const;
    return [...real.bootstrapRecords(...given), ...(founder.storesDelete ? [stored] : [])];
  };
  return { ...real, bootstrapRecords: foundingRecords };
});

const DISK_BYTES = 8 * 2 ** 20;
const VALUE = "x".repeat(16 * 1024);
/** The number of records that fill the disk. */
const DISKFUL = DISK_BYTES / VALUE.length;
const HOUR_MS = 3_600_000;
const COMPACT = { "cleanup.policy": "compact" };

type Settings = { readonly [name: string]: string };

let stage: DiskCluster;
afterEach(async () => {
  founder.storesDelete = false;
  expect(stage.faults).toEqual([]);
  await stage.end();
});

const asked = <T>(run: (client: KafkaClient) => Promise<T>) => stage.withClient(1, run);
const room = () => stage.replicas(1).directories.online[0]!.space;
const statusText = async () => (await asked((client) => status(client))).text;

async function start(settings: Settings = {}): Promise<void> {
  stage = await DiskCluster.make(1, {
    "log.dirs": "/a",
    "offsets.topic.num.partitions": "2",
    "offsets.topic.replication.factor": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    ...settings,
  });
  stage.volume(1, "/a").capacityBytes = DISK_BYTES;
  await room().measure();
}

const create = (name: string, settings: Settings = {}, partitions = 1) =>
  asked((client) => createTopic(client, name, { partitions, replicas: 1, configs: Object.entries(settings) }));

/** Times out after `patienceMs` without progress. @returns how many records were acknowledged */
async function write(topic: string, count: number, { keys = Infinity, patienceMs = 5_000 } = {}): Promise<number> {
  let acknowledged = 0;
  async function* input() {
    for (let i = 0; i < count; i++) {
      yield Buffer.from(`${i % keys}:${VALUE}\n`);
      await stage.sim.sleep(10);
    }
  }
  let isOver = false;
  const stalled = async () => {
    for (let before = -1; !isOver && before < acknowledged; await stage.sim.sleep(patienceMs)) before = acknowledged;
  };
  const options = { keySeparator: ":", onProgress: (lines: number) => (acknowledged = lines), stop: stalled() };
  await asked((client) => produce(client, topic, input(), options)).then(
    () => undefined,
    () => undefined,
  );
  isOver = true;
  return acknowledged;
}

async function keysOf(topic: string): Promise<readonly string[]> {
  const keys: string[] = [];
  await asked((client) =>
    consume(
      client,
      topic,
      { from: "beginning", follow: false },
      {
        show: (records) => Promise.resolve(void keys.push(...records.map(({ key }) => String(Buffer.from(key ?? []))))),
        note: () => undefined,
      },
    ),
  );
  return keys;
}

/** Sends offset commits of about 40 KB each. @returns the errors */
function commit(times: number): Promise<readonly string[]> {
  const partitions = Array.from({ length: 10 }, (_, partitionIndex) => ({
    partitionIndex,
    committedMetadata: "m".repeat(4_000),
  }));
  const request = { groupId: "busy", generationIdOrMemberEpoch: -1, topics: [{ name: "events", partitions }] };
  const topicId = stage.image.topic("events")!.id;
  return asked((client) =>
    withCoordinator(client, "busy", async (coordinator) => {
      const errors = new Set<string>();
      for (let i = 0; i < times; i++, await stage.sim.sleep(100)) {
        const topics = request.topics.map((one) => ({ ...one, topicId }));
        const answer = await coordinator.ask(OffsetCommitRequest, OffsetCommitResponse, { ...request, topics });
        errors.add(errorName(answer.topics[0]?.partitions[0]?.errorCode ?? -1));
      }
      return [...errors].filter((error) => error !== "NONE" && error !== "COORDINATOR_LOAD_IN_PROGRESS");
    }),
  );
}

/** Runs the first command in the text that changes a setting. */
async function follow(text: string, values: Settings = {}): Promise<void> {
  const [, topic, name = "", value = ""] =
    /"kontiki (?:topics alter (\S+)|brokers alter) --config (\S+)=([^\s"]+)[^"]*"/.exec(text) ?? expect.fail(text);
  const config = [[name, values[value] ?? value] as const];
  await asked((client) => (topic ? alterTopic(client, topic, { config }) : alterBrokers(client, { config })));
}

test("by default a busy topic causes no data loss in a quiet topic, and the advice frees disk space", async () => {
  await start();
  await create("quiet");
  await create("busy");
  expect(await write("quiet", 100)).toBe(100);
  expect(await write("busy", DISKFUL)).toBeLessThan(DISKFUL - 100);
  expect(await keysOf("quiet")).toHaveLength(100);
  const said = await statusText();
  expect(said).toContain("has less free space than its reserve");
  await follow(said, { MILLISECONDS: "1000" });
  expect(await write("quiet", 10)).toBe(10);
  expect(await statusText()).toMatch(/all healthy$/m);
});

test("offset commits totaling three times the disk size are all accepted", async () => {
  await start();
  await create("events", {}, 10);
  expect(await commit(600)).toEqual([]);
  expect(await write("events", 1)).toBe(1);
});

test("offset commits keep succeeding on a disk that records have filled", async () => {
  await start();
  await create("events", {}, 10);
  await commit(1);
  await write("events", DISKFUL);
  expect(room().level).toBe("reserve");
  expect(await commit(150)).toEqual([]);
});

test.each([
  ["a few keys", 10],
  ["keys for half of the disk, which never reach the dirty ratio", 0.55 * DISKFUL],
])("a compacted topic with %s accepts three times the disk size", async (_, count) => {
  await start();
  await create("state", COMPACT);
  const keys = Math.floor(count);
  expect(await write("state", 3 * DISKFUL, { keys })).toBe(3 * DISKFUL);
  expect(new Set(await keysOf("state")).size).toBe(keys);
});

test("a disk that commits have filled beyond the reserve, in one segment, is freed by compaction", async () => {
  await start({ "kontiki.disk.reserve.percent": "0" });
  await create("events", {}, 10);
  while (stage.volume(1, "/a").freeBytes > 250_000) expect(await commit(1)).toEqual([]);
  await asked((client) => alterBrokers(client, { config: [["kontiki.disk.reserve.percent", "5"]] }));
  await room().measure();
  expect(room().level).toBe("none");
  await stage.until("there is room", () => room().level === "ample");
  expect(await write("events", 1)).toBe(1);
});

test("the advice for a compacted topic names what blocks compaction, and never suggests retention", async () => {
  await start();
  await create("state", { ...COMPACT, "min.compaction.lag.ms": String(HOUR_MS) });
  expect(await write("state", DISKFUL, { keys: 10 })).toBeLessThan(DISKFUL);
  await follow(await statusText());
  expect(await write("state", DISKFUL)).toBeGreaterThan(DISKFUL / 2);
  const said = await statusText();
  expect(said).toContain("move or delete state: a compacted topic");
  expect(said).not.toContain("retention");
});

test("deletion under disk pressure is shown by commands and the console for a day, even after a restart", async () => {
  await start();
  await create("orders", { [UNDER_PRESSURE]: "delete" });
  await create("other");
  expect(await write("orders", DISKFUL)).toBe(DISKFUL);
  await stage.sim.sleep(30_000);
  const gone = DISKFUL - (await keysOf("orders")).length;
  const said = async () => [
    await statusText(),
    (await asked((client) => listDisks(client, () => undefined))).text,
    (await asked((client) => describeTopic(client, "orders"))).text,
    (await asked((client) => overview(client, new ViewCache()))).verdict.notes.join(),
    (await asked((client) => topicView(client, new ViewCache(), "orders"))).notes.join(),
  ];
  const named = new RegExp(`broker 1 deleted ${gone} records \\(.*\\) of orders before their retention expired`);
  for (const text of await said()) expect(text).toMatch(named);
  expect(await statusText()).toContain("all healthy, but records of orders were deleted early");
  expect((await asked((client) => describeTopic(client, "orders"))).data).toMatchObject({
    deletedEarly: [{ partition: 0, broker: 1, from: 0, to: gone, records: gone }],
  });
  expect((await asked((client) => describeTopic(client, "other"))).text).not.toContain("deleted");

  await stage.restart(1, () => undefined);
  await stage.sim.sleep(HOUR_MS);
  for (const text of await said()) expect(text).toMatch(named);

  await follow(await statusText());
  expect(await write("orders", DISKFUL)).toBeLessThan(DISKFUL / 2);
  vi.spyOn(stage.replicas(1).world.clock, "wallMs").mockReturnValue(stage.wallMs + 23.1 * HOUR_MS);
  for (const text of await said()) expect(text).not.toContain("deleted");
});

test("enabling deletion under pressure on a topic produces a note if it has no effect there", async () => {
  await start();
  await create("logs", { "retention.bytes": "1000000000" });
  const alter = async (...config: (readonly [string, string])[]) =>
    (await asked((client) => alterTopic(client, "logs", { config }))).text;
  const spared = "has no effect on logs, because its retention.bytes is set";
  expect(await alter([UNDER_PRESSURE, "delete"])).toContain(spared);
  expect((await asked((client) => describeTopic(client, "logs"))).text).toContain(spared);
  expect(await alter([UNDER_PRESSURE, "delete"], ["retention.bytes", "-1"])).not.toContain("note");
});

test("a cluster that an early build created with a hidden default of delete keeps its records", async () => {
  founder.storesDelete = true;
  await start();
  await create("orders");
  expect(await statusText()).not.toContain("note");
  expect(await write("orders", DISKFUL)).toBeLessThan(DISKFUL);
  expect((await keysOf("orders"))[0]).toBe("0");
});
