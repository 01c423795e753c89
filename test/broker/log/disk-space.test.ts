import { afterEach, describe, expect, test } from "vitest";
import { nodeId, offset } from "../../../src/platform/base/branded-id-types.js";
import { override } from "../../../src/platform/base/method-override-proxy.js";
import { openLogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import {
  levelOf,
  nearBytesOf,
  reserveBytesOf,
  type SpaceLevel,
} from "../../../src/broker/log/directory/free-space-levels.js";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import { DiskFault } from "../../../src/platform/world/disk.js";
import type { World } from "../../../src/platform/world/world.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import { append, headersOf, NOW, openLog, readAll } from "./world.js";

const KIB = 1024;
const MIB = 2 ** 20;
const GIB = 2 ** 30;

test("the reserve is a fraction of the disk, within bounds that an explicit setting can override", () => {
  const usual = { share: 0.05 };
  expect([60 * MIB, 200 * MIB, 10 * GIB, 1000 * GIB].map((total) => reserveBytesOf(total, usual) / MIB)).toEqual([
    7.5, 16, 512, 1024,
  ]);
  expect(reserveBytesOf(1000 * GIB, { ...usual, maxBytes: Infinity })).toBe(50 * GIB);
  expect(reserveBytesOf(GIB, { share: 0 })).toBe(0);
});

test("a disk space level is entered at its threshold, and left slightly above it", () => {
  let level: SpaceLevel = "ample";
  const walk = (...free: number[]) =>
    free.map((freeBytes) => (level = levelOf({ level, freeBytes, reserveBytes: 800 })));
  expect(walk(1600, 1599, 800, 799, 200, 199)).toEqual(["ample", "near", "near", "reserve", "reserve", "none"]);
  expect(walk(299, 300, 899, 900)).toEqual(["none", "reserve", "reserve", "near"]);
  expect(walk(nearBytesOf(800) - 1, nearBytesOf(800))).toEqual(["near", "ample"]);
  expect(levelOf({ level: "none", freeBytes: 0, reserveBytes: 0 })).toBe("ample");
});

describe("a directory on a small disk", () => {
  let sim: LiveSimulation;
  afterEach(async () => {
    await sim.close();
  });

  const SEGMENTS = { segmentBytes: 100 * KIB };
  const small = (ballastBytes: number, seed = 1) => {
    sim = new LiveSimulation({ seed });
    const machine = sim.machine("n1", { disk: { capacityBytes: 8 * MIB, ballastBytes, names: "any" } });
    const start = async (change = (world: World) => world) => {
      const world = machine.start().world({ role: "broker" });
      const directory = await openLogDirectory(change(world), { path: "/data", nodeId: nodeId(1), clusterId: "c" });
      return { world, directory, room: directory.space, log: await openLog(directory, SEGMENTS) };
    };
    return { machine, volume: machine.disk.volume("/data"), start };
  };
  const synced = (log: PartitionLog) => {
    log.requestSync();
    return sim.until("it is synced", () => log.durableEnd === log.end, 1000);
  };
  const write = async (log: PartitionLog, batches: number) => {
    for (let i = 0; i < batches; i++) append(log, { valueBytes: 30 * KIB });
    await synced(log);
    await sim.until("sealed segments are indexed", () => log.segments.slice(0, -1).every(({ indexed }) => indexed));
    await sim.sleep(100);
  };

  test("a burst in one tick passes through each disk space level, without a measurement or write in between", async () => {
    const { log, room } = await small(0).start();
    const levels = new Set<SpaceLevel>();
    for (; room.level !== "none"; levels.add(room.level)) append(log, { valueBytes: 30 * KIB });
    expect([...levels]).toEqual(["ample", "near", "reserve", "none"]);
    await synced(log);
  });

  test("free space is measured only after appends, or while it is low", async () => {
    const { start, volume } = small(0);
    let looks = 0;
    const { log, room } = await start((world) => {
      const space = (path: string) => (looks++, world.disk.space?.(path) ?? Promise.reject(new Error("no space")));
      return override(world, { disk: override(world.disk, { space }) });
    });
    await sim.sleep(3_600_000);
    expect(looks).toBe(1);
    const told: SpaceLevel[] = [];
    room.onChange(() => told.push(room.level));
    volume.leaveFree(500 * KIB);
    await write(log, 1);
    volume.leaveFree(Infinity);
    await sim.sleep(250);
    expect(told).toEqual(["reserve", "ample"]);
  });

  test("a disk quota that statfs does not show keeps the disk full until the quota is raised", async () => {
    const { start, volume } = small(32 * KIB);
    const space = () => Promise.resolve({ freeBytes: GIB, totalBytes: GIB });
    const { log, room } = await start((world) => override(world, { disk: override(world.disk, { space }) }));
    const told: SpaceLevel[] = [];
    room.onChange(() => told.push(room.level));
    volume.leaveFree(10 * KIB);
    append(log, { valueBytes: 30 * KIB });
    await sim.sleep(5000);
    expect([log.writtenEnd, told]).toEqual([0, ["none"]]);
    volume.leaveFree(Infinity);
    await synced(log);
    expect(told).toEqual(["none", "ample"]);
  });

  test("on a full disk, small files but not batches can use the space reserve file, which is later refilled", async () => {
    const { start, volume, machine } = small(32 * KIB);
    const { log, room, directory } = await start();
    const ballast = () => machine.disk.cached("/data/.ballast")?.length;
    await write(log, 1);
    volume.leaveFree(0);
    append(log);
    await sim.sleep(1000);
    expect([log.writtenEnd, ballast(), room.level]).toEqual([1, 32 * KIB, "none"]);
    await log.raiseStart(offset(1));
    await sim.sleep(1000);
    expect([log.durableStart, log.writtenEnd, ballast()]).toEqual([1, 1, 31.5 * KIB]);
    await expect(openLog(directory, {}, { topic: "new" })).rejects.toMatchObject({ code: "full" });
    volume.leaveFree(Infinity);
    await synced(log);
    expect([ballast(), room.level]).toEqual([32 * KIB, "ample"]);
  });

  test("retention frees space on a completely full disk while batches wait", async () => {
    const { start, volume } = small(0);
    const { log } = await start();
    await write(log, 30);
    volume.leaveFree(0);
    append(log, { valueBytes: 30 * KIB });
    log.configure({ ...log.parts.state.settings, retentionBytes: 200 * KIB });
    await log.maintain({ nowMs: NOW, upTo: offset(30) });
    expect(log.durableStart).toBe(24);
    await synced(log);
    // all deleted batches, minus the batch that was waiting
    expect(volume.freeBytes).toBeGreaterThan((24 - 1) * 30 * KIB);
  });

  test("files do not wait for file.delete.delay.ms once disk space is short, and a search in them starts over", async () => {
    const { start, volume } = small(0);
    const { log, room } = await start();
    await write(log, 30);
    await log.raiseStart(offset(15));
    await sim.sleep(1000);
    volume.leaveFree(MIB + 100);
    await room.measure();
    await sim.until("they are gone", () => volume.freeBytes > MIB + 450 * KIB, 50);

    const search = log.timestamps.find(NOW, offset(30));
    log.parts.state.raiseStart(29); // the state between raising the log start offset and checkpointing it
    log.parts.logStart.dropSegments();
    const removed = log.parts.logStart.removeDropped();
    expect((await search)?.offset).toBe(29);
    await removed;
  });

  test("a log that waits for disk space blocks neither the retention check nor its own deletion", async () => {
    const { start, volume } = small(0);
    const { log, directory } = await start();
    await write(log, 9);
    await directory.checkpoint();
    volume.leaveFree(0);
    const cut = log.truncateTo(offset(4));
    await log.maintain({ nowMs: NOW, upTo: offset(4) });
    expect(log.end).toBe(9);
    log.stopWaiting();
    await cut;
    await directory.deleteLog(log);
    await sim.until("it is gone", () => volume.freeBytes > 250 * KIB, 50);
  });

  test("a start on a full disk without a space reserve file removes indexes, and still serves reads", async () => {
    const { start, volume, machine } = small(32 * KIB);
    const first = await start();
    await write(first.log, 30);
    await first.directory.checkpoint();
    await first.world.disk.unlink("/data/.ballast");
    machine.crash();
    volume.leaveFree(0);
    const { log, room } = await start();
    expect(machine.disk.cached("/data/t-0/00000000000000000000.index")).toBeNull();
    expect([room.level, headersOf(readAll(log, 1)).length]).toEqual(["none", 29]);
    await log.deleteBelow(offset(27));
    await sim.until("the ballast is made", () => machine.disk.cached("/data/.ballast")?.length === 32 * KIB, 250);
  });

  test("a sync that fails with ENOSPC halts the node", async () => {
    const { start } = small(32 * KIB);
    const { log, world } = await start((host) => {
      const open: World["disk"]["open"] = (path, options) => {
        const sync = () => Promise.reject(new DiskFault("full", path, "ENOSPC"));
        return override(host.disk.open(path, options), path.endsWith(".log") ? { sync } : {});
      };
      return override(host, { disk: override(host.disk, { open }) });
    });
    append(log);
    log.requestSync();
    await sim.until("it has ended", () => world.halted, 1000);
    expect([log.durableEnd, sim.halts[0]?.cause]).toMatchObject([0, { code: "failed" }]);
  });
});
