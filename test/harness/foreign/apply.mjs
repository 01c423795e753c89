/**
 * The commands as people run them, on three nodes with an authorizer and a listener for SCRAM; kafkajs looks at the result. Also takes the time for 500 topics.
 *
 *   APPLY_NODES=2     fewer nodes, for a small machine
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { Nodes, until } from "./nodes.mjs";

const MAIN = resolve(import.meta.dirname, "../../../dist/main.js");
const COUNT = Number(process.env.APPLY_NODES ?? 3);
const FILE = `topics:
  orders: {partitions: 12, replicas: ${COUNT}, config: {retention.ms: 7d}}
  prices: {partitions: 3, replicas: 1, config: {cleanup.policy: compact, min.cleanable.dirty.ratio: 0.10}}
users:
  shop: {passwordFrom: {file: shop.password}}
acls:
  - {allow: shop, produce: orders}
  - {allow: shop, consume: prices, group: shop-*}
quotas:
  - {user: shop, producer_byte_rate: 10MiB}
  - {client-id: <default>, request_percentage: 900.5}
settings: {log.retention.hours: 72}
`;

const folder = mkdtempSync(join(tmpdir(), "kontiki-apply-"));
const save = (name, text) => writeFileSync(join(folder, name), text);
const SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required";
const nodes = await Nodes.start(
  join(folder, "nodes"),
  COUNT,
  {
    "broker.session.timeout.ms": 30_000, // no node is killed here
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS;User:admin",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config": `${SCRAM};`,
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
  },
  { listeners: ["PLAINTEXT", "SASL_PLAINTEXT"] },
);
save(
  "admin.properties",
  `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=${SCRAM} username="admin" password="secret";`,
);
const ADMIN = ["--bootstrap", nodes.at("SASL_PLAINTEXT").join(","), "--command-config", "admin.properties"];

function kontiki(words, reach = ADMIN) {
  const options = { cwd: folder, encoding: "utf8", timeout: 180_000 };
  const timed = ["-c", '"$@"; code=$?; times >&3; exit $code', "bash", process.execPath, MAIN, ...words, ...reach];
  const { status, stdout, stderr, output } = spawnSync("bash", timed, { ...options, stdio: Array(4).fill("pipe") });
  const cpuS = [...output[3].matchAll(/(\d+)m([\d.]+)s/g)].reduce((sum, [, m, s]) => sum + 60 * m + Number(s), 0);
  console.log(`$ kontiki ${words.join(" ")}\n${(stdout + stderr).split("\n").slice(-25).join("\n")}`);
  return { status, stdout, said: stderr + stdout, cpuS };
}

function apply(text, words, status, said, reach = ADMIN) {
  save("cluster.yaml", text);
  const result = kontiki(["apply", "-f", "cluster.yaml", ...words], reach);
  assert.match(result.said, said);
  assert.equal(result.status, status);
  return result;
}

async function check(name, run) {
  try {
    console.log(`ok: apply: ${name}${(await run()) ?? ""}`);
  } catch (error) {
    console.log(`FAILED: apply: ${name}: ${error.message.replaceAll("\n", " ").slice(0, 900)}`);
  }
}

const partitionsOf = (topic) =>
  nodes.ask(async (admin) => (await admin.fetchTopicMetadata({ topics: [topic] })).topics[0].partitions);
const topics = async () =>
  (await nodes.ask((admin) => admin.listTopics())).filter((name) => !name.startsWith("__")).sort();

try {
  await check("the first user is created at a listener without logins", () => {
    apply("users: {admin: {password: secret}}", ["--brokers", `${COUNT}`], 0, /1 change made/, [
      "--bootstrap",
      nodes.brokers.join(","),
    ]);
  });
  save("shop.password", "first\n");
  await check("--check and a file with one bad entry change nothing", async () => {
    apply(FILE, ["--check"], 1, /12 changes to make; nothing was changed/);
    apply(
      FILE.replace("retention.ms: 7d", "segment.bytes: 1"),
      [],
      1,
      /^cluster\.yaml:2: topic orders: INVALID_CONFIG/,
    );
    assert.deepEqual(await topics(), []);
  });
  await check("topics, a user, ACLs, quotas and settings are created", async () => {
    apply(FILE, [], 0, /12 changes made/);
    assert.equal((await partitionsOf("orders")).length, 12);
  });
  await check("the second run changes nothing, passwords included", () => {
    const { stdout } = apply(FILE, ["--json"], 0, /./);
    const { undeclared, ...report } = JSON.parse(stdout);
    assert.deepEqual(
      undeclared.map(({ name }) => name),
      ["admin"],
    );
    assert.deepEqual(report, {
      file: "cluster.yaml",
      files: ["cluster.yaml"],
      outcome: "unchanged",
      changes: [],
      problems: [],
      notes: [],
    });
  });
  await check("the export has all of it, and applying it changes nothing", () => {
    const { stdout } = kontiki(["export"]);
    for (const part of [
      "config: {retention.ms: 7d}",
      "shop: {mech",
      "group: shop-*",
      "10MiB",
      "900.5",
      "log.retention.ms: 3d",
    ])
      assert.ok(stdout.includes(part), part);
    apply(stdout, ["--check", "--delete-topics"], 0, /nothing to change/);
  });
  await check("a changed password is the only change", () => {
    save("shop.password", "second\n");
    apply(FILE, [], 0, /change +user shop[^]*\n1 change made/);
  });
  await check("fewer partitions are refused, and a retention that deletes at once needs --delete-records", async () => {
    const writer = await nodes.writer();
    await writer.send({ topic: "orders", messages: [{ value: "old", timestamp: String(Date.now() - 7_200_000) }] });
    await writer.disconnect();
    apply(FILE.replace("12", "6"), [], 1, /cluster\.yaml:2: .*would lose/);
    apply(FILE.replace("7d", "3h"), [], 0, /1 change made/);
    apply(FILE.replace("7d", "1h"), [], 1, /cluster\.yaml:2: .*up to 1; use --delete-records/);
    apply(FILE.replace("7d", "1h"), ["--delete-records"], 0, /1 change made/);
  });
  await check("more partitions and replicas", async () => {
    apply(`topics: {prices: {partitions: 4, replicas: ${COUNT}}}`, [], 0, /replicas 1 -> \d[^]*2 changes made/);
    await until(
      30,
      "all are in sync",
      async () => (await partitionsOf("prices")).map(({ isr }) => isr.length).join() === Array(4).fill(COUNT).join(),
    );
  });
  await check("--delete-topics shows its list, and needs --yes without a terminal", async () => {
    apply("topics: [orders]", ["--delete-topics"], 1, /\nprices +4 +0\n[^]*add --yes/);
    apply("topics: [orders]", ["--delete-topics", "--yes"], 0, /DELETE +topic prices/);
    await until(30, "it is gone", async () => (await topics()).join() === "orders");
  });
  await check(`500 topics of ${COUNT} replicas`, () => {
    const entries = Array.from(
      { length: 500 },
      (_, i) => `  t${i}: {partitions: 1, replicas: ${COUNT}, config: {retention.ms: 1d}}`,
    );
    const seconds = (said) => {
      const beganMs = performance.now();
      const { cpuS } = apply(`topics:\n${entries.join("\n")}`, [], 0, said);
      return `${((performance.now() - beganMs) / 1_000).toFixed(1)} s (the command's CPU: ${cpuS.toFixed(1)} s)`;
    };
    return ` in ${seconds(/500 changes made/)}, and again in ${seconds(/nothing to change/)}, at a load of ${loadavg()[0].toFixed(1)}`;
  });
} finally {
  await nodes.close();
  rmSync(folder, { recursive: true, force: true });
}
