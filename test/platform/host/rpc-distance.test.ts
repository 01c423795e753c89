/** Streams between nodes on a high-latency link. */
import { afterEach, expect, test } from "vitest";
import { RpcHub } from "../../../src/platform/host/rpc/rpc-hub.js";
import { FarRelay } from "./far-relay.js";
import { hostWorldFactory } from "./world-factory.js";
import { tlsOfNodes } from "./tls-of-nodes.js";

const HOST = "127.0.0.1";
const METHOD = "kontiki.test.v1.Test/Count";

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

test.each([
  ["in plain text", null],
  ["over TLS", tlsOfNodes()],
])("two MiB pass in either direction without waiting for a round trip, %s", async (_, security) => {
  const host = await hostWorldFactory();
  const serving = await RpcHub.start({ listen: { host: HOST, port: 0 }, security });
  const dialling = await RpcHub.start({ listen: null, security });
  const relay = await FarRelay.start({ roundTripMs: 100 }, () => serving.port);
  ends.push(
    () => host.end(),
    () => serving.close(),
    () => dialling.close(),
    () => relay.close(),
  );
  const big = new Uint8Array(2 << 20);
  const small = new Uint8Array(1);
  const server = await host.world({ rpc: serving });
  let beforeAnswer = (): void => undefined;
  server.rpc.serve(METHOD, (stream) => {
    stream.onMessage((message) => {
      beforeAnswer();
      stream.send(message.length === big.length ? small : big);
    });
    stream.onDrain(() => undefined);
    stream.onEnd(() => undefined);
  });
  const stream = (await host.world({ rpc: dialling })).rpc.open({ host: HOST, port: relay.port }, METHOD);
  stream.onDrain(() => undefined);
  stream.onEnd(() => undefined);
  const ask = async (question: Uint8Array) => {
    const answer = new Promise<Uint8Array>((resolve) => stream.onMessage(resolve));
    stream.send(question);
    return (await answer).length;
  };
  await ask(big); // establishes the connection and exchanges both flow-control windows

  // The receiver cannot send window updates while the relay is held. With HTTP/2's default window of 64 KiB, neither
  // message would arrive.
  relay.back.hold();
  beforeAnswer = () => relay.back.release();
  expect(await ask(big)).toBe(small.length);
  beforeAnswer = () => relay.there.hold();
  expect(await ask(small)).toBe(big.length);
});
