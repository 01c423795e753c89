import { expect, test } from "vitest";
import { offset } from "../../../../src/platform/base/branded-id-types.js";
import { FIELD_AT } from "../../../../src/protocol/records/batch.js";
import { buildDirectory } from "../../../../src/tools/takeover/logs/build-directory.js";
import { scanDirectory } from "../../../../src/tools/takeover/logs/scan-directory.js";
import { verifyDirectory } from "../../../../src/tools/takeover/logs/verify-skipped-batches.js";
import { NOW, readAll } from "../../../broker/log/world.js";
import { KafkaLog } from "./kafka-log.js";
import { batchAt, batches, checkpoint, flipped, KAFKA, logName, OURS, Stage, stoppedAt, type Files } from "./stage.js";

const SEEDS = Number(process.env["KONTIKI_TAKEOVER_SEEDS"] ?? 12);
const EPOCHS = "t-0/leader-epoch-checkpoint";

function randomFiles(seed: number): Files {
  const { random } = new Stage({}, { seed }).world;
  const below = (end: number) => Buffer.from(random.bytes(4)).readUInt32BE() % end;
  const log = new KafkaLog(1 + below(3));
  if (below(4) === 0) {
    log.end = 7; // the cleaner has emptied the first segment
    log.roll();
  }
  for (let i = 0; i < 250; i++) {
    if (below(40) === 0) log.epoch += 1 + below(2);
    if (below(100) === 0) log.end += below(9);
    if (below(6) === 0) log.mark(BigInt(10 + below(2)), below(2) === 0);
    else
      log.send([-1n, 1n, 10n, 11n][below(4)] ?? -1n, below(1500), NOW + log.end + (below(50) === 0 ? 999 : below(9)));
    if (below(90) === 0) log.roll();
  }
  const files = { ...log.stop() };
  if (below(2) === 0) files["replication-offset-checkpoint"] = checkpoint(log.end - below(70));
  if (below(3) === 0) files["log-start-offset-checkpoint"] = checkpoint(below(150));
  if (below(4) === 0) files[".kafka_cleanshutdown"] = null;
  for (const [name, content] of Object.entries(files)) {
    if (!/\.(index|timeindex|snapshot)$|epoch/.test(name) || content === null || below(10) > 0) continue;
    const bytes = Buffer.from(content);
    const flip = bytes.length < 8 ? null : flipped(bytes, bytes.length - 1 - below(8));
    files[name] = [null, bytes.subarray(0, -1), Buffer.concat([bytes, Buffer.alloc(48)]), flip][below(4)] ?? null;
  }
  return files;
}

async function served(files: Files, depth: "quick" | "full") {
  const stage = new Stage(files);
  const found = await stage.survey(depth);
  await stage.run(() => buildDirectory(stage.world, found, stage.options));
  const { log } = await stage.open();
  const times = [];
  for (let ms = 0; ms < 300; ms += 60) times.push(await stage.run(() => log.timestamps.find(NOW + ms, log.end)));
  const planFrom = (from: number) => log.plan(offset(from), { maxBytes: 9000, upTo: log.end, wholeFirstBatch: true });
  const places = [0, 33, 77].map((skipped) => {
    const plan = planFrom(log.start + skipped);
    return [plan.begin, plan.bytes, planFrom(plan.next).begin]; // `next` may be at either end of a gap
  });
  const retries = [...log.parts.state.producers.entries()].map(([, { batches }]) =>
    batches.filter(({ lastOffset }) => lastOffset >= log.end - 18),
  );
  const state = {
    survey: found.inventory,
    recovery: log.recovery,
    epochs: log.inspect().epochs,
    producers: [...log.producers.describe()],
    aborted: log.producers.abortedIn(log.start, log.end).map((one) => [one.producerId, one.lastOffset]),
    unstable: log.producers.unstableFrom(offset(found.logs[0]?.highWatermark ?? 0)),
    times,
    places,
    retries,
  };
  return { state, skimmed: found.logs[0]?.segments.filter(({ indexes }) => indexes === "kafka").length ?? 0 };
}

test("a quick and a full scan give the same log, even if Kafka's derived files are missing or torn", async () => {
  let skimmed = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const files = randomFiles(seed);
    const quick = await served(files, "quick");
    expect(quick.state, `seed ${seed}`).toEqual((await served(files, "full")).state);
    skimmed += quick.skimmed;
  }
  expect(skimmed).toBeGreaterThan(SEEDS);
}, 300_000);

