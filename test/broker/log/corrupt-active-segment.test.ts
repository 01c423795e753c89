/** New batches never share a file with unreadable ones, or with another segment. */
import { afterEach, expect, test } from "vitest";
import { openLogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import { nodeId, offset } from "../../../src/platform/base/branded-id-types.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import { append, openLog, readAll, recordsOf, TOPIC_ID } from "./world.js";

const SEGMENT = `/data/t-0/${"0".repeat(20)}.log`;

let sim: LiveSimulation;
afterEach(() => sim.close());

function setUp() {
  sim = new LiveSimulation({ seed: 1 });
  const machine = sim.machine("n1");
  const start = async () => {
    const world = machine.start().world({ role: "broker" });
    const options = { path: "/data", nodeId: nodeId(1), clusterId: "c", journalBytes: () => 0 };
    const directory = await openLogDirectory(world, options);
    return { directory, log: await openLog(directory) };
  };
  return { machine, start };
}

async function write(log: PartitionLog, ...values: string[]): Promise<void> {
  for (const fill of values) append(log, { fill, valueBytes: 1 });
  log.requestSync();
  await sim.until("it is synced", () => log.durableEnd === log.end);
}

/** A bad sector hides offsets 2 and 3, which are above the recovery point. */
async function withHiddenEnd(logStart: number) {
  const { machine, start } = setUp();
  const first = await start();
  await write(first.log, "a", "b");
  await first.log.close();
  await first.directory.close(7n);
  machine.crash();
  const second = await start();
  await write(second.log, "c", "d");
  await second.log.raiseStart(offset(logStart));
  machine.crash();
  const bytes = machine.disk.cached(SEGMENT) ?? new Uint8Array(0);
  machine.disk.damage(SEGMENT, { is: "unreadable", from: 0, end: bytes.length });
  const third = await start();
  expect(third.log.end).toBe(2);
  return { machine, start, bytes, ...third };
}

test("a bad sector in deleted records is reported as discarded data, because it may hide later records", async () => {
  const { directory } = await withHiddenEnd(2);
  expect(directory.crash.discarded).toEqual([{ topicId: TOPIC_ID, partition: 0 }]);
});

test.each([0, 2])(
  "batches of a bad sector that becomes readable again do not replace newer ones: log start %i",
  async (logStart) => {
    const { machine, start, bytes, log } = await withHiddenEnd(logStart);
    await write(log, "x", "y", "z");
    machine.crash();
    machine.disk.tree.findFile(SEGMENT)?.write(0, [bytes]);
    const again = await start();
    const values = recordsOf(readAll(again.log, 2)).map(({ value }) => value);
    expect(values).toEqual(["x", "y", "z"]);
  },
);

test("a repair that begins after the log was emptied does not roll the empty segment", async () => {
  const { log } = await setUp().start();
  await write(log, "a", "b");
  log.repair.mark(0);
  await log.truncateTo(offset(0));
  const source = async function* () {
    yield await Promise.resolve(new Uint8Array(0));
  };
  await expect(log.repair.splice(0, source)).rejects.toMatchObject({ code: "closed" });
  log.repair.parts.appender.roll(); // simulates a repair that waited for the truncation
  expect(log.segments.map(({ base }) => base)).toEqual([0]);
});
