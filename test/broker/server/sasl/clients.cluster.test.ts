/** Real client libraries with each SASL mechanism: with the correct password, a wrong password, and an unknown user. */
import * as crypto from "node:crypto";
import * as fs from "node:fs";
import * as os from "node:os";
import * as path from "node:path";
import { Admin, Consumer, Producer, stringDeserializers, stringSerializers } from "@platformatic/kafka";
import { Kafka, logLevel, type SASLOptions } from "kafkajs";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { publicJwk, signedToken, type Signer } from "../../../protocol/security/sasl/tokens.js";
import { ADMIN, startSaslCluster, type SaslCluster } from "./sasl-cluster.js";

const signer: Signer = { algorithm: "RS256", id: "1", ...crypto.generateKeyPairSync("rsa", { modulusLength: 2048 }) };
const keys = fs.mkdtempSync(path.join(os.tmpdir(), "kontiki-keys-"));
let cluster: SaslCluster;

beforeAll(async () => {
  fs.writeFileSync(path.join(keys, "jwks.json"), JSON.stringify({ keys: [publicJwk(signer)] }));
  cluster = await startSaslCluster({
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
    "listener.name.clients.plain.sasl.jaas.config":
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="alice-secret";',
    "sasl.oauthbearer.jwks.endpoint.url": `file://${keys}/jwks.json`,
    "sasl.oauthbearer.expected.audience": "kafka",
  });
});
afterAll(async () => {
  await cluster.close();
  fs.rmSync(keys, { recursive: true });
});

/** A token that is valid for an hour, unless `claims` overrides the expiry. */
function token(claims: object = {}): string {
  const now = Math.floor(Date.now() / 1_000);
  return signedToken(signer, { sub: "alice", aud: "kafka", iat: now, exp: now + 3_600, ...claims });
}

async function topicsOf(sasl: SASLOptions): Promise<readonly string[]> {
  const kafka = new Kafka({ brokers: [cluster.sasl], sasl, logLevel: logLevel.NOTHING, retry: { retries: 0 } });
  const admin = kafka.admin();
  try {
    await admin.connect();
    return await admin.listTopics();
  } finally {
    await admin.disconnect();
  }
}

describe("kafkajs", () => {
  test.each(["plain", "scram-sha-256", "scram-sha-512"] as const)("%s", async (mechanism) => {
    await expect(topicsOf({ mechanism, ...ADMIN })).resolves.toEqual(expect.any(Array));
    for (const wrong of [
      { username: ADMIN.username, password: "guess" },
      { username: "nobody", password: "guess" },
    ])
      await expect(topicsOf({ mechanism, ...wrong })).rejects.toThrow(/authentication failed/i);
  });

  test("PLAIN for a user defined in the listener's settings", async () => {
    await expect(topicsOf({ mechanism: "plain", username: "alice", password: "alice-secret" })).resolves.toBeDefined();
    await expect(topicsOf({ mechanism: "plain", username: "alice", password: "root-secret" })).rejects.toThrow(
      "Authentication failed: Invalid username or password",
    );
  });

  test("OAUTHBEARER", async () => {
    const bearer = (value: string): SASLOptions => ({
      mechanism: "oauthbearer",
      oauthBearerProvider: () => Promise.resolve({ value }),
    });
    await expect(topicsOf(bearer(token()))).resolves.toBeDefined();
    await expect(topicsOf(bearer(token({ aud: "web" })))).rejects.toThrow();
    await expect(topicsOf(bearer(`${token()}x`))).rejects.toThrow();
  });

  test("OAUTHBEARER: a client that continues with a rejected token fails immediately", async () => {
    const sasl: SASLOptions = {
      mechanism: "oauthbearer",
      oauthBearerProvider: () => Promise.resolve({ value: token({ exp: 1 }) }),
    };
    const asked = vi.fn();
    const producer = new Kafka({ brokers: [cluster.sasl], sasl, logLevel: logLevel.NOTHING }).producer();
    producer.on("producer.network.request", ({ payload }) => asked(payload.apiName));
    await producer.connect();
    await expect(producer.send({ topic: "orders", messages: [{ value: "book" }] })).rejects.toMatchObject({
      message: "Request is not valid given the current SASL state",
      retriable: false,
    });
    expect(asked.mock.calls.filter(([name]) => name === "Metadata")).toHaveLength(1);
    await producer.disconnect();
  });
});

test.each(["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"] as const)(
  "@platformatic/kafka writes and reads over %s",
  async (mechanism) => {
    const sasl = mechanism === "OAUTHBEARER" ? { mechanism, token: token() } : { mechanism, ...ADMIN };
    const options = { clientId: "c", bootstrapBrokers: [cluster.sasl], retries: 10, retryDelay: 100, sasl };
    const topic = `t-${mechanism}`;
    const admin = new Admin(options);
    await admin.createTopics({ topics: [topic], partitions: 1, replicas: 1 });
    await admin.close();
    const producer = new Producer({ ...options, serializers: stringSerializers });
    await producer.send({ messages: [{ topic, key: "k", value: "v" }] });
    await producer.close();
    const consumer = new Consumer({ ...options, groupId: topic, deserializers: stringDeserializers });
    const stream = await consumer.consume({ topics: [topic], mode: "earliest", autocommit: false });
    for await (const message of stream) {
      expect(message.value).toBe("v");
      break;
    }
    await stream.close();
    await consumer.close();

    const wrong =
      mechanism === "OAUTHBEARER" ? { mechanism, token: token({ exp: 1 }) } : { ...sasl, password: "guess" };
    const refused = new Admin({ ...options, retries: 0, sasl: wrong });
    await expect(refused.listTopics()).rejects.toThrow();
    await refused.close();
  },
);
