/** Commands against a cluster with authentication and ACLs, using typical client configuration files. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { startCluster, type Cluster } from "../../src/node/in-process-cluster.js";
import { addAcls } from "../../src/tools/access/acls.js";
import { listQuotas } from "../../src/tools/access/quotas.js";
import { rulesOf } from "../../src/tools/access/acl-options.js";
import { deleteUser, listUsers, setPassword } from "../../src/tools/access/users.js";
import { readClientConfig } from "../../src/cli/connect/client-config.js";
import { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { check } from "../../src/tools/cluster/check-connectivity.js";
import { status } from "../../src/tools/cluster/status.js";
import { createTopic, listTopics } from "../../src/tools/cluster/topics.js";
import { previewDeleteUser } from "../../src/tools/console-views/access/users.js";
import { abortHanging } from "../../src/tools/transactions/abort.js";
import { errorCode } from "../../src/protocol/wire/errors.js";
import {
  GiveUpPartitionRequest,
  GiveUpPartitionResponse,
} from "../../src/protocol/wire/internal/force-partition-recovery-api.js";
import { clientWorld } from "../broker/server/client.js";
import { commandWording } from "../../src/cli/connect/error-messages.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-secured-"));
const world = clientWorld();
let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({
    nodes: 1,
    settings: {
      "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
      "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "kontiki.admin.user": "admin",
      "kontiki.admin.password": "first",
    },
  });
});
afterAll(async () => {
  world.halt("done");
  await cluster.close();
  rmSync(folder, { recursive: true });
});

function address() {
  const [host = "", port] = cluster.bootstrap[0]?.split(":") ?? [];
  return { host, port: Number(port) };
}

/** Runs with a client configuration file of these lines, or without a file if `lines` is null. */
async function withFile<T>(lines: readonly string[] | null, run: (client: KafkaClient) => Promise<T>): Promise<T> {
  const { network, clock, random } = world;
  const file = join(folder, "client.properties");
  writeFileSync(file, (lines ?? []).join("\n"));
  const security = lines === null ? {} : { security: readClientConfig(file, {}, [address()]) };
  const client = await KafkaClient.connect(
    { network, clock, random, ...security, wording: commandWording(security.security) },
    [address()],
    10_000,
  );
  try {
    return await run(client);
  } finally {
    if (!client.ended) client.close();
  }
}
const asAdmin = <T>(run: (client: KafkaClient) => Promise<T>) =>
  withFile(["security.protocol=SASL_PLAINTEXT", "kontiki.admin.user=admin", "kontiki.admin.password=first"], run);
const as = <T>(user: string, password: string, mechanism: string, run: (client: KafkaClient) => Promise<T>) =>
  withFile(
    [
      "security.protocol=SASL_PLAINTEXT",
      `sasl.mechanism=${mechanism}`,
      `sasl.jaas.config=${mechanism === "PLAIN" ? "Plain" : "Scram"}LoginModule required username="${user}" password="${password}";`,
    ],
    run,
  );
test("status warns that any client that reaches the controllers could change ACLs, and names the settings that prevent it", async () => {
  const shown = await asAdmin((client) => status(client));
  expect(shown.text).toMatch(/note: broker 1: ACLs are enabled, .*CONTROLLER:SSL.*kontiki\.controller\.accepts/);
  expect(shown.exitCode).toBe(0);
});

const topics = (client: KafkaClient) => listTopics(client, { internal: false });
const give = (name: string, user: "new" | "known", password: string, mechanism: "SCRAM-SHA-512" | null = null) =>
  asAdmin((client) =>
    setPassword(client, name, { user, mechanism, iterations: 4096, password: () => Promise.resolve(password) }),
  );

