/** Console authentication and sessions, against a cluster with SASL and ACLs. */
import { alterUserScramCredentials } from "../../../src/client/admin/users.js";
import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { type Cluster, startCluster } from "../../../src/node/in-process-cluster.js";
import { addAcls } from "../../../src/tools/access/acls.js";
import { deleteUser } from "../../../src/tools/access/users.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { addresses } from "../../../src/tools/common/parse-option-values.js";
import { FAILURES_MAX, LoginLimits } from "../../../src/console/server/login.js";
import type { Routes } from "../../../src/console/server/route-types.js";
import { SESSION_IDLE_MS, SESSION_MAX_MS, SESSIONS_MAX } from "../../../src/console/server/sessions.js";
import { makeClientWorld } from "../../../src/platform/host/client-library-runtime.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../src/protocol/wire/messages/19-create-topics.js";
import type { ScramMechanism } from "../../../src/protocol/security/scram.js";
import { Authority } from "../../protocol/security/certificates.js";
import { publicJwk, signedToken, type Signer } from "../../protocol/security/sasl/tokens.js";
import { Browser, refused } from "./browser.js";
import { startConsole, type TestConsoleOptions } from "./serve.js";

const logins = ["SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"] as const;
const folder = mkdtempSync(join(tmpdir(), "kontiki-logins-"));
const signer: Signer = { algorithm: "ES256", id: "k", ...generateKeyPairSync("ec", { namedCurve: "P-256" }) };
const world = makeClientWorld(() => undefined);
const routes: Routes = {
  names: { get: async ({ client }) => (await client.metadata(null)).topics.map(({ name }) => name).sort() },
};

let cluster: Cluster;
let admin: KafkaClient;

async function setPassword(user: string, password: string, mechanism: ScramMechanism = "SCRAM-SHA-512") {
  await alterUserScramCredentials(admin, [{ name: user, password, mechanism, iterations: 4096 }]);
}

beforeAll(async () => {
  writeFileSync(join(folder, "keys.json"), JSON.stringify({ keys: [publicJwk(signer)] }));
  cluster = await startCluster({
    settings: {
      "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
      "sasl.enabled.mechanisms": logins.join(),
      "sasl.oauthbearer.jwks.endpoint.url": pathToFileURL(join(folder, "keys.json")).href,
      "connection.failed.authentication.delay.ms": 0,
      "kontiki.admin.user": "admin",
      "kontiki.admin.password": "admin-secret",
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    },
  });
  const sasl = { mechanism: "SCRAM-SHA-512", user: "admin", password: "admin-secret" } as const;
  const reach = { ...world, security: { file: "", tls: null, sasl } };
  admin = await KafkaClient.connect(reach, addresses(cluster.bootstrapServers), 30_000);
  await setPassword("alice", "alice-secret");
  await setPassword("bob", "bob-secret", "SCRAM-SHA-256");
  const resource = { type: "topic", pattern: "literal", name: "orders" } as const;
  await addAcls(admin, [{ ...resource, permission: "allow", operation: "read", host: "*", principal: "User:alice" }]);
  const topics = ["orders", "salaries"].map((name) => ({ name, numPartitions: 1, replicationFactor: 1 }));
  await admin.ask(CreateTopicsRequest, CreateTopicsResponse, { topics, timeoutMs: 30_000 });
  await vi.waitUntil(async () => (await admin.metadata(null)).topics.length === 2, 20_000);
});
afterAll(async () => {
  world.halt("done");
  await cluster.close();
  rmSync(folder, { recursive: true });
});

async function open(options: TestConsoleOptions = {}) {
  const served = await startConsole(cluster.bootstrap, { routes, logins, ...options });
  onTestFinished(() => served.close());
  return { served, browser: new Browser(served.url) };
}

const statusOf = async (browser: Browser) => (await browser.get("/api/names")).status;

test("each user sees what the cluster permits, and an unauthenticated browser sees nothing", async () => {
  const { served, browser } = await open();
  expect(await browser.get("/api/names")).toMatchObject(refused(401, "log in"));
  expect((await browser.get("/api/session")).json).toMatchObject({ needsLogin: true, logins: ["password", "token"] });
  const browsers = ["admin", "alice", "bob"].map((user) => ({ user, its: new Browser(served.url) }));
  for (const { user, its } of browsers) expect((await its.logIn(user)).json).toMatchObject({ user, needsLogin: false });
  const seen = await Promise.all(browsers.map(({ its }) => its.get("/api/names")));
  expect(seen.map(({ json }) => json)).toEqual([["orders", "salaries"], ["orders"], []]);
  expect(JSON.stringify(served.log)).not.toContain("secret");
});

