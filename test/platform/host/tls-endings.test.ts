/** How TLS connections close, observed by a proxy, and how peers that disconnect during the handshake are handled. */
import { once } from "node:events";
import * as net from "node:net";
import * as tls from "node:tls";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import type { HostWorld } from "../../../src/platform/host/create-real-world.js";
import { TlsHandshakes } from "../../../src/platform/host/tls/tls-handshakes.js";
import type { Connection } from "../../../src/platform/world/network.js";
import type { TlsMaterial, TlsServerOptions, TlsVersion } from "../../../src/platform/world/tls-option-types.js";
import { Authority } from "../../protocol/security/certificates.js";
import { hostWorldFactory, type HostWorldFactory } from "./world-factory.js";

const authority = Authority.create();
const { key, chain } = authority.issue();
const material: TlsMaterial = { own: { key, chain }, authorities: authority.certificate };
const serving: TlsServerOptions = {
  current: () => material,
  versions: ["TLSv1.2", "TLSv1.3"],
  ciphers: null,
  clients: "none",
};

let worlds: HostWorldFactory;
let world: HostWorld;
beforeAll(async () => {
  worlds = await hostWorldFactory();
  world = await worlds.world();
});
afterAll(() => worlds.end());

/** Proxies between a client and `port`, and records the bytes that each side sends. */
async function between(port: number) {
  const said = { client: Buffer.alloc(0), server: Buffer.alloc(0) };
  const ended = vi.fn();
  const relay = net.createServer({ allowHalfOpen: true }, (client) => {
    const server = net.connect({ port, host: "127.0.0.1", allowHalfOpen: true });
    for (const [from, to, who] of [
      [client, server, "client"],
      [server, client, "server"],
    ] as const) {
      from.on("data", (chunk: Buffer) => (said[who] = Buffer.concat([said[who], chunk])));
      from.on("end", () => ended(who));
      from.on("error", () => to.destroy());
      from.pipe(to);
    }
  });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  return { port: (relay.address() as net.AddressInfo).port, said, ended, close: () => relay.close() };
}

/** Whether the last record is a close_notify alert. TLS 1.3 reveals only its length. */
function isNotified(said: Buffer, version: TlsVersion): boolean {
  let last = said;
  for (let rest = said; rest.length >= 5; rest = rest.subarray(5 + rest.readUInt16BE(3))) last = rest;
  return version === "TLSv1.2" ? last[0] === 21 : last[0] === 23 && last.readUInt16BE(3) === 19;
}

