/**
 * A command authenticates before it sends a request, and reports an authentication failure in one line. The test's
 * server can simulate every failure.
 */
import { afterAll, expect, test } from "vitest";
import { UserError, Retriable } from "../../src/client/cluster/errors.js";
import { type ClientSecurity, KafkaClient } from "../../src/client/cluster/kafka-client.js";
import { errorCode } from "../../src/protocol/wire/errors.js";
import { MetadataRequest, MetadataResponse } from "../../src/protocol/wire/messages/03-metadata.js";
import { SaslHandshakeRequest, SaslHandshakeResponse } from "../../src/protocol/wire/messages/17-sasl-handshake.js";
import {
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
} from "../../src/protocol/wire/messages/36-sasl-authenticate.js";
import { clientWorld } from "../broker/server/client.js";
import { commandWording } from "../../src/cli/connect/error-messages.js";
import { answering, fakeBroker } from "./fake-broker.js";

const world = clientWorld();
afterAll(() => world.halt("done"));

const metadata = answering(MetadataRequest, MetadataResponse, () => ({
  brokers: [],
  controllerId: 1,
  topics: [],
}));
const handshake = (error: Parameters<typeof errorCode>[0] = "NONE") =>
  answering(SaslHandshakeRequest, SaslHandshakeResponse, () => ({
    errorCode: errorCode(error),
    mechanisms: ["PLAIN", "SCRAM-SHA-256"],
  }));
/** Accepts Alice's password, with a session that lasts `sessionLifetimeMs`. */
const plain = (sessionLifetimeMs = 0n) =>
  answering(SaslAuthenticateRequest, SaslAuthenticateResponse, ({ authBytes }) => {
    const isAlice = Buffer.from(authBytes).toString() === "\0alice\0secret";
    return {
      errorCode: errorCode(isAlice ? "NONE" : "SASL_AUTHENTICATION_FAILED"),
      errorMessage: isAlice ? null : "Authentication failed: Invalid username or password",
      authBytes: Buffer.alloc(0),
      sessionLifetimeMs,
    };
  });

const as = (password: string): ClientSecurity => ({
  file: "alice.properties",
  tls: null,
  sasl: { mechanism: "PLAIN", user: "alice", password },
});

async function connect(handlers: Parameters<typeof fakeBroker>[1], security?: ClientSecurity) {
  const broker = await fakeBroker(world, handlers);
  const { network, clock, random } = world;
  const reach = {
    network,
    clock,
    random,
    wording: commandWording(security),
    ...(security === undefined ? {} : { security }),
  };
  try {
    const client = await KafkaClient.connect(reach, [{ host: "127.0.0.1", port: broker.port }], 5_000);
    return { client, broker };
  } catch (error) {
    await broker.close();
    throw error;
  }
}
const ask = (client: KafkaClient) => client.ask(MetadataRequest, MetadataResponse, { topics: [] });

test("authentication precedes all other requests", async () => {
  const { client, broker } = await connect([handshake(), plain(), metadata], as("secret"));
  await ask(client);
  expect(broker.asked).toEqual([17, 36, 3]);
  client.close();
  await broker.close();
});

test("a session is renewed once before it expires, and requests wait for the renewal", async () => {
  const { client, broker } = await connect([handshake(), plain(200n), metadata], as("secret"));
  await world.clock.sleep(180);
  await Promise.all([ask(client), ask(client)]);
  expect(broker.asked).toEqual([17, 36, 17, 36, 3, 3]);
  client.close();
  await broker.close();
});

test.each([
  [
    [handshake(), plain(), metadata],
    "wrong",
    /^127\.0\.0\.1:\d+ rejected user alice: the user name or password in alice\.properties is wrong$/,
  ],
  [
    [handshake("UNSUPPORTED_SASL_MECHANISM"), plain(), metadata],
    "secret",
    /does not support PLAIN \(enabled mechanisms: PLAIN, SCRAM-SHA-256\): change sasl\.mechanism in alice\.properties$/,
  ],
  [
    [handshake("ILLEGAL_SASL_STATE"), plain(), metadata],
    "secret",
    /does not use SASL: remove SASL_ from security\.protocol in alice\.properties/,
  ],
  [[metadata], "secret", /is too old to support SASL authentication$/],
])(
  "a SASL failure gives a one-line error with advice, and is not retried: case %#",
  async (handlers, password, line) => {
    const error = await connect(handlers, as(password)).catch((one: unknown) => one);
    expect(error).toBeInstanceOf(UserError);
    expect(error).not.toBeInstanceOf(Retriable);
    expect((error as UserError).message).toMatch(line);
  },
);

test("a command without credentials explains that the listener may require authentication", async () => {
  const { client, broker } = await connect([metadata]);
  const question = ask(client);
  await broker.close(); // a SASL listener closes the connection on the first unauthenticated request
  await expect(question).rejects.toThrow(
    /closed the connection.*; if the listener requires authentication, pass a file with security.protocol=SASL_SSL or SASL_PLAINTEXT to --command-config$/,
  );
});

test("a plaintext command explains that the listener requires TLS", async () => {
  const listener = await world.network.listen({ host: "127.0.0.1", port: 0 }, (connection) => {
    connection.onFinish(() => connection.destroy());
    connection.onEnd(() => undefined);
    connection.onDrain(() => undefined);
    // the TLS alert "protocol version"
    connection.onData(() => connection.write([Buffer.from("15030100020246", "hex")]));
  });
  await expect(
    KafkaClient.connect(
      { ...world, wording: commandWording(undefined) },
      [{ host: "127.0.0.1", port: listener.port }],
      5_000,
    ),
  ).rejects.toThrow(
    /^127\.0\.0\.1:\d+ requires TLS: pass a file with security\.protocol=SSL or SASL_SSL to --command-config$/,
  );
  await listener.close();
});
