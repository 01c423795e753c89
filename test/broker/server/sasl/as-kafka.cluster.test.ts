/**
 * What a client hears in each state of a login: before SaslHandshake, between it and the token, after a token that does not hold, with a session, and while it renews
 * that. fixtures/login-states.ndjson.gz has what clients sent to an Apache Kafka 4.3.1 broker, frame by frame, what came back, and whether the connection ended.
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
  /** "renew": sessions there last an hour. */
  readonly listener: "plain" | "renew";
  /** In hex, each frame with its length. An answer is null where the connection ended instead. */
  readonly steps: readonly { readonly ask: string; readonly answer: string | null }[];
  readonly ends: boolean;
}

/** Kafka takes one ApiVersions and ends the connection at the second. A client that asks again harms nobody. */
const ONLY_KAFKA_ENDS = "ApiVersions twice";
/** On a busy machine it may come later than that: authentication-gate.test.ts has it, by a clock of its own. */
const BY_THE_CLOCK = "renewal twice within a second";
const SCENES = gunzipSync(readFileSync(join(__dirname, "../../../fixtures/login-states.ndjson.gz")))
  .toString()
  .trim()
  .split("\n")
  .map((line) => JSON.parse(line) as Scene); // laid out as above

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

/** Mechanisms are a set, and which APIs there are is another matter. */
function comparable(frame: Buffer | null): unknown {
  const key = frame === null || frame.length < 8 ? null : frame.readInt32BE(4); // the correlation id of each request is its API's key
  if (frame === null || key === null) return frame;
  if (key === API_VERSIONS) return frame.readInt16BE(8);
  if (key !== SASL_HANDSHAKE) return frame.toString("hex");
  const { errorCode, mechanisms } = decodeResponse(SaslHandshakeResponse, 1, frame.subarray(4)).body;
  return { errorCode, mechanisms: [...mechanisms].sort() };
}
