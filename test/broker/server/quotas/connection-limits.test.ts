/** Limits on the number of connections and on their creation rate, with a clock that the test controls. */
import { expect, test } from "vitest";
import { ConnectionLimits, type LimitedConnection } from "../../../../src/broker/server/quotas/connection-limits.js";
import { BROKER_SETTINGS, brokerSetting } from "../../../../src/controller/metadata/broker-settings.js";
import { invalidReason } from "../../../../src/controller/metadata/parse-setting-value.js";
import { imageWith, TestClock, WINDOW, type SetQuota } from "./quota-clients.js";

const DEFAULTS = new Map(BROKER_SETTINGS.map((one) => [one.name, one.default]));

class Door {
  readonly clock = new TestClock();
  readonly closed: string[] = [];
  readonly given = new Map<string, string>();
  readonly limits: ConnectionLimits;

  constructor(
    given: { readonly [setting: string]: string },
    quotas: readonly SetQuota[] = [],
    nodesListener: string | null = null,
  ) {
    this.set(given);
    const text = (name: string) => this.given.get(name) ?? DEFAULTS.get(name) ?? null;
    this.limits = new ConnectionLimits({
      clock: this.clock,
      settings: { text, number: (name) => Number(text(name)) },
      window: WINDOW,
      nodesListener,
    });
    this.limits.update(imageWith(quotas));
  }

  set(given: { readonly [setting: string]: string }): void {
    for (const [name, value] of Object.entries(given)) this.given.set(name, value);
  }

  /** @returns a function that closes the connection, or the name of the setting that rejected it */
  come(host: string, { listener = "CLIENT", name = host, busy = false } = {}): string | (() => void) {
    const refusal = this.limits.checkNewConnection(listener, host);
    if (refusal !== null) return refusal;
    const connection: LimitedConnection = {
      busy,
      lastActiveMs: this.clock.now,
      close: () => {
        this.closed.push(name);
        leave();
      },
    };
    const leave = this.limits.enter(listener, host, connection);
    return leave;
  }

  /** Attempts `count` connections and returns how many were accepted. */
  letIn(count: number, host: string, listener = "CLIENT"): number {
    let welcome = 0;
    for (let i = 0; i < count; i++) if (typeof this.come(host, { listener }) === "function") welcome++;
    return welcome;
  }
}

test("max.connections counts all listeners, and a closed connection frees a slot", () => {
  const door = new Door({ "max.connections": "3" });
  const first = door.come("10.0.0.1");
  expect([door.letIn(1, "10.0.0.2", "A"), door.letIn(1, "10.0.0.3", "B")]).toEqual([1, 1]);
  expect(door.come("10.0.0.4")).toBe("max.connections");
  if (typeof first === "function") {
    first();
    first(); // closing twice frees only one slot
  }
  expect(door.letIn(2, "10.0.0.4")).toBe(1);
});

test("a listener may have a limit of its own, and changes apply immediately", () => {
  const door = new Door({ "max.connections": "5", "listener.name.client.max.connections": "2" });
  expect([door.letIn(5, "10.0.0.1", "CLIENT"), door.letIn(5, "10.0.0.1", "OTHER")]).toEqual([2, 3]);
  door.set({ "max.connections": "10", "listener.name.client.max.connections": "4" });
  expect(door.letIn(5, "10.0.0.1", "CLIENT")).toBe(2);
});

test("max.connections.per.ip can be overridden per address", () => {
  const door = new Door({
    "max.connections.per.ip": "2",
    "max.connections.per.ip.overrides": "10.0.0.1:3, ::1:1,0:0:0:0:0:0:0:2:0",
  });
  expect(["10.0.0.1", "10.0.0.2", "::1", "::2"].map((host) => door.letIn(5, host))).toEqual([3, 2, 1, 0]);
});

test.each([
  ["", true],
  ["10.0.0.1:3", true],
  ["10.0.0.1:3, ::1:5", true],
  ["fe80::1:7,10.0.0.1:3", true],
  ["x", false],
  ["10.0.0.1", false],
  ["10.0.0.1:-1", false],
  ["10.0.0.1:3;10.0.0.2:4", false],
  ["client.example.com:3", false],
  [`${"1:".repeat(20_000)}x`, false],
])("overrides are validated when they are set: %s", (text, holds) => {
  const setting = brokerSetting("max.connections.per.ip.overrides");
  if (setting === null) throw new Error("there is that setting");
  expect(invalidReason(setting, text) === null).toBe(holds);
});

test("the connection creation rate is limited per broker, listener and address", () => {
  const perMinute = (door: Door, host: string, listener = "CLIENT") => {
    let welcome = 0;
    for (let i = 0; i < 600; i++) {
      welcome += door.letIn(1, host, listener);
      door.clock.now += 100;
    }
    return welcome;
  };
  const within = (count: number, rate: number) => {
    expect(count).toBeGreaterThanOrEqual(rate * 59);
    expect(count).toBeLessThanOrEqual(rate * 71); // allows for an initial burst of one window
  };
  within(perMinute(new Door({ "max.connection.creation.rate": "2" }), "10.0.0.1"), 2);
  within(perMinute(new Door({ "listener.name.client.max.connection.creation.rate": "3" }), "10.0.0.1"), 3);
  const quotas = [
    { ip: null, connection_creation_rate: 1 },
    { ip: "10.0.0.2", connection_creation_rate: 4 },
  ];
  within(perMinute(new Door({}, quotas), "10.0.0.1"), 1);
  within(perMinute(new Door({}, quotas), "10.0.0.2"), 4);
  expect(perMinute(new Door({}, quotas.slice(1)), "10.0.0.1")).toBe(600);
  expect(perMinute(new Door({ "max.connection.creation.rate": "0" }), "10.0.0.1")).toBe(0);
});

test("a connection flood from one address does not use up the rate of other addresses", () => {
  const door = new Door({ "max.connection.creation.rate": "10" }, [{ ip: null, connection_creation_rate: 1 }]);
  door.letIn(10_000, "10.0.0.1");
  expect(door.letIn(1, "10.0.0.2")).toBe(1);
});

test("a node can connect at the connection limit, and the longest idle client is disconnected", () => {
  const door = new Door({ "max.connections": "3", "max.connection.creation.rate": "1" }, [], "NODES");
  for (const [name, busy] of [
    ["busy", true],
    ["oldest", false],
    ["young", false],
  ] as const) {
    expect(door.come("10.0.0.1", { name, busy })).toBeTypeOf("function");
    door.clock.now += 1_000;
  }
  expect(door.come("10.0.0.1")).toBe("max.connections");
  expect(door.come("10.0.0.9", { listener: "NODES" })).toBeTypeOf("function");
  expect(door.closed).toEqual(["oldest"]);
  expect(door.letIn(20, "10.0.0.9", "NODES")).toBe(2); // the limit of the nodes' listener still applies
  expect(door.closed).toEqual(["oldest", "young", "busy"]);
});
