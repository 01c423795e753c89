/** How a listener accepts connections, and how much kernel memory they may hold. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import * as net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import * as tls from "node:tls";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { ACCEPTS_PER_TURN } from "../../../src/platform/host/network/pending-acceptor.js";
import { socketCalls } from "../../../src/platform/host/network/socket-syscalls.js";
import type { Connection, ListenOptions, SocketBuffers } from "../../../src/platform/world/network.js";
import { Authority } from "../../protocol/security/certificates.js";
import { hostWorldFactory } from "./world-factory.js";

const authority = Authority.create();
const material = { own: authority.issue(), authorities: null };
const serving = { current: () => material, versions: ["TLSv1.3"], ciphers: null, clients: "none" } as const;
const BUFFERS: SocketBuffers = {
  unsentBytes: 50_000,
  receiveBytes: 40_000,
  distantFromMs: Infinity,
  spareBytes: { autotuned: 0, enlarged: 0 },
};
const { min, max, growthMs } = ACCEPTS_PER_TURN;
const MIB = 2 ** 20;
const autotunedMaxBytes = () => Number(readFileSync("/proc/sys/net/ipv4/tcp_rmem", "utf8").split("\t")[2]);
const distant = (autotuned: number) => ({ ...BUFFERS, distantFromMs: 0.001, spareBytes: { autotuned, enlarged: 0 } });

async function listen(options: Partial<ListenOptions>, onConnection: (connection: Connection) => void) {
  const worlds = await hostWorldFactory();
  onTestFinished(() => worlds.end());
  const { network } = await worlds.world();
  return network.listen({ host: "127.0.0.1", port: 0, ...options }, onConnection);
}

function dial(port: number, isSecure = false): net.Socket {
  const to = { host: "127.0.0.1", port };
  const socket = isSecure
    ? tls.connect({ ...to, ca: authority.certificate, servername: "localhost" })
    : net.connect(to);
  onTestFinished(() => void socket.destroy());
  return socket.on("error", () => undefined);
}

/** Accepts one connection. @returns a function that reads its options back from the kernel */
async function accept(buffers: SocketBuffers, isSecure = false) {
  const calls = socketCalls();
  if (calls === null) throw new Error("koffi is missing");
  const setsockopt = vi.spyOn(calls, "setsockopt");
  onTestFinished(() => setsockopt.mockRestore());
  let accepted: Connection | undefined;
  const listener = await listen({ buffers, ...(isSecure && { tls: serving }) }, (one) => (accepted = one));
  dial(listener.port, isSecure);
  const connection = await vi.waitUntil(() => accepted, 10_000);
  const option = (level: number, name: number) => {
    const value = new Uint32Array(1);
    calls.getsockopt(setsockopt.mock.calls[0]?.[0] ?? -1, level, name, value, Uint32Array.of(4));
    return value[0];
  };
  const sizes = () => ({ unsent: option(6, 25), receive: option(1, 8) });
  return { listener, connection, sizes, setsockopt };
}

/** @returns a function that connects clients simultaneously, checks each, and returns how many each turn accepted */
async function listenForBursts(afterFirstBatch?: () => void) {
  const perTurn: number[] = [];
  let count = 0;
  const endTurn = () => {
    if (perTurn.push(count) === 1) afterFirstBatch?.();
    count = 0;
  };
  const { port } = await listen({}, (connection) => {
    if (count++ === 0) setImmediate(endTurn);
    connection.onData((chunk) => connection.write([Buffer.from(chunk)]));
  });
  return async (length: number) => {
    const clients = Array.from({ length }, (_, i) => dial(port).end(String(i)));
    const echoes = await Promise.all(clients.map(async (client) => String((await once(client, "data"))[0])));
    expect(echoes).toEqual(clients.map((_, i) => String(i)));
    return perTurn.splice(0);
  };
}

describe.skipIf(process.platform !== "linux")("on Linux", () => {
  test.each([false, true])("a client's buffers are limited until it is exempted (TLS: %s)", async (isSecure) => {
    const { listener, connection, sizes } = await accept(BUFFERS, isSecure);
    expect([listener.isTuned, sizes()]).toEqual([true, { unsent: 100_000, receive: 80_000 }]);
    listener.exempt?.(connection);
    expect(sizes().unsent).toBe(0);
  });

  test("a distant client's receive buffer is not fixed", async () => {
    const { sizes } = await accept(distant(autotunedMaxBytes()));
    expect(sizes().unsent).toBe(100_000);
    expect(sizes().receive).not.toBe(80_000);
  });

  test.each([false, true])(
    "distant clients are autotuned only while the largest buffer of each would fit (TLS: %s)",
    async (isSecure) => {
      const buffers = distant(2 * autotunedMaxBytes() - 1);
      const { connection, setsockopt } = await accept(buffers, isSecure);
      setsockopt.mockRestore();
      expect((await accept(buffers, isSecure)).sizes().receive).toBe(80_000);
      connection.destroy();
      await vi.waitFor(() => expect(buffers.spareBytes.autotuned).toBe(2 * autotunedMaxBytes() - 1));
    },
  );

  test("clients get enlarged receive buffers while there is spare memory, and return it", async () => {
    const buffers = { ...BUFFERS, spareBytes: { autotuned: 0, enlarged: MIB } };
    const { connection, sizes, setsockopt } = await accept(buffers);
    expect(sizes().unsent).toBe(100_000);
    expect(sizes().receive).toBeGreaterThan(400_000); // net.core.rmem_max may cap it
    setsockopt.mockRestore();
    expect((await accept(buffers)).sizes()).toEqual({ unsent: 100_000, receive: 80_000 });
    connection.destroy();
    await vi.waitFor(() => expect(buffers.spareBytes.enlarged).toBe(MIB));
  });

  test("a size of -1 keeps the system's default", async () => {
    const { setsockopt } = await accept({ ...BUFFERS, unsentBytes: -1, receiveBytes: -1 });
    expect(setsockopt).not.toHaveBeenCalled();
  });

  test("a burst of connections is accepted in a small batch first, then in maximum batches after a delay", async () => {
    const burst = await listenForBursts(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, growthMs));
    expect(await burst(min + max + 30)).toEqual([min, max, 30]);
  });

  test.each([min, min + 1])("after %i connections and a pause, a burst starts with a small batch", async (count) => {
    const burst = await listenForBursts();
    await burst(count);
    await sleep(growthMs / 4);
    expect((await burst(30))[0]).toBe(min);
  });
});
