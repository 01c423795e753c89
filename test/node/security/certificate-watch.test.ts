import { expect, test, vi } from "vitest";
import { watchCertificates } from "../../../src/node/security/certificate-watch.js";
import type { ListenerTls } from "../../../src/protocol/security/listener-security.js";
import type { World } from "../../../src/platform/world/world.js";
import { Authority } from "../../protocol/security/certificates.js";

test("changed certificates are an event, so that every form of the log tells of them", () => {
  const told: unknown[] = [];
  const timers: (() => void)[] = [];
  const world = {
    clock: { nowMs: () => 0, wallMs: () => 0, after: (_: number, then: () => void) => timers.push(then) },
    logger: { info: (fields: unknown) => told.push(fields) },
    meter: { observe: () => undefined },
  } as unknown as World;
  const state = { material: { own: null }, untilMs: Date.UTC(2027, 0, 1), wrong: null };
  const tls = { state: () => ({ ...state }) } as unknown as ListenerTls;
  watchCertificates(world, [{ name: "CLIENTS", tls }]);
  const look = () => timers.splice(0).forEach((then) => then());
  look();
  expect(told).toEqual([]);
  state.material = { own: null };
  look();
  look();
  expect(told).toEqual([{ event: "certificates-renewed", listener: "CLIENTS", expires: "2027-01-01T00:00:00.000Z" }]);
});

const authority = Authority.create();
test.each([
  ["node-1.example.com", { names: ["node-1.example.com"] }, null],
  ["node-1.example.com", { names: ["*.example.com"] }, null],
  [
    "node-1.example.com",
    { names: ["node-2.example.com", "localhost"], addresses: [] },
    "DNS:node-2.example.com, DNS:localhost",
  ],
  ["10.0.0.1", { addresses: ["10.0.0.1"] }, null],
  ["10.0.0.1", { names: ["10.0.0.1"], addresses: ["10.0.0.2"] }, "DNS:10.0.0.1, IP Address:10.0.0.2"],
  ["node-1.example.com", { names: [], addresses: [], subject: "CN=node-9" }, "CN=node-9"],
])("clients that are sent to %s: a certificate for %j is told of at the start", (host, wanted, names) => {
  const warn = vi.fn();
  const world = {
    clock: { nowMs: () => 0, wallMs: () => 0, after: () => undefined },
    logger: { warn },
    meter: { observe: () => undefined },
  } as unknown as World;
  const state = { material: { own: authority.issue(wanted), authorities: null }, untilMs: null, wrong: null };
  const tls = { state: () => state, checksNames: true } as unknown as ListenerTls;
  watchCertificates(world, [
    { name: "CLIENTS", tls, host },
    { name: "UNCHECKED", tls: { ...tls, checksNames: false }, host },
  ]);
  const told = warn.mock.calls.map(([fields]) => fields as unknown);
  expect(told).toEqual(names === null ? [] : [{ listener: "CLIENTS", advertised: host, certificate: names }]);
});
