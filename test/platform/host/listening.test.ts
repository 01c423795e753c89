/** What a listener's host means, the same for clients, for controllers and for HTTP. */
import * as os from "node:os";
import { expect, test } from "vitest";
import { addressesOf } from "../../../src/platform/host/network/listener-bind-addresses.js";
import { serveHttp } from "../../../src/platform/host/http/metrics-health-server.js";
import { RpcHub } from "../../../src/platform/host/rpc/rpc-hub.js";
import { addressText } from "../../../src/platform/world/host-port-format.js";
import { hostWorldFactory } from "./world-factory.js";

const IPV6 = Object.values(os.networkInterfaces()).some(
  (one) => one?.some(({ address }) => address === "::1") === true,
);
const LOOPBACK = IPV6 ? ["127.0.0.1", "::1"] : ["127.0.0.1"];

test("an empty host means every interface, localhost both of its addresses, and IPv6 only if available", () => {
  const both = ["127.0.0.1", "::1", "10.0.0.7"];
  expect([addressesOf("", both), addressesOf("localhost", both), addressesOf("LocalHost", both)]).toEqual([
    ["::"],
    ["127.0.0.1", "::1"],
    ["127.0.0.1", "::1"],
  ]);
  expect([addressesOf("", ["127.0.0.1"]), addressesOf("localhost", ["127.0.0.1"])]).toEqual([
    ["0.0.0.0"],
    ["127.0.0.1"],
  ]);
  for (const host of ["::1", "0.0.0.0", "10.0.0.7", "kafka-1"]) expect(addressesOf(host, both)).toEqual([host]);
});

const LISTENERS: readonly (readonly [host: string, answering: readonly string[]])[] = [
  ["", LOOPBACK],
  ["localhost", LOOPBACK],
  ...LOOPBACK.map((host) => [host, [host]] as const),
];

test("a node advertises its name with the port that it was assigned", async () => {
  const hub = await RpcHub.start({ listen: { host: "127.0.0.1", port: 0 }, self: { host: "broker1", port: 0 } });
  try {
    expect(hub.port).toBeGreaterThan(0);
    expect(hub.self).toEqual({ host: "broker1", port: hub.port });
  } finally {
    hub.close();
  }
});

test.each(LISTENERS)("a listener at '%s' answers at %j", async (host, answering) => {
  const worlds = await hostWorldFactory();
  const server = await RpcHub.start({ listen: { host, port: 0 } });
  const dialler = await RpcHub.start({ listen: null });
  const http = await serveHttp({
    host,
    port: 0,
    routes: { "/live": () => ({ status: 200, contentType: "text/plain", body: "live" }) },
  });
  try {
    const [here, there] = [await worlds.world({ rpc: server }), await worlds.world({ rpc: dialler })];
    here.rpc.serve("t.T/Echo", (stream) => stream.onMessage((message) => stream.send(message)));
    const listener = await here.network.listen({ host, port: 0 }, (connection) => connection.finish());
    for (const address of LOOPBACK) {
      const connected = await there.network.connect({ host: address, port: listener.port, timeoutMs: 5_000 }).then(
        (connection) => (connection.destroy(), true),
        () => false,
      );
      const stream = there.rpc.open({ host: address, port: server.port }, "t.T/Echo");
      const echoed = new Promise((resolve) => {
        stream.onMessage(() => resolve(true));
        stream.onEnd(() => resolve(false));
      });
      stream.send(Uint8Array.of(1));
      const scraped = await fetch(`http://${addressText({ host: address, port: http.port })}/live`).then(
        (response) => response.ok,
        () => false,
      );
      expect([address, connected, await echoed, scraped]).toEqual([
        address,
        ...[1, 2, 3].map(() => answering.includes(address)),
      ]);
    }
    await listener.close();
    await expect(
      there.network.connect({ host: answering[0] ?? "", port: listener.port, timeoutMs: 5_000 }),
    ).rejects.toMatchObject({ code: "refused" });
  } finally {
    await http.close();
    await worlds.end();
    server.close();
    dialler.close();
  }
});

test.runIf(IPV6)("listening on localhost binds both of its addresses or neither", async () => {
  const worlds = await hostWorldFactory();
  const { network } = await worlds.world();
  const taken = await network.listen({ host: "::1", port: 0 }, () => undefined);
  try {
    await expect(network.listen({ host: "localhost", port: taken.port }, () => undefined)).rejects.toMatchObject({
      code: "address-in-use",
    });
    await expect(RpcHub.start({ listen: { host: "localhost", port: taken.port } })).rejects.toMatchObject({
      code: "address-in-use",
    });
    // The failed attempts have released the IPv4 address.
    await (await network.listen({ host: "127.0.0.1", port: taken.port }, () => undefined)).close();
  } finally {
    await worlds.end();
  }
});
