/** Starts the nodes of a new test cluster, and creates its topics and users. */
import { withoutUnit } from "../../platform/format/setting-values-with-units.js";
import type { SecurityAlteration } from "../../controller/coordination/admin-command-types.js";
import { OFFSETS_TOPIC } from "../../broker/groups/offsets-topic.js";
import { SYSTEM_RANDOM } from "../../platform/host/random.js";
import { initCodecs } from "../../protocol/records/compression-codecs.js";
import { SALT_SECRET } from "../../protocol/security/sasl/credential-lookup.js";
import * as scram from "../../protocol/security/scram.js";
import { TRANSACTIONS_TOPIC } from "../../broker/transactions/transactions-topic.js";
import { isSettled } from "./wait-until-stable.js";
import type { SimulatedNodes } from "./simulated-nodes.js";
import type { TestClusterOptions } from "./types.js";

const WHAT = "the test cluster did not start";
const SECRET_BYTES = 32;

export async function setUp(nodes: SimulatedNodes, { topics = {}, users = {} }: TestClusterOptions): Promise<void> {
  await Promise.all([initCodecs(), nodes.openPorts()]); // real I/O, which must finish before simulated time runs
  for (const node of nodes.all) node.startController();
  await nodes.expect(WHAT, () => nodes.image.clusterId !== "");
  for (const node of nodes.all) node.startBroker();
  await nodes.expect(WHAT, () => isSettled(nodes));
  // Create the coordinators' internal topics now, so that the first client does not have to back off and retry.
  for (const { services } of nodes.ready.slice(0, 1)) {
    services.groups.find("", "");
    services.transactions.find("", "");
  }
  await createTopics(nodes, topics);
  await createUsers(nodes, users);
  const isCreated = (name: string) => nodes.image.topic(name) !== null;
  // A timeout is tolerated, because the configured replication factor may exceed the number of brokers.
  await nodes.until(() => [OFFSETS_TOPIC, TRANSACTIONS_TOPIC].every(isCreated), 1_000);
  await nodes.expect(WHAT, () => isSettled(nodes));
}

export async function createTopics(
  nodes: SimulatedNodes,
  wanted: NonNullable<TestClusterOptions["topics"]>,
): Promise<void> {
  const topics = Object.entries(wanted).map(([name, { partitions = -1, replicas = -1, config = {} }]) => ({
    name,
    partitions,
    replicationFactor: replicas,
    assignments: [],
    configs: Object.entries(config).map(([setting, value]) => ({
      name: setting,
      value: withoutUnit(setting, String(value)),
    })),
  }));
  if (topics.length > 0) await nodes.admin("topics", { kind: "create-topics", topics, validateOnly: false });
}

async function createUsers(nodes: SimulatedNodes, passwords: NonNullable<TestClusterOptions["users"]>): Promise<void> {
  const users = Object.entries(passwords).map(([name, password]): SecurityAlteration => {
    const changes = scram.SCRAM_MECHANISMS.map((mechanism) => {
      const how = {
        salt: scram.saltFrom(SYSTEM_RANDOM.bytes(scram.SALT_DRAW_BYTES)),
        iterations: scram.ITERATIONS.min,
      };
      const salted = { ...how, saltedPassword: scram.saltPassword(mechanism, password, how) };
      return { name: mechanism, value: scram.credentialText(scram.credentialOf(mechanism, salted)) };
    });
    return { type: "user", name, changes };
  });
  if (users.length === 0) return;
  const value = Buffer.from(SYSTEM_RANDOM.bytes(SECRET_BYTES)).toString("base64");
  const secret = { type: "user", name: "", changes: [{ name: SALT_SECRET, value }] } as const;
  await nodes.admin("users", { kind: "alter-security", alterations: [...users, secret] });
}
