/** A log directory remembers a crash until it has been reported to the controller. */
import { afterEach, expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { openLogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import { decodeJournal } from "../../../src/broker/log/journal/journal-format.js";
import type { Disk } from "../../../src/platform/world/disk.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import { append, openLog, TOPIC_ID } from "./world.js";

const SEGMENT = `/data/t-1/${"0".repeat(20)}.log`;
const JOURNAL = "/data/kontiki-journal";
const SECOND_LOG = [{ topicId: TOPIC_ID, partition: 1 }];

let sim: LiveSimulation;
afterEach(() => sim.close());

/** A directory with two logs that has lost power after `rounds` synced batches in each. */
async function crashed(rounds: number) {
  sim = new LiveSimulation({ seed: 1 });
  const machine = sim.machine("n1");
  const start = async (damage?: (disk: Disk) => unknown) => {
    const world = machine.start().world({ role: "broker" });
    await damage?.(world.disk);
    const options = { path: "/data", nodeId: nodeId(1), clusterId: "c", journalBytes: () => 1 << 20 };
    const directory = await openLogDirectory(world, options);
    const logs = [await openLog(directory, {}, { partition: 0 }), await openLog(directory, {}, { partition: 1 })];
    const stop = async () => {
      for (const log of logs) await log.close();
      await directory.close(7n);
      machine.crash();
    };
    const known = () => ({ exists: directory.crash.exists, discarded: directory.crash.discarded });
    return { directory, logs, stop, known };
  };
  const first = await start();
  expect(first.known()).toEqual({ exists: false, discarded: [] });
  for (let i = 0; i < rounds; i++) {
    for (const log of first.logs) {
      append(log, { valueBytes: 100 });
      log.requestSync();
    }
    await sim.until("both are synced", () => first.logs.every((log) => log.durableEnd === log.end));
    await sim.sleep(5);
  }
  machine.powerLoss("none");
  return { machine, start };
}

async function edit(disk: Disk, path: string, change: (bytes: Buffer) => Buffer): Promise<void> {
  const bytes = change(Buffer.from((await disk.readFile(path)) ?? []));
  const file = disk.open(path);
  file.truncate(0);
  file.writeAt(0, [bytes]);
  await file.sync();
  file.close();
}

const shorten = (disk: Disk) => edit(disk, SEGMENT, (bytes) => bytes.subarray(0, -10));

test.each([3, 40])("a crash after %i writes that leaves everything intact discards nothing", async (rounds) => {
  const { start } = await crashed(rounds);
  expect((await start()).known()).toEqual({ exists: true, discarded: [] });
});

test.each<[string, (disk: Disk) => unknown]>([
  ["a damaged last batch", (disk) => edit(disk, SEGMENT, (bytes) => bytes.fill(1, bytes.length - 20))],
  ["a shortened segment", shorten],
  ["a removed segment", (disk) => disk.unlink(SEGMENT)],
])("%s counts as discarded data for that log only", async (_, damage) => {
  const { start } = await crashed(3);
  expect((await start(damage)).known()).toEqual({ exists: true, discarded: SECOND_LOG });
});

test.each<[string, (disk: Disk) => unknown]>([
  ["a damaged last frame", (disk) => edit(disk, JOURNAL, (b) => b.fill(1, endOf(b) - 20, endOf(b)))],
  ["a file that ends within a frame", (disk) => edit(disk, JOURNAL, (b) => b.subarray(0, endOf(b) - 20))],
  ["a file that ends with a frame", (disk) => edit(disk, JOURNAL, (b) => b.subarray(0, endOf(b)))],
  ["an empty file", (disk) => edit(disk, JOURNAL, (b) => b.subarray(0, 0))],
  ["a removed file", (disk) => disk.unlink(JOURNAL)],
  ["no file", (disk) => Promise.all([disk.unlink(JOURNAL), disk.unlink(`${JOURNAL}-2`)])],
])("a journal with %s counts as discarded data for all logs", async (_, damage) => {
  const { start } = await crashed(40);
  expect((await start(damage)).known()).toEqual({ exists: true, discarded: "all" });
});

const endOf = (journal: Buffer): number => decodeJournal(journal).end;

test("the record of a crash survives a clean restart", async () => {
  const { start } = await crashed(3);
  await (await start()).stop();
  expect((await start()).known()).toEqual({ exists: true, discarded: [] });
});

test("the record of discarded data survives crashes and clean restarts until it is reported", async () => {
  const { machine, start } = await crashed(3);
  await start(shorten);
  machine.powerLoss("none");
  await (await start()).stop();
  const last = await start();
  expect(last.known()).toEqual({ exists: true, discarded: "all" });

  await last.directory.crash.clear();
  await last.stop();
  expect((await start()).known()).toEqual({ exists: false, discarded: [] });
  machine.crash();
  expect((await start()).known()).toEqual({ exists: true, discarded: [] });
});
