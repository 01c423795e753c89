/** `kontiki apply` and `export` against test clusters, over real sockets. */
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { afterAll, afterEach, beforeAll, describe, expect, test } from "vitest";
import { applyFile, type ApplyOptions } from "../../../src/tools/apply/apply.js";
import { exportCluster } from "../../../src/tools/apply/export.js";
import { summaryOf } from "../../../src/cli/command-runners/apply.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { addresses } from "../../../src/tools/common/parse-option-values.js";
import { loadClusterFile, loadClusterFiles } from "../../../src/tools/cluster-file/load.js";
import { startTestCluster, type TestCluster } from "../../../src/testing.js";
import { clientWorld } from "../../broker/server/client.js";
import { kafkaTopic, kafkaUser, SAMPLE } from "../cluster-file/sample.js";
import type { StoredUsers } from "../../../src/tools/access/import-scram-credentials.js";
import { copy } from "../../../src/tools/copy/copy.js";
import { readStoredUsers } from "../../../src/tools/takeover/read-kafka-scram-users.js";
import { diskOf, fixture } from "../takeover/kraft/folders.js";
import { commandWording } from "../../../src/cli/connect/error-messages.js";

const world = clientWorld();
let kafka: TestCluster;
let login: readonly [user: string, password: string] | null = null;
afterEach(() => kafka.reset());
afterAll(() => world.halt("done"));

async function connected<T>(run: (client: KafkaClient) => Promise<T>, as = login): Promise<T> {
  const { network, clock, random } = world;
  const sasl = as && ({ mechanism: "SCRAM-SHA-512", user: as[0], password: as[1] } as const);
  const security = { file: "test", tls: null, sasl };
  const reach = { network, clock, random, security, wording: commandWording(security) };
  const client = await KafkaClient.connect(reach, addresses(kafka.bootstrapServers), 10_000);
  return run(client).finally(() => client.close());
}

function apply(text: string, options: ApplyOptions = {}, as = login) {
  const loaded = loadClusterFile("cluster.yaml", { bytes: Buffer.from(text) });
  expect(loaded.problems).toEqual([]);
  return connected((client) => applyFile(client, loaded, options), as);
}

const exported = async () => (await connected((client) => exportCluster(client, () => undefined))).text;
const refused = (...problems: readonly (readonly [line: number | null, message: RegExp])[]) => ({
  outcome: "refused",
  problems: problems.map(([line, message]) => ({ line, message: expect.stringMatching(message) as string })),
});