/** Counts the bytes that are read, and calls `onOpen` before each file is opened. */
function watchReads({ world: { disk } }: Stage, onOpen: (path: string) => void = () => undefined) {
  const count = { bytes: 0 };
  const add = (bytes: number) => ((count.bytes += bytes), bytes);
  const [open, readFile] = [disk.open.bind(disk), disk.readFile.bind(disk)];
  disk.readFile = (path) => readFile(path).then((bytes) => (add(bytes?.length ?? 0), bytes));
  disk.open = (path, options) => {
    onOpen(path);
    const file = open(path, options);
    const [read, readAt] = [file.read.bind(file), file.readAt.bind(file)];
    file.read = (position, into) => read(position, into).then(add);
    file.readAt = (position, into) => add(readAt(position, into));
    return file;
  };
  return count;
}

test.each([1, 3])("takeover and start read under 2 percent of an active segment, with appends of %d", async (n) => {
  const kafka = new KafkaLog(n);
  for (let i = 0; i < 300; i++) kafka.send(1n, 16_000);
  const stage = new Stage({ ...kafka.stop(), "replication-offset-checkpoint": checkpoint(298) });
  const read = watchReads(stage);
  const found = await stage.survey();
  await stage.run(() => buildDirectory(stage.world, found, stage.options));
  const { log } = await stage.open();
  expect(await stage.run(() => log.timestamps.find(NOW + 300, log.end))).toBeNull();
  expect([log.end, log.parts.state.segments[0]?.max?.timestampMs]).toEqual([300, NOW + 299]);
  expect(read.bytes).toBeLessThan(0.02 * 300 * 16_000);
});

const changed = (suffix: string, change: (bytes: Buffer) => Uint8Array | null) => (files: Files) => ({
  [logName(0, suffix)]: change(Buffer.from(files[logName(0, suffix)] ?? "")),
});

test.each<[string, (files: Files) => Files, string]>([
  ["a missing transaction index", changed("txnindex", () => null), "transaction index"],
  ["another producer in it", changed("txnindex", (bytes) => flipped(bytes, 9)), "transaction index"],
  ["a committed record in its range", changed("txnindex", (bytes) => bytes.fill(0, 10, 18)), "transaction index"],
  ["a shortened time index", changed("timeindex", (bytes) => bytes.subarray(0, 12)), "time index"],
  ["a wrong epoch boundary", () => ({ [EPOCHS]: "0\n2\n0 0\n1 9\n" }), "leader epoch"],
  ["a corrupt header", changed("log", (bytes) => flipped(bytes, 12 + bytes.readInt32BE(8) + FIELD_AT.magic)), "byte"],
])("%s among the unread batches is found by the dry run and before finish", async (_, change, problem) => {
  const kafka = new KafkaLog();
  for (const commit of [true, false]) {
    kafka.send(10n, 5000);
    kafka.mark(10n, commit);
  }
  kafka.epoch++;
  for (let i = 0; i < 30; i++) kafka.send(-1n, 5000, NOW);
  const files = kafka.stop();
  const stage = new Stage({ ...files, ...change(files) });
  expect(await stage.refusals()).toEqual([]);
  expect((await stage.survey("full")).inventory.refusals[0]?.message).toContain(problem);
  expect(await stage.run(() => verifyDirectory(stage.world, KAFKA))).toEqual([
    { topic: "t", partition: 0, problems: [expect.stringContaining(problem)] },
  ]);
  const advised = new Stage({ ...files, ...change(files), [logName(0, "index")]: null });
  expect((await advised.survey("full")).inventory.refusals).toHaveLength(problem === "byte" ? 1 : 0);
  if (problem === "byte") return;

  await stage.takeOver();
  stage.machine.disk.replaceFile(`${OURS}/t-0/suspect`, Buffer.alloc(0));
  const { log } = await stage.open();
  expect(log.producers.abortedIn(log.start, log.end)).toMatchObject([
    { producerId: 10n, firstOffset: 2, lastOffset: 3 },
  ]);
  expect(log.inspect().epochs.map(({ start }) => start)).toEqual([0, 4]);
  expect(await stage.run(() => log.timestamps.find(NOW + 3, log.end))).toMatchObject({ offset: 3 });
});

test("a quick scan reports a missing segment, and rejects a truncated one", async () => {
  const kafka = new KafkaLog();
  for (let i = 1; i < 30; i++) {
    kafka.send(-1n, 5000);
    if (i % 10 === 0) kafka.roll();
  }
  const files = kafka.stop();
  const { inventory: survey } = await new Stage({ ...files, [logName(10)]: null }).survey();
  expect(survey.logs[0]?.segments).toMatchObject([{ next: 10 }, { base: 20, next: 29 }]);
  const truncated = changed("log", (bytes) => bytes.subarray(0, -1))(files);
  expect(await new Stage({ ...files, ...truncated }).refusals()).toEqual(["damaged-log"]);
});

