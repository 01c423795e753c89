/** The schema registry's listener, in a cluster with SASL and ACLs. */
import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { alterUserScramCredentials } from "../../src/client/admin/users.js";
import { KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { type Cluster, startCluster } from "../../src/node/in-process-cluster.js";
import { LIMITS } from "../../src/node/schemas/registry-http-server.js";
import { makeClientWorld } from "../../src/platform/host/client-library-runtime.js";
import { addAcls } from "../../src/tools/access/acls.js";
import { deleteUser } from "../../src/tools/access/users.js";
import { addresses } from "../../src/tools/common/parse-option-values.js";
import { publicJwk, signedToken, type Signer } from "../protocol/security/sasl/tokens.js";
import { ask, type Options, refused, register, subjectsOf } from "./registry-calls.js";

const DELAY_MS = 40;
const ADMIN = { auth: "admin:admin-secret" };
const PATIENCE = { timeout: 20_000 };
const folder = mkdtempSync(join(tmpdir(), "kontiki-schemas-"));
const signer: Signer = { algorithm: "ES256", id: "k", ...generateKeyPairSync("ec", { namedCurve: "P-256" }) };
const world = makeClientWorld(() => undefined);

let cluster: Cluster;
let admin: KafkaClient;

const subjects = (options: Options) => ask(`${cluster.registry}/subjects`, options);
const statusOf = async (auth: string) => (await subjects({ auth })).status;
const setPassword = (name: string, password: string, mechanism: "SCRAM-SHA-256" | "SCRAM-SHA-512" = "SCRAM-SHA-512") =>
  alterUserScramCredentials(admin, [{ name, password, mechanism, iterations: 4096 }]);

beforeAll(async () => {
  writeFileSync(join(folder, "keys.json"), JSON.stringify({ keys: [publicJwk(signer)] }));
  cluster = await startCluster({
    schemas: true,
    settings: {
      "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
      "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512,OAUTHBEARER",
      "listener.name.plaintext.plain.sasl.jaas.config":
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_jaas="jaas-secret";',
      "sasl.oauthbearer.jwks.endpoint.url": pathToFileURL(join(folder, "keys.json")).href,
      "connection.failed.authentication.delay.ms": DELAY_MS,
      "kontiki.admin.user": "admin",
      "kontiki.admin.password": "admin-secret",
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    },
  });
  const sasl = { mechanism: "SCRAM-SHA-512", user: "admin", password: "admin-secret" } as const;
  const reach = { ...world, security: { file: "", tls: null, sasl } };
  admin = await KafkaClient.connect(reach, addresses(cluster.bootstrapServers), 30_000);
  await setPassword("old", "old-secret", "SCRAM-SHA-256");
  const resource = { type: "topic", pattern: "literal", name: "orders" } as const;
  await addAcls(admin, [{ ...resource, permission: "allow", operation: "write", host: "*", principal: "User:alice" }]);
  await setPassword("alice", "alice-secret");
  await vi.waitUntil(async () => (await statusOf("alice:alice-secret")) === 200, PATIENCE);
});
afterAll(async () => {
  world.halt("done");
  await cluster.close();
  rmSync(folder, { recursive: true });
});

test("a request has the permissions of its user, who authenticates with a password or a token", async () => {
  const bearer = (seconds: number) => {
    const token = signedToken(signer, { sub: "alice", iat: 0, exp: Math.floor(Date.now() / 1_000) + seconds });
    return { headers: { authorization: `Bearer ${token}` } };
  };
  expect((await register(cluster.registry, "salaries-value", ADMIN)).status).toBe(200);
  for (const alice of [{ auth: "alice:alice-secret" }, bearer(600)]) {
    expect((await register(cluster.registry, "orders-value", alice)).status).toBe(200);
    expect((await register(cluster.registry, "salaries-value", alice)).status).toBe(403);
    expect(await subjectsOf(cluster.registry, alice)).toEqual(["orders-value"]);
  }
  expect(await subjectsOf(cluster.registry, { auth: "jaas:jaas-secret" })).toEqual([]);
  expect(await subjects(bearer(-600))).toMatchObject(refused(401, "token is not valid"));
});

test("failed authentication is rejected after a delay, and does not reveal whether the user exists", async () => {
  expect(await subjects({})).toMatchObject({
    ...refused(401, "a user and password (Basic) or a token (Bearer)"),
    headers: { "www-authenticate": expect.stringMatching(/^Basic /) },
  });
  for (const auth of ["alice:wrong", "nobody:wrong", "jaas:wrong", "admin:wrong", "old:old-secret"]) {
    const beganMs = performance.now();
    expect(await subjects({ auth }), auth).toMatchObject(refused(401, "wrong user name or password"));
    expect(performance.now() - beganMs).toBeGreaterThan(DELAY_MS - 2);
  }
});

test("a previously accepted password is rejected once it is changed or its user is deleted", async () => {
  await setPassword("bob", "first");
  await expect.poll(() => statusOf("bob:first"), PATIENCE).toBe(200);
  await setPassword("bob", "second");
  await expect.poll(() => statusOf("bob:second"), PATIENCE).toBe(200);
  expect(await statusOf("bob:first")).toBe(401);
  await deleteUser(admin, "bob");
  await expect.poll(() => statusOf("bob:second"), PATIENCE).toBe(401);
});

test("a web page can neither write nor read, even with credentials", async () => {
  const fromPage = await register(cluster.registry, "page-value", {
    ...ADMIN,
    headers: { origin: "http://a.example" },
  });
  expect(fromPage).toMatchObject(refused(403, "Web pages"));
  expect(await subjects({ ...ADMIN, headers: { host: "a.example" } })).toMatchObject(refused(403, "host name"));
  const asForm = await register(cluster.registry, "page-value", {
    ...ADMIN,
    headers: { "content-type": "text/plain" },
  });
  expect(asForm).toMatchObject(refused(415, "Content-Type"));
  expect(await subjectsOf(cluster.registry, ADMIN)).not.toContain("page-value");
});

test("a schema of 1 MiB fits, and a body above the limit is rejected", async () => {
  expect((await register(cluster.registry, "large-value", ADMIN, '"'.repeat(512 * 1024))).status).toBe(200);
  const tooLarge = await register(cluster.registry, "large-value", ADMIN, "x".repeat(LIMITS.bodyMaxBytes));
  expect(tooLarge).toMatchObject(refused(413, "8 MiB"));
});

test.each([
  ["*/*", "application/vnd.schemaregistry.v1+json"],
  ["application/json", "application/json"],
  ["application/vnd.schemaregistry.v1+json, application/json; q=0.5", "application/vnd.schemaregistry.v1+json"],
])("a client that accepts %s gets %s, and keeps its connection", async (accept, type) => {
  const { headers } = await subjects({ ...ADMIN, headers: { accept } });
  expect(headers).toMatchObject({ "content-type": type, connection: "keep-alive" });
});

test("malformed requests are also rejected in Confluent's error format", async () => {
  expect(await subjects({ headers: { long: "x".repeat(40_000) } })).toMatchObject(refused(431, "headers"));
  const socket = connect(Number(new URL(cluster.registry).port), "127.0.0.1");
  socket.write("\0\0\0\x10not HTTP");
  expect((await socket.toArray()).join("")).toMatch(/^HTTP\/1.1 400 [^]*\r\n\r\n\{"error_code":400,/);
});