describe("with authentication and ACLs", () => {
  const file = (password = "first") => SAMPLE.replace("passwordFrom: {file: shop.password}", `password: ${password}`);
  beforeAll(async () => {
    login = ["admin", "secret"];
    kafka = await startTestCluster({
      nodes: 3,
      users: { admin: "secret", guest: "secret" },
      settings: {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin",
      },
    });
  });
  afterAll(() => kafka.close());

  test("only the first run changes anything: a dry run, a second run and applying the export do not", async () => {
    const before = await exported();
    expect(await apply(file(), { dryRun: true })).toMatchObject({ outcome: "planned", changes: { length: 11 } });
    expect(await exported()).toBe(before);
    const report = await apply(file());
    expect(report).toMatchObject({ outcome: "applied", notes: [] });
    expect(JSON.stringify(report)).not.toContain("first");
    expect(await apply(file())).toMatchObject({ outcome: "unchanged", changes: [], problems: [], notes: [] });
    expect(await kafka.partitions("orders")).toHaveLength(12);
    expect(await kafka.settings("prices")).toMatchObject({ "cleanup.policy": "compact", "retention.ms": "259200000" });
    const text = await exported();
    expect(text).toContain("orders: {partitions: 12, replicas: 3, config: {retention.ms: 7d}}");
    expect(text).toContain("- {allow: shop, group: shop-*, operations: [read]}");
    expect(text).toContain("- {user: shop, producer_byte_rate: 10MiB}");
    expect(await apply(text, { deleteTopics: true })).toMatchObject({ outcome: "unchanged" });
  });

  test("a changed password is detected and replaces the old one", async () => {
    await apply(file());
    expect((await apply(file("second"))).changes).toMatchObject([{ kind: "set-password", status: "done" }]);
    await connected((client) => client.metadata([]), ["shop", "second"]);
    await expect(connected((client) => client.metadata([]), ["shop", "first"])).rejects.toThrow(/rejected user shop/);
  });

  test("users from Kafka's metadata log in with their old passwords, by copy and by export", async () => {
    const real = await readStoredUsers({ ...world, disk: diskOf(fixture("4.3.1-one").files) }, { usersFrom: "/kafka" });
    const logIn = (user: string) => connected((client) => client.metadata([]), [user, "the same as before"]);
    const notes: string[] = [];
    const note = (text: string) => void notes.push(text);
    // this user cannot list users
    const asSource = <T>(run: (client: KafkaClient) => Promise<T>) => connected(run, ["guest", "secret"]);
    const copied = (users: StoredUsers, dryRun = false) =>
      asSource((source) =>
        connected((target) =>
          copy(
            { source, target },
            { topics: [], groups: [], users, dryRun, isStopped: () => false },
            { everyMs: 60_000, note, warn: note },
          ),
        ),
      );
    await expect(copied(real)).rejects.toThrow(`/kafka has the metadata of cluster ${real.clusterId}, but the brokers`);
    const stored = { ...real, clusterId: (await connected((client) => client.metadata([]))).clusterId ?? "" };
    await expect(connected((client) => exportCluster(client, note, null, stored))).rejects.toThrow(
      "disagree about user admin, guest, alice",
    );

    await apply("users: {alice: {password: newer}}");
    expect((await copied(stored, true)).text).toBe(
      "would add 1 user: bob/ops@example.com; the target has 1 user already",
    );
    await expect(logIn("bob/ops@example.com")).rejects.toThrow("rejected user");
    const result = await copied(stored);
    expect(result.data).toEqual({ users: { added: ["bob/ops@example.com"], kept: ["alice"] } });
    expect(notes.at(-1)).toMatch(/^user alice keeps its existing password in the target/);
    await expect(logIn("alice")).rejects.toThrow("rejected user");

    const { text } = await asSource((client) => exportCluster(client, note, null, stored));
    const report = await apply(text);
    expect(report).toMatchObject({ outcome: "applied", changes: [{ kind: "set-password", name: "alice" }], notes: [] });
    expect(await apply(text)).toMatchObject({ outcome: "unchanged", notes: [] });
    for (const user of ["alice", "bob/ops@example.com"]) await logIn(user);
    expect(JSON.stringify([result, report, notes, await exported()])).not.toContain("_key=");
  });

  test("a KafkaUser authenticates with its Secret's password, and without a Secret the suggested fix works", async () => {
    const user = kafkaUser("shop", "{authentication: {type: scram-sha-512}}");
    expect(await apply(user)).toMatchObject(refused([3, /kubectl get secret shop -o yaml/]));
    const secret = `apiVersion: v1\nkind: Secret\nmetadata: {name: shop}\ndata: {password: ${btoa("first")}}`;
    expect(await apply(`${user}---\n${secret}`)).toMatchObject({ outcome: "applied" });
    await connected((client) => client.metadata([]), ["shop", "first"]);
    expect(await apply(user)).toMatchObject({ outcome: "unchanged", notes: [expect.stringMatching(/is not changed/)] });
  });

  test("a user who may only create topics can apply topics, but no part of a file that needs more", async () => {
    await apply(
      "acls: [{allow: guest, topic: '*', operations: [create, describe]}, {allow: guest, cluster: true, operations: describe}]",
    );
    const guest = ["guest", "secret"] as const;
    expect(await apply("topics: [a]\nusers: {b: {password: x}}", {}, guest)).toMatchObject(
      refused([2, /--operation alter/]),
    );
    expect(await apply("topics: [a]", {}, guest)).toMatchObject({ outcome: "applied" });
  });
});

