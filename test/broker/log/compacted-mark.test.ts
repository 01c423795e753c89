/**
 * The mark that permits offset gaps covers all batches that a follower has copied from a compacted log, however the
 * process ends.
 */
import { expect, test } from "vitest";
import { epoch, nodeId, offset } from "../../../src/platform/base/branded-id-types.js";
import { openLogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import { Simulation } from "../../../src/testing/sim-host/simulation.js";
import { emptyBatch, NOW, openLog, SETTINGS, TOPIC_ID } from "./world.js";

const WITH_GAP = Buffer.concat([emptyBatch({ base: 0 }), emptyBatch({ base: 5 })]);

test.each(["a kill", "a failed sync"])(
  "after %s, batches with gaps that become durable survive a power loss",
  async (end) => {
    const sim = new Simulation({ seed: 1 });
    const machine = sim.machine("n1", { disk: { syncMs: 100 } });
    const start = async () => {
      const world = machine.start().world({ role: "broker" });
      const log = await openLog(await openLogDirectory(world, { path: "/data", nodeId: nodeId(1), clusterId: "c" }));
      const fetch = () => {
        if (log.end === 0)
          log.appendAsFollower(WITH_GAP, { fetchEpoch: epoch(1), nowMs: NOW, highWatermark: offset(6) });
        log.requestSync();
      };
      return { log, fetch };
    };
    const pass = (ms: number) => sim.run(sim.nowMs + ms);

    const first = await sim.drive(start);
    if (end === "a failed sync") machine.disk.fault({ syncs: "fail-once" });
    sim.at(sim.nowMs, first.fetch);
    await pass(end === "a kill" ? 1 : 2_000);
    expect([first.log.writtenEnd, first.log.durableEnd]).toEqual([6, 0]);
    machine.crash();

    const second = await sim.drive(start);
    sim.at(sim.nowMs, second.fetch);
    await pass(2_000); // less than the time between checkpoints
    expect(second.log.durableEnd).toBe(6);
    machine.powerLoss("none");
    machine.powerOn();
    expect((await sim.drive(start)).log.durableEnd).toBe(6);
  },
);

/** A follower copies these batches from a leader with this high watermark, and syncs them. */
async function copied(batches: Uint8Array, highWatermark = 1) {
  const sim = new Simulation({ seed: 1 });
  const machine = sim.machine("n1");
  const start = async () => {
    const world = machine.start().world({ role: "broker" });
    return openLog(await openLogDirectory(world, { path: "/data", nodeId: nodeId(1), clusterId: "c" }));
  };
  const log = await sim.drive(start);
  sim.at(sim.nowMs, () => {
    log.appendAsFollower(batches, { fetchEpoch: epoch(1), nowMs: NOW, highWatermark: offset(highWatermark) });
    log.requestSync();
  });
  await sim.run(sim.nowMs + 2_000); // less than the time between checkpoints
  return { sim, machine, start, log };
}

test("a gap above the high watermark of a restarted leader survives a power loss", async () => {
  const { sim, machine, start, log } = await copied(WITH_GAP);
  expect(log.durableEnd).toBe(6);
  machine.powerLoss("none");
  machine.powerOn();
  expect((await sim.drive(start)).durableEnd).toBe(6);
});

test.each([
  { highWatermark: 6, end: 6 },
  { highWatermark: 7, end: 1 },
])(
  "recovery drops a last batch after a gap only if committed batches are missing: %j",
  async ({ highWatermark, end }) => {
    const { sim, machine, start } = await copied(WITH_GAP, highWatermark);
    machine.crash();
    expect((await sim.drive(start)).end).toBe(end);
  },
);

test.each([
  { after: "a gap", base: 5 },
  { after: "a batch without records", base: 1 },
])("an uncommitted batch after $after is truncated alone", async ({ base }) => {
  const { sim, log } = await copied(Buffer.concat([emptyBatch({ base: 0 }), emptyBatch({ base })]));
  await sim.drive(() => log.truncateTo(offset(base)));
  expect(log.end).toBeGreaterThan(0);
});

test("the batches before a torn write are kept, even if the recorded compacted offset is beyond it", async () => {
  const { sim, machine } = await copied(Buffer.concat([0, 5, 6, 7, 8].map((base) => emptyBatch({ base }))), 9);
  machine.powerLoss("none");
  const positions = [2 * emptyBatch().length + 30];
  machine.disk.damage("/data/t-0/00000000000000000000.log", { is: "flipped", positions, bit: 0 });
  machine.powerOn();
  const log = await sim.drive(async () => {
    const world = machine.start().world({ role: "broker" });
    const directory = await openLogDirectory(world, { path: "/data", nodeId: nodeId(1), clusterId: "c" });
    const settings = { ...SETTINGS, cleanupCompact: true };
    return directory.openLog({
      topic: "t",
      partition: 0,
      topicId: TOPIC_ID,
      settings,
      durable: true,
      defersTorn: true,
    });
  });
  expect([log.repair.tornFrom, log.compactedTo, log.end]).toEqual([6, 9, 9]);
  await sim.drive(() => log.truncateTo(offset(6)));
  expect(log.end).toBe(6);
});

test.each([
  { damage: { is: "removed" }, stop: "a kill" },
  { damage: { is: "removed" }, stop: "a clean shutdown" },
  { damage: { is: "unreadable", from: 0, end: 16 }, stop: "a kill" },
] as const)(
  "replicated offset gaps are not corruption if the compacted-offset file is $damage.is after $stop",
  async ({ damage, stop }) => {
    const { sim, machine, start, log } = await copied(
      Buffer.concat([0, 5, 6, 9, 10].map((base) => emptyBatch({ base }))),
      11,
    );
    if (stop === "a kill")
      await sim.run(sim.nowMs + 10_000); // past a checkpoint
    else await sim.drive(() => log.close().then(() => log.parts.services.checkpoints.saveRecoveryPoints()));
    machine.crash();
    machine.disk.damage("/data/t-0/compacted", damage);
    machine.disk.damage("/data/t-0/leader-epoch-checkpoint", { is: "removed" }); // makes recovery scan all batches
    const { recovery, repair, end } = await sim.drive(start);
    expect([recovery.lostBelowDurable, repair.ranges, end]).toEqual([false, [], 11]);
  },
);
