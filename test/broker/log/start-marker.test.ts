/** Deleting segments while the disk is too full for the log start offset checkpoint. */
import { afterEach, expect, test } from "vitest";
import { openLogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import { nodeId, offset } from "../../../src/platform/base/branded-id-types.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import { append, headersOf, NOW, openLog, readAll } from "./world.js";

const KIB = 1024;
const END = 15;

let sim: LiveSimulation;
afterEach(() => sim.close());

/** A log with three offsets per segment, on a disk that stays full however much is deleted. */
async function onFullDisk(seed = 1) {
  sim = new LiveSimulation({ seed });
  const machine = sim.machine("n1", { disk: { ballastBytes: 0, names: "any" } });
  const start = async () => {
    const world = machine.start().world({ role: "broker" });
    const directory = await openLogDirectory(world, { path: "/data", nodeId: nodeId(1), clusterId: "c" });
    const log = await openLog(directory, { segmentBytes: 100 * KIB, fileDeleteDelayMs: 0 });
    const markers = async () =>
      (await world.disk.list("/data/t-0", (name) => name.endsWith(".start.deleted"))).map(({ name }) => parseInt(name));
    return { world, directory, log, markers };
  };
  const restart = (how: "kill" | "power") => {
    if (how === "kill") machine.crash();
    else machine.powerLoss();
    machine.disk.fault({ full: false });
    if (how === "power") machine.powerOn();
    return start();
  };
  const first = await start();
  await write(first.log, END);
  await first.directory.checkpoint();
  machine.disk.fault({ full: true });
  return { ...first, machine, start, restart };
}

async function write(log: PartitionLog, batches: number): Promise<void> {
  for (let i = 0; i < batches; i++) append(log, { valueBytes: 30 * KIB });
  log.requestSync();
  await sim.until("it is synced", () => log.durableEnd === log.end, 1000);
  await sim.sleep(100);
}

function expectIntact(log: PartitionLog, end = END): void {
  expect(log.parts.state.corruption.ranges).toEqual([]);
  const bases = headersOf(readAll(log)).map(({ base }) => base);
  expect(bases).toEqual(Array.from({ length: end - log.start }, (_, i) => log.start + i));
}

const DELETIONS: Record<string, (log: PartitionLog) => Promise<void>> = {
  DeleteRecords: (log) => log.raiseStart(offset(12)),
  "disk pressure": (log) => log.deleteBelow(offset(12)),
  retention: (log) => {
    log.configure({ ...log.parts.state.settings, retentionBytes: 80 * KIB });
    return log.maintain({ nowMs: NOW, upTo: log.end });
  },
  "local retention": (log) => {
    log.setTiered({ start: 0, end: 12 });
    return log.dropLocal(12);
  },
};
const CASES = Object.entries(DELETIONS).flatMap(([cause, remove]) =>
  (["kill", "power"] as const).map((how) => ({ cause, remove, how })),
);

test.each(CASES)("segments deleted by $cause are not missing after a crash at any point: $how", async (one) => {
  const starts = new Set<number>();
  for (let calls = 1; calls <= 45; calls += 2) {
    const { world, log: before, machine, restart } = await onFullDisk(calls);
    machine.crashAfter(calls, world, one.how);
    world.own(one.remove(before), "deleting");
    await sim.sleep(1000);
    const { log, markers } = await restart(one.how);
    expectIntact(log);
    expect(await markers()).toEqual([]);
    starts.add(log.start);
    await sim.close();
  }
  expect([...starts].sort((a, b) => a - b)).toEqual([0, 12]);
});

test("on a full disk, one marker file holds the latest log start offset until the checkpoint is written", async () => {
  const { log, machine, markers } = await onFullDisk();
  await log.deleteBelow(offset(3));
  await log.deleteBelow(offset(9));
  expect(await markers()).toEqual([9]);
  machine.disk.fault({ full: false });
  await sim.sleep(1000);
  expect([log.durableStart, await markers()]).toEqual([9, []]);
});

test("a segment that is lost after the log start marker file was written is reported as missing", async () => {
  const { world, log: before, restart } = await onFullDisk();
  await before.deleteBelow(offset(6));
  await world.disk.unlink("/data/t-0/00000000000000000006.log");
  const { log } = await restart("kill");
  expect([log.start, log.repair.missingOldestEnd]).toEqual([6, 9]);
});

test("segments without indexes are deleted without a marker, and a power loss leaves no hole", async () => {
  for (let calls = 2; calls <= 50; calls += 2) {
    const { world, log: before, machine, restart } = await onFullDisk(calls);
    for (const { name } of await world.disk.list("/data/t-0", (name) => name.endsWith("index")))
      await world.disk.unlink(`/data/t-0/${name}`);
    machine.crashAfter(calls, world, "power");
    world.own(before.deleteBelow(offset(12)), "deleting");
    await sim.sleep(1000);
    const { log } = await restart("power");
    log.repair.skipUnsaved(log.repair.missingOldestEnd ?? log.start); // as a partition's sole replica does
    expect(log.start).toBeLessThanOrEqual(12);
    expect(headersOf(readAll(log))).toHaveLength(END - log.start);
    await sim.close();
  }
});

test("a log start marker file survives a restart on a full disk, but not a log reset to a lower offset", async () => {
  const { log: before, machine, start, restart } = await onFullDisk();
  await before.deleteBelow(offset(12));
  machine.crash();
  const second = await start();
  expect([second.log.start, await second.markers()]).toEqual([12, [12]]);
  machine.disk.fault({ full: false });
  await second.log.resetTo(offset(2));
  await sim.sleep(2000);
  await write(second.log, 2);
  const { log } = await restart("power");
  expect(log.start).toBe(2);
  expectIntact(log, 4);
});

test.each(["kill", "power"] as const)(
  "a reset to a lower offset leaves no missing files at any point: %s",
  async (how) => {
    const starts = new Set<number>();
    for (let calls = 1; calls <= 60; calls++) {
      const { world, log: before, machine, restart } = await onFullDisk(calls);
      machine.disk.fault({ full: false });
      await before.resetTo(offset(20));
      await sim.sleep(1000);
      machine.crashAfter(calls, world, how);
      world.own(before.resetTo(offset(2)), "resetting");
      await sim.sleep(1000);
      const { log } = await restart(how);
      expect([log.end, log.repair.ranges]).toEqual([log.start, []]);
      starts.add(log.start);
      await sim.close();
    }
    expect([...starts].sort((a, b) => a - b)).toEqual([2, 20]);
  },
);

const enable = (log: PartitionLog) => log.setTiered({ start: 0, end: 0 }, "second");
const SWITCHES = [
  { cause: "disk pressure", change: "enabled", apply: enable },
  { cause: "retention", change: "enabled", apply: enable },
  { cause: "local retention", change: "disabled", apply: (log: PartitionLog) => log.setTiered(null) },
  { cause: "local retention", change: "disabled and enabled again", apply: enable },
].flatMap((one) => ["the disk", "another task"].map((waitsFor) => ({ ...one, waitsFor })));

test.each(SWITCHES)("$cause deletes nothing if tiering is $change while it waits for $waitsFor", async (one) => {
  const { log, machine } = await onFullDisk();
  machine.disk.fault({ full: false });
  append(log, { producer: { id: 7n, epoch: 0, sequence: 0 } });
  await write(log, 0);
  machine.disk.fault({ stalled: true });
  const earlier = one.waitsFor === "another task" ? log.raiseStart(offset(3)) : null;
  const deletion = DELETIONS[one.cause]?.(log);
  await sim.sleep(100);
  one.apply(log);
  machine.disk.fault({ stalled: false });
  await Promise.all([earlier, deletion]);
  expect(log.start).toBe(earlier === null ? 0 : 3);
});
