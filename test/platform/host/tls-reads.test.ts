/** TLS connections read into one shared buffer. The sharing must not affect the data that each connection receives. */
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import * as net from "node:net";
import { setImmediate } from "node:timers/promises";
import * as tls from "node:tls";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { shareTlsReads } from "../../../src/platform/host/network/tls-shared-read-buffer.js";
import type { HostWorld } from "../../../src/platform/host/create-real-world.js";
import type { Connection } from "../../../src/platform/world/network.js";
import type { TlsServerOptions } from "../../../src/platform/world/tls-option-types.js";
import { Authority } from "../../protocol/security/certificates.js";
import { hostWorldFactory, type HostWorldFactory } from "./world-factory.js";

const authority = Authority.create();
const material = { own: authority.issue(), authorities: authority.certificate };
const serving: TlsServerOptions = { current: () => material, versions: ["TLSv1.3"], ciphers: null, clients: "none" };
const sha = (bytes: Uint8Array) => createHash("sha256").update(bytes).digest("hex");

let worlds: HostWorldFactory;
let world: HostWorld;
beforeAll(async () => {
  worlds = await hostWorldFactory();
  world = await worlds.world();
});
afterAll(() => worlds.end());

async function listen(onConnection: (connection: Connection) => void) {
  const { port } = await world.network.listen({ host: "127.0.0.1", port: 0, tls: serving }, onConnection);
  return () => tls.connect({ host: "127.0.0.1", port, ca: authority.certificate });
}

test("TLS records arrive in one buffer", async () => {
  const buffers: ArrayBufferLike[] = [];
  const connect = await listen((connection) => {
    connection.onData(({ buffer }) => buffers.push(buffer));
    connection.onFinish(() => connection.finish());
    connection.write([Buffer.from("ready")]);
  });
  const client = connect();
  await once(client, "data");
  await once(client.end(Buffer.alloc(1 << 20)), "close");
  expect(buffers.length).toBeGreaterThanOrEqual(64);
  expect(new Set(buffers).size).toBe(1);
});

test("connections that pause receive nothing meanwhile, and all their bytes in order before the end", async () => {
  let chunksWhilePaused = 0;
  const connect = await listen((connection) => {
    const hash = createHash("sha256");
    let [chunks, isPaused] = [0, false];
    connection.onData((chunk) => {
      if (isPaused) chunksWhilePaused++;
      hash.update(chunk);
      if (chunks++ % 50 !== 0) return;
      isPaused = true;
      connection.pause();
      world.clock.after(1, () => {
        isPaused = false;
        connection.resume();
      });
    });
    connection.onFinish(() => {
      connection.write([Buffer.from(hash.digest("hex"))]);
      connection.finish();
    });
  });
  const send = async (recordBytes: number) => {
    const [client, bytes] = [connect(), randomBytes(500 * recordBytes)];
    for (let at = 0; at < bytes.length; at += recordBytes)
      await new Promise((written) => client.write(bytes.subarray(at, at + recordBytes), written));
    expect((await client.end().toArray()).join("")).toBe(sha(bytes));
  };
  await Promise.all([10, 700, 5_000, 20_000].map(send));
  expect(chunksWhilePaused).toBe(0);
});

test("a paused socket stops reading, even if it is often resumed and paused again", async () => {
  const server = net.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as net.AddressInfo;
  const client = tls.connect({ host: "127.0.0.1", port, ca: authority.certificate }).on("error", () => {});
  const [tcp] = (await once(server, "connection")) as [net.Socket];
  const socket = new tls.TLSSocket(tcp, { isServer: true, cert: material.own.chain, key: material.own.key });
  onTestFinished(() => void [client.destroy(), socket.destroy(), server.close()]);
  await once(socket, "secure");
  const pause = () => void socket.pause();
  shareTlsReads(socket.on("data", pause), pause);

  client.write(Buffer.alloc(16 << 20));
  await vi.waitUntil(() => socket.readableLength > 0, { timeout: 10_000 });
  for (let i = 0; i < 200; i++) {
    socket.resume().pause();
    await setImmediate();
  }
  expect(socket.readableLength).toBeLessThan(512 << 10);
});
