/** kafkajs at listeners that let nobody in who does not belong. */
import { randomUUID } from "node:crypto";
import kafkajs from "kafkajs";
import { check, password, read, refused, sasl, short, ssl, tls, untilExpired } from "./kit.mjs";

const login = (mechanism, secret = password) => ({ mechanism, username: "alice", password: secret });
const bearer = (file) => ({ mechanism: "oauthbearer", oauthBearerProvider: async () => ({ value: read(file) }) });

function client(brokers, security) {
  return new kafkajs.Kafka({ brokers, ...security, retry: { retries: 1 }, logLevel: kafkajs.logLevel.NOTHING });
}

async function write(kafka, topic, value) {
  const producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  try {
    await producer.connect();
    await producer.send({ topic, messages: [{ value }] });
  } finally {
    await producer.disconnect();
  }
}

async function writesAndReads(kafka) {
  const value = randomUUID();
  await write(kafka, "open", value);
  const consumer = kafka.consumer({ groupId: `kafkajs-${value}`, maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topic: "open", fromBeginning: true });
  await new Promise((done, fail) => {
    consumer.on("consumer.crash", ({ payload }) => fail(payload.error));
    const eachMessage = async ({ message }) => void (String(message.value) === value && done());
    consumer.run({ eachMessage }).catch(fail);
  });
  await consumer.disconnect();
}

const alice = client(ssl, { ssl: tls("alice") });
await check("kafkajs: TLS with a certificate: writes and reads", () => writesAndReads(alice));
const ways = [login("plain"), login("scram-sha-256"), login("scram-sha-512"), bearer("token")];
for (const way of ways)
  await check(`kafkajs: ${way.mechanism.toUpperCase()}: writes and reads`, () => writesAndReads(client(sasl, { ssl: tls(), sasl: way }))); // prettier-ignore

const denied = (what, words, security, brokers = ssl) =>
  refused(`kafkajs: ${what}: told at once`, words, () => write(client(brokers, security), "open", "no"));
for (const mechanism of ["plain", "scram-sha-256", "scram-sha-512"])
  await denied(`a wrong password by ${mechanism.toUpperCase()}`, /SASLAuthentication.*(Invalid username or password|invalid credentials)/, { ssl: tls(), sasl: login(mechanism, "wrong") }, sasl); // prettier-ignore
// It takes the reason for a success, and its next request ends the connection.
await denied("a token that somebody else has signed", /Closed connection|current SASL state/, { ssl: tls(), sasl: bearer("forged-token") }, sasl); // prettier-ignore
await denied("a certificate of an unknown authority", /alert (unknown ca|certificate unknown)/, {
  ssl: tls("stranger"),
});
await denied("a certificate that has expired", /alert certificate (expired|unknown)/, { ssl: tls("late") });
await denied("no certificate", /alert (certificate required|bad certificate)/, { ssl: tls() });
await denied("a server of an unknown authority", /unable to verify|self.signed certificate/, { ssl: tls("alice", "stranger-ca") }); // prettier-ignore
await refused("kafkajs: a topic that it may not see: told at once", /Not authorized to access topics/, () => write(alice, "closed", "no")); // prettier-ignore
await untilExpired();
await denied("a server whose certificate has expired", /certificate has expired/, { ssl: tls("alice") }, short);
process.exit(0);
