/** Streams between nodes that are far from each other. */
import { afterEach, expect, test } from "vitest";
import { RpcHub } from "../../../src/platform/host/rpc/hub.js";
import type { RpcSecurity } from "../../../src/platform/host/rpc/security.js";
import { Authority } from "../../protocol/security/certificates.js";
import { FarRelay } from "./far-relay.js";
import { hostMaking } from "./making.js";

const HOST = "127.0.0.1";
const METHOD = "kontiki.test.v1.Test/Count";

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

function tlsOfNodes(): RpcSecurity {
  const authority = Authority.create("nodes");
  const { key, chain } = authority.issue({ subject: "CN=node" });
  const shown = { own: { key, chain }, authorities: authority.certificate };
  const identity = { current: () => shown, versions: ["TLSv1.3"] as const, ciphers: null };
  return {
    accepts: { plaintext: false, tls: true },
    serving: { ...identity, clients: "required" },
    dialling: (host) => ({ ...identity, name: host }),
    isNode: () => true,
    onUntrusted: () => undefined,
  };
}

test.each([
  ["in plain text", null],
  ["over TLS", tlsOfNodes()],
])("two MiB take a few round trips in either direction, %s", async (_, security) => {
  const roundTripMs = 100;
  const host = await hostMaking();
  const serving = await RpcHub.start({ listen: { host: HOST, port: 0 }, security });
  const dialling = await RpcHub.start({ listen: null, security });
  const relay = await FarRelay.start({ roundTripMs }, () => serving.port);
  ends.push(
    () => host.end(),
    () => serving.close(),
    () => dialling.close(),
    () => relay.close(),
  );
  const big = new Uint8Array(2 << 20);
  const small = new Uint8Array(1);
  const server = await host.world({ rpc: serving });
  server.rpc.serve(METHOD, (stream) => {
    stream.onMessage((message) => void stream.send(message.length === big.length ? small : big));
    stream.onDrain(() => undefined);
    stream.onEnd(() => undefined);
  });
  const stream = (await host.world({ rpc: dialling })).rpc.open({ host: HOST, port: relay.port }, METHOD);
  stream.onDrain(() => undefined);
  stream.onEnd(() => undefined);
  const roundTrips = async (question: Uint8Array) => {
    const answered = new Promise((resolve) => stream.onMessage(resolve));
    const startMs = performance.now();
    stream.send(question);
    await answered;
    return (performance.now() - startMs) / roundTripMs;
  };
  await roundTrips(small); // connected, and both windows are known

  // With HTTP/2's own window of 64 KiB it would be 32.
  expect(await roundTrips(big)).toBeLessThan(8);
  expect(await roundTrips(small)).toBeLessThan(8);
});
