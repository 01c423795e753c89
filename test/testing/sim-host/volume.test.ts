/** Directories of a simulated disk that are separate file systems. */
import { expect, test } from "vitest";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";

function made() {
  const sim = new Simulation({ seed: 1, guarded: false });
  const machine = sim.machine("n1", { disk: { names: "journal", volumes: { "/a": 10_000, "/b": 20_000 } } });
  const { disk } = machine.start().world({ role: "broker" });
  const write = (path: string, bytes: number) => {
    const file = disk.open(path, { create: true });
    file.writeAt(0, [new Uint8Array(bytes).fill(1)]);
    return file;
  };
  return { sim, machine, disk, write };
}

test("each volume has its own capacity, which another program can consume and release", async () => {
  const { sim, machine, disk, write } = made();
  await sim.drive(async () => {
    write("/a/f", 4_000).close();
    expect(await disk.space("/a")).toEqual({ freeBytes: 6_000, totalBytes: 10_000 });
    machine.disk.volume("/a").leaveFree(100);
    expect(() => write("/a/g", 101)).toThrow("full");
    expect(machine.disk.cached("/a/g")).toHaveLength(100);
    await expect(disk.makeDirectory("/a/new")).rejects.toThrow("full");
    write("/b/f", 20_000);
    await disk.unlink("/a/f");
    expect(await disk.freeBytes("/a")).toBe(4_000);
    machine.disk.volume("/a").leaveFree(Infinity);
    expect(await disk.freeBytes("/a")).toBe(9_900);
  });
});

test("a sync does not persist another volume's entries, and renames cannot cross volumes", async () => {
  const { sim, machine, disk, write } = made();
  await sim.drive(async () => {
    write("/a/f", 1).close();
    await write("/b/f", 1).sync();
    await disk.syncDirectory("/b");
    await expect(disk.rename("/a/f", "/b/g")).rejects.toThrow("another file system");
  });
  machine.powerLoss("none");
  expect(machine.disk.durablePaths()).toEqual(["/b/f"]);
  expect(machine.disk.volume("/a").freeBytes).toBe(10_000);
});

test("a volume fails independently and can be replaced by an empty volume", async () => {
  const { sim, machine, disk, write } = made();
  await sim.drive(async () => {
    const old = write("/a/f", 10);
    await disk.lock("/a/.lock");
    machine.disk.volume("/a").failed = true;
    expect(() => old.readAt(0, new Uint8Array(1))).toThrow("failed");
    await expect(old.sync()).rejects.toThrow("failed");
    await expect(disk.list("/a")).rejects.toThrow("failed");
    await write("/b/f", 10).sync();

    machine.disk.replaceVolume("/a");
    expect(await disk.list("/a")).toEqual([]);
    expect(await disk.lock("/a/.lock")).not.toBeNull();
    expect(() => old.writeAt(0, [new Uint8Array(1)])).toThrow("failed");
    await write("/a/g", 10_000).sync();
  });
  machine.powerLoss("none");
  expect(machine.disk.durablePaths()).toEqual(["/a/g", "/b/f"]);
});
