/**
 * `kontiki bundle` and `kontiki perf` as users run them. Node 1 is a dedicated controller, and node 2 is a broker that
 * requires authentication. Secrets are planted in every possible location.
 */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { ProcessCluster, until } from "./cluster.js";

const PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const folder = mkdtempSync(join(tmpdir(), "kontiki-tools-"));
let cluster: ProcessCluster;
let port = 0;

function as(user: "admin" | "guest") {
  const file = join(folder, `${user}.properties`);
  const jaas = `${PLAIN} username="${user}" password="PLANTED-${user}";`;
  writeFileSync(file, `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${jaas}`);
  return ["--bootstrap", `127.0.0.1:${port}`, "--command-config", file];
}
const kontiki = (...words: readonly string[]) => cluster.command(...words, ...as("admin"));

beforeAll(async () => {
  const [clients = 0, quorum = 0] = await freePorts(2);
  port = clients;
  cluster = await ProcessCluster.start(
    0,
    {
      "controller.quorum.voters": `1@127.0.0.1:${quorum}`,
      "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
      "default.replication.factor": "1",
      "offsets.topic.replication.factor": "1",
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.replication.factor": "1",
      "sasl.enabled.mechanisms": "PLAIN",
      "sasl.jaas.config": `${PLAIN} user_admin="PLANTED-admin" user_guest="PLANTED-guest";`,
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:admin",
      "kontiki.controller.accepts": "PLAINTEXT",
      "plugin.store.pasword": "PLANTED-misspelt",
      "sasl.oauthbearer.jwks.endpoint.url": "https://me:PLANTED-url@idp.invalid/keys?sig=PLANTED-query",
    },
    "raft",
    (id) =>
      id === 1
        ? {
            "process.roles": "controller",
            listeners: `CONTROLLER://127.0.0.1:${quorum}`,
            "advertised.listeners": `CONTROLLER://127.0.0.1:${quorum}`,
          }
        : {
            "process.roles": "broker",
            listeners: `PLAINTEXT://127.0.0.1:${port}`,
            "advertised.listeners": `PLAINTEXT://127.0.0.1:${port}`,
          },
  );
  cluster.launch(1);
  cluster.launch(2);
  const nodes = [...cluster.nodes.values()];
  await until(60_000, "the broker is ready", () => nodes[1]?.ready === true || nodes.some((one) => !one.process));
  expect(nodes[1]?.ready, cluster.tail()).toBe(true);
});
afterAll(async () => {
  await cluster.close();
  rmSync(folder, { recursive: true });
});

test("perf authenticates, and after Ctrl-C prints its partial results and deletes its topic", async () => {
  const words = "perf end-to-end --rate 200 --size 10 --duration 3m --warm-up 0 --topic probe --json".split(" ");
  const child = cluster.terminal(...words, ...as("admin"));
  let printed = "";
  child.stdout.on("data", (chunk: Buffer) => (printed += chunk.toString()));
  const ended = once(child, "close");
  await until(60_000, "it has written", async () => {
    const { stdout } = await kontiki("consume", "probe", "--from", "beginning", "--max", "20", "--no-follow");
    return stdout.split("\n").length > 20;
  });
  child.kill("SIGINT");
  expect((await ended)[0]).toBe(130);
  expect(JSON.parse(printed)).toMatchObject({
    topic: { removed: true },
    stopped: true,
    tests: [{ endedBy: "stopped" }],
  });
});

test("a diagnostic bundle has every section, covers every node, and contains no secret", async () => {
  const producer = cluster.terminal("produce", "orders", "--create", ...as("admin"));
  producer.stdin.end("PLANTED-record\n");
  await once(producer, "close");
  const group = "billing password=PLANTED-group";
  expect((await kontiki("groups", "reset", group, "--topic", "orders", "--to", "earliest", "--yes")).code).toBe(0);
  const file = join(folder, "bundle.txt");
  writeFileSync(file, "mine", { mode: 0o644 });
  expect((await kontiki("bundle", "--out", file)).stderr).toContain(
    "the file already exists; use --force to replace it",
  );
  expect(readFileSync(file, "utf8")).toBe("mine");
  const [written, json] = await Promise.all([
    kontiki("bundle", "--out", file, "--force"),
    kontiki("bundle", "--out", "-", "--json"),
  ]);
  expect(written.stdout).toMatch(/^wrote .*review the file before sharing it\nthe cluster is healthy\n/);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  const text = readFileSync(file, "utf8");
  expect(text + json.stdout).not.toContain("PLANTED");
  const lines = text.split("\n");
  const contents = [...text.matchAll(/^ *(\d+) {2}(\w+) +(complete|partial|missing) /gm)];
  expect(contents.map(([, line]) => lines[Number(line) - 1]?.split(" ")[1])).toEqual(
    contents.map(([, , name]) => name),
  );
  expect(contents.filter(([, , , state]) => state !== "complete").map(([, , name]) => name)).toEqual(["settings"]);
  expect(Object.keys((JSON.parse(json.stdout) as { sections: object }).sections)).toEqual(
    contents.map(([, , name]) => name),
  );
  expect(text).toMatch(/^sasl\.oauthbearer\.jwks\.endpoint\.url +all +file +https:\/\/\[hidden\]@idp\.invalid/m);
  expect(text).toMatch(/^billing password=\[hidden\] +classic +Empty +2 +0 +1 +orders$/m);
  expect(text).toMatch(/# node 1\n[^]*role="controller"[^]*process_cpu_seconds_total[^]*# node 2\n[^]*topic="orders"/);
  expect(text).toMatch(/orders: the topic was created/);
});

test("a user without permissions gets a bundle that names the missing permission and lists no topic", async () => {
  const { code, stdout } = await cluster.command("bundle", "--out", "-", ...as("guest"));
  expect(code).toBe(0);
  expect(stdout).toMatch(/== metrics =+\n\nmissing: .*"kontiki acls add --allow guest --cluster --operation describe /);
  expect(stdout).not.toMatch(/orders|billing|PLANTED/);
});

test("a bundle still has the broker's sections after the only controller is killed", async () => {
  await cluster.kill(1);
  const { code, stdout } = await kontiki("bundle", "--out", "-");
  expect(code).toBe(0);
  expect(stdout).toMatch(/== metrics =+\n\nmissing: node 1: the controller is down.*\n\n# node 2\n/);
});
