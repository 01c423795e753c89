/** A corrupt file causes no loss of records in the log's other files, or on the log's followers. */
import { afterEach, expect, test, vi } from "vitest";
import { readTopicId } from "../../../src/broker/log/directory/partition-directory.js";
import type { CorruptRange } from "../../../src/broker/log/recover/corrupt-range.js";
import { repairSnapshot } from "../../../src/broker/log/recover/repair-snapshot.js";
import { DiskFault } from "../../../src/platform/world/disk.js";
import { FOLDER, type Model, modelOf, opened } from "./flipped-logs.js";
import { append, type Incarnation, NOW, synced } from "./world.js";

afterEach(() => void vi.restoreAllMocks());

const pathsOf = ({ batches }: Model) => [...new Set(batches.map(({ path }) => path))];
const copyOf = ({ disk }: Model) => disk.afterPowerLoss("everything");

/** Makes reads fail in the files that are opened from now on, wherever `fails` holds. */
function failReads({ view }: Incarnation, fails: (path: string) => boolean): void {
  const [open, readFile] = [view.open.bind(view), view.readFile.bind(view)];
  const check = (path: string) => {
    if (fails(path)) throw new DiskFault("failed", path, "input/output error");
  };
  vi.spyOn(view, "readFile").mockImplementation(async (path) => (check(path), readFile(path)));
  vi.spyOn(view, "open").mockImplementation((path, options) => {
    const file = open(path, options);
    const [read, readAt] = [file.read.bind(file), file.readAt.bind(file)];
    file.read = async (position, into) => (check(path), read(position, into));
    file.readAt = (position, into) => (check(path), readAt(position, into));
    return file;
  });
}

function sourceOf(batches: Model["batches"]) {
  return async function* ({ base, next }: CorruptRange) {
    for (const batch of batches)
      if (batch.baseOffset >= base && batch.lastOffset < next) yield await Promise.resolve(batch.content);
  };
}

test("retention keeps the offsets of a missing file that follows an expired segment", async () => {
  const model = await modelOf("plain", "clean stop");
  const [oldest = "", second = ""] = pathsOf(model);
  const disk = copyOf(model);
  disk.remove(second);
  const { log } = await opened(model, disk);
  log.configure({ ...log.parts.state.settings, retentionMs: 60_000 });
  const newestMs = model.batches.findLast(({ path }) => path === oldest)?.maxTimestamp ?? 0;
  await log.maintain({ nowMs: newestMs + 60_001, upTo: log.end });
  expect([log.start, log.repair.isNeeded]).toEqual([0, true]);
  await log.maintain({ nowMs: NOW + 3_600_000, upTo: log.end });
  expect(log.start).toBe(log.end);
});

test("retention keeps a segment that has lost its last batches, even if its time index was rebuilt", async () => {
  const model = await modelOf("plain", "clean stop");
  const [first] = model.batches;
  const path = first?.path ?? "";
  const disk = copyOf(model);
  disk.damage(path, (bytes) => bytes.subarray(0, first?.content.length));
  disk.remove(path.replace(".log", ".timeindex"));
  const { log } = await opened(model, disk);
  log.configure({ ...log.parts.state.settings, retentionMs: 60_000 });
  await log.maintain({ nowMs: (first?.maxTimestamp ?? 0) + 60_001, upTo: log.end });
  expect(log.start).toBe(0);
});

test("a missing oldest file is remembered across restarts, even without an epoch checkpoint", async () => {
  const model = await modelOf("plain", "crash");
  const disk = copyOf(model);
  disk.remove(pathsOf(model)[0] ?? "");
  for (let start = 0; start < 2; start++) {
    const { log, life } = await opened(model, disk);
    expect([log.start, log.repair.ranges[0]?.base]).toEqual([0, 0]);
    await log.close();
    life.kill();
  }
});

test("a log that has lost its newest file forgets the sequence numbers in it", async () => {
  const model = await modelOf("transactional", "clean stop");
  const sequenceWithout = async (isRemoved: (path: string) => boolean) => {
    const disk = copyOf(model);
    for (const path of disk.names(FOLDER).map((name) => `${FOLDER}/${name}`)) if (isRemoved(path)) disk.remove(path);
    const { log } = await opened(model, disk);
    return [...log.producers.describe()].map(({ lastSequence }) => lastSequence);
  };
  const isNewest = (path: string) => path === pathsOf(model).at(-1);
  expect(await sequenceWithout(isNewest)).toEqual(
    await sequenceWithout((path) => isNewest(path) || path.endsWith(".snapshot")),
  );
});

test("a segment that could not be read is only replaced completely", async () => {
  const model = await modelOf("plain", "clean stop");
  const [oldest = ""] = pathsOf(model);
  const disk = copyOf(model);
  const { log, life } = await opened(model, disk);
  let isFailing = true;
  failReads(life, (path) => isFailing && path === oldest);
  log.repair.mark(0);
  await log.repair.locate();
  await expect(log.repair.splice(0, sourceOf(model.batches.slice(0, 1)))).rejects.toThrow("no replica supplies");
  expect(disk.file(oldest)).toEqual(model.disk.file(oldest));
  isFailing = false;
  expect(await log.repair.splice(0, sourceOf(model.batches))).toMatchObject({ isReadable: true });
});

test("a disk that fails every read has failed, and its files do not count as corrupt", async () => {
  const model = await modelOf("transactional", "clean stop");
  const { log, life } = await opened(model, copyOf(model));
  failReads(life, () => true);
  log.repair.mark(0);
  await expect(log.repair.locate()).rejects.toThrow(DiskFault);
  expect(() => readTopicId(life.view, FOLDER)).toThrow(DiskFault);
  const second = model.batches.find(({ path }) => path === pathsOf(model)[1])?.baseOffset ?? 0;
  await expect(repairSnapshot(log.parts.state, log.parts.files, second)).rejects.toThrow(DiskFault);
});

test("an index that is removed just before its sync does not fail the log", async () => {
  const model = await modelOf("plain", "clean stop");
  const disk = copyOf(model);
  const { log } = await opened(model, disk);
  append(log, {}, 13);
  await synced(log);
  const { active, services } = log.parts.state;
  services.indexes.write(active);
  disk.remove(active.file.path.replace(/log$/, "index"));
  await services.indexes.sync(active);
});