describe("without authentication", () => {
  beforeAll(async () => {
    login = null;
    kafka = await startTestCluster({ nodes: 3, topics: { old: { partitions: 2, replicas: 1 }, _schemas: {} } });
  });
  afterAll(() => kafka.close());

  async function produce(ageMs: number): Promise<void> {
    const client = new Kafka({ brokers: [...kafka.bootstrap], logLevel: logLevel.NOTHING });
    const producer = client.producer({ createPartitioner: Partitioners.DefaultPartitioner });
    await producer.connect();
    const timestamp = String(Date.now() - ageMs);
    await producer.send({ topic: "old", messages: [{ key: "k", value: "v".repeat(2_000), partition: 1, timestamp }] });
    await producer.disconnect();
  }

  test("one rejected entry stops the whole run, and each rejected entry is reported with its line", async () => {
    const before = await exported();
    const text =
      "topics:\n  good: {}\n  bad: {config: {segment.bytes: 1}}\n  wide: {replicas: 4}\n  old: {partitions: 1}\nacls: [{allow: a, produce: b}]\nsettings: {num.partitions: 2}";
    const report = await apply(text);
    expect({ ...report, problems: [...report.problems].sort((a, b) => Number(a.line) - Number(b.line)) }).toMatchObject(
      refused(
        [3, /segment\.bytes/],
        [4, /a replication factor of 4 requires 4 brokers/],
        [5, /would lose/],
        [6, /no authorizer/],
        [7, /num\.partitions/],
      ),
    );
    expect(await exported()).toBe(before);
  });

  test.each([
    ["topics: {old: {config: {retention.ms: 1h}}}", /older than 60 min: up to 1;/],
    ["settings: {log.retention.hours: 1}", /topic old: log\.retention\.ms: 1h deletes/],
    ["topics: {old: {config: {retention.bytes: 1KiB}}}", /a partition holds 2/],
    ["topics: {old: {config: {cleanup.policy: compact}}}", /only the last record/],
  ])("%s needs --delete-records if it would delete records", async (text, said) => {
    expect(await apply(text, { dryRun: true })).toMatchObject({ outcome: "planned" });
    await produce(7_200_000);
    expect(await apply(text)).toMatchObject(refused([1, said]));
    expect(await apply(text, { deleteRecords: true })).toMatchObject({ outcome: "applied" });
  });

  test("a shorter retention that deletes nothing yet needs no consent, unless a leader is down", async () => {
    await produce(7_200_000);
    const text = "topics: {old: {config: {retention.ms: 3h, retention.bytes: 1MiB}}}";
    expect(await apply(text, { dryRun: true })).toMatchObject({ outcome: "planned" });
    await kafka.broker((await kafka.partitions("old"))[1]?.leader ?? 0).stop();
    expect(await apply(text, { dryRun: true })).toMatchObject(refused([1, /may delete/], [1, /may delete/]));
  });

  test("topics are deleted only with the option and after their list is confirmed", async () => {
    const asked: string[] = [];
    const answer = (yes: boolean) => ({
      deleteTopics: true,
      ask: (text: string) => (asked.push(text), Promise.resolve(yes)),
    });
    expect(await apply("topics: [a]", answer(false))).toMatchObject(refused([null, /not confirmed/]));
    expect(asked).toEqual([
      "These topics are not in cluster.yaml, and will be deleted with all their records:\nTOPIC  PARTITIONS  RECORDS\nold             2        0",
    ]);
    expect(await exported()).not.toContain(" a:");
    await apply("topics: [a]");
    expect(await exported()).toContain("old:");
    await apply("topics: [a]", answer(true));
    expect((await exported()).match(/\w+(?=: {partitions)/g)).toEqual(["_schemas", "a"]);
  });

  test("all settings that the cluster does not know are named in one run, each with its file and line", async () => {
    const config =
      "\n    config:\n      message.format.version: 3.0-IV1\n      vendor.tier: hot\n      segment.bytes: 1\n";
    const loaded = loadClusterFiles([
      { name: "a.yaml", bytes: Buffer.from(`topics:\n  old:${config}`) },
      {
        name: "b.yaml",
        bytes: Buffer.from(`settings: {log.message.downconversion.enable: true}\ntopics:\n  new:${config}`),
      },
    ]);
    const { problems } = await connected((client) => applyFile(client, loaded, {}));
    const about = /Kafka 4 dropped|no such|segment\.bytes/;
    expect(problems.map(({ file, line, message }) => `${file}:${line} ${about.exec(message)?.[0]}`).sort()).toEqual([
      ...["a.yaml:2 segment.bytes", "a.yaml:4 Kafka 4 dropped", "a.yaml:5 no such"],
      ...["b.yaml:1 Kafka 4 dropped", "b.yaml:3 segment.bytes", "b.yaml:5 Kafka 4 dropped", "b.yaml:6 no such"],
    ]);
  });

  test("a setting removed from the file is reported, and reset only on request and without silent data loss", async () => {
    await apply("topics: {old: {config: {retention.ms: forever, segment.ms: 1d}}}");
    expect(await apply("topics: [old]")).toMatchObject({
      outcome: "unchanged",
      notes: [expect.stringContaining("retention.ms=-1 of topic old, segment.ms=1d of topic old")],
    });
    await produce(0);
    expect(await apply("topics: [old]", { resetSettings: true })).toMatchObject(refused([1, /--delete-records/]));
    const kept = "topics: {old: {config: {retention.ms: forever}}}";
    expect(await apply(kept, { resetSettings: true })).toMatchObject({ outcome: "applied", notes: [] });
    expect(await exported()).not.toContain("segment.ms");
  });

  test("no topic is deleted if a document was not read, and an unmanaged Strimzi topic is never deleted", async () => {
    const deleting = { deleteTopics: true, ask: () => Promise.resolve(true) };
    const unread = "topics: [a]\n---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: more}";
    expect(await apply(unread, deleting)).toMatchObject(
      refused([null, /ConfigMap more \(cluster.yaml:3\) was not read/]),
    );
    const unmanaged = kafkaTopic('old, annotations: {strimzi.io/managed: "false"}', "{partitions: 1}");
    expect((await apply(kafkaTopic("a", "{}") + unmanaged, deleting)).changes).toMatchObject([{ name: "a" }]);
    expect(await kafka.partitions("old")).toHaveLength(2);
  });

  test("adding replicas reassigns existing and new partitions, and keeps the records", async () => {
    await produce(0);
    const text = "topics: {old: {partitions: 3, replicas: 3}}";
    expect(await apply(text)).toMatchObject({ outcome: "applied", notes: [expect.stringContaining("keys of old")] });
    expect((await kafka.partitions("old")).map(({ isr }) => isr.length)).toEqual([3, 3, 3]);
    expect(await kafka.records("old")).toHaveLength(1);
    expect(await apply(text)).toMatchObject({ outcome: "unchanged" });
  });

  test("a failed run reports completed, uncertain and pending changes, and the next run finishes them", async () => {
    const text = "topics:\n  a: {}\nusers: {b: {password: x}}";
    kafka.fail({ api: "AlterUserScramCredentials", close: true, times: 1 });
    const report = await apply(text, { deleteTopics: true, ask: () => Promise.resolve(true) });
    expect(report.changes.map(({ name, status }) => `${name} ${status}`)).toEqual([
      "a done",
      "old skipped",
      "b unknown",
    ]);
    expect(summaryOf("cluster.yaml", report)).toMatch(/^1 of 3 changes made[^]*skipped +DELETE +topic old/);
    expect((await apply(text)).changes).toMatchObject([{ kind: "create-user", status: "done" }]);
  });

  test("a password that cannot be compared is named, and set only on request", async () => {
    const text = "users: {b: {password: x}}";
    await apply(text);
    expect(await apply(text)).toMatchObject({
      outcome: "unchanged",
      notes: [expect.stringMatching(/of b was not compared/)],
    });
    expect(await apply(text, { setPasswords: true })).toMatchObject({ outcome: "applied" });
  });

  test("a request that has changed nothing is sent again", async () => {
    kafka.fail({ api: "CreateTopics", error: "REQUEST_TIMED_OUT", times: 1 });
    kafka.fail({ api: "CreateTopics", error: "NOT_CONTROLLER", times: 1 });
    expect(await apply("topics: [a]")).toMatchObject({ outcome: "applied" });
  });

  test("before an upgrade, replicas are checked against the planned brokers, and ACLs need no authorizer", async () => {
    const text = "topics: {a: {replicas: 4}, old: {replicas: 4}}\nacls: [{allow: a, produce: b}]";
    expect(await apply(text, { dryRun: true, plannedBrokers: 4 })).toMatchObject({ outcome: "planned" });
    expect(await apply("topics: {a: {replicas: 3}}", { dryRun: true, plannedBrokers: 2 })).toMatchObject(
      refused([1, /will have only 2/]),
    );
  });
});