test("a token logs in as its subject, if the brokers accept it", async () => {
  const { browser } = await open();
  const token = (exp: number) => signedToken(signer, { sub: " alice", iat: 0, exp });
  for (const wrong of [token(1), `${token(4e9)}x`, "nonsense"])
    expect(await browser.post("/api/login", { token: wrong })).toMatchObject(refused(401, "token"));
  expect((await browser.post("/api/login", { token: `Bearer ${token(4e9)}\n` })).json).toMatchObject({ user: "alice" });
  expect((await browser.get("/api/names")).json).toEqual(["orders"]);
});

test("the session cookie is hidden from scripts and other sites, and logout ends the session on the server", async () => {
  const { served, browser } = await open();
  const { headers } = await browser.logIn("alice");
  expect(headers["set-cookie"]?.[0]).toMatch(/^kontiki-\w+=[\w-]{43}; HttpOnly; SameSite=Strict$/);
  const other = new Browser(served.url);
  await other.logIn("alice");
  const { cookie } = browser;
  expect((await browser.get("/api/names", { cookie: `${cookie}x` })).status).toBe(401);
  expect((await browser.post("/api/logout", {})).headers["set-cookie"]?.[0]).toContain("Max-Age=0");
  expect((await browser.get("/api/names", { cookie })).status).toBe(401);
  expect(await statusOf(other)).toBe(200);
});

test("a session ends when it is idle or too old, or when its user has too many sessions", async () => {
  const { served, browser } = await open();
  await browser.logIn("alice");
  served.skip(SESSION_IDLE_MS);
  expect(await statusOf(browser)).toBe(401);

  await browser.logIn("alice");
  for (let ageMs = SESSION_IDLE_MS / 2; ageMs <= SESSION_MAX_MS; ageMs += SESSION_IDLE_MS / 2) {
    served.skip(SESSION_IDLE_MS / 2);
    expect(await statusOf(browser)).toBe(ageMs < SESSION_MAX_MS ? 200 : 401);
  }

  const many = Array.from({ length: SESSIONS_MAX.perUser + 1 }, () => new Browser(served.url));
  for (const one of many) await one.logIn("alice");
  expect(await Promise.all(many.slice(0, 2).map(statusOf))).toEqual([401, 200]);
});

test("a new password, or a deleted user, ends the session within 30 s", async () => {
  const { served, browser } = await open();
  const fresh = new Browser(served.url);
  const within = { timeout: 20_000, interval: 200 };
  const later = (one: Browser) => () => (served.skip(30_000), statusOf(one));
  await setPassword("carol", "carol-secret");
  await expect.poll(async () => (served.skip(60_000), (await browser.logIn("carol")).status), within).toBe(200);
  await setPassword("carol", "another");
  await expect
    .poll(async () => (served.skip(60_000), (await fresh.logIn("carol", "another")).status), within)
    .toBe(200);
  expect([await later(browser)(), await later(fresh)()]).toEqual([401, 200]);
  await deleteUser(admin, "carol");
  await expect.poll(later(fresh), within).toBe(401);
  expect((await fresh.get("/api/session")).json).toMatchObject({ needsLogin: true, user: null });
});

test("wrong passwords are rate-limited, even if concurrent, and reveal nothing about the user", async () => {
  const { served, browser } = await open();
  expect((await browser.logIn("nobody")).json).toEqual((await browser.logIn("bob", "wrong")).json);
  const tries = await Promise.all(Array.from({ length: 8 }, (_, i) => browser.logIn("alice", `wrong ${i}`)));
  expect(tries.filter(({ status }) => status === 401)).toHaveLength(FAILURES_MAX.pair);
  expect(await browser.logIn("alice")).toMatchObject(refused(429, "too many failed logins: try again in "));
  expect((await browser.logIn("bob")).status).toBe(200);
  served.skip(60_000);
  expect((await browser.logIn("alice")).status).toBe(200);
  expect(served.log[0]).toMatchObject({ level: "warn", fields: { user: "nobody", client: "127.0.0.1" } });
  for (const body of [{}, { user: "alice" }, { user: 1, password: "a" }, { user: "a\0b", password: "a" }])
    expect((await browser.post("/api/login", body)).status).toBe(400);
});

