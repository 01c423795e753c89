/** Users, ACLs and quotas that the cluster file does not declare. */
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { summaryOf } from "../../../src/cli/command-runners/apply.js";
import { commandWording } from "../../../src/cli/connect/error-messages.js";
import { KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { startTestCluster, type TestCluster } from "../../../src/testing.js";
import { applyFile, type ApplyOptions } from "../../../src/tools/apply/apply.js";
import { changesTable } from "../../../src/tools/apply/format-planned-changes.js";
import { loadClusterFile } from "../../../src/tools/cluster-file/load.js";
import { addresses } from "../../../src/tools/common/parse-option-values.js";
import { clientWorld } from "../../broker/server/client.js";
import { typed } from "../backup/shell.js";
import { folderWith } from "../schemas/stage.js";

const world = clientWorld();
let kafka: TestCluster;

const USERS = "users: {admin: {}, ci: {password: secret}, shop: {password: secret}}\n";
const OWN = "{allow: ci, cluster: true, operations: [all]}";
const FILE = `${USERS}acls: [${OWN}, {allow: shop, produce: orders}]\nquotas: [{user: shop, producer_byte_rate: 1MiB}]`;
const BY_HAND = `users: {intern: {password: secret}}
acls: [{allow: intern, topic: "*", operations: [all]}, {deny: shop, topic: orders, operations: [delete]}]
quotas: [{user: shop, consumer_byte_rate: 1KiB}, {client-id: web, producer_byte_rate: 1KiB}]`;
const PRUNE = { pruneAccess: true, ask: () => Promise.resolve(true) };

async function apply(text: string, options: ApplyOptions = {}, user = "ci") {
  const loaded = loadClusterFile("cluster.yaml", { bytes: Buffer.from(text) });
  expect(loaded.problems).toEqual([]);
  const { network, clock, random } = world;
  const sasl = { mechanism: "SCRAM-SHA-512", user, password: "secret" } as const;
  const security = { file: "test", tls: null, sasl };
  const reach = { network, clock, random, security, wording: commandWording(security) };
  const client = await KafkaClient.connect(reach, addresses(kafka.bootstrapServers), 10_000);
  return applyFile(client, loaded, options).finally(() => client.close());
}

beforeAll(async () => {
  kafka = await startTestCluster({
    users: { admin: "secret" },
    settings: {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:admin",
    },
  });
});
beforeEach(async () => expect((await apply(FILE, PRUNE, "admin")).problems).toEqual([]));
afterAll(async () => {
  await kafka.close();
  world.halt("done");
});

test("access that was granted by hand is reported, and deleted only with the option and a confirmation", async () => {
  expect(await apply(FILE)).toMatchObject({ outcome: "unchanged", undeclared: [] });
  await apply(BY_HAND);
  const report = await apply(FILE);
  expect(summaryOf("cluster.yaml", report)).toMatch(/^nothing was changed, but .* user intern, .*\n.*--prune-access$/);
  const rows = changesTable(report.undeclared).split("\n").slice(1);
  expect(rows.map((row) => row.replaceAll(/ +/g, " ")).sort()).toEqual([
    "DELETE ACL of User:intern allow all on all topics",
    "DELETE ACL of User:shop deny delete on topic orders",
    "DELETE quota of client-id web producer_byte_rate 1KiB -> default",
    "DELETE quota of user shop consumer_byte_rate 1KiB -> default",
    "DELETE user intern password for SCRAM-SHA-256 and SCRAM-SHA-512",
  ]);

  expect(await apply(FILE, { ...PRUNE, ask: () => Promise.resolve(false) })).toMatchObject({ outcome: "refused" });
  expect(await apply(FILE, { ...PRUNE, dryRun: true })).toMatchObject({ outcome: "planned", changes: { length: 5 } });
  expect((await apply(FILE)).undeclared).toHaveLength(5);

  expect(await apply(FILE, PRUNE)).toMatchObject({ outcome: "applied", changes: { length: 5 }, notes: [] });
  expect(await apply(FILE)).toMatchObject({ outcome: "unchanged", undeclared: [] });
  await expect(apply("topics: {}", {}, "intern")).rejects.toThrow("rejected user intern");
});

test("--check fails for an undeclared grant, and without a terminal its deletion needs --yes", async () => {
  const login = "security.protocol=SASL_PLAINTEXT\nkontiki.admin.user=admin\nkontiki.admin.password=secret\n";
  const path = folderWith({ "cluster.yaml": `acls: [${OWN}]`, login });
  const run = (options: string) =>
    typed(`cd ${path("")}; kontiki apply -f cluster.yaml ${options}`, kafka, { KONTIKI_COMMAND_CONFIG: "login" });
  const failure = (text: RegExp) => ({ code: 1, said: expect.stringMatching(text) as string });
  expect(await run("--prune-access")).toMatchObject(failure(/DELETE +ACL of User:shop[^]*add --yes/));
  expect(await run("--check")).toMatchObject(failure(/DELETE +ACL of User:shop[^]*--prune-access/));
  expect((await run("--prune-access --yes")).code).toBe(0);
  expect(await run("--check")).toEqual({ code: 0, said: "the cluster matches cluster.yaml: nothing to change\n" });
});

test("an empty section declares that there is no entry, and an absent one declares nothing", async () => {
  expect(await apply(USERS, PRUNE)).toMatchObject({ outcome: "unchanged", undeclared: [] });
  for (const empty of ["quotas: []", "quotas:\n# - {user: shop}"])
    expect((await apply(empty)).undeclared).toMatchObject([{ kind: "remove-quota", name: "user shop" }]);
});

test("a password for a mechanism that the file does not list is undeclared", async () => {
  const file = "users: {admin: {}, ci: {}, shop: {mechanisms: [SCRAM-SHA-512]}}";
  const extra = { kind: "delete-user", name: "shop", credentials: [{ mechanism: "SCRAM-SHA-256" }] };
  expect(await apply(file, PRUNE)).toMatchObject({ outcome: "applied", changes: [extra] });
  expect(await apply("topics: {}", {}, "shop")).toMatchObject({ outcome: "unchanged" });
});

test("an export without ACLs reports the first one as drift", async () => {
  await apply("acls: []", PRUNE, "admin");
  const login = "security.protocol=SASL_PLAINTEXT\nkontiki.admin.user=admin\nkontiki.admin.password=secret\n";
  const line = `cd ${folderWith({ login })("")}; kontiki export 2>/dev/null`;
  const { said } = await typed(line, kafka, { KONTIKI_COMMAND_CONFIG: "login" });
  await apply(`acls: [${OWN}]`, {}, "admin");
  expect((await apply(said, {}, "admin")).undeclared).toMatchObject([{ kind: "remove-acl", name: "User:ci" }]);
});

test.for<[string, string, RegExp]>([
  ["removes its own ACL", "acls: [{allow: shop, produce: orders}]", /User:ci runs this command/],
  ["denies itself", `acls: [${OWN}, {deny: "*", cluster: true, operations: [alter]}]`, /User:ci runs this command/],
  ["hides the ACLs", `acls: [${OWN}, {deny: ci, cluster: true, operations: [describe]}]`, /User:ci runs this command/],
  ["has nothing to compare", "topics: {}", /requires a users, acls or quotas section/],
  ["deletes its own user", "users: {admin: {}, shop: {}}", /user ci runs this command/],
])("a plan that %s changes nothing", async ([, file, problem]) => {
  const { outcome, problems } = await apply(file, PRUNE);
  expect([outcome, problems]).toEqual(["refused", [{ line: null, message: expect.stringMatching(problem) as string }]]);
  expect(await apply(FILE)).toMatchObject({ outcome: "unchanged", undeclared: [] });
});

test("a super user's password is kept, and a super user may remove the other administrators", async () => {
  await apply("users: {admin: {password: secret}}", { setPasswords: true }, "admin");
  const { problems } = await apply("users: {ci: {}, shop: {}}", PRUNE);
  expect(problems).toMatchObject([{ message: expect.stringContaining("admin is a super user") as string }]);
  expect(await apply("acls: []", PRUNE, "admin")).toMatchObject({ outcome: "applied" });
});

test("the suggested ACL replaces a broader one without a lockout", async () => {
  const file = "acls: [{allow: ci, cluster: true, operations: [alter]}]";
  expect(await apply(file, PRUNE)).toMatchObject({ outcome: "applied" });
  expect(await apply(file)).toMatchObject({ outcome: "unchanged", undeclared: [] });
});
