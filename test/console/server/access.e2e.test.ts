/**
 * Changes to users, ACLs, quotas and broker settings through the console's HTTP API, and the equivalent commands that
 * it shows.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { type Cluster, startCluster } from "../../../src/node/in-process-cluster.js";
import type { Preview } from "../../../src/protocol/reports/console-change-forms.js";
import { follow } from "../../cli/follow-advice.js";
import { Browser, refused } from "./browser.js";
import { startConsole, type TestConsole, type TestConsoleOptions } from "./serve.js";

const folder = mkdtempSync(join(tmpdir(), "kontiki-access-"));
const [LOGIN, PASSWORD] = [join(folder, "admin.properties"), join(folder, "password")];
const SECRET = "tr0ub4dor";
let cluster: Cluster;
let server: TestConsole;
let admin: Browser;

beforeAll(async () => {
  const login = { "kontiki.admin.user": "admin", "kontiki.admin.password": "admin-secret" };
  cluster = await startCluster({
    nodes: 1,
    settings: {
      "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
      "sasl.enabled.mechanisms": "PLAIN",
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      ...login,
    },
  });
  const jaas =
    'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin-secret";';
  writeFileSync(LOGIN, `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${jaas}\n`);
  writeFileSync(PASSWORD, SECRET);
  server = await startConsole(cluster.bootstrap, { logins: ["PLAIN"] });
  await (admin = new Browser(server.url)).logIn("admin");
});
afterAll(async () => {
  await server.close();
  await cluster.close();
  rmSync(folder, { recursive: true });
});

async function preview(name: string, form: object, browser = admin): Promise<Preview> {
  const { status, json } = await browser.post(`/api/preview-${name}`, form);
  expect({ status, json }).toMatchObject({ status: 200 });
  return json as Preview;
}

async function change(name: string, form: object): Promise<void> {
  const { status, json } = await admin.post(`/api/${name}`, { ...form, plan: (await preview(name, form)).plan });
  expect({ status, json }).toMatchObject({ status: 200 });
}

const LISTS = ["users", "acls", "quotas", "broker-settings"];
const state = () => Promise.all(LISTS.map(async (list) => (await admin.get(`/api/${list}`)).json));

const NAME = "-o'neil $HOME";
const user = (name: string, password = SECRET) => ({ name, user: "new", password, repeated: password });
const rule = { principal: NAME, type: "topic", name: "orders.", pattern: "prefixed" };
const entity = { user: NAME, "client-id": null };
const setting = { broker: "1", name: "log.segment.bytes" };
/** Applying all steps leaves the cluster unchanged. */
const STEPS = [
  ["set-password", user(NAME)],
  ["add-acls", { ...rule, role: "consumer", group: "a b" }],
  ["set-quotas", { entity, produce: "1.5 MB", requestTime: "12.5%" }],
  ["configure-brokers", { ...setting, value: "64 MiB" }],
  ["set-quotas", { entity, produce: "none" }],
  ["remove-acls", { ...rule, operations: "read,describe" }],
  ["remove-acls", { ...rule, type: "group", name: "a b", operations: "read" }],
  ["remove-quotas", { entity }],
  ["configure-brokers", { ...setting, value: null }],
  ["delete-user", { name: NAME }],
] as const;

test("each change does what its command does in a shell, and no password is shown or logged", async () => {
  const [commands, states] = [[] as string[], [await state()]];
  for (const [name, form] of STEPS) {
    const shown = await preview(name, form);
    expect(JSON.stringify(shown)).not.toContain(SECRET);
    commands.push(shown.command);
    await change(name, form);
    await expect.poll(state, { message: name }).not.toEqual(states.at(-1));
    states.push(await state());
  }
  expect(states.at(-1)).toEqual(states[0]);
  for (const [i, command] of commands.entries()) {
    const options = `--command-config ${LOGIN}${command.startsWith("kontiki users add") ? ` --password-file ${PASSWORD}` : ""}`;
    const result = await follow(cluster, command.replace(/^kontiki \w+ \w+/, `$& ${options}`));
    expect(result.code, `${command}: ${result.text}`).toBe(0);
    await expect.poll(state, { message: command }).toEqual(states[i + 1]);
  }

  const secret = { name: "ssl.keystore.password", value: SECRET, plan: "x" };
  expect(await admin.post("/api/configure-brokers", secret)).toMatchObject(refused(400, "secrets cannot be set"));
  const log = JSON.stringify(server.log);
  expect(log).toMatch(/set-password.*ssl\.keystore\.password/);
  expect(log + JSON.stringify(await state())).not.toMatch(new RegExp(`${SECRET}|admin-secret`));
});

