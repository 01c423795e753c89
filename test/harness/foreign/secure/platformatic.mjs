/** @platformatic/kafka at listeners that let nobody in who does not belong. */
import { randomUUID } from "node:crypto";
import { Consumer, MessagesStreamModes, Producer, stringDeserializers, stringSerializers } from "@platformatic/kafka";
import { check, password, read, refused, sasl, short, ssl, tls, untilExpired } from "./kit.mjs";

const CLIENT = "@platformatic/kafka";
/** All that it tells of an alert. */
const CLOSED = /Connection closed/;
const login = (mechanism, secret = password) => ({ mechanism, username: "alice", password: secret });
const bearer = (file) => ({ mechanism: "OAUTHBEARER", token: read(file) });
const options = (bootstrapBrokers, security) => ({ clientId: "secure", bootstrapBrokers, retries: 1, retryDelay: 100, ...security }); // prettier-ignore

async function write(brokers, security, topic, value) {
  const producer = new Producer({ ...options(brokers, security), serializers: stringSerializers });
  try {
    await producer.send({ messages: [{ topic, value }] });
  } finally {
    await producer.close(true);
  }
}

async function writesAndReads(brokers, security) {
  const value = randomUUID();
  await write(brokers, security, "open", value);
  const consumer = new Consumer({ ...options(brokers, security), groupId: value, deserializers: stringDeserializers });
  const stream = await consumer.consume({ topics: ["open"], mode: MessagesStreamModes.EARLIEST, maxWaitTime: 100 });
  for await (const message of stream) if (message.value === value) break;
  await consumer.close(true);
}

await check(`${CLIENT}: TLS with a certificate: writes and reads`, () => writesAndReads(ssl, { tls: tls("alice") }));
const ways = [login("PLAIN"), login("SCRAM-SHA-256"), login("SCRAM-SHA-512"), bearer("token")];
for (const way of ways)
  await check(`${CLIENT}: ${way.mechanism}: writes and reads`, () => writesAndReads(sasl, { tls: tls(), sasl: way }));

const denied = (what, words, security, brokers = ssl) =>
  refused(`${CLIENT}: ${what}: told at once`, words, () => write(brokers, security, "open", "no"));
for (const mechanism of ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"])
  await denied(`a wrong password by ${mechanism}`, /SASL authentication failed/, { tls: tls(), sasl: login(mechanism, "wrong") }, sasl); // prettier-ignore
// It takes the reason for a success, and its next request ends the connection.
await denied("a token that somebody else has signed", CLOSED, { tls: tls(), sasl: bearer("forged-token") }, sasl); // prettier-ignore
await denied("a certificate of an unknown authority", CLOSED, { tls: tls("stranger") });
await denied("a certificate that has expired", CLOSED, { tls: tls("late") });
await denied("no certificate", CLOSED, { tls: tls() });
await denied("a server of an unknown authority", /unable to verify|self.signed certificate/, { tls: tls("alice", "stranger-ca") }); // prettier-ignore
await refused(`${CLIENT}: a topic that it may not see: told at once`, /Topic authorization failed/, () => write(ssl, { tls: tls("alice") }, "closed", "no")); // prettier-ignore
await untilExpired();
await denied("a server whose certificate has expired", /certificate has expired/, { tls: tls("alice") }, short);
process.exit(0);
