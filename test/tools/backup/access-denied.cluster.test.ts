/** Backups of a cluster that denies access to some of its data, and the advice in the resulting messages. */
import { writeFileSync } from "node:fs";
import { expect, test } from "vitest";
import { addAcls } from "../../../src/tools/access/acls.js";
import { rulesOf } from "../../../src/tools/access/acl-options.js";
import { describeUserScramCredentials } from "../../../src/client/admin/users.js";
import { backup } from "../../../src/tools/backup/backup.js";
import { readCatalog, readManifest } from "../../../src/tools/backup/catalog.js";
import { listBackups } from "../../../src/tools/backup/list.js";
import { encodeManifest, manifestKey } from "../../../src/tools/backup/manifest.js";
import { prune } from "../../../src/tools/backup/prune.js";
import { copy } from "../../../src/tools/copy/copy.js";
import { commit } from "../../../src/tools/copy/copy-group-offsets.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import * as own from "../../../src/protocol/wire/internal/backup-restore-apis.js";
import type { TestCluster } from "../../../src/testing.js";
import { clientWorld, withClient } from "../../broker/server/client.js";
import { cluster, until, valuesOf } from "../../testing/kit/stage.js";
import { copied } from "../copy/stage.js";
import { commandIn, messageOf, typed } from "./shell.js";
import {
  backedUp,
  commitAt,
  emptyCluster,
  folderStore,
  logIn,
  offsetsIn,
  restored,
  silentLine,
  stage,
} from "./stage.js";

const AUTHORIZER = { "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer" };
const OPEN = { settings: { ...AUTHORIZER, "allow.everyone.if.no.acl.found": true } };
const KEY = Buffer.alloc(32, 1).toString("base64");
const credential = `salt=${KEY},stored_key=${KEY},server_key=${KEY},iterations=4096`;
const credentials = [{ user: "alice", mechanism: "SCRAM-SHA-256", credential }];

const reserve = (kafka: TestCluster, what: object) =>
  withClient(kafka, (one) => addAcls(one, rulesOf({ allow: ["somebody-else"], ...what, operation: ["read"] })));

test("without authentication, records are backed up and pruned, and the last backup with users is kept", async () => {
  const { source, store, send } = await stage();
  const { id } = (await backedUp(source, store)).data;
  const manifest = await readManifest(store, id);
  await store.put(
    manifestKey(id),
    encodeManifest({ ...manifest, cluster: { ...manifest.cluster, users: credentials } }),
  );
  await withClient(source, (one) =>
    one.askOwn(own.ImportCredentialsRequest, own.ImportCredentialsResponse, { credentials }),
  );
  await send(["a"]);

  const nightly = `kontiki backup create --to ${store.location} --keep 1`;
  const refused = await typed(nightly, source);
  expect(refused).toEqual({ code: 1, said: expect.not.stringContaining("acls add") });
  const advised = await typed(`${nightly} ${/--if-allowed \w+/.exec(refused.said)?.[0]}`, source);
  expect(advised).toEqual({ code: 0, said: expect.stringContaining("warning: without users: cannot read the users") });
  await send(["b"]);
  const again = await typed(nightly, source, { KONTIKI_IF_ALLOWED: "users" });
  expect(again).toEqual({ code: 0, said: expect.stringContaining("removed 1 backup") });
  expect((await readCatalog(store)).headers).toMatchObject([{ id }, { without: ["users"] }]);
  expect((await listBackups(store)).text).toContain("without users (access denied)");

  const target = await emptyCluster();
  const { said } = await typed(`kontiki restore --from ${store.location}`, target);
  expect(await valuesOf(target)).toEqual(["a", "b"]);
  expect((await typed(commandIn(said), source)).code).toBe(0); // the command already names the target cluster
  expect(await withClient(target, (one) => describeUserScramCredentials(one, null))).toMatchObject([{ name: "alice" }]);
});

