/** `kontiki status` during and after a restore. */
import { expect, onTestFinished, test, vi } from "vitest";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.js";
import { UserError } from "../../../src/client/cluster/errors.js";
import { addAcls } from "../../../src/tools/access/acls.js";
import { rulesOf } from "../../../src/tools/access/acl-options.js";
import { backup } from "../../../src/tools/backup/backup.js";
import { restore } from "../../../src/tools/backup/restore/restore.js";
import { status } from "../../../src/tools/cluster/status.js";
import type { TestCluster } from "../../../src/testing.js";
import { withClient } from "../../broker/server/client.js";
import { cluster } from "../../testing/kit/stage.js";
import { backedUp, commitAt, emptyCluster, folderStore, logIn, restored, silentLine, stage } from "./stage.js";
import { TargetLog } from "../../../src/tools/copy/target-log.js";

const statusOf = (kafka: TestCluster) => withClient(kafka, (one) => status(one));

async function backupAndTarget() {
  const { source, store, send } = await stage({ nodes: 1, topics: { orders: {}, prices: {} } });
  await send(["a"]);
  await commitAt(source, "billing", 1);
  await backedUp(source, store);
  onTestFinished(() => void vi.restoreAllMocks());
  return { store, target: await emptyCluster({ nodes: 1 }) };
}

test("a cluster is not healthy from the first restored topic until the restore is resumed and completes", async () => {
  const { store, target } = await backupAndTarget();
  let during = "";
  vi.spyOn(TargetLog.prototype, "append").mockImplementation(async () => {
    during = (await statusOf(target)).text;
    throw new UserError("interrupted");
  });
  await expect(restored(target, store)).rejects.toThrow("interrupted");
  vi.restoreAllMocks();
  expect(during).toContain("not healthy: a restore has not completed");
  expect(await statusOf(target)).toMatchObject({
    exitCode: 2,
    data: { healthy: false, problems: [expect.stringContaining("orders, prices")] },
  });

  const [second, other] = [await folderStore(), await emptyCluster({ nodes: 1 })];
  await backedUp(target, second);
  await restored(other, second);
  expect((await statusOf(other)).exitCode, "the marker is not restored as a setting of the topic").toBe(0);

  await restored(target, store);
  expect((await statusOf(target)).exitCode).toBe(0);
  for (const topic of ["orders", "prices"])
    expect(await target.settings(topic)).toMatchObject({ "segment.ms": "604800000" });
});

test("a cluster that has all restored records but not the committed offsets is not healthy", async () => {
  const { store, target } = await backupAndTarget();
  const append = vi.spyOn(TargetLog.prototype, "append");
  append.mockImplementationOnce(function (this: TargetLog, records) {
    vi.spyOn(ClusterClient.prototype, "atCoordinator").mockRejectedValue(new UserError("interrupted"));
    return this.append(records);
  });
  await expect(restored(target, store)).rejects.toThrow("interrupted");
  vi.restoreAllMocks();
  expect(await target.settings("orders")).toMatchObject({ "retention.ms": "604800000" });
  expect((await statusOf(target)).exitCode).toBe(2);
});

test("a restore whose ACLs revoke its own permissions completes, and says how to remove its marker", async () => {
  const settings = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "super.users": "User:admin",
  };
  const options = { nodes: 1, settings, users: { admin: "a", healer: "h" } };
  const [source, store, target] = [await cluster(options), await folderStore(), await emptyCluster(options)];
  const admin = await logIn(source, "admin", "a");
  await addAcls(admin, rulesOf({ allow: ["shop"], topic: ["orders"], operation: ["read"] }));
  await backup(admin, store, { topics: null }, silentLine());
  const healer = await logIn(target, "healer", "h");
  const { text, exitCode = 0 } = await restore(healer, store, { topics: null, with: ["acls"] }, silentLine());
  expect(exitCode).toBe(0);
  expect(text).toContain('"kontiki topics alter orders --remove-config segment.ms"');
});
