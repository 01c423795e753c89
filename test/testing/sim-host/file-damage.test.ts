/** Permanent corruption of individual files on a simulated disk. */
import { expect, test } from "vitest";
import type { DiskFile } from "../../../src/platform/world/disk.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";

const PATH = "/file";

async function withFile(check: (made: ReturnType<typeof make>) => Promise<void> | void): Promise<void> {
  const made = make();
  await made.sim.drive(async () => {
    made.file.writeAt(0, [new Uint8Array(100).fill(1)]);
    await made.file.sync();
    await made.disk.syncDirectory("/");
    await check(made);
  });
}

function make() {
  const sim = new Simulation({ seed: 1, guarded: false });
  const machine = sim.machine("n1");
  const { disk } = machine.start().world({ role: "broker", root: "/" });
  return { sim, machine, disk, file: disk.open(PATH, { create: true }) };
}

const read = (file: DiskFile, from: number, end: number) => file.readAt(from, new Uint8Array(end - from));

test("only reads that touch a bad sector fail", () =>
  withFile(async ({ machine, disk, file }) => {
    machine.disk.damage(PATH, { is: "unreadable", from: 40, end: 60 });
    expect([read(file, 0, 40), read(file, 60, 200)]).toEqual([40, 40]);
    expect(() => read(file, 0, 41)).toThrow("input/output error");
    await expect(file.read(59, new Uint8Array(1))).rejects.toMatchObject({ name: "DiskFault", code: "failed" });
    await expect(disk.readFile(PATH)).rejects.toThrow("input/output error");
    expect([...machine.disk.readErrors.keys()]).toEqual([PATH]);
  }));

test("a bad sector goes away when it is overwritten completely or truncated", () =>
  withFile(({ machine, file }) => {
    machine.disk.damage(PATH, { is: "unreadable", from: 10, end: 20 });
    machine.disk.damage(PATH, { is: "unreadable", from: 80, end: 90 });
    file.writeAt(10, [new Uint8Array(9)]);
    expect(() => read(file, 0, 50)).toThrow("input/output error");
    file.writeAt(10, [new Uint8Array(10)]);
    file.truncate(80);
    file.writeAt(80, [new Uint8Array(5)]);
    expect(read(file, 0, 100)).toBe(85);
  }));

test("an append rewrites the bad sector in which it begins, but no earlier one", () =>
  withFile(({ machine, file }) => {
    file.writeAt(100, [new Uint8Array(500)]);
    machine.disk.damage(PATH, { is: "unreadable", from: 0, end: 600 });
    file.writeAt(600, [new Uint8Array(10)]);
    expect(read(file, 512, 700)).toBe(98);
    expect(() => read(file, 511, 512)).toThrow("input/output error");
  }));

test("a removed file stays usable through its open handles, and does not return after a power loss", () =>
  withFile(({ machine, disk, file }) => {
    machine.disk.damage(PATH, { is: "removed" });
    expect(read(file, 0, 100)).toBe(100);
    expect(() => disk.open(PATH)).toThrow("missing");
    expect(machine.disk.durable(PATH)).toBeNull();
  }));

test("an append to a shortened file leaves zeros in between", () =>
  withFile(({ machine, file }) => {
    machine.disk.damage(PATH, { is: "shortened", size: 98 });
    expect(machine.disk.durable(PATH)).toHaveLength(98);
    file.writeAt(100, [Uint8Array.of(2)]);
    expect([...(machine.disk.cached(PATH)?.slice(97) ?? [])]).toEqual([1, 0, 0, 2]);
  }));