test("another team's inaccessible group fails a backup, unless --if-allowed accepts that", async () => {
  const { source, store, send } = await stage(OPEN);
  await send(["a"]);
  for (const group of ["billing", "payroll"]) await commitAt(source, group, 1);
  await reserve(source, { group: ["payroll"] });
  await expect(backedUp(source, store, { topics: ["orders"] })).rejects.toThrow("use --if-allowed groups");
  const lenient = { topics: ["orders"], ifAllowed: ["groups"] } as const;
  const older = (await backedUp(source, store, lenient)).data.id;
  const { text } = await backedUp(source, store, lenient);
  expect(text).toContain("warning: without the groups that its user may not describe: payroll");
  expect((await prune(store, clientWorld(), { keep: 1 })).data.backups).toEqual([older]);
  const target = await emptyCluster();
  expect((await restored(target, store)).warnings).toContainEqual(expect.stringContaining("describe: payroll"));
  expect(await offsetsIn(target)).toEqual({ "billing orders-0": 1 });

  await expect(backedUp(source, store)).rejects.toThrow(/--group payroll .*; use --if-allowed groups/);
  expect((await backedUp(source, store, { ifAllowed: ["groups"] })).data.groups).toBe(1);
  await reserve(source, { topic: ["__consumer_offsets"] });
  await expect(backedUp(source, store, { topics: ["orders"] })).rejects.toThrow("--without groups");
  expect((await backedUp(source, store, { ifAllowed: ["groups"] })).data).toMatchObject({
    groups: 0,
    topics: [{ offsets: 1 }],
    refused: [{ part: "groups", text: expect.stringContaining("without groups") }],
  });
});

test.each([
  ["another user's ACL", { allow: ["somebody-else"], topic: ["payments"] }, "payments"],
  ["a Deny", { deny: ["*"], topic: ["payments"] }, "payments"],
  ["a Deny on a prefix", { deny: ["*"], topic: ["pay"], prefixed: true }, "pay*"],
])("a topic that %s hides fails a backup or copy of all topics", async (_, rule, label) => {
  const { source, store, send } = await stage({ ...OPEN, topics: { orders: {}, payments: {} } });
  const target = await emptyCluster();
  await send(["a"]);
  const nightly = `kontiki backup create --to ${store.location} --keep 1`;
  expect((await typed(nightly, source)).code).toBe(0);
  await withClient(source, (one) => addAcls(one, rulesOf({ ...rule, operation: ["describe"] })));
  const hidden = `ACLs hide topic ${label} from this user`;
  await until(() => expect(copied({ source, target }, { topics: null, dryRun: true })).rejects.toThrow(hidden));
  await expect(copied({ source, target }, { topics: ["orders|payments"] })).rejects.toThrow(hidden);
  expect(await typed(nightly, source)).toEqual({ code: 1, said: expect.stringContaining(hidden) });
  expect((await readCatalog(store)).headers).toMatchObject([{ topics: [{ name: "orders" }, { name: "payments" }] }]);
  expect((await backedUp(source, store, { topics: ["orders"] })).data.warnings).toEqual([]);
  expect((await copied({ source, target }, { topics: null, exclude: ["pay.*"], final: true })).exitCode).toBe(0);
});

