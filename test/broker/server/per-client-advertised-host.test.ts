/** Which host is advertised to each connection. test/harness/foreign/image.sh tests the same behind real NAT. */
import { expect, test } from "vitest";
import { dialledHost } from "../../../src/broker/server/per-client-advertised-host.js";
import { gatewaysIn, originIn, type Surroundings } from "../../../src/platform/host/network/connection-origin.js";

const BRIDGE = {
  subnets: ["172.17.0.2/16", "fd00::2/64", "fe80::2/64"],
  gateways: ["172.17.0.1", "fd00:0:0:0:0:0:0:1"],
};

function told(place: Surroundings["kind"], from: string, to: string, more = {}): string | null {
  const connection = { remote: { host: from, port: 50_000 }, local: { host: to, port: 9092 }, ...more };
  return dialledHost(connection, (ends) => originIn({ ...BRIDGE, kind: place }, ends));
}

test.each([
  ["container", "127.0.0.1", "127.0.0.1", "127.0.0.1"],
  ["container", "::1", "::1", "::1"],
  ["container", "172.17.0.1", "172.17.0.2", "localhost"],
  ["container", "fd00::1", "fd00::2", "localhost"],
  ["container", "172.17.0.2", "172.17.0.2", "localhost"],
  ["container", "172.17.0.3", "172.17.0.2", "172.17.0.2"],
  ["container", "fd00::3", "fd00::2", "fd00::2"],
  ["container", "fe80::3%eth0", "fe80::2%eth0", null],
  ["container", "192.168.65.1", "172.17.0.2", null],
  ["container", "", "", null],
  ["desktop", "192.168.65.1", "172.17.0.2", "localhost"],
  ["desktop", "172.17.0.3", "172.17.0.2", "172.17.0.2"],
  ["machine", "172.17.0.1", "172.17.0.2", "172.17.0.2"],
  ["machine", "192.0.2.1", "172.17.0.2", null],
  ["pod", "192.0.2.1", "172.17.0.2", "172.17.0.2"],
] as const)(
  "a broker in a %s advertises to a client from %s that connected to %s the host %s",
  (place, from, to, host) => expect(told(place, from, to)).toBe(host),
);

test("with TLS the advertised host is the SNI name, never an address that the certificate may lack", () => {
  const tls = { subject: null };
  expect(told("container", "192.0.2.1", "172.17.0.2", { tls, serverName: "kafka.example" })).toBe("kafka.example");
  for (const serverName of [undefined, "a b", "a:1", "a".repeat(254)])
    expect(told("container", "172.17.0.3", "172.17.0.2", { tls, serverName })).toBeNull();
});

test("gateways are read from the default routes", () => {
  const four = "Iface\tDestination\tGateway\neth0\t00000000\t010011AC\t0003\neth0\t000011AC\t00000000\t0001\n";
  const none = "0".repeat(32);
  const six = `${none} 00 ${none} 00 fd${"0".repeat(29)}1 00000400 eth0\n${none} 00 ${none} 00 ${none} ffffffff lo\n`;
  expect(gatewaysIn(four, six)).toEqual(["172.17.0.1", "fd00:0000:0000:0000:0000:0000:0000:0001"]);
});
