/**
 * Commands that delete records report how many, and `apply` detects what the cluster will reject before it makes any
 * change.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { applyFile, type ApplyOptions } from "../../src/tools/apply/apply.js";
import { alterAfterAsking, deleteAfterAsking } from "../../src/tools/apply/confirm-topic-change.js";
import { send } from "../../src/tools/apply/send-admin-requests.js";
import { summaryOf } from "../../src/cli/command-runners/apply.js";
import { changesTable } from "../../src/tools/apply/format-planned-changes.js";
import { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { addresses } from "../../src/tools/common/parse-option-values.js";
import { confirmationOnTerminal } from "../../src/cli/output/confirm.js";
import { loadClusterFile } from "../../src/tools/cluster-file/load.js";
import { type Change, sameButForCase } from "../../src/tools/cluster-file/plan-cluster-changes.js";
import { standardInput } from "../../src/platform/host/terminal/stdin-type-detection.js";
import { startTestCluster, type TestCluster } from "../../src/testing.js";
import { clientWorld } from "../broker/server/client.js";
import { commandIn, typed } from "../tools/backup/shell.js";

vi.mock("../../src/platform/host/terminal/stdin-type-detection.js");

const world = clientWorld();
let kafka: TestCluster;
afterEach(() => kafka.reset());
afterAll(() => world.halt("done"));

async function connected<T>(run: (client: KafkaClient) => Promise<T>, user?: string): Promise<T> {
  const { network, clock, random } = world;
  const sasl = user === undefined ? null : ({ mechanism: "SCRAM-SHA-512", user, password: "secret" } as const);
  const reach = { network, clock, random, security: { file: "test", tls: null, sasl } };
  const client = await KafkaClient.connect(reach, addresses(kafka.bootstrapServers), 10_000);
  return run(client).finally(() => client.close());
}

const apply = (text: string, options: ApplyOptions = {}, user?: string) =>
  connected((client) => applyFile(client, loadClusterFile("f", { bytes: Buffer.from(text) }), options), user);
const messages = async (...given: Parameters<typeof apply>) =>
  (await apply(...given)).problems.map((one) => one.message);
const topics = (user?: string) =>
  connected(
    async (client) => (await client.metadata(null)).topics.flatMap((one) => (one.isInternal ? [] : one.name)),
    user,
  );
const deleting = { deleteTopics: true, ask: () => Promise.resolve(true) };
const created = (name: string): Change => ({
  kind: "create-topic",
  line: 1,
  name,
  partitions: 1,
  replicas: 1,
  config: [],
});

describe("with records", () => {
  beforeAll(async () => {
    kafka = await startTestCluster({ nodes: 3, topics: { orders: { partitions: 3, replicas: 1 } } });
  });
  afterAll(() => kafka.close());
  const fill = async () => expect(await typed("seq 1200 | kontiki produce orders", kafka)).toMatchObject({ code: 0 });
  const refusing = (asked: string[]) => ({
    dryRun: false,
    ask: (text: string) => (asked.push(text), Promise.resolve(false)),
  });

  test("kontiki topics delete counts records, keeps them in a dry run or if declined, and prompts no script", async () => {
    await fill();
    expect(await typed("kontiki topics delete orders --dry-run", kafka)).toEqual({
      code: 0,
      said: "would delete orders with 1,200 records; nothing was changed\n",
    });
    const asked: string[] = [];
    await expect(connected((one) => deleteAfterAsking(one, "orders", refusing(asked)))).rejects.toThrow(
      "not confirmed",
    );
    expect(asked).toEqual([expect.stringMatching(/RECORDS\norders +3 +1,200$/)]);
    expect(await topics()).toEqual(["orders"]);
    const { said } = await typed("kontiki topics delete orders --json", kafka);
    expect(JSON.parse(said)).toMatchObject({ name: "orders", deleted: true, records: 1_200, uncountedPartitions: 0 });
    await expect.poll(() => topics()).toEqual([]);
  });

  test("topics empty needs --yes from a script, and later records keep their headers and timestamp", async () => {
    const write = (options: string) => `echo v | kontiki produce orders -p 2 ${options}`;
    const written = `${write("")} && ${write("-H a=b=c -H n --timestamp @1700000000 -z gzip")}`;
    const refused = await typed(`${written} && kontiki topics empty orders`, kafka);
    expect(refused).toEqual({ code: 1, said: expect.stringContaining("add --yes") as string });
    const rest = "kontiki topics empty orders --before 1 --yes && kontiki consume orders -e -f '%p %o %T %h;'";
    expect((await typed(rest, kafka)).said).toMatch(/deleted 1 record of orders\n2 1 1700000000000 a=b=c,n=NULL;$/);
  });

  test("brokers alter needs --yes from a script for a retention that deletes records", async () => {
    await fill();
    const refused = await typed("kontiki brokers alter --config log.retention.ms=1", kafka);
    expect(refused).toEqual({ code: 1, said: expect.stringContaining("add --yes") as string });
    expect(await typed("kontiki brokers alter --config log.retention.ms=3d", kafka)).toMatchObject({ code: 0 });
  });

  test("topics alter needs --yes from a script only if it deletes records, and topics delete never", async () => {
    await fill();
    const alter = (options: string) => typed(`kontiki topics alter orders --config ${options}`, kafka);
    for (const setting of ["retention.ms=1", "retention.bytes=1", "cleanup.policy=compact"])
      expect(await alter(setting)).toEqual({ code: 1, said: expect.stringContaining("add --yes") as string });
    expect(await kafka.records("orders")).toHaveLength(1_200);
    expect(await alter("retention.ms=3d")).toMatchObject({ code: 0 });
    expect(await alter("retention.ms=1 --yes")).toMatchObject({ code: 0 });
    expect(await typed("kontiki topics delete orders", kafka)).toMatchObject({ code: 0 });
  });

  test("a misspelled name causes no prompt, and a partition without a leader is not counted as empty", async () => {
    const asked: string[] = [];
    await expect(connected((one) => deleteAfterAsking(one, "ordres", refusing(asked)))).rejects.toThrow("mean orders?");
    expect(asked).toEqual([]);
    await kafka.broker(3).stop();
    const { text } = await connected((one) => deleteAfterAsking(one, "orders", { ...refusing([]), dryRun: true }));
    expect(text).toContain("an unknown number of records in 1 partition");
  });

  test("topics alter prompts only for a setting that deletes records, and its dry run is validated", async () => {
    await fill();
    const asked: string[] = [];
    const alter = (name: string, value: string, dryRun = false) =>
      connected((one) => alterAfterAsking(one, "orders", { config: [[name, value]] }, { ...refusing(asked), dryRun }));
    await alter("retention.ms", "3600000");
    await expect(alter("retention.ms", "1")).rejects.toThrow("not confirmed");
    expect(asked).toEqual([expect.stringMatching(/deletes records .* up to 1,200$/)]);
    expect((await alter("retention.ms", "1", true)).text).toMatch(/1h -> 1\b[^]*up to 1,200\nnothing was changed$/);
    await expect(alter("segment.bytes", "1", true)).rejects.toThrow("INVALID_CONFIG");
    expect(await kafka.records("orders")).toHaveLength(1_200);
  });

  test("kontiki apply shows the records that it would delete, and warns if a topic name looks misspelled", async () => {
    await fill();
    const { changes } = await apply("topics: [prices]", { ...deleting, dryRun: true });
    expect(changesTable(changes)).toMatch(/DELETE +topic orders +3 partitions, with 1,200 records/);
    await apply("topics: [ordres]");
    for (const name of ["ordres", "sredro"])
      expect((await apply(`topics: [${name}]`, { ...deleting, dryRun: true })).notes).toEqual([
        `topic orders will be deleted with 1,200 records, while ${name} has no records; did you mean orders?`,
      ]);
    expect(await apply("topics: [ordres]", deleting)).toMatchObject({ outcome: "applied" });
    expect(await topics()).toEqual(["ordres"]);
  });

  test("kontiki apply validates a new topic against the broker defaults that the same file sets", async () => {
    const text = (lag: string) =>
      `settings: {log.cleaner.min.compaction.lag.ms: 2h}\ntopics: {a: , b: {config: {max.compaction.lag.ms: ${lag}}}}`;
    expect(await apply(text("1h"))).toMatchObject({ outcome: "refused", problems: [{ line: 2 }] });
    expect(await apply(text("3h"))).toMatchObject({ outcome: "applied" });
  });

  test("the reassignment commands that kontiki apply suggests work", async () => {
    const text = (replicas: number) => `topics: {orders: {replicas: ${replicas}}}`;
    const started = summaryOf("f", await apply(text(2), { wait: false }));
    expect(await typed(commandIn(started), kafka)).toMatchObject({ code: 0 });
    await expect.poll(async () => (await apply(text(2))).notes, { timeout: 30_000 }).toEqual([]);
    const [refusal = ""] = await messages(text(1));
    expect(await typed(commandIn(refusal).replace("IDS", "1"), kafka)).toMatchObject({ code: 0 });
    await expect.poll(() => messages(text(1)), { timeout: 10_000 }).toEqual([]);
  });

  test("a validate-only request detects topic names that collide with each other", async () => {
    const how = { validateOnly: true, passwords: new Map<string, string>() };
    const answers = await connected((client) => send(client, ["a.b", "a_b"].map(created), how));
    expect(answers).toMatchObject([{ error: "NONE" }, { message: expect.stringContaining("collides") as string }]);
    expect(sameButForCase(["a", "b", "A"].map(created))).toEqual([["a", "A"].map(created)]);
  });

  test.each([
    ["typed", undefined, "no", false],
    ["typed", undefined, "yes", true],
    ["typed", true, "no", true],
    ["bytes", undefined, "no", true],
  ] as const)(
    "with input that is %s, --yes %s and the answer %s, the command continues: %s",
    async (kind, yes, answer, goesOn) => {
      vi.mocked(standardInput).mockReturnValue({ kind, bytes: Readable.from([Buffer.from(`${answer}\n`)]) });
      expect(await confirmationOnTerminal(yes)("")).toBe(goesOn);
    },
  );
});

describe("with a cluster that rejects changes", () => {
  beforeAll(async () => {
    kafka = await startTestCluster({
      nodes: 2,
      users: { admin: "secret", guest: "secret" },
      topics: { old: { replicas: 1 } },
      settings: {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin",
        "delete.topic.enable": "false",
      },
    });
  });
  afterAll(() => kafka.close());

  test("kontiki apply creates nothing if it must also delete a topic and topic deletion is disabled", async () => {
    expect(await messages("topics: [fresh]", deleting, "admin")).toEqual([expect.stringContaining("enable=false")]);
    expect(await topics("admin")).toEqual(["old"]);
  });

  test("nothing is created if the user may not throttle or delete, and the suggested permissions suffice", async () => {
    const rights = "{allow: guest, cluster: true, operations: [alter, create]}";
    await apply(`acls: [${rights}, {allow: guest, topic: '*', operations: [describe, describe-configs]}]`, {}, "admin");
    const check = (text: string, options: ApplyOptions) => messages(text, { ...options, dryRun: true }, "guest");
    const refusals = async () => [
      ...(await check("topics: {fresh: , old: {replicas: 2}}", { throttle: 1_000_000 })),
      ...(await check("topics: [fresh]", deleting)),
    ];
    const commands = (await refusals()).map((one) => commandIn(one).replace("USER", "guest"));
    expect(commands).toHaveLength(3);
    const folder = mkdtempSync(join(tmpdir(), "kontiki-rights-"));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const config = join(folder, "admin.properties");
    const login =
      'org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="secret";';
    writeFileSync(
      config,
      `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=${login}\n`,
    );
    expect(await typed(commands.join(" && "), kafka, { KONTIKI_COMMAND_CONFIG: config })).toMatchObject({ code: 0 });
    await expect.poll(refusals, { timeout: 10_000 }).toEqual([expect.stringContaining("enable=false")]);
  });
});