describe.each(["TLSv1.2", "TLSv1.3"] as const)("close_notify with %s", (version) => {
  const answer = Buffer.from("an answer");
  const endings: readonly (readonly [string, (connection: Connection) => void])[] = [
    ["finishes", (connection) => connection.finish()],
    ["drops the connection", (connection) => connection.destroy()],
    ["answers and finishes", (connection) => void (connection.write([answer]), connection.finish())],
    [
      "answers, and drops the connection once that is sent",
      (connection) => void connection.write([answer], () => connection.destroy()),
    ],
  ];

  test.each(endings)("a server that %s sends it", async (_, end) => {
    const { port } = await world.network.listen({ host: "127.0.0.1", port: 0, tls: serving }, (connection) =>
      connection.onData(() => end(connection)),
    );
    const relay = await between(port);
    const client = tls.connect({ host: "127.0.0.1", port: relay.port, ca: authority.certificate, maxVersion: version });
    client.write("a question");
    await once(client.resume(), "close");
    expect(isNotified(relay.said.server, version)).toBe(true);
    relay.close();
  });

  test.each(endings)("a client that %s sends it", async (_, end) => {
    const server = tls.createServer(
      { key, cert: chain, maxVersion: version },
      (socket) => void socket.resume().on("error", () => undefined),
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    const relay = await between((server.address() as net.AddressInfo).port);
    const dialled = { ...serving, name: null };
    const connection = await world.network.connect({
      host: "127.0.0.1",
      port: relay.port,
      timeoutMs: 5_000,
      tls: dialled,
    });
    const ended = new Promise((resolve) => connection.onEnd(resolve));
    end(connection);
    expect(await ended).toBe("closed");
    await vi.waitFor(() => expect(relay.ended).toHaveBeenCalledWith("client"));
    expect(isNotified(relay.said.client, version)).toBe(true);
    relay.close();
    server.close();
  });

  test("a connection dropped in the middle of a response does not send it", async () => {
    let ended: Promise<unknown> = Promise.resolve();
    const { port } = await world.network.listen({ host: "127.0.0.1", port: 0, tls: serving }, (connection) => {
      ended = new Promise((resolve) => connection.onEnd(resolve));
      connection.onData(() => {
        connection.write([Buffer.alloc(50_000_000)]); // more than the kernel buffers while the client is not reading
        setTimeout(() => connection.destroy(), 100);
      });
    });
    const relay = await between(port);
    const client = tls.connect({ host: "127.0.0.1", port: relay.port, ca: authority.certificate, maxVersion: version });
    client.on("error", () => undefined).write("a question");
    await once(client, "secureConnect");
    await vi.waitFor(() => expect(relay.said.server.length).toBeGreaterThan(10_000));
    await ended;
    await once(client.resume(), "close");
    expect(isNotified(relay.said.server, version)).toBe(false);
    relay.close();
  });
});

describe("a peer that disconnects during the handshake is released immediately", () => {
  /** Returns a ClientHello. */
  async function hello(): Promise<Buffer> {
    const server = net.createServer();
    await once(server.listen(0, "127.0.0.1"), "listening");
    const client = tls.connect({ port: (server.address() as net.AddressInfo).port, host: "127.0.0.1" });
    client.on("error", () => undefined);
    const [socket] = (await once(server, "connection")) as [net.Socket];
    const [first] = (await once(socket, "data")) as [Buffer];
    client.destroy();
    server.close();
    return first;
  }

  test.each([
    ["said nothing", 0],
    ["said half of its first message", 0.5],
    ["said its first message", 1],
  ])("after it %s", async (_, share) => {
    const sent = await hello();
    for (const leave of ["end", "resetAndDestroy"] as const) {
      const handshakes = new TlsHandshakes();
      const server = net.createServer({ pauseOnConnect: true, allowHalfOpen: true });
      await once(server.listen(0, "127.0.0.1"), "listening");
      const client = net.connect((server.address() as net.AddressInfo).port, "127.0.0.1");
      const [socket] = (await once(server, "connection")) as [net.Socket];
      const outcome = handshakes.accept(socket, serving).catch((fault: unknown) => fault);
      if (share > 0) client.write(sent.subarray(0, sent.length * share));
      if (share > 0 && leave === "resetAndDestroy") await new Promise((next) => setTimeout(next, 20));
      client.on("error", () => undefined)[leave]();
      expect(await outcome).toMatchObject({ code: "reset" }); // the handshake timeout would report "timed-out"
      expect(socket.destroyed).toBe(true);
      client.destroy();
      server.close();
    }
  });

  test("no handshake is performed for a peer that disconnects while queued", async () => {
    const sent = await hello();
    const handshakes = new TlsHandshakes();
    const server = net.createServer({ pauseOnConnect: true, allowHalfOpen: true });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const contexts = vi.fn(() => material);
    const sockets: net.Socket[] = [];
    server.on("connection", (socket) => sockets.push(socket));
    const clients = Array.from({ length: 200 }, () => {
      const client = net.connect((server.address() as net.AddressInfo).port, "127.0.0.1");
      client.on("error", () => undefined).end(sent);
      return client;
    });
    await Promise.all(clients.map((client) => once(client, "finish")));
    await vi.waitFor(() => expect(sockets).toHaveLength(clients.length), 20_000);
    // Node accepts one connection per turn, so on a slow machine no queue would form.
    await Promise.allSettled(sockets.map((socket) => handshakes.accept(socket, { ...serving, current: contexts })));
    expect(contexts.mock.calls.length).toBeLessThan(clients.length);
    for (const client of clients) client.destroy();
    server.close();
  });
});