test("neither many names from one address nor many addresses for one name get past the limits", () => {
  const taken = (attempt: (i: number) => [string, string]) => {
    const limits = new LoginLimits();
    return Array.from({ length: 100 }, (_, i) => limits.begin(...attempt(i), 0)).filter(
      (one) => typeof one === "function",
    );
  };
  expect(taken((i) => ["here", `user ${i}`])).toHaveLength(FAILURES_MAX.address);
  expect(taken((i) => [`address ${i}`, "alice"])).toHaveLength(FAILURES_MAX.user);
});

test("over plain HTTP a password is accepted only from this machine, or through a declared TLS proxy", async () => {
  const { served } = await open({ names: ["kafka.example.com"] });
  for (const headers of [
    { host: "kafka.example.com" },
    { "x-forwarded-proto": "https" },
    { origin: "http://tools.example.com", "sec-fetch-site": "same-origin" },
  ]) {
    const browser = new Browser(served.url, { headers });
    expect((await browser.get("/api/session")).json).toHaveProperty(
      "loginRefusal",
      expect.stringContaining("https://"),
    );
    expect(await browser.logIn("alice")).toMatchObject(refused(403, "cannot log in over plain HTTP"));
  }

  const proxied = await open({ urls: [new URL("https://tools.example.com/")] });
  const through = (scheme: string) =>
    new Browser(proxied.served.url, {
      headers: { host: "tools.example.com", "x-forwarded-proto": scheme, "x-forwarded-for": "10.0.0.1, 10.0.0.2" },
    });
  expect((await through("http").logIn("alice")).status).toBe(403);
  expect((await through("https").logIn("alice")).headers["set-cookie"]?.[0]).toMatch(/; Secure$/);
  expect(proxied.served.log[0]?.fields).toEqual({ user: "alice", client: "10.0.0.2" });
});

test("behind two proxies, authentication works if the first uses TLS, and a rejection names the header", async () => {
  const { served } = await open({ urls: [new URL("https://tools.example.com/")] });
  const through = (scheme: string, more = {}) =>
    new Browser(served.url, { headers: { host: "tools.example.com", "x-forwarded-proto": scheme, ...more } });
  const secure = { "sec-fetch-site": "same-origin" };
  for (const browser of [through("https,https"), through("https, http"), through("http", secure)]) {
    expect((await browser.logIn("alice")).headers["set-cookie"]?.[0]).toMatch(/; Secure$/);
    expect((await browser.get("/api/session")).json).toMatchObject({ user: "alice", loginRefusal: null });
  }
  for (const browser of [through("http"), through("http, https"), through("http", { ...secure, host: "localhost" })])
    expect(await browser.logIn("alice")).toMatchObject(refused(403, "X-Forwarded-Proto"));
});

test("over HTTPS the cookie is Secure, a new certificate applies immediately, and plain HTTP gets an error", async () => {
  const authority = Authority.create();
  const materialOf = (name: string) => ({ own: authority.issue({ subject: `CN=${name}` }), authorities: null });
  let material = materialOf("first");
  const { served } = await open({ tls: { current: () => material, versions: ["TLSv1.3"], ciphers: null } });
  const browser = new Browser(served.url, { ca: authority.certificate });
  const login = await browser.logIn("alice");
  expect([login.certificate, login.headers["set-cookie"]?.[0]?.endsWith("; Secure")]).toEqual(["first", true]);
  material = materialOf("second");
  expect(await browser.get("/api/names")).toMatchObject({ certificate: "second", json: ["orders"] });
  const plain = await new Browser(served.url.replace("https", "http")).get("/");
  expect([plain.status, String(plain.bytes)]).toEqual([400, "Use https://\n"]);
});

test("a user is rejected once a host-specific ACL applies to them, unless they are a super user", async () => {
  const affected = new Set<string>();
  const { browser } = await open({ access: { hostRules: { affected, superUsers: new Set(["User:admin"]) } } });
  await browser.logIn("alice");
  expect(await statusOf(browser)).toBe(200);
  affected.add("User:*");
  expect(await browser.get("/api/names")).toMatchObject(refused(403, "depends on the client's address"));
  expect((await browser.logIn("bob")).status).toBe(403);
  await browser.logIn("admin");
  expect(await statusOf(browser)).toBe(200);
});
