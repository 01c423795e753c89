/** A real Kafka's metadata, from ZooKeeper's files and from a running server, in simulated time. */
import { gzipSync } from "node:zlib";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { OPCODES } from "../../../../src/controller/zookeeper/wire/messages.js";
import type { World } from "../../../../src/platform/world/world.js";
import { readZooKeeper, type ZooKeeperSource } from "../../../../src/tools/takeover/zookeeper/read-zookeeper.js";
import { readStoredTree } from "../../../../src/tools/takeover/zookeeper/rebuild-znodes-from-files.js";
import { znode, type ZnodeTree } from "../../../../src/tools/takeover/zookeeper/tree.js";
import { ScriptedEnsemble } from "../../../controller/zookeeper/client/scripted-ensemble.js";
import { TestEnsemble } from "../../../controller/zookeeper/coordination/world.js";
import { flatten, putFiles, refusalOf, SAMPLE, sampleFile } from "./sample.js";

const [FIRST_LOG, SNAPSHOT, LAST_LOG] = [sampleFile("log.1"), sampleFile("snapshot.a4"), sampleFile("log.a5")];
const LOGS = { "log.1": FIRST_LOG, "log.a5": LAST_LOG };
const FILES = { ...LOGS, "snapshot.0": sampleFile("snapshot.0"), "snapshot.a4": SNAPSHOT };

let ensemble: TestEnsemble;
let world: World;
let folders = 0;

beforeEach(() => {
  ensemble = new TestEnsemble();
  world = ensemble.sim.world("takeover");
});
afterEach(() => ensemble.close());

const read = (connect: string, more: Partial<ZooKeeperSource> = {}) =>
  readZooKeeper(world, { origin: "zookeeper", settings: { "zookeeper.connect": connect }, ...more });

/** Writes each set of files to its own directory. */
async function put(...sets: Record<string, Uint8Array>[]): Promise<string[]> {
  const data = sets.map(() => `zookeeper-${++folders}`);
  for (const [i, files] of sets.entries()) await putFiles(world, data[i] ?? "", files);
  return data;
}

const fromFiles = async (...sets: Record<string, Uint8Array>[]) => read("nowhere", { data: await put(...sets) });
const treeFrom = async (files: Record<string, Uint8Array>) => readStoredTree(world, await put(files), "");
const flipped = (bytes: Buffer, at: number) => bytes.map((byte, i) => (i === at ? byte ^ 0x10 : byte));

/** Where each entry of a log begins, and where the last one ends. */
function entryBounds(log: Buffer): number[] {
  const bounds = [16];
  for (let at = 16; log.readInt32BE(at + 8) > 0; bounds.push(at)) at += 13 + log.readInt32BE(at + 8);
  return bounds;
}

