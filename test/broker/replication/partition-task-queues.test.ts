import { expect, test } from "vitest";
import { PartitionTaskQueues } from "../../../src/broker/replication/partition-task-queues.js";
import { TimeSlices } from "../../../src/platform/world/time-slices.js";
import type { World } from "../../../src/platform/world/world.js";

test("of 5,000 logs that are opened together, 49 begin in each turn of the event loop", async () => {
  const perTurn = [0];
  const turn = () => new Promise<void>((resolve) => setImmediate(() => (perTurn.push(0), resolve())));
  const own = () => undefined;
  const lanes = new PartitionTaskQueues({
    own,
    clock: { nowMs: () => 0 },
    slices: new TimeSlices({ nowMs: () => 0, yield: turn }, own),
  } as unknown as World);
  for (let i = 0; i < 5_000; i++)
    void lanes.run(`topic/${i}`, async () => {
      await lanes.pace();
      perTurn.push((perTurn.pop() ?? 0) + 1);
    });
  await lanes.settled();
  // the 50th log ends the time slice
  expect([Math.max(...perTurn), perTurn.reduce((sum, count) => sum + count)]).toEqual([49, 5_000]);
});
