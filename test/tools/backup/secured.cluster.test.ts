/** Backup and restore of users, ACLs, quotas and settings, and the permissions that the backup APIs require. */
import { expect, onTestFinished, test, vi } from "vitest";
import { CommitHolds, HOLD_MAX_MS } from "../../../src/broker/transactions/commit-holds.js";
import { addAcls, listAcls } from "../../../src/tools/access/acls.js";
import { alterQuotas, quotasOf } from "../../../src/tools/access/quotas.js";
import { filtersOf, rulesOf } from "../../../src/tools/access/acl-options.js";
import { backup } from "../../../src/tools/backup/backup.js";
import * as clusterMetadata from "../../../src/tools/backup/read-cluster-metadata.js";
import { restore } from "../../../src/tools/backup/restore/restore.js";
import { configure } from "../../../src/tools/backup/restore/topic-admin-requests.js";
import type { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { commit } from "../../../src/tools/copy/copy-group-offsets.js";
import { ClusterClient, withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import { errorName } from "../../../src/protocol/wire/errors.js";
import * as own from "../../../src/protocol/wire/internal/backup-restore-apis.js";
import { clientWorld, withClient } from "../../broker/server/client.js";
import { client, cluster, producerOf, valuesOf } from "../../testing/kit/stage.js";
import { emptyCluster, folderStore, logIn, silentLine } from "./stage.js";

const settings = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:admin",
};
const { clock } = clientWorld();

const exported = (one: KafkaClient) => one.askOwn(own.ExportCredentialsRequest, own.ExportCredentialsResponse, {});
const imported = (one: KafkaClient, credential: string) =>
  one.askOwn(own.ImportCredentialsRequest, own.ImportCredentialsResponse, {
    credentials: [{ user: "eve", mechanism: "SCRAM-SHA-256", credential }],
  });
const held = (one: KafkaClient, forMs: number) =>
  one.askOwn(own.HoldCommitsRequest, own.HoldCommitsResponse, { forMs });
const errorOf = async (asked: Promise<{ errorCode: number } | null>) => errorName((await asked)?.errorCode ?? -1);
const RULE = { type: "cluster", pattern: "literal", name: "kafka-cluster", permission: "allow", host: "*" } as const;

test("passwords, ACLs, quotas and settings are restored, but not into a cluster that is in use", async () => {
  const [source, store] = [await cluster({ settings, users: { admin: "old", alice: "secret" } }), await folderStore()];
  const admin = await logIn(source, "admin", "old");
  await addAcls(admin, [{ ...RULE, operation: "describe-configs", principal: "User:alice" }]);
  await alterQuotas(admin, { user: "alice" }, { producer_byte_rate: 1_000 });
  await configure(new ClusterClient(admin), null, new Map([["log.retention.ms", "7200000"]]));
  await backup(admin, store, { topics: null }, silentLine());

  const alice = await logIn(source, "alice", "secret");
  for (const asked of [exported(alice), imported(alice, ""), held(alice, 10)])
    expect(await errorOf(asked)).toBe("CLUSTER_AUTHORIZATION_FAILED");
  expect(await errorOf(imported(admin, "salt=a,stored_key=b,server_key=c,iterations=4096"))).toBe(
    "UNACCEPTABLE_CREDENTIAL",
  );

  const target = await emptyCluster({ settings, users: { admin: "new" }, topics: { other: {} } });
  const there = await logIn(target, "admin", "new");
  expect((await restore(there, store, { topics: null }, silentLine())).text).toContain(
    "--with users,acls,quotas,settings",
  );
  await expect(logIn(target, "alice", "secret")).rejects.toThrow();
  await restore(there, store, { topics: null, with: ["users", "acls", "quotas", "settings"] }, silentLine());
  await logIn(target, "admin", "new");
  expect(await quotasOf(await logIn(target, "alice", "secret"))).toEqual(await quotasOf(admin));
  expect(await listAcls(there, filtersOf({}, "match"))).toEqual(await listAcls(admin, filtersOf({}, "match")));
  expect(await target.settings("other")).toMatchObject({ "retention.ms": "7200000" });

  await withClient(await emptyCluster(), async (open) => {
    await expect(restore(open, store, { topics: null }, silentLine())).rejects.toThrow("has no authorizer");
    await restore(open, store, { topics: null, without: ["acls"] }, silentLine());
    expect(await exported(open)).toMatchObject({ credentials: [], errorMessage: expect.stringContaining("logged in") });
  });
});

test("an ACL for a subnet, which older builds stored, is reported and does not stop a restore", async () => {
  const [source, store] = [await cluster({ settings, users: { admin: "old", alice: "secret" } }), await folderStore()];
  const admin = await logIn(source, "admin", "old");
  const acl = { ...RULE, operation: "describe", principal: "User:alice" } as const;
  await addAcls(admin, [acl]);
  const { readCluster } = clusterMetadata;
  const older = vi.spyOn(clusterMetadata, "readCluster").mockImplementation(async (...all) => {
    const found = await readCluster(...all);
    return { ...found, cluster: { ...found.cluster, acls: [acl, { ...acl, host: "10.0.0.0/8" }] } };
  });
  onTestFinished(() => older.mockRestore());
  await backup(admin, store, { topics: null }, silentLine());
  older.mockRestore();

  const target = await emptyCluster({ settings, users: { admin: "new" } });
  const there = await logIn(target, "admin", "new");
  const { text } = await restore(there, store, { topics: null, with: ["users", "acls"] }, silentLine());
  expect(text).toMatch(/subnet:\s+allow\s+User:alice\s+from\s+10.0.0.0\/8/);
  expect((await listAcls(there, filtersOf({}, "match"))).data).toEqual([acl]);
  await logIn(target, "alice", "secret");
});

test("a commit waits for a commit hold, which ends when its connection closes or it times out", async () => {
  const kafka = await cluster();
  const { producer } = await producerOf(client(kafka), { transactionalId: "till", idempotent: true });
  const transaction = await producer.transaction();
  await transaction.send({ topic: "orders", messages: [{ value: "a" }] });
  const { committing } = await withClient(kafka, async (one) => {
    const begin = vi.spyOn(CommitHolds.prototype, "begin");
    onTestFinished(() => begin.mockRestore());
    expect(await errorOf(held(one, 1))).toBe("NONE");
    await clock.sleep(50);
    expect(await errorOf(held(one, 0))).toBe("REQUEST_TIMED_OUT");
    // From here on the broker's long timers take an hour, so that only the end of the connection frees the commit.
    const brokerClock = (begin.mock.contexts[0] as CommitHolds).clock;
    const after = brokerClock.after.bind(brokerClock);
    vi.spyOn(brokerClock, "after").mockImplementation((ms, then) => after(ms > HOLD_MAX_MS / 2 ? 3_600_000 : ms, then));
    expect(await errorOf(held(one, HOLD_MAX_MS))).toBe("NONE");
    const committing = transaction.commit();
    await clock.sleep(100);
    expect(await valuesOf(kafka)).toEqual([]);
    return { committing };
  });
  await committing;
});

test("the permissions that the manual lists are sufficient", async () => {
  const [kafka, store] = [
    await cluster({ settings, users: { admin: "a", saver: "s", healer: "h" } }),
    await folderStore(),
  ];
  const admin = await logIn(kafka, "admin", "a");
  const allow = (user: string, on: object, operation: NonNullable<Parameters<typeof rulesOf>[0]["operation"]>) =>
    addAcls(admin, rulesOf({ allow: [user], ...on, operation }));
  await allow("saver", { cluster: true }, ["alter", "describe-configs"]);
  await allow("saver", { topic: ["*"] }, ["read", "describe-configs"]);
  await allow("saver", { group: ["*"] }, ["describe"]);
  await allow("healer", { topic: ["*"] }, ["create", "read", "write", "alter", "alter-configs", "delete"]);
  await allow("healer", { group: ["*"] }, ["read"]);
  await (
    await producerOf(client(kafka, { sasl: { mechanism: "plain", username: "admin", password: "a" } }))
  ).send(["a"]);
  await withCoordinator(admin, "billing", (at) =>
    commit(at, "billing", [{ topic: "orders", partition: 0, offset: 1, metadata: "" }]),
  );
  await backup(await logIn(kafka, "saver", "s"), store, { topics: null }, silentLine());
  const { data } = await restore(
    await logIn(kafka, "healer", "h"),
    store,
    { topics: ["orders"], replace: true },
    silentLine(),
  );
  expect(data).toMatchObject({ complete: true, records: 1, groups: [{ state: "restored" }] });
});
