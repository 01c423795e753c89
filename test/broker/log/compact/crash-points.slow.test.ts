/**
 * Interrupts a compaction pass at each call to the World, by a kill or by a power loss that persists directory changes
 * in any order.
 */
import { beforeAll, expect, test } from "vitest";
import { jobs } from "../../../../src/node/simulation-worker-jobs.js";
import { epoch, nodeId } from "../../../../src/platform/base/branded-id-types.js";
import { openLogDirectory } from "../../../../src/broker/log/directory/log-directory.js";
import type { PartitionLog } from "../../../../src/broker/log/partition-log.js";
import { initCodecs } from "../../../../src/protocol/records/compression-codecs.js";
import { LiveSimulation } from "../../../testing/sim-host/live-simulation.js";
import { drawsFrom, NOW, openLog, readAll } from "../world.js";
import { contentsOf, History, type Written } from "./history.js";

beforeAll(() => initCodecs());

const SMALL = { segmentBytes: 1500, indexIntervalBytes: 256, cleanupCompact: true, cleanupDelete: false };

async function compact(log: PartitionLog): Promise<void> {
  const limits = { nowMs: NOW, upTo: log.end, forgetBelow: log.end };
  const report = await log.compaction.run(limits, { keysMaxBytes: 1 << 20, pace: () => Promise.resolve(true) });
  expect(report?.ended ?? null).toBeNull();
}

const isClosed = (log: PartitionLog): boolean => {
  const dirt = log.compaction.backlog({ nowMs: NOW, upTo: log.end, forgetBelow: log.end });
  return dirt !== null && dirt.dirtyBytes > 0 && dirt.heldBytes <= SMALL.segmentBytes;
};

test.each(Array.from({ length: 12 }, (_, seed) => seed))(
  "the log is intact after a crash at any disk call, seed %i",
  async (seed) => {
    const draw = drawsFrom(seed + 100);
    const history = new History(draw, 8);
    for (let i = 0; i < 45; i++) history.step();
    history.settle();
    let isOver = false;
    for (let crashAt = 1 + draw(20); !isOver; crashAt += 1 + draw(25)) {
      const sim = new LiveSimulation({ seed: seed * 1000 + crashAt });
      const machine = sim.machine("n1");
      const open = async () => {
        const world = machine.start().world({ role: "broker", jobs });
        return {
          world,
          log: await openLog(await openLogDirectory(world, { path: "data", nodeId: nodeId(1), clusterId: "c" }), SMALL),
        };
      };
      const first = await open();
      for (const batch of history.batches)
        first.log.appendAsFollower(batch, { fetchEpoch: epoch(1_000_000), nowMs: NOW });
      first.log.requestSync();
      await sim.until(
        "all segments but the newest are closed",
        () => first.log.durableEnd === history.end && isClosed(first.log),
      );
      machine.crashAfter(crashAt, first.world, draw(3) === 0 ? "kill" : "power");
      let ended = false;
      void compact(first.log).then(() => (ended = true));
      await sim.until("the pass has ended, or the node", () => ended || first.world.halted);
      isOver = ended;
      machine.crash();

      const { log } = await open();
      expect(log.end).toBe(history.end);
      expect(log.inspect().corruptRanges).toEqual([]);
      const last = new Map<string, Written>();
      for (const one of contentsOf(readAll(log)).records) if (!history.aborted.has(one.offset)) last.set(one.key, one);
      expect(last).toEqual(history.last());
      await compact(log);
      const again = new Map<string, Written>();
      for (const one of contentsOf(readAll(log)).records) if (!history.aborted.has(one.offset)) again.set(one.key, one);
      expect(again).toEqual(history.last());
      await sim.close();
    }
  },
);
