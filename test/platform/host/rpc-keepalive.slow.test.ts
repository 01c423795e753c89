/** A gRPC connection ends after silence, but not while data arrives. These tests mostly wait, so they run concurrently. */
import { test, type TestContext } from "vitest";
import { RpcHub } from "../../../src/platform/host/rpc/rpc-hub.js";
import type { RpcSecurity } from "../../../src/platform/host/rpc/mutual-tls-authentication.js";
import type { RawStream } from "../../../src/platform/world/carrier-rpc.js";
import { FarRelay } from "./far-relay.js";
import { tlsOfNodes } from "./tls-of-nodes.js";

const HOST = "127.0.0.1";
const METHOD = "kontiki.test.v1.Test/Slow";
const BYTES_PER_SECOND = 20_000;

/** The size of the next message, or how the stream ends. */
function next(stream: RawStream): Promise<number | string> {
  return new Promise((ended) => {
    stream.handlers = { message: ({ length }) => ended(length), sent: () => undefined, ended };
  });
}

async function connect(security: RpcSecurity | null, { onTestFinished }: TestContext) {
  const serving = await RpcHub.start({ listen: { host: HOST, port: 0 }, security });
  const dialling = await RpcHub.start({ listen: null, security });
  const relay = await FarRelay.start({ roundTripMs: 2, bytesPerSecond: BYTES_PER_SECOND }, () => serving.port);
  onTestFinished(() => [dialling, serving, relay].forEach((one) => one.close()));
  const accepted = new Promise<RawStream>((resolve) => serving.serve(METHOD, resolve));
  const client = dialling.open({ host: HOST, port: relay.port }, METHOD);
  const server = await accepted;
  server.send(new Uint8Array(1));
  await next(client);
  return { relay, client, server };
}

for (const [name, security] of Object.entries({ plaintext: null, TLS: tlsOfNodes() })) {
  test.concurrent(`18 s of queued data in either direction do not end a connection (${name})`, async (context) => {
    const message = new Uint8Array(18 * BYTES_PER_SECOND);
    const transfer = async (from: RawStream, to: RawStream) => {
      const first = Promise.race([next(from), next(to)]);
      from.send(message);
      context.expect(await first).toBe(message.length);
    };
    const [up, down] = [await connect(security, context), await connect(security, context)];
    await Promise.all([transfer(up.client, up.server), transfer(down.server, down.client)]);
  });

  test.concurrent(`a silent connection ends on both sides, and an idle one does not (${name})`, async (context) => {
    const idle = await connect(security, context);
    const { relay, client, server } = await connect(security, context);
    const onIdle = next(idle.server);
    relay.there.hold();
    relay.back.hold();
    context.expect(await Promise.all([next(client), next(server)])).toEqual(["timed-out", "reset"]);
    idle.client.send(new Uint8Array(7));
    context.expect(await onIdle).toBe(7);
  });
}
