/** Slow, silent or numerous peers, and their effect on other peers. */
import { once } from "node:events";
import * as net from "node:net";
import { PassThrough } from "node:stream";
import * as tls from "node:tls";
import { afterEach, describe, expect, test, vi } from "vitest";
import {
  HANDSHAKE_LIMITS,
  TlsHandshakes,
  type HandshakeLimits,
  type Secured,
} from "../../../src/platform/host/tls/tls-handshakes.js";
import { PendingPeers, HandshakeQueue } from "../../../src/platform/host/tls/handshake-queue.js";
import type { NetworkFault } from "../../../src/platform/world/network.js";
import { Authority } from "../../protocol/security/certificates.js";

const authority = Authority.create();
const { key, chain } = authority.issue();
const material = { own: { key, chain }, authorities: null };
const serving = { current: () => material, versions: ["TLSv1.3"], ciphers: null, clients: "none" } as const;

describe("pending peers", () => {
  test("the oldest peer is evicted, preferably one from the same host", () => {
    const patience = new PendingPeers(3, 2);
    const gone: string[] = [];
    const wait = (name: string, host: string) => {
      const leave = patience.wait(host, () => {
        gone.push(name);
        leave();
      });
    };
    for (const [name, host] of [
      ["a1", "a"],
      ["b1", "b"],
      ["b2", "b"],
    ] as const)
      wait(name, host);
    expect(gone).toEqual([]);
    wait("b3", "b");
    expect(gone).toEqual(["b1"]);
    wait("c1", "c");
    expect([gone, patience.count]).toEqual([["b1", "a1"], 3]);
  });
});

describe("the handshake queue", () => {
  test("serves hosts round-robin, and rejects new entries when full", async () => {
    const turns = new HandshakeQueue(4, 3);
    const begun: string[] = [];
    for (const name of ["a1", "a2", "a3", "b1"])
      expect(turns.queue(name.charAt(0), () => begun.push(name))).toBeTypeOf("function");
    expect(turns.queue("c", () => begun.push("c1"))).toBe("all");
    await vi.waitFor(() => expect(begun).toEqual(["a1", "b1", "a2", "a3"]));
  });

  test("a busy thread performs several handshakes per event loop turn, but not all of them", async () => {
    const queue = new HandshakeQueue(100, 100);
    const turns: number[] = [];
    let turn = 0;
    for (let i = 0; i < 40; i++) queue.queue("a", () => turns.push(turn));
    for (; turns.length < 40 && turn < 100; turn++) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 25);
      await new Promise(setImmediate);
    }
    expect(new Set(turns).size).toBeGreaterThanOrEqual(3);
    expect(new Set(turns).size).toBeLessThan(20);
  });
});

describe("handshakes", () => {
  const open: { destroy(): void }[] = [];
  afterEach(() => open.splice(0).forEach((one) => one.destroy()));

  async function listen(more: Partial<HandshakeLimits>) {
    const handshakes = new TlsHandshakes({ ...HANDSHAKE_LIMITS, ...more });
    const outcomes: (Secured | NetworkFault)[] = [];
    const server = net.createServer({ pauseOnConnect: true }, (socket) => {
      open.push(socket);
      handshakes.accept(socket, serving).then(
        (secured) => outcomes.push(secured),
        (fault: NetworkFault) => outcomes.push(fault),
      );
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    open.push({ destroy: () => server.close() });
    const { port } = server.address() as net.AddressInfo;
    const plain = async () => {
      const socket = net.connect(port, "127.0.0.1").on("error", () => undefined);
      open.push(socket);
      await once(socket, "connect");
      return socket;
    };
    return { port, outcomes, plain };
  }

  test("a silent peer is dropped after a while", async () => {
    const { plain, outcomes } = await listen({ timeoutMs: 50 });
    await once((await plain()).resume(), "close");
    expect(outcomes).toMatchObject([{ code: "timed-out" }]);
  });

  test("a peer that never completes its handshake is dropped", async () => {
    const { plain, outcomes } = await listen({ timeoutMs: 300 });
    const socket = await plain();
    socket.write(Buffer.from([0x16, 3, 1, 2, 0, 1]));
    await once(socket.resume(), "close");
    expect(outcomes).toMatchObject([{ code: "timed-out" }]);
  });

  test("silent peers do not delay other peers, however many there are", async () => {
    const { port, plain, outcomes } = await listen({ silent: { allMax: 20, perHostMax: 20 } });
    for (let i = 0; i < 100; i++) await plain();
    const client = tls.connect({ port, host: "127.0.0.1", ca: authority.certificate, servername: "localhost" });
    open.push(client);
    await once(client, "secureConnect");
    await vi.waitFor(() => expect(outcomes.filter((one) => "socket" in one)).toHaveLength(1));
    expect(outcomes.filter((one) => "code" in one && one.code === "timed-out").length).toBeGreaterThanOrEqual(80);
  });

  test("peers beyond the per-address queue limit are rejected immediately, and the rest are served", async () => {
    const handshakes = new TlsHandshakes({ ...HANDSHAKE_LIMITS, waiting: { allMax: 100, perHostMax: 3 } });
    const hello = Buffer.from([0x16, 3, 1, 2, 0, 1]);
    const ask = (remoteAddress: string) => {
      const socket = Object.assign(new PassThrough(), { remoteAddress });
      open.push(socket);
      socket.write(hello);
      return handshakes.accept(socket as unknown as net.Socket, serving);
    };
    const crowd = Array.from({ length: 5 }, () => ask("10.0.0.1"));
    const told: string[] = [];
    for (const one of [...crowd, ask("10.0.0.2")]) one.catch((fault: NetworkFault) => told.push(fault.message));
    await vi.waitFor(() => expect(told).toHaveLength(2));
    for (const one of told) expect(one).toContain("too many pending TLS handshakes from this client address");
  });

  test("pending handshakes are limited by their memory, which is released when they end", async () => {
    const handshakes = new TlsHandshakes({ ...HANDSHAKE_LIMITS, timeoutMs: 500 });
    const isCrowded = async () => {
      const socket = new PassThrough();
      open.push(socket);
      socket.write(Buffer.from([0x16, 3, 1, 2, 0, 1]));
      const fault = await handshakes
        .accept(socket as unknown as net.Socket, serving, { maxBytes: 10_000 })
        .catch(String);
      return typeof fault === "string" && fault.includes("too many pending");
    };
    expect(await Promise.all([isCrowded(), isCrowded(), isCrowded()])).toEqual([false, false, true]);
    expect(await isCrowded()).toBe(false);
  });

  test("a peer that disconnects without sending data is not reported as a failure", async () => {
    const { plain, outcomes } = await listen({});
    (await plain()).end();
    await vi.waitFor(() => expect(outcomes).toMatchObject([{ code: "reset" }]));
  });
});