describe("files", () => {
  test("yield the metadata that Kafka's admin client had read", async () => {
    const cluster = await fromFiles(FILES);
    expect(cluster).toMatchObject({ clusterId: SAMPLE.clusterId, refusals: [], notes: [], nextProducerId: 1000n });
    expect(Object.fromEntries(cluster.topics.map(({ name, id }) => [name, id]))).toEqual(SAMPLE.topicIds);
    expect(cluster.topics.find(({ name }) => name === "orders")?.partitions).toHaveLength(3);
    const lines = cluster.kept
      .filter(({ type }) => type !== "topic")
      .flatMap(({ type, name, values }) =>
        Object.entries(values).map(([key, value]) => `${type} ${name}: ${key} ${value.replace(/^salt.*,/, "")}`.trim()),
      );
    expect(lines).toEqual([
      "acl cluster/literal/kafka-cluster: allow idempotent-write * User:alice",
      "acl group/prefixed/load-: allow read * User:alice",
      "acl topic/literal/*: allow describe * User:bob/ops@example.com",
      "acl topic/literal/paid: deny describe 127.0.0.1 User:bob/ops@example.com",
      "acl topic/prefixed/load-: allow all * User:alice",
      "acl transactional-id/literal/load-transactions: allow write * User:alice",
      "broker : message.max.bytes 2000000",
      "client importer: producer_byte_rate 7000000",
      "ip 192.0.2.7: connection_creation_rate 100",
      "user-client bob%2Fops%40example.com/night%20job: request_percentage 150.5",
      "user : consumer_byte_rate 900000000",
      "user alice: SCRAM-SHA-256 iterations=4096",
      "user alice: SCRAM-SHA-512 iterations=8192",
      "user alice: producer_byte_rate 50000000",
      "user bob/ops@example.com: SCRAM-SHA-512 iterations=8192",
    ]);
  });

  test("every combination of snapshot and logs up to the last transaction gives the same tree", async () => {
    const textOf = ({ root, zxid }: ZnodeTree) =>
      flatten(root ?? znode())
        .map(([path, { data, version }]) => `${zxid} ${path} ${version} ${Buffer.from(data).toString()}`)
        .join("\n");
    const whole = textOf(await treeFrom(FILES));
    const ways = [
      { "snapshot.a4": SNAPSHOT, "log.a5": LAST_LOG },
      { "snapshot.a4.gz": gzipSync(SNAPSHOT), "log.a5": LAST_LOG },
      { ...FILES, "snapshot.a4": SNAPSHOT.subarray(0, 9_000) },
      { ...FILES, "snapshot.a4": flipped(SNAPSHOT, SNAPSHOT.indexOf("topic_id")) },
      // Renamed to an earlier zxid, the snapshot is maximally fuzzy: it already contains many of the transactions that
      // are replayed.
      ...["1", "30", "60", "90"].map((zxid) => ({ ...LOGS, [`snapshot.${zxid}`]: SNAPSHOT })),
    ];
    for (const files of ways) expect(textOf(await treeFrom(files)), Object.keys(files).join()).toBe(whole);
  });

  test("logs may be in a separate directory, and a snapshot without logs is rejected", async () => {
    const snapshot = { "snapshot.a4": SNAPSHOT };
    expect(await fromFiles(LOGS, snapshot)).toEqual(await fromFiles(FILES));
    for (const files of [snapshot, { ...snapshot, "log.1": FIRST_LOG.subarray(0, entryBounds(FIRST_LOG)[9]) }])
      expect((await refusalOf(() => fromFiles(files)))?.message).toContain("specify its dataLogDir too");
  });

  test("a torn last entry ends the log", async () => {
    const [last = 0, end = 0] = entryBounds(LAST_LOG).slice(-2);
    const { zxid } = await treeFrom(FILES);
    for (const cut of [last + 6, last + 12, last + 30, end - 1]) {
      for (const log of [LAST_LOG.subarray(0, cut), Buffer.from(LAST_LOG).fill(0, cut)])
        expect((await treeFrom({ ...FILES, "log.a5": log })).zxid).toBe(zxid - 1n);
    }
  });

  test("corruption, a gap and an empty directory are rejected", async () => {
    const [, second = 0, third = 0] = entryBounds(LAST_LOG);
    const wrong = [
      ...[second + 5, second + 9, second + 11, second + 20, third - 1].map((at) => ({
        ...FILES,
        "log.a5": flipped(LAST_LOG, at),
      })),
      { ...FILES, "log.a5": Buffer.from(LAST_LOG).fill(0, second, third) },
      { "snapshot.0": FILES["snapshot.0"], "log.a5": LAST_LOG },
      {},
    ];
    for (const files of wrong) expect((await refusalOf(() => fromFiles(files)))?.code).toBe("zookeeper-files");
  });

  test("another chroot has no cluster", async () => {
    const data = await put(FILES);
    expect((await refusalOf(() => read("nowhere/kafka", { data })))?.code).toBe("no-cluster");
  });
});

describe("a running server", () => {
  async function fill(): Promise<void> {
    const client = ensemble.client();
    await client.create("/kafka", new Uint8Array(0));
    for (const [path, { data, version }] of flatten((await treeFrom(FILES)).root ?? znode())) {
      await client.create(`/kafka${path}`, data);
      for (let i = 0; i < version; i++) await client.set(`/kafka${path}`, data);
    }
    await client.close();
  }

  test("matches its files; a killed broker's session is waited out, and a running broker is rejected", async () => {
    await fill();
    const broker = ensemble.client();
    await broker.create("/kafka/brokers/ids/1", Buffer.from("{}"), { ephemeral: true });
    const settings = { "zookeeper.connect": "z1/kafka", "zookeeper.session.timeout.ms": "10000" };
    const startMs = world.clock.nowMs();
    expect((await read("", { settings })).refusals).toMatchObject([{ code: "kafka-running" }]);
    expect(world.clock.nowMs() - startMs).toBeLessThan(21_000);

    broker.abandon();
    expect((await read("", { settings, waitsForSessions: false })).refusals).toHaveLength(1);
    expect({ ...(await read("", { settings })), rank: 0 }).toEqual({ ...(await fromFiles(FILES)), rank: 0 });
    expect((await refusalOf(() => read("z1/other")))?.code).toBe("no-cluster");
  });

  test("is synced first and only read, and the error for a protected znode suggests --zookeeper-data", async () => {
    const scripted = new ScriptedEnsemble(ensemble.sim);
    await scripted.start("closed");
    let lost = 0;
    scripted.fate = ({ opcode, path }) => {
      if (opcode === OPCODES.sync || opcode === OPCODES.closeSession) return "answer";
      if (path === "/config/topics" && lost++ === 0) return "close";
      return path === "/config/users" ? "no-auth" : "no-node";
    };
    const refusal = await refusalOf(() => read("closed"));
    expect(refusal?.message).toMatch(/^\/config\/users in ZooKeeper .* --zookeeper-data/);
    expect([...new Set(scripted.asked.map(({ opcode }) => opcode))]).toEqual([
      OPCODES.sync,
      OPCODES.getChildren2,
      OPCODES.getData,
      OPCODES.closeSession,
    ]);
  });

  test("that is unreachable is reported with its address", async () => {
    expect((await refusalOf(() => read("z1:2182")))?.message).toMatch(/z1:2182 \(connection refused\).*zookeeper-data/);
  });
});