test("without Describe on all topics and on the cluster, topics and groups must be named", async () => {
  const settings = { ...AUTHORIZER, "super.users": "User:admin" };
  const [kafka, store] = [await cluster({ settings, users: { admin: "admin", saver: "saver" } }), await folderStore()];
  const [admin, saver] = [await logIn(kafka, "admin", "admin"), await logIn(kafka, "saver", "saver")];
  const target = await emptyCluster();
  const allow = (rule: object) => addAcls(admin, rulesOf({ allow: ["saver"], ...rule }));
  const copyOf = (topics: readonly string[] | null, groups: readonly string[] | null) =>
    withClient(target, (to) =>
      copy({ source: saver, target: to }, { topics, groups, final: true, isStopped: () => false }, silentLine()),
    );
  await allow({ topic: ["orders"], operation: ["read", "describe-configs"] });
  await allow({ cluster: true, operation: ["cluster-action"] });
  await allow({ topic: ["__consumer_offsets"], operation: ["read", "describe-configs"] });
  await until(async () => expect((await copyOf(["orders"], [])).exitCode).toBe(0));
  expect(await copyOf(["orders"], null)).toMatchObject({ exitCode: 1, text: expect.stringContaining("may not list") });
  await expect(backup(saver, store, { topics: ["orders"] }, silentLine())).rejects.toThrow("cannot list all groups");
  await expect(copyOf(null, [])).rejects.toThrow("not authorized to describe all topics");
  await expect(backup(saver, store, { topics: null }, silentLine())).rejects.toThrow("--topic '*'");
  await allow({ topic: ["*"], operation: ["describe"] });
  await until(() => expect(copyOf(null, [])).rejects.toThrow("cannot check whether an ACL hides a topic"));
});

test("each inaccessible part of the cluster is omitted separately, and only if --if-allowed lists it", async () => {
  const { source, store } = await stage(OPEN);
  const rules = rulesOf({ allow: ["*"], cluster: true, operation: ["alter"] });
  await withClient(source, (one) => addAcls(one, rules));
  await expect(backedUp(source, store, { ifAllowed: ["users"] })).rejects.toThrow("--if-allowed quotas");
  const { data } = await backedUp(source, store, { ifAllowed: ["users", "acls", "quotas", "settings"] });
  expect(data).toMatchObject({ users: null, acls: 1, quotas: null, settings: null });
  expect(data.refused.map(({ part }) => part)).toEqual(["users", "quotas", "settings"]);
});

test("adding the ACLs that successive errors suggest leads to a complete backup", async () => {
  const settings = { ...AUTHORIZER, "super.users": "User:admin" };
  const [kafka, store] = [await cluster({ settings, users: { admin: "admin", saver: "saver" } }), await folderStore()];
  const jaas = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin";';
  const file = `${store.location}/admin.properties`;
  writeFileSync(file, `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${jaas}\n`);
  const [admin, saver] = [await logIn(kafka, "admin", "admin"), await logIn(kafka, "saver", "saver")];
  const offsets = [{ topic: "orders", partition: 0, offset: 0, metadata: "" }];
  await withCoordinator(admin, "night shift", (at) => commit(at, "night shift", offsets));
  await addAcls(admin, rulesOf({ allow: ["saver"], topic: ["orders"], operation: ["describe"] }));
  const followed: string[] = [];
  for (;;) {
    const refusal = await backup(saver, store, { topics: null }, silentLine()).then(() => null, String);
    if (refusal === null) break;
    const command = commandIn(refusal);
    expect(followed, refusal).not.toContain(command);
    followed.push(command);
    expect(await typed(`${command} --command-config ${file}`, kafka), refusal).toMatchObject({ code: 0 });
  }
  const [header] = (await readCatalog(store)).headers;
  expect(await readManifest(store, header?.id ?? "")).toMatchObject({
    header: { without: [], warnings: [], topics: [{ name: "orders" }] },
    groups: [{ group: "night shift" }],
  });
}, 120_000);

test("the commands suggested for a missing and for a corrupt backup work as printed", async () => {
  const { source, store, send } = await stage();
  await send(["a"]);
  const { id } = (await backedUp(source, store)).data;
  expect((await typed(commandIn(await messageOf(readManifest(store, "other"))), source)).said).toContain(id);
  await store.put((await store.list("data/"))[0]?.key ?? "", Buffer.from("damaged"));
  const verify = `kontiki backup verify --from ${store.location}`;
  expect((await typed(commandIn((await typed(verify, source)).said), source)).code).toBe(0);
  expect((await typed(verify, source)).code).toBe(0);
});
