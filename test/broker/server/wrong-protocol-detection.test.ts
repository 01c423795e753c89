/** TLS, HTTP and the like on the port for Kafka clients. */
import { request } from "node:http";
import { connect, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { afterEach, expect, test } from "vitest";
import { BrokerListener } from "../../../src/broker/server/broker-listener.js";
import { foreignProtocolOf } from "../../../src/broker/server/wrong-protocol-detection.js";
import { ClientMemory } from "../../../src/broker/server/memory/client-memory.js";
import type { BrokerServices } from "../../../src/broker/server/api-handler-dependencies.js";
import { BROKER_SETTINGS } from "../../../src/controller/metadata/broker-settings.js";
import { hostWorldFactory, type HostWorldFactory } from "../../platform/host/world-factory.js";

const LARGEST_BYTES = 0x7fffffff; // the size limit may be as large as any valid frame length

let worlds: HostWorldFactory;
afterEach(() => worlds.end());

test("a non-Kafka protocol is logged once per peer, and its connections are closed", async () => {
  worlds = await hostWorldFactory();
  const world = await worlds.world();
  const settings = {
    text: () => null,
    number: (name: string) =>
      name === "socket.request.max.bytes"
        ? LARGEST_BYTES
        : Number(BROKER_SETTINGS.find((one) => one.name === name)?.default),
  };
  const listener = new BrokerListener(
    { world, settings, frames: null, memory: new ClientMemory(world) } as unknown as BrokerServices,
    "PLAINTEXT",
    {
      host: "127.0.0.1",
      port: 0,
    },
  );
  await listener.open();
  const { port } = listener;
  const at = { host: "127.0.0.1", port };
  const garbage = Buffer.from("ffffffff0003000000000001", "hex");
  const sockets = {
    garbage: () =>
      connect(at, function (this: Socket) {
        this.resume().write(garbage);
      }),
    tls: () => connectTls({ ...at, rejectUnauthorized: false }),
    get: () => request({ ...at, path: "/metrics", agent: false }).end(),
    connect: () => request({ ...at, method: "CONNECT", path: "kafka:9092", agent: false }).end(),
    slow: () => {
      const socket = connect(at).setNoDelay(true);
      socket.write("GE", () => setImmediate(() => socket.write("T / HTTP/1.1\r\n")));
      return socket.resume();
    },
  };
  for (const open of [
    sockets.tls,
    sockets.get,
    sockets.connect,
    sockets.slow,
    sockets.garbage,
    sockets.tls,
    sockets.get,
    sockets.garbage,
  ]) {
    const socket = open();
    await new Promise<void>((resolve) => socket.on("error", () => undefined).once("close", () => resolve()));
  }
  const told = worlds.lines.map(
    (line) => JSON.parse(line) as { readonly msg: string; readonly client: string; readonly sent?: string },
  );
  expect(told.map((one) => [one.msg, one.client, one.sent?.split(/[:,]/)[0]])).toEqual([
    ...["received a TLS handshake", "received an HTTP request", "received an HTTP CONNECT"].map((sent) => [
      "connection closed: not a Kafka client",
      "127.0.0.1",
      sent,
    ]),
    ["connection closed: invalid request", "127.0.0.1", undefined],
  ]);
  await listener.close();
});

const CLIENTS = { protocol: "PLAINTEXT", mechanisms: [], http: "" } as const;

test.each([
  ["a TLS handshake", Buffer.from("1603010200010001fc0303aa", "hex")],
  ["an HTTP request", Buffer.from("PRI * HTTP/2.0")],
  ["a PROXY protocol header", Buffer.from("PROXY TCP4 1")],
  ["a PROXY protocol header", Buffer.from("0d0a0d0a000d0a515549540a", "hex")],
  [undefined, Buffer.from("000000160012000300000001", "hex")], // ApiVersions
  [undefined, Buffer.from("160300000001000c00000001", "hex")], // a Fetch of 352 MiB
  [undefined, Buffer.from("1603", "hex")],
  [undefined, Buffer.alloc(0)],
])("%s is recognized by its first bytes", (what, bytes) =>
  expect(foreignProtocolOf(bytes, "kafka", CLIENTS)?.split(/[:,]/)[0]).toBe(what && `received ${what}`),
);
