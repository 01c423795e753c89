/**
 * The console served by real processes from its own thread: a node with TLS, authentication and ACLs, and `kontiki
 * dev`.
 */
import { createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { addAcls } from "../../src/tools/access/acls.js";
import { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { addresses } from "../../src/tools/common/parse-option-values.js";
import { makeClientWorld } from "../../src/platform/host/client-library-runtime.js";
import { freePorts } from "../../src/platform/host/network/free-ports.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../src/protocol/wire/messages/19-create-topics.js";
import type { Acl } from "../../src/protocol/security/acl/acl.js";
import { Browser, refused } from "../console/server/browser.js";
import { Authority } from "../protocol/security/certificates.js";
import { launchKontiki } from "../launch.mjs";
import { freeRow, ProcessCluster, until } from "./cluster.js";

const PATIENCE = { timeout: 30_000 };

test("browsers authenticate against the client listener, even if the inter-broker listener is unrestricted", async () => {
  const authority = Authority.create();
  const identity = authority.issue();
  const [outer = 0, published = 0] = await freePorts(2);
  const cluster = await ProcessCluster.start(1, {}, "raft", (_, { ports: [inner], controllerPorts: [controller] }) => ({
    listeners: `INNER://127.0.0.1:${inner},OUTER://127.0.0.1:${outer},CONTROLLER://127.0.0.1:${controller}`,
    // The advertised port differs from the bound port, as in a container.
    "advertised.listeners": `INNER://127.0.0.1:${inner},OUTER://127.0.0.1:${published}`,
    "listener.security.protocol.map": "INNER:PLAINTEXT,OUTER:SASL_SSL,CONTROLLER:PLAINTEXT",
    "inter.broker.listener.name": "INNER",
    "ssl.keystore.key": identity.key,
    "ssl.keystore.certificate.chain": identity.chain,
    "ssl.truststore.certificates": authority.certificate,
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.name.outer.plain.sasl.jaas.config":
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice-secret";',
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "kontiki.console.listener": "https://127.0.0.1:0",
  }));
  const world = makeClientWorld(() => undefined);
  onTestFinished(() => (world.halt("done"), cluster.close()));
  const log = () => cluster.nodes.get(1)?.lines.join("\n") ?? "";
  const admin = await KafkaClient.connect(world, addresses(cluster.brokers.join()), 30_000);
  const topics = ["orders", "salaries"].map((name) => ({ name, numPartitions: 1, replicationFactor: 1 }));
  await admin.ask(CreateTopicsRequest, CreateTopicsResponse, { topics, timeoutMs: 30_000 });
  const reads: Acl = {
    type: "topic",
    pattern: "literal",
    name: "orders",
    permission: "allow",
    operation: "read",
    host: "*",
    principal: "User:alice",
  };
  await addAcls(admin, [reads]);

  const browser = new Browser(/"url":"(https:[^"]+)"/.exec(log())?.[1] ?? "", { ca: authority.certificate });
  const list = async () => String((await browser.get("/api/topics")).bytes);
  expect((await browser.get("/api/topics")).status).toBe(401);
  expect((await browser.logIn("alice", "wrong")).status).toBe(401);
  expect((await browser.logIn("alice")).status).toBe(200);
  await expect.poll(list, PATIENCE).toContain("orders");
  expect(await list()).not.toContain("salaries");

  await addAcls(admin, [{ ...reads, name: "salaries", host: "127.0.0.1" }]);
  await expect.poll(() => browser.get("/api/topics"), PATIENCE).toMatchObject(refused(403, "the client's address"));
  await expect.poll(log, PATIENCE).toContain("console login failed");
  expect(log()).not.toContain("alice-secret");
});

test("the kontiki dev console uses another port if its own is in use, and outlives the nodes", async () => {
  const [port, [taken = 0]] = [await freeRow(1), await freePorts(1)];
  const squatter = createServer();
  await new Promise<void>((resolve) => squatter.listen(taken, "127.0.0.1", resolve));
  const words = `dev --nodes 1 --port ${port} --ephemeral --console ${taken} --restart-after 1h`.split(" ");
  const env = { KONTIKI_CONSOLE_CHANGES: "false", KONTIKI_CONSOLE_LISTENER: String(taken) };
  const { printed, stop } = launchKontiki(words, { env });
  onTestFinished(async () => void (squatter.close(), await stop("SIGINT")));
  await until(60_000, "it is ready", () => printed.all.includes("Ctrl-C stops it"));
  expect(printed.all).toContain(`port ${taken} is in use, so the console is at`);

  const [, pid = "", url = ""] = /^processes: (\d+)\nconsole: (.+)$/m.exec(printed.all) ?? expect.fail(printed.all);
  const browser = new Browser(url);
  expect((await browser.get("/api/session")).json).toMatchObject({ needsLogin: false, allowsChanges: false });
  expect((await browser.get("/api/topics")).status).toBe(200);
  process.kill(Number(pid), "SIGKILL");
  await until(10_000, "the node is gone", () => printed.all.includes("node 1 exited"));
  expect(await browser.get("/api/topics")).toMatchObject(refused(503, "no broker is responding"));
});