test("a user is added, authenticates with each mechanism, gets a new password, and is deleted", async () => {
  expect((await asAdmin(listUsers)).data).toEqual([]);
  await give("alice", "new", "one");
  expect((await asAdmin(listUsers)).text.split("\n")).toEqual([
    "USER   LOGS IN WITH",
    "alice  SCRAM-SHA-256 (4,096 iterations), SCRAM-SHA-512 (4,096 iterations)",
  ]);
  await expect(give("alice", "new", "two")).rejects.toThrow('user alice exists; "kontiki users password alice"');
  await expect(give("bob", "known", "two")).rejects.toThrow('user bob does not exist; "kontiki users add bob"');

  for (const mechanism of ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"])
    expect((await as("alice", "one", mechanism, topics)).data).toEqual([]);
  await give("alice", "known", "two");
  for (const mechanism of ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"])
    await expect(as("alice", "one", mechanism, topics)).rejects.toThrow(
      /rejected user alice: the user name or password in \S+client\.properties is wrong$/,
    );
  expect((await as("alice", "two", "SCRAM-SHA-512", topics)).data).toEqual([]);

  await asAdmin((client) => deleteUser(client, "alice"));
  await expect(as("alice", "two", "SCRAM-SHA-512", topics)).rejects.toThrow("rejected user alice");
  await expect(asAdmin((client) => deleteUser(client, "alice"))).rejects.toThrow("user alice does not exist");
});

test("a command connects to every broker with the same credentials", async () => {
  expect(await asAdmin(check)).toMatchObject({ exitCode: 0, data: { healthy: true, brokers: [{ reached: true }] } });
});

test("a password for one mechanism does not work with the others", async () => {
  await give("carol", "new", "one", "SCRAM-SHA-512");
  await give("carol", "known", "two");
  expect((await asAdmin(listUsers)).data).toEqual([
    { name: "carol", credentials: [{ mechanism: "SCRAM-SHA-512", iterations: 4096 }] },
  ]);
  await expect(as("carol", "two", "SCRAM-SHA-256", topics)).rejects.toThrow("rejected user carol");
});

test("an unauthorized operation fails with Kafka's error name until an ACL allows it", async () => {
  await give("dave", "new", "one");
  const create = () =>
    as("dave", "one", "SCRAM-SHA-512", (client) =>
      createTopic(client, "orders", { partitions: 1, replicas: 1, configs: [] }),
    );
  await expect(create()).rejects.toThrow(
    /^cannot create topic orders: TOPIC_AUTHORIZATION_FAILED.*; an administrator can allow it with "kontiki acls add --allow dave --topic orders --operation create"$/,
  );
  const list = (run: (client: KafkaClient) => Promise<unknown>) => as("dave", "one", "SCRAM-SHA-512", run);
  await expect(list(listUsers)).rejects.toThrow(/"kontiki acls add --allow dave --cluster --operation describe"$/);
  await expect(list(listQuotas)).rejects.toThrow(/--cluster --operation describe-configs"$/);
  await asAdmin((client) => addAcls(client, rulesOf({ allow: ["dave"], producer: true, topic: ["orders"] })));
  expect((await create()).text).toBe("created orders");
});

test("a command fails without credentials, or with a mechanism that is not enabled", async () => {
  await expect(withFile(null, topics)).rejects.toThrow(
    "if the listener requires authentication, pass a file with security.protocol=SASL_SSL or SASL_PLAINTEXT to --command-config",
  );
  await expect(
    withFile(
      [
        "security.protocol=SASL_PLAINTEXT",
        "sasl.mechanism=OAUTHBEARER",
        'sasl.jaas.config=OAuthBearerLoginModule required token="x";',
      ],
      topics,
    ),
  ).rejects.toThrow(
    "does not support OAUTHBEARER (enabled mechanisms: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512): change sasl.mechanism in",
  );
});

test("only a user with ALTER on the cluster can view or accept a partition's data loss", async () => {
  await give("frank", "new", "one");
  const look = (client: KafkaClient) =>
    client.askOwn(GiveUpPartitionRequest, GiveUpPartitionResponse, { topic: "none", partition: 0 });
  expect((await as("frank", "one", "PLAIN", look))?.errorCode).toBe(errorCode("CLUSTER_AUTHORIZATION_FAILED"));
  expect((await asAdmin(look))?.errorCode).toBe(errorCode("UNKNOWN_TOPIC_OR_PARTITION"));
});

test("only a user who may describe all transactional ids can tell that a transaction is hanging", async () => {
  await give("grace", "new", "one");
  const abort = (client: KafkaClient) =>
    abortHanging(client, { topic: "none", partition: 0 }, 0, () => Promise.resolve(true));
  const allow = (id: string) =>
    asAdmin((client) => addAcls(client, rulesOf({ allow: ["grace"], transactionalId: [id], operation: ["describe"] })));
  await allow("own");
  await expect(as("grace", "one", "PLAIN", abort)).rejects.toThrow("without DESCRIBE on all transactional ids");
  await allow("*");
  await expect(as("grace", "one", "PLAIN", abort)).rejects.toThrow("partition none-0 does not exist");
});

test("check warns of a listener that bypasses authentication, and fails on it with --require-auth", async () => {
  const shown = await asAdmin((client) => check(client));
  expect(shown.text).toContain("warning: broker 1: listener CONTROLLER accepts any peer as a node");
  expect(shown).toMatchObject({ exitCode: 0, data: { authentication: { bypasses: [{ listener: "CONTROLLER" }] } } });
  const strict = await asAdmin((client) => check(client, { requireAuth: true }));
  expect(strict).toMatchObject({ exitCode: 2, data: { healthy: false } });
});

test("check --require-auth fails if the user may not read the brokers' settings", async () => {
  await give("guest", "new", "one");
  const shown = await as("guest", "one", "PLAIN", (client) => check(client, { requireAuth: true }));
  expect(shown.text).toContain("note: broker 1: not checked");
  expect(shown).toMatchObject({ exitCode: 2, data: { authentication: { bypasses: [], unchecked: [1] } } });
});

test("the configured administrator's password can be changed, and deleting it restores the configured one", async () => {
  const deleteAdmin = (client: KafkaClient) => deleteUser(client, "admin");
  expect((await give("admin", "known", "second")).text).toContain("overrides kontiki.admin.password");
  await expect(asAdmin(topics)).rejects.toThrow("rejected user admin");
  await as("admin", "second", "SCRAM-SHA-512", async (client) => {
    expect((await previewDeleteUser(client, { name: "admin" })).notes[0]).toContain("can still authenticate");
    expect((await deleteAdmin(client)).text).toContain("can still authenticate");
  });
  await expect(asAdmin(deleteAdmin)).rejects.toThrow("user admin is defined in the nodes' configuration");
});
