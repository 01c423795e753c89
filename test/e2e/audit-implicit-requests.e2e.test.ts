/**
 * The audit log records denials of what a user explicitly requested, but not of requests that CLI commands and a node's
 * own checks make implicitly.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ProcessCluster } from "./cluster.js";

let cluster: ProcessCluster;
const files = { admin: "", alice: "" };

const as = (user: keyof typeof files, ...words: readonly string[]) =>
  cluster.command(...words, "--command-config", files[user]);

const refused = () =>
  (cluster.nodes.get(1)?.lines ?? [])
    .filter((line) => line.includes('"event":"access-denied"'))
    .map((line) => (JSON.parse(line) as { readonly api: string }).api);

beforeAll(async () => {
  cluster = await ProcessCluster.start(1, {
    "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "kontiki.admin.user": "admin",
    "kontiki.admin.password": "secret",
    "kontiki.controller.accepts": "PLAINTEXT",
  });
  for (const [user, password] of [
    ["admin", "secret"],
    ["alice", "alice-secret"],
  ] as const) {
    files[user] = join(cluster.folder, `${user}.properties`);
    const login = `org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="${password}";`;
    const lines = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-512", `sasl.jaas.config=${login}`];
    writeFileSync(files[user], lines.join("\n"));
  }
  const secret = join(cluster.folder, "password");
  writeFileSync(secret, "alice-secret");
  for (const words of [
    ["users", "add", "alice", "--password-file", secret],
    ["topics", "create", "t", "--config", "cleanup.policy=compact"],
    ["topics", "create", "orders"],
    ["topics", "create", "hidden"],
    ["acls", "add", "--allow", "alice", "--topic", "t", "--operation", "describe,describe-configs"],
    ["acls", "add", "--allow", "alice", "--topic", "orders", "--producer"],
    ["acls", "add", "--allow", "alice", "--topic", "orders", "--group", "shop", "--consumer"],
  ]) {
    const { code, stderr } = await as("admin", ...words);
    expect(code, stderr).toBe(0);
  }
}, 60_000);
afterAll(() => cluster.close());

test.each([
  "status",
  "check",
  "brokers list",
  "topics list",
  "topics describe t",
  "topics describe orders",
  "produce orders --file package.json",
  "consume orders --no-follow",
  "groups list",
  "groups reset shop --topic orders --to earliest --yes",
  "groups describe shop",
  "groups delete shop --dry-run",
])("%s", async (words) => {
  const before = refused().length;
  const { code, stderr } = await as("alice", ...words.split(" "));
  expect(code, stderr).toBe(0);
  expect(refused().slice(before)).toEqual([]);
});

test("no denial is logged for a group whose members read a topic that the user may not see", async () => {
  const consumer = new Kafka({
    brokers: cluster.brokers,
    sasl: { mechanism: "scram-sha-512", username: "admin", password: "secret" },
    logLevel: logLevel.NOTHING,
  }).consumer({ groupId: "shop" });
  await consumer.connect();
  try {
    await consumer.subscribe({ topics: ["orders", "hidden"] });
    const joined = new Promise<void>((resolve) => consumer.on("consumer.group_join", () => resolve()));
    await consumer.run({ eachMessage: () => Promise.resolve() });
    await joined;
    const before = refused().length;
    const { code, stdout, stderr } = await as("alice", "groups", "describe", "shop");
    expect(code, stderr).toBe(0);
    expect(stdout).toMatch(/^hidden +0 +- +- +- /m);
    expect(refused().slice(before)).toEqual([]);
  } finally {
    await consumer.disconnect();
  }
});

test.each([
  ["produce hidden --file package.json", "write"],
  ["consume hidden --no-follow", "read"],
])("%s is rejected with the ACL that would allow it", async (words, operation) => {
  const { code, stderr } = await as("alice", ...words.split(" "));
  expect(code).toBe(1);
  expect(stderr.replace(/:\d+"/, ':PORT"')).toContain(
    `an administrator can allow it with "kontiki acls add --allow alice --topic hidden --operation ${operation} --bootstrap 127.0.0.1:PORT"\n`,
  );
});

test("only the explicitly requested operation is logged as denied", async () => {
  const before = refused().length;
  expect((await as("alice", "topics", "create", "other")).code).toBe(1);
  expect(new Set(refused().slice(before))).toEqual(new Set(["CreateTopics"]));
});
