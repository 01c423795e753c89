import { expect, test } from "vitest";
import { checkSpace } from "../../../../src/broker/log/compact/cleaned-segment.js";
import { DiskSpaceMonitor } from "../../../../src/broker/log/directory/disk-space-monitor.js";
import { DEFAULT_RESERVE } from "../../../../src/broker/log/directory/free-space-levels.js";
import { LiveSimulation } from "../../../testing/sim-host/live-simulation.js";

test("compaction stops for a lack of disk space only if a new measurement confirms it", async () => {
  const sim = new LiveSimulation();
  try {
    const world = sim.world("n1");
    const space = { freeBytes: 700_000, totalBytes: 8 * 2 ** 20 };
    world.disk.space = () => world.clock.sleep(10).then(() => space);
    const room = new DiskSpaceMonitor(world, "data", () => DEFAULT_RESERVE);
    room.take(690_000);
    await sim.sleep(5);
    room.written(690_000); // the running measurement includes this write
    await sim.until("the write is counted twice", () => room.freeBytes === 10_000, 100);
    await expect(checkSpace(room, 0)).resolves.toBeUndefined();
    space.freeBytes = 10_000;
    await room.measure();
    await expect(checkSpace(room, 0)).rejects.toThrow("not enough disk space");
  } finally {
    await sim.close();
  }
});