test("a segment that Kafka compacts after it was listed is not reported as corrupt", async () => {
  const stage = new Stage({ ...stoppedAt(6), [logName(0)]: batches(0, 2), [logName(4)]: batches(4) });
  const cleaned = [batches(2)];
  watchReads(stage, (path) => {
    if (path.endsWith(logName(0))) for (const bytes of cleaned.splice(0)) stage.machine.disk.replaceFile(path, bytes);
  });
  const { inventory: survey } = await stage.run(() =>
    scanDirectory(stage.world, KAFKA, undefined, { depth: "full", isRunning: true }),
  );
  expect(survey).toMatchObject({ refusals: [], logs: [{ end: 6, bytes: batches(2, 4).length }] });
});

test.each([
  ["a batch that is being written", batches(2).subarray(0, -5), []],
  ["such a batch in a preallocated file", Buffer.concat([batches(2).subarray(0, -5), Buffer.alloc(500)]), []],
  ["a corrupt batch before an intact one", flipped(batches(2, 4), 80), ["damaged-log"]],
])("a running Kafka's active segment with %s is rejected only if it is really corrupt", async (_, rest, codes) => {
  const stage = new Stage({ [logName(0)]: Buffer.concat([batches(0), rest]) });
  const { inventory: survey, logs } = await stage.run(() =>
    scanDirectory(stage.world, KAFKA, undefined, { depth: "full", isRunning: true }),
  );
  expect([survey.refusals.map(({ code }) => code), survey.notes]).toEqual([codes, []]);
  expect(logs[0]?.segments[0]?.file.bytes).toBe(batches(0).length); // the segment will be linked, not copied
});

test("a recreated topic keeps its earlier records, at the leader epoch to which Kafka fell back", async () => {
  const at = (...epochs: number[]) => Buffer.concat(epochs.map((leaderEpoch, i) => batchAt(2 * i, { leaderEpoch })));
  const stage = new Stage({ ...stoppedAt(8), [logName(0)]: at(0, 5, 1, 2), [EPOCHS]: "0\n3\n0 0\n1 4\n2 6\n" });
  const before = stage.checksums();
  const { survey } = await stage.takeOver();
  expect(survey).toMatchObject({
    logs: [{ lastEpoch: 2, highestEpoch: 5 }],
    notes: [expect.stringContaining("falls")],
  });
  const { log } = await stage.open();
  expect(readAll(log)).toEqual(at(0, 1, 1, 2));
  expect(log.inspect().epochs.map(({ start }) => start)).toEqual([0, 2, 6]);
  expect(stage.checksums()).toEqual(before);
});

test("a transaction whose marker is not below the high watermark holds back readers from its first record", async () => {
  const kafka = new KafkaLog();
  for (let i = 0; i < 80; i++)
    if (i === 30 || i === 79) kafka.mark(10n, true);
    else kafka.send(10n, 5000);
  const { state, skimmed } = await served(
    { ...kafka.stop(), "replication-offset-checkpoint": checkpoint(79) },
    "quick",
  );
  expect([state.unstable, skimmed]).toEqual([31, 1]);
});

test.each(["", "suspect"])("offset gaps among the unread batches are not corruption (marker: %j)", async (marker) => {
  // The topic was once compacted, and this replica was copied later, so it has no cleaner checkpoint.
  const kafka = new KafkaLog();
  for (let i = 0; i < 40; i++) {
    if ([3, 6, 7].includes(i)) kafka.end += 2;
    kafka.send(-1n, 5000);
  }
  const files = kafka.stop();
  const stage = new Stage(files);
  await stage.takeOver();
  if (marker !== "") stage.machine.disk.replaceFile(`${OURS}/t-0/${marker}`, Buffer.alloc(0));
  const { log } = await stage.open();
  expect([log.compactedTo, log.recovery.damagedAt]).toEqual([0, null]);
  for (const maxBytes of [1, 12_000, 1 << 20])
    expect(readAll(log, 0, maxBytes).equals(Buffer.from(files[logName(0)] ?? ""))).toBe(true);
  expect(await stage.run(() => log.timestamps.find(NOW + 10, log.end))).toMatchObject({ offset: 10 });
});
