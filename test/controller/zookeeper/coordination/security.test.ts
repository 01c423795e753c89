/**
 * ACLs, users and quotas are stored in ZooKeeper like other metadata, even in a cluster that an older build created.
 */
import { afterEach, expect, test } from "vitest";
import type { SecurityAlteration } from "../../../../src/controller/coordination/admin-command-types.js";
import { configParentPath } from "../../../../src/controller/zookeeper/coordination/paths.js";
import { TestEnsemble } from "./world.js";

const RULE = "allow read * User:CN=Al B,O=x/y";
const GROUP = "group/prefixed/a/b c%";
const SECURITY = ["acl", "user", "client", "user-client", "ip"] as const;

let cluster: TestEnsemble;
afterEach(() => cluster.close());

async function keep(by: number, one: SecurityAlteration) {
  const command = { kind: "alter-security", alterations: [one] } as const;
  const { error, results } = await cluster.broker(by).coordination.admin(command, 30_000);
  return error ?? results[0]?.error;
}

const knows = (id: number) =>
  cluster.sim.until(`broker ${id} knows the rule`, () =>
    cluster.broker(id).coordination.image.config("acl", GROUP).has(RULE),
  );

test("ACLs survive the controller that wrote them", async () => {
  cluster = new TestEnsemble();
  await cluster.up(1, 2, 3);
  expect(await keep(2, { type: "acl", name: GROUP, changes: [{ name: RULE, value: "" }] })).toBe("NONE");
  for (const id of [1, 2, 3]) await knows(id);
  const dead = await cluster.controller();
  cluster.sim.machine(dead.name).crash();
  const next = await cluster.controller();
  await knows(next.id);
  expect(await keep(next.id, { type: "acl", name: GROUP, changes: [{ name: RULE, value: null }] })).toBe("NONE");
  await cluster.sim.until("the rule is gone", () => next.coordination.image.configured("acl").length === 0);
});

test("a cluster of an older build gets the security znodes with the first broker that is upgraded", async () => {
  cluster = new TestEnsemble(2);
  await cluster.up(1, 2);
  const client = cluster.client();
  for (const type of SECURITY) expect(await client.delete(configParentPath(type))).toMatchObject({ ok: true });
  const follower = cluster.controllers()[0] === 1 ? 2 : 1;
  cluster.sim.machine(`b${follower}`).crash();
  cluster.start(follower);
  await cluster.leased(follower);
  for (const type of SECURITY) {
    const name = type === "acl" ? GROUP : "a/b";
    expect([type, await keep(follower, { type, name, changes: [{ name: RULE, value: "1" }] })]).toEqual([type, "NONE"]);
  }
  await client.close();
});