test.each([
  ["set-password", { ...user("bob"), repeated: "other" }, "the two passwords differ"],
  ["add-acls", { ...rule, operations: "read", host: "example.com" }, "host: must be one IP address"],
  ["add-acls", { ...rule, name: "orders*", operations: "read" }, "* is only valid as the whole name"],
  ["remove-acls", { ...rule, name: "", operations: "read" }, "name: must be"],
  ["set-quotas", { entity, fetch: "fast" }, "fetch: must be a size"],
  ["set-quotas", { entity: {}, fetch: "1" }, "entity: must have"],
])("%s rejects an invalid form with a reason", async (name, form, words) => {
  expect(await admin.post(`/api/preview-${name}`, form)).toMatchObject(refused(400, words));
});

test("a change is not applied if its target has changed since the preview", async () => {
  const form = { entity: { ip: "10.0.0.5" }, connections: "5" };
  const { plan } = await preview("set-quotas", form);
  await change("set-quotas", { ...form, connections: "9" });
  await expect.poll(async () => (await preview("set-quotas", form)).rows).toEqual([["connections", "9/s", "5/s"]]);
  expect(await admin.post("/api/set-quotas", { ...form, plan })).toMatchObject(refused(422, "nothing was changed"));
});

async function expectAllRefused(browser: Browser, words: string): Promise<void> {
  for (const [name, form] of STEPS)
    expect(await browser.post(`/api/${name}`, { ...form, plan: "x" }), name).toMatchObject(refused(403, words));
}

async function otherConsole(options: TestConsoleOptions): Promise<string> {
  const other = await startConsole(cluster.bootstrap, options);
  onTestFinished(() => other.close());
  return other.url;
}

test("a user without permissions can list and change nothing, and an authorized user gets lockout warnings", async () => {
  await change("set-password", user("ann", "ann-secret"));
  const ann = new Browser(server.url);
  await expect.poll(async () => (await admin.get("/api/users?search=ann")).json).toMatchObject({ list: { total: 1 } });
  await ann.logIn("ann");
  for (const list of LISTS) expect((await ann.get(`/api/${list}`)).json, list).toMatchObject({ list: null });
  await expectAllRefused(ann, "you are not authorized to change");

  const right = { principal: "ann", type: "cluster", operations: "alter" };
  await change("add-acls", right);
  await expect.poll(async () => (await ann.get("/api/acls")).json).toMatchObject({ lacks: null });
  expect(await preview("remove-acls", right, ann)).toMatchObject({ confirm: "ann" });
  expect(await preview("delete-user", { name: "ann" }, ann)).toMatchObject({ confirm: "ann" });
  expect(await preview("add-acls", { ...right, principal: "*", permission: "deny" })).toMatchObject({ notes: [] });
});

test("administration is rejected if changes are disabled, or behind a proxy without authentication", async () => {
  const off = new Browser(await otherConsole({ logins: ["PLAIN"], changes: false }));
  expect((await off.logIn("admin")).json).toMatchObject({ allowsAdministration: false });
  await expectAllRefused(off, "changes are disabled");

  const url = await otherConsole({});
  const proxied = new Browser(url, { headers: { "x-forwarded-for": "192.0.2.7" } });
  expect((await new Browser(url).get("/api/session")).json).toMatchObject({ allowsAdministration: true });
  expect((await proxied.get("/api/session")).json).toMatchObject({ allowsChanges: true, allowsAdministration: false });
  await expectAllRefused(proxied, "has no authentication");
});
