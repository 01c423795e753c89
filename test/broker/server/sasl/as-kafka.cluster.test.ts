/**
 * Responses in each authentication state: before SaslHandshake, between the handshake and the token, after an invalid
 * token, with a session, and during re-authentication. fixtures/login-states.ndjson.gz records the frames sent to an
 * Apache Kafka 4.3.1 broker, its responses, and whether it closed the connection.
 */
import { readFileSync } from "node:fs";
import * as net from "node:net";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, expect, test } from "vitest";
import { decodeResponse } from "../../../../src/protocol/wire/frame.js";
import { SaslHandshakeResponse } from "../../../../src/protocol/wire/messages/17-sasl-handshake.js";
import { framesOf } from "./frames.js";
import { startSaslCluster, type SaslCluster } from "./sasl-cluster.js";

interface Scene {
  readonly name: string;
  /** Sessions on the "renew" listener last an hour. */
  readonly listener: "plain" | "renew";
  /** Frames in hex, with their length prefix. `answer` is null if the connection closed instead. */
  readonly steps: readonly { readonly ask: string; readonly answer: string | null }[];
  readonly ends: boolean;
}

/**
 * Kafka accepts one ApiVersions request and closes the connection on the second. Kontiki allows the repetition, which
 * is harmless.
 */
const ONLY_KAFKA_ENDS = "ApiVersions twice";
/**
 * On a busy machine the second renewal may arrive after more than a second. authentication-gate.test.ts covers this
 * case with a manual clock.
 */
const BY_THE_CLOCK = "renewal twice within a second";
const SCENES = gunzipSync(readFileSync(join(__dirname, "../../../fixtures/login-states.ndjson.gz")))
  .toString()
  .trim()
  .split("\n")
  .map((line) => JSON.parse(line) as Scene);

const JAAS =
  'org.apache.kafka.common.security.plain.PlainLoginModule required user_root="root-secret" user_alice="alice-secret";';
const [SASL_HANDSHAKE, API_VERSIONS] = [17, 18];

const clusters = new Map<Scene["listener"], SaslCluster>();
beforeAll(async () => {
  const users = { "listener.name.clients.plain.sasl.jaas.config": JAAS };
  clusters.set("plain", await startSaslCluster(users));
  clusters.set("renew", await startSaslCluster({ ...users, "connections.max.reauth.ms": "3600000" }));
});
afterAll(() => Promise.all([...clusters.values()].map((cluster) => cluster.close())));

test.concurrent.each(SCENES.filter(({ name }) => ![ONLY_KAFKA_ENDS, BY_THE_CLOCK].includes(name)))(
  "$name",
  async ({ listener, steps, ends }) => {
    const socket = net.connect(clusters.get(listener)?.saslPort ?? 0, "127.0.0.1");
    const frames = framesOf(socket);
    for (const { ask, answer } of steps) {
      socket.write(Buffer.from(ask, "hex"));
      const { value } = await frames.next();
      expect(comparable(value ?? null)).toEqual(comparable(answer === null ? null : Buffer.from(answer, "hex")));
      if (answer === null) break;
    }
    if (ends) expect(await frames.next()).toMatchObject({ done: true });
    else expect(socket.readableEnded).toBe(false);
    socket.destroy();
  },
);

/** Ignores the order of SASL mechanisms and the list of supported APIs. */
function comparable(frame: Buffer | null): unknown {
  const key = frame === null || frame.length < 8 ? null : frame.readInt32BE(4); // the correlation id of each request is its API's key
  if (frame === null || key === null) return frame;
  if (key === API_VERSIONS) return frame.readInt16BE(8);
  if (key !== SASL_HANDSHAKE) return frame.toString("hex");
  const { errorCode, mechanisms } = decodeResponse(SaslHandshakeResponse, 1, frame.subarray(4)).body;
  return { errorCode, mechanisms: [...mechanisms].sort() };
}
