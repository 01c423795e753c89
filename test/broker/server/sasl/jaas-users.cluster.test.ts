/**
 * If the JAAS configuration lists users for PLAIN, only those users (as in Kafka) and the configured administrator can
 * authenticate.
 */
import { Kafka, logLevel } from "kafkajs";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from "../../../../src/protocol/wire/messages/51-alter-user-scram-credentials.js";
import { saltPassword } from "../../../../src/protocol/security/scram.js";
import { withClient } from "../client.js";
import { ADMIN, startSaslCluster, type SaslCluster } from "./sasl-cluster.js";

const JAAS = {
  "listener.name.clients.plain.sasl.jaas.config": 'PlainLoginModule required user_alice="of the text";',
};
const STORED = "kontiki.plain.stored.users";

let strict: SaslCluster;
let open: SaslCluster;
beforeAll(async () => {
  [strict, open] = await Promise.all([startSaslCluster(JAAS), startSaslCluster({ ...JAAS, [STORED]: "true" })]);
  await Promise.all([strict, open].map(storeUsers));
});
afterAll(() => Promise.all([strict.close(), open.close()]));

async function storeUsers({ open: address }: SaslCluster): Promise<void> {
  const salt = Buffer.from("of the test");
  const upsertions = ["alice", "bob"].map((name) => ({
    name,
    mechanism: 2,
    iterations: 4096,
    salt,
    saltedPassword: saltPassword("SCRAM-SHA-512", "stored", { salt, iterations: 4096 }),
  }));
  await withClient(Number(address.split(":")[1]), (client) =>
    client.ask(AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, { deletions: [], upsertions }),
  );
}

async function mayLogIn(at: SaslCluster, mechanism: "plain" | "scram-sha-512", username: string, password: string) {
  const sasl = { mechanism, username, password } as Parameters<typeof kafkaWith>[1];
  const admin = kafkaWith(at, sasl).admin();
  const connected = await admin.connect().then(
    () => true,
    () => false,
  );
  await admin.disconnect();
  return connected;
}

function kafkaWith(at: SaslCluster, sasl: { mechanism: "plain"; username: string; password: string }): Kafka {
  return new Kafka({ brokers: [at.sasl], sasl, logLevel: logLevel.NOTHING, retry: { retries: 0 } });
}

test("PLAIN rejects a user who is not in the JAAS configuration, and a SCRAM-only password", async () => {
  expect(await mayLogIn(strict, "plain", "alice", "of the text")).toBe(true);
  expect(await mayLogIn(strict, "plain", "alice", "stored")).toBe(false);
  expect(await mayLogIn(strict, "plain", "bob", "stored")).toBe(false);
  expect(await mayLogIn(strict, "scram-sha-512", "bob", "stored")).toBe(true);
});

test("the configured administrator is never locked out", async () => {
  expect(await mayLogIn(strict, "plain", ADMIN.username, ADMIN.password)).toBe(true);
});

test("a setting enables PLAIN for SCRAM users, which is the default in a cluster created by an older build", async () => {
  expect(await mayLogIn(open, "plain", "alice", "of the text")).toBe(true);
  expect(await mayLogIn(open, "plain", "bob", "stored")).toBe(true);
});
