/** While a simulation runs, no code can access the real environment. */
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { BufferPool } from "../../../src/platform/base/buffer-pool.js";
import { FrameSplitter } from "../../../src/protocol/wire/frame.js";
import { raiseGuard, RealWorldTouched } from "../../../src/testing/sim-host/deterministic-event-loop.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";

const crypto = process.getBuiltinModule("node:crypto");
const timers = process.getBuiltinModule("node:timers");

const REACHES: readonly (readonly [string, () => unknown])[] = [
  ["Date.now", () => Date.now()],
  ["new Date()", () => new Date()],
  ["Date()", () => Date()],
  ["setTimeout", () => setTimeout(() => undefined, 1)],
  ["setInterval", () => clearInterval(setInterval(() => undefined, 1))],
  ["setImmediate", () => setImmediate(() => undefined)],
  ["timers.setTimeout", () => timers.setTimeout(() => undefined, 1)],
  ["performance.now", () => performance.now()],
  ["Math.random", () => Math.random()],
  ["crypto.randomBytes", () => crypto.randomBytes(4)],
  ["crypto.randomUUID", () => crypto.randomUUID()],
  ["globalThis.crypto.getRandomValues", () => globalThis.crypto.getRandomValues(new Uint8Array(1))],
  ["globalThis.crypto.randomUUID", () => globalThis.crypto.randomUUID()],
  ["process.nextTick", () => process.nextTick(() => undefined)],
  ["process.hrtime", () => process.hrtime()],
  ["process.hrtime.bigint", () => process.hrtime.bigint()],
  ["promisify(setTimeout)", () => promisify(setTimeout)(1)],
];

test("nondeterministic globals throw inside simulated events and their promises, and work afterwards", async () => {
  const sim = new Simulation({ seed: 1 });
  const world = sim.machine("n1").start().world({ role: "broker" });
  const caught = new Map<string, unknown>();
  world.clock.after(1, () => {
    for (const [name, reach] of REACHES) {
      try {
        caught.set(name, reach());
      } catch (error) {
        caught.set(name, error);
      }
    }
  });
  let after: unknown = null;
  const chain = async () => {
    await world.clock.sleep(2);
    await Promise.resolve();
    try {
      Math.random();
    } catch (error) {
      after = error;
    }
  };
  void chain();
  await sim.run(10);
  for (const [name] of REACHES) expect(caught.get(name), name).toBeInstanceOf(RealWorldTouched);
  expect(after).toBeInstanceOf(RealWorldTouched);
  for (const [name, reach] of REACHES) expect(reach, name).not.toThrow();
  expect(new Date().getTime()).toBeGreaterThan(1e12);
  expect(await promisify(setTimeout)(1, "woken")).toBe("woken");
  expect(Buffer.allocUnsafe(3)).toHaveLength(3);
});

test("pure functions are allowed, and newly allocated memory has deterministic content", () => {
  const lift = raiseGuard();
  try {
    expect(new Date(5).toISOString()).toBe("1970-01-01T00:00:00.005Z");
    expect(new Date(5)).toBeInstanceOf(Date);
    expect(Date.UTC(2020, 0)).toBe(1577836800000);
    expect(Math.max(1, 2)).toBe(2);
    expect(crypto.createHash("sha256").update("x").digest("hex")).toHaveLength(64);
    expect(new Set(Buffer.allocUnsafe(500))).toEqual(new Set([0xa7]));
  } finally {
    lift();
  }
});

test("third-party packages are also blocked", async () => {
  const { Kafka } = await import("kafkajs");
  const sim = new Simulation({ seed: 1 });
  let failed: unknown = null;
  sim.at(1, () => {
    new Kafka({ brokers: ["localhost:1"], logLevel: 0, retry: { retries: 0 } })
      .producer()
      .connect()
      .catch((error: unknown) => (failed = error));
  });
  await sim.run(10);
  expect(String(failed)).toContain("was used while a simulation runs");
});

test("a released buffer is overwritten", () => {
  const pool = new BufferPool({ keepMaxBytes: 8_192, largestBytes: 8_192 });
  const lift = raiseGuard();
  const [kept, gone] = [pool.take(4).fill(1), pool.take(4).fill(1)];
  pool.give(gone);
  lift();
  expect([kept[0], gone[0] === 1]).toEqual([1, false]);
  const splitter = new FrameSplitter(100);
  const [frame = new Uint8Array(0)] = splitter.push(Uint8Array.of(0, 0, 0, 1, 7));
  const down = raiseGuard();
  splitter.recycle(frame);
  down();
  expect(frame[0]).not.toBe(7);
});
