/** A log directory remembers a crash until it has been reported to the controller. */
import { afterEach, expect, test } from "vitest";
import { nodeId } from "../../../src/platform/base/branded-id-types.js";
import { openLogDirectory } from "../../../src/broker/log/directory/log-directory.js";
import { encodeNames } from "../../../src/broker/log/files/name-list.js";
import { decodeJournal } from "../../../src/broker/log/journal/journal-format.js";
import type { PartitionLog } from "../../../src/broker/log/partition-log.js";
import type { Disk } from "../../../src/platform/world/disk.js";
import { LiveSimulation } from "../../testing/sim-host/live-simulation.js";
import { append, openLog, TOPIC_ID } from "./world.js";

const SEGMENT = `/data/t-1/${"0".repeat(20)}.log`;
const JOURNAL = "/data/kontiki-journal";
const LIST = `${JOURNAL}-logs`;
const BUSY_LOGS = [0, 1].map((partition) => ({ topicId: TOPIC_ID, partition }));
const SECOND_LOG = [{ topicId: TOPIC_ID, partition: 1 }];

let sim: LiveSimulation;
afterEach(() => sim.close());

/** A directory that has lost power after `rounds` synced batches in each of two logs. A third log is idle. */
async function crashed(rounds: number, before?: (logs: readonly PartitionLog[]) => Promise<void>) {
  sim = new LiveSimulation({ seed: 1 });
  const machine = sim.machine("n1");
  const start = async (damage?: (disk: Disk) => unknown) => {
    const world = machine.start().world({ role: "broker" });
    await damage?.(world.disk);
    const options = { path: "/data", nodeId: nodeId(1), clusterId: "c", journalBytes: () => 1 << 20 };
    const directory = await openLogDirectory(world, options);
    const logs: PartitionLog[] = [];
    for (const partition of [0, 1, 2]) logs.push(await openLog(directory, {}, { partition }));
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
  await before?.(first.logs);
  await write(first.logs.slice(0, 2), rounds);
  machine.powerLoss("none");
  return { machine, start };
}

async function write(logs: readonly PartitionLog[], rounds: number, pauseMs = 5, valueBytes = 100): Promise<void> {
  for (let i = 0; i < rounds; i++) {
    for (const log of logs) {
      append(log, { valueBytes });
      log.requestSync();
    }
    await sim.until("all are synced", () => logs.every((log) => log.durableEnd === log.end));
    await sim.sleep(pauseMs);
  }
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

const endOf = (journal: Buffer): number => decodeJournal(journal).end;
const tear = (disk: Disk) => edit(disk, JOURNAL, (b) => b.fill(1, endOf(b) - 20, endOf(b)));

test("a journal that ends with a frame discards nothing", async () => {
  const { start } = await crashed(40);
  const { known } = await start((disk) => edit(disk, JOURNAL, (b) => b.subarray(0, endOf(b))));
  expect(known()).toEqual({ exists: true, discarded: [] });
});

test.each(Array.from({ length: 50 }, (_, i) => i + 1))(
  "a process that is killed at step %i of creating the journal and a log discards nothing but a torn write",
  async (step) => {
    sim = new LiveSimulation({ seed: 1 });
    const machine = sim.machine("n1");
    const options = { path: "/data", nodeId: nodeId(1), clusterId: "c", journalBytes: () => 1 << 20 };
    const world = machine.start().world({ role: "broker" });
    const directory = await openLogDirectory(world, options);
    const log = await openLog(directory);
    await write([log], 15, 1);
    machine.crashAfter(step, world, "kill");
    const work = async () => {
      for (let i = 0; i < 500; i++) {
        append(log);
        log.requestSync();
        if (i === 0) world.own(openLog(directory, {}, { partition: 1 }), "opening a log");
        await world.clock.sleep(5);
      }
    };
    world.own(work(), "a test's writer");
    await sim.until("the process is killed", () => world.halted);
    await sim.sleep(10);
    const isFrameTorn = decodeJournal(Buffer.from(machine.disk.cached(JOURNAL) ?? [])).isTorn;
    const after = await openLogDirectory(machine.start().world({ role: "broker" }), options);
    const isTorn = (await openLog(after)).recovery.cutBytes > 0 || isFrameTorn;
    await openLog(after, {}, { partition: 1 });
    expect(after.crash.discarded).toEqual(isTorn ? BUSY_LOGS.slice(0, 1) : []);
  },
);

test.each<[string, (disk: Disk) => unknown]>([
  ["a damaged last frame", tear],
  ["a file that ends within a frame", (disk) => edit(disk, JOURNAL, (b) => b.subarray(0, endOf(b) - 20))],
  [
    "a file that ends within a frame's header",
    (disk) => edit(disk, JOURNAL, (b) => b.subarray(0, endOf(b.subarray(0, endOf(b) - 1)) + 10)),
  ],
  ["an empty file", (disk) => edit(disk, JOURNAL, (b) => b.subarray(0, 0))],
  ["a removed file", (disk) => disk.unlink(JOURNAL)],
])("a journal with %s counts as discarded data only for the logs that used it", async (_, damage) => {
  const { start } = await crashed(40);
  expect((await start(damage)).known()).toEqual({ exists: true, discarded: BUSY_LOGS });
});

test.each<[string, (disk: Disk) => unknown]>([
  ["its list is missing", (disk) => disk.unlink(LIST)],
  ["its list is corrupt", (disk) => edit(disk, LIST, (b) => Buffer.from(b.toString().replace("t-1", "t-3")))],
  ["its list is another journal's", (disk) => edit(disk, LIST, () => encodeNames(["00000000", "t-0"]))],
  ["both its files are missing", (disk) => Promise.all([disk.unlink(JOURNAL), disk.unlink(`${JOURNAL}-2`)])],
])("a damaged journal counts as discarded data for all logs if %s", async (_, damage) => {
  const { start } = await crashed(40);
  expect((await start((disk) => tear(disk).then(() => damage(disk)))).known().discarded).toBe("all");
});

test.each([
  ["is in a frame that would be replayed", 100, [0, 1, 2]],
  ["is in no frame any more", 20_000, [0, 1]],
])("a log that has long been idle and %s", async (_, valueBytes, partitions) => {
  const { start } = await crashed(1, async (logs) => {
    await write(logs, 40);
    await write(logs.slice(0, 2), 100, 1_000, valueBytes);
  });
  const { known } = await start((disk) => disk.unlink(JOURNAL));
  expect(known().discarded).toEqual(partitions.map((partition) => ({ topicId: TOPIC_ID, partition })));
});

test("a corrupt journal is a loss only for the logs that used it, and only until they have a role", async () => {
  const { start } = await crashed(40);
  const lost = ({ logs }: { logs: PartitionLog[] }) => logs.map((log) => log.recovery.lostBelowDurable);
  const first = await start((disk) => edit(disk, JOURNAL, (b) => b.fill(1, 60, 80)));
  expect(lost(first)).toEqual([true, true, false]);
  first.logs[0]?.forgetLoss();
  await first.stop();
  expect(lost(await start())).toEqual([false, true, false]);
});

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
  expect(last.known()).toEqual({ exists: true, discarded: SECOND_LOG });

  await last.directory.crash.clear();
  expect(machine.disk.durable("/data/discarded")).toBeNull();
  await last.stop();
  expect((await start()).known()).toEqual({ exists: false, discarded: [] });
  machine.crash();
  expect((await start()).known()).toEqual({ exists: true, discarded: [] });
});

test("the empty marker of an earlier release stands for all logs", async () => {
  const { start } = await crashed(3);
  const { known } = await start((disk) => disk.open("/data/discarded", { create: true }).close());
  expect(known().discarded).toBe("all");
});
