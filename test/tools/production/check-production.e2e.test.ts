/** A secured cluster of real nodes, whose first node is a dedicated controller with a certificate file of its own. */
import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { StatusReport } from "../../../src/tools/cluster/status.js";
import type { productionReport } from "../../../src/tools/production/check-production.js";
import { ProcessCluster } from "../../e2e/cluster.js";
import { Authority, type Wanted } from "../../protocol/security/certificates.js";

const directory = mkdtempSync(join(tmpdir(), "kontiki-production-"));
const YEAR = { untilHours: 24 * 365 };
const authority = Authority.create("CA", YEAR);
let cluster: ProcessCluster;
let controllerRack = "zone-1";

function file(name: string, text: string): string {
  const path = join(directory, name);
  writeFileSync(`${path}.new`, text);
  renameSync(`${path}.new`, path);
  return path;
}

function issue(id: number, wanted: Wanted = {}): string {
  const { key, chain } = authority.issue({ ...YEAR, ...wanted });
  return file(`${id}.pem`, key + chain);
}

const trustStore = file("ca.pem", authority.certificate);
const credentials = (user: string) =>
  file(
    `${user}.properties`,
    [
      "security.protocol=SASL_SSL",
      "sasl.mechanism=SCRAM-SHA-512",
      `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="a long secret";`,
      `ssl.truststore.location=${trustStore.replaceAll("\\", "/")}`,
    ].join("\n"),
  );

const as = (user: string, ...words: string[]) => cluster.command(...words, "--command-config", credentials(user));

async function run(...words: string[]): Promise<void> {
  const { code, stderr } = await as("admin", ...words);
  expect(code, stderr).toBe(0);
}

/** These items depend on the machine that runs the test. */
const SKIP = ["--skip", "quorum,hosts", "--skip", "storage,metrics"];

async function production(user = "admin") {
  const { code, stdout, stderr } = await as(user, "check", "--production", "--json", ...SKIP);
  expect(stdout, stderr).not.toBe("");
  const { checks } = JSON.parse(stdout) as ReturnType<typeof productionReport>["data"];
  const open = checks.filter(({ findings }) => findings.length > 0);
  const texts = open.flatMap(({ findings }) => findings.map(({ text }) => text));
  return { code, results: Object.fromEntries(open.map(({ name, result }) => [name, result])), texts };
}

beforeAll(async () => {
  const settings = {
    "listener.security.protocol.map": "PLAINTEXT:SASL_SSL,CONTROLLER:SSL",
    "ssl.truststore.location": trustStore,
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "kontiki.admin.user": "admin",
    "kontiki.admin.password": "a long secret",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "auto.create.topics.enable": "false",
    "log.retention.hours": "48",
    "min.insync.replicas": "2",
  };
  cluster = await ProcessCluster.start(4, settings, "raft", (id, { controllerPorts }) => ({
    "ssl.keystore.location": issue(id),
    "broker.rack": id === 1 ? controllerRack : `zone-${id}`,
    ...(id === 1 && {
      "process.roles": "controller",
      listeners: `CONTROLLER://127.0.0.1:${controllerPorts[0]}`,
      "advertised.listeners": `CONTROLLER://127.0.0.1:${controllerPorts[0]}`,
    }),
  }));
}, 120_000);

afterAll(async () => {
  await cluster.close();
  rmSync(directory, { recursive: true });
});

test("the printed remedies bring a cluster to exit code 0", async () => {
  await run("brokers", "alter", "--config", "min.insync.replicas=1", "--config", "log.retention.ms=3d");
  await run("topics", "create", "orders", "--replicas", "1", "--config", "unclean.leader.election.enable=true");
  const status = await as("admin", "status");
  expect(status.stdout).toContain("min.insync.replicas=2 in the configuration file has no effect");
  expect(status.stdout).toContain("log.retention.hours=48 in the configuration file has no effect");

  const { code, results, texts } = await production();
  expect([code, results]).toEqual([
    2,
    { defaults: "failed", topics: "failed", durability: "failed", racks: "warning", overrides: "warning" },
  ]);
  const commands = texts.flatMap((text) => /"kontiki ([^"]+)"/.exec(text)?.[1] ?? []);
  for (const command of new Set(commands)) await run(...command.split(" "));
  expect(await production()).toEqual({ code: 0, results: {}, texts: [] });
}, 180_000);

test("a check that lacks a permission is unknown, and not passed", async () => {
  await run("users", "add", "guest", "--insecure-password", "a long secret");
  expect((await as("guest", "status")).stdout).toContain("but the quorum, disks and certificates were not checked");
  const { code, results } = await production("guest");
  expect(code).toBe(2);
  for (const name of ["health", "racks", "topics", "durability", "certificates", "authentication", "overrides"])
    expect(results[name], name).toBe("unknown");
}, 60_000);

test("status reports a controller's rejected certificate, and a renewal that other nodes reject", async () => {
  const reported = async () => {
    const { code, stdout } = await as("admin", "status", "--json");
    const { certificates } = JSON.parse(stdout) as StatusReport;
    return [code, ...new Set(certificates.map((one) => `${one.nodeId} ${one.listener} ${one.code}`))];
  };
  const poll = () => expect.poll(reported, { timeout: 60_000, interval: 2_000 });
  issue(1, { purpose: "server" });
  issue(4, { subject: "CN=misspelled" });
  await poll().toEqual([2, "1 CONTROLLER rejected", ...[1, 2, 3, 4].map((id) => `${id} CONTROLLER peer`)]);
  issue(1, { untilHours: 24 });
  issue(4);
  await poll().toEqual([0, "1 CONTROLLER expires-soon"]);
}, 180_000);

test("a dedicated controller's rack counts for the quorum", async () => {
  await cluster.kill(1);
  controllerRack = "zone-2";
  cluster.launch(1);
  const critical = async () => (JSON.parse((await as("admin", "status", "--json")).stdout) as StatusReport).quorumRack;
  await expect.poll(critical, { timeout: 60_000, interval: 1_000 }).toEqual({ rack: "zone-2", voters: [1, 2] });
  expect((await production()).results["racks"]).toBe("failed");
}, 120_000);
