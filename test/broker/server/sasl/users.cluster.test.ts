/** SCRAM users in the metadata: AlterUserScramCredentials takes effect immediately, and no response reveals a hash. */
import { Kafka, logLevel, type SASLOptions } from "kafkajs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { errorName } from "../../../../src/protocol/wire/errors.js";
import {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from "../../../../src/protocol/wire/messages/50-describe-user-scram-credentials.js";
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from "../../../../src/protocol/wire/messages/51-alter-user-scram-credentials.js";
import { saltPassword } from "../../../../src/protocol/security/scram.js";
import { withClient } from "../client.js";
import { ADMIN, startSaslCluster, type SaslCluster } from "./sasl-cluster.js";

let cluster: SaslCluster;
beforeAll(async () => {
  cluster = await startSaslCluster();
});
afterAll(() => cluster.close());

const [SHA_256, SHA_512, NO_SUCH] = [1, 2, 3];
const salt = Buffer.from("of the test");

function credential(name: string, password: string, { mechanism = SHA_512, iterations = 4096 } = {}) {
  const scram = mechanism === SHA_256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
  return { name, mechanism, iterations, salt, saltedPassword: saltPassword(scram, password, { salt, iterations }) };
}

type Alteration = Parameters<typeof AlterUserScramCredentialsRequest.encode>[0];

/** @returns each user's error, sorted by name */
async function alter(request: Alteration): Promise<readonly (readonly [string, string])[]> {
  const port = Number(cluster.open.split(":")[1]);
  const { results } = await withClient(port, (client) =>
    client.ask(AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, request),
  );
  return results.map((one) => [one.user, errorName(one.errorCode)] as const).sort(([a], [b]) => (a < b ? -1 : 1));
}

async function describeUsers(users: readonly string[] | null) {
  const port = Number(cluster.open.split(":")[1]);
  const { results } = await withClient(port, (client) =>
    client.ask(DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse, {
      users: users?.map((name) => ({ name })) ?? null,
    }),
  );
  return results.map(
    ({ user, errorCode, credentialInfos }) =>
      `${user} ${errorName(errorCode)} ${credentialInfos.map((one) => `${one.mechanism}:${one.iterations}`).join()}`,
  );
}

async function mayLogIn(sasl: SASLOptions): Promise<boolean> {
  const kafka = new Kafka({ brokers: [cluster.sasl], sasl, logLevel: logLevel.NOTHING, retry: { retries: 0 } });
  const admin = kafka.admin();
  const connected = admin.connect().then(
    () => true,
    (error: unknown) => {
      expect(String(error)).toMatch(/authentication failed/i);
      return false;
    },
  );
  await connected;
  await admin.disconnect();
  return connected;
}

test("a user is created, gets a new password, and is deleted", async () => {
  const name = "__proto__,=ä"; // special characters must not affect a user name
  const logIn = (password: string, mechanism: "plain" | "scram-sha-256" | "scram-sha-512" = "scram-sha-512") =>
    mayLogIn({ mechanism, username: name, password });
  expect(await logIn("one")).toBe(false);
  expect(await alter({ deletions: [], upsertions: [credential(name, "one")] })).toEqual([[name, "NONE"]]);
  expect(await logIn("one")).toBe(true);
  expect(await logIn("one", "plain")).toBe(true);
  expect(await logIn("one", "scram-sha-256")).toBe(false);
  expect(await alter({ deletions: [], upsertions: [credential(name, "two")] })).toEqual([[name, "NONE"]]);
  expect([await logIn("one"), await logIn("one", "plain"), await logIn("two"), await logIn("two", "plain")]).toEqual([
    false,
    false,
    true,
    true,
  ]);
  expect(await describeUsers([name])).toEqual([`${name} NONE 2:4096`]);
  expect(await alter({ deletions: [{ name, mechanism: SHA_512 }], upsertions: [] })).toEqual([[name, "NONE"]]);
  expect([await logIn("two"), await logIn("two", "plain")]).toEqual([false, false]);
  expect(await describeUsers(null)).toEqual([]);
});

test("a stored user overrides the configured administrator of the same name", async () => {
  const { username: name } = ADMIN;
  expect(await mayLogIn({ mechanism: "scram-sha-256", ...ADMIN })).toBe(true);
  await alter({ deletions: [], upsertions: [credential(name, "of the cluster")] });
  for (const mechanism of ["plain", "scram-sha-256", "scram-sha-512"] as const)
    expect(await mayLogIn({ mechanism, ...ADMIN })).toBe(false);
  expect(await mayLogIn({ mechanism: "plain", username: name, password: "of the cluster" })).toBe(true);
  await alter({ deletions: [{ name, mechanism: SHA_512 }], upsertions: [] });
  expect(await mayLogIn({ mechanism: "plain", ...ADMIN })).toBe(true);
});

test("each user gets Kafka's errors, without affecting the other users in the request", async () => {
  const good = credential("good", "x");
  const upsertions = [
    good,
    { ...good, mechanism: SHA_256, saltedPassword: Buffer.alloc(32, 1) },
    credential("few", "x", { iterations: 4095 }),
    credential("many", "x", { iterations: 16_385 }),
    credential("most", "x", { iterations: 16_384 }),
    { ...credential("short", "x"), saltedPassword: Buffer.alloc(32) },
    { ...credential("strange", "x"), mechanism: NO_SUCH ?? 3 },
    credential("", "x"),
    credential("twice", "x"),
    credential("twice", "y"),
  ];
  expect(await alter({ deletions: [{ name: "missing", mechanism: SHA_512 ?? 2 }], upsertions })).toEqual([
    ["", "UNACCEPTABLE_CREDENTIAL"],
    ["few", "UNACCEPTABLE_CREDENTIAL"],
    ["good", "NONE"],
    ["many", "UNACCEPTABLE_CREDENTIAL"],
    ["missing", "RESOURCE_NOT_FOUND"],
    ["most", "NONE"],
    ["short", "UNACCEPTABLE_CREDENTIAL"],
    ["strange", "UNSUPPORTED_SASL_MECHANISM"],
    ["twice", "DUPLICATE_RESOURCE"],
  ]);
  expect(await describeUsers([])).toEqual(["good NONE 1:4096,2:4096", "most NONE 2:16384"]);
  expect(await describeUsers(["most", "nobody", "good", "good"])).toEqual([
    "most NONE 2:16384",
    "nobody RESOURCE_NOT_FOUND ",
    "good DUPLICATE_RESOURCE ",
  ]);
});
