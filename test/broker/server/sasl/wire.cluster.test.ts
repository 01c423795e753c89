/** How a SASL listener handles malformed input and the protocol of very old clients. */
import * as net from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { decodeResponse, encodeRequestFrame } from "../../../../src/protocol/wire/frame.js";
import { MetadataRequest, MetadataResponse } from "../../../../src/protocol/wire/messages/03-metadata.js";
import {
  SaslHandshakeRequest,
  SaslHandshakeResponse,
} from "../../../../src/protocol/wire/messages/17-sasl-handshake.js";
import { ApiVersionsRequest, ApiVersionsResponse } from "../../../../src/protocol/wire/messages/18-api-versions.js";
import {
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
} from "../../../../src/protocol/wire/messages/36-sasl-authenticate.js";
import type { Message } from "../../../../src/protocol/wire/message.js";
import { framesOf } from "./frames.js";
import { ADMIN, startSaslCluster, type SaslCluster } from "./sasl-cluster.js";

let cluster: SaslCluster;
beforeAll(async () => {
  cluster = await startSaslCluster({ "sasl.server.max.receive.size": "1000" });
});
afterAll(() => cluster.close());

/** A raw connection that sends the given bytes and reads one frame at a time. */
class Wire {
  readonly #frames: ReturnType<typeof framesOf>;

  private constructor(readonly socket: net.Socket) {
    this.#frames = framesOf(socket);
  }

  static async open(): Promise<Wire> {
    const socket = net.connect(cluster.saslPort, "127.0.0.1");
    await new Promise((resolve) => socket.once("connect", resolve));
    return new Wire(socket);
  }

  /** The next frame without its length prefix, or null if the connection has closed. */
  async frame(): Promise<Buffer | null> {
    const next = await this.#frames.next().catch(() => null); // reset by the broker
    return next?.value?.subarray(4) ?? null;
  }

  async ask<Q, QIn, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    version: number,
    value: QIn,
  ): Promise<R | null> {
    for (const part of encodeRequestFrame(request, version, { correlationId: 1, clientId: "c" }, value))
      this.socket.write(part);
    const frame = await this.frame();
    return frame === null ? null : decodeResponse(response, version, frame).body;
  }

  shake(version: number, mechanism = "PLAIN"): Promise<SaslHandshakeResponse | null> {
    return this.ask(SaslHandshakeRequest, SaslHandshakeResponse, version, { mechanism });
  }

  authenticate(text: string): Promise<SaslAuthenticateResponse | null> {
    return this.ask(SaslAuthenticateRequest, SaslAuthenticateResponse, 2, { authBytes: Buffer.from(text) });
  }

  metadata(): Promise<MetadataResponse | null> {
    return this.ask(MetadataRequest, MetadataResponse, 12, { topics: [] });
  }
}

const RIGHT = `\0${ADMIN.username}\0${ADMIN.password}`;

test("a client that requests Metadata before authenticating is disconnected without a response", async () => {
  const wire = await Wire.open();
  expect(await wire.ask(ApiVersionsRequest, ApiVersionsResponse, 3, SOFTWARE)).toMatchObject({ errorCode: 0 });
  expect(await wire.metadata()).toBeNull();
});

test("all APIs are served after authentication with SaslAuthenticate", async () => {
  const wire = await Wire.open();
  expect(await wire.shake(1)).toEqual({ errorCode: 0, mechanisms: ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] });
  expect(await wire.authenticate(RIGHT)).toMatchObject({ errorCode: 0, sessionLifetimeMs: 0n });
  expect((await wire.metadata())?.brokers).toHaveLength(1);
  wire.socket.destroy();
});

test("raw SASL tokens follow SaslHandshake v0", async () => {
  const bare = (text: string) => {
    const token = Buffer.from(`....${text}`);
    token.writeInt32BE(token.length - 4);
    return token;
  };
  const wire = await Wire.open();
  expect(await wire.shake(0)).toMatchObject({ errorCode: 0 });
  wire.socket.write(bare(RIGHT));
  expect(await wire.frame()).toHaveLength(0);
  expect((await wire.metadata())?.brokers).toHaveLength(1);
  wire.socket.destroy();
  const refused = await Wire.open();
  await refused.shake(0);
  refused.socket.write(bare(`${RIGHT}x`));
  expect(await refused.frame()).toBeNull();
});

test("an authentication error is sent before the connection closes", async () => {
  const wire = await Wire.open();
  await wire.shake(1);
  expect(await wire.authenticate(`${RIGHT}x`)).toMatchObject({
    errorCode: 58,
    errorMessage: "Authentication failed: Invalid username or password",
  });
  expect(await wire.frame()).toBeNull();
  const other = await Wire.open();
  expect(await other.shake(1, "GSSAPI")).toMatchObject({ errorCode: 33, mechanisms: expect.any(Array) as string[] });
  expect(await other.frame()).toBeNull();
});

test("a lower request size limit applies before authentication", async () => {
  const wire = await Wire.open();
  await wire.shake(1);
  expect(await wire.authenticate(`\0x\0${"x".repeat(1_000)}`)).toBeNull();
  const trusted = await Wire.open();
  await trusted.shake(1);
  await trusted.authenticate(RIGHT);
  const topics = [{ name: "x".repeat(2_000) }];
  expect(await trusted.ask(MetadataRequest, MetadataResponse, 12, { topics })).toMatchObject({
    topics: [{ errorCode: 17 }],
  });
  trusted.socket.destroy();
});

const SOFTWARE = { clientSoftwareName: "test", clientSoftwareVersion: "1" };
