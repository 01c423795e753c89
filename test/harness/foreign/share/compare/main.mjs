/**
 * Sends the same random sequences of share requests to Apache Kafka and to a node of the build, and compares the answers.
 *
 *   node test/harness/foreign/share/compare/main.mjs [KIND | KIND-SEED | STEPS.json]...
 *
 *   --kafka HOST:PORT   Apache Kafka, with the settings in this file. Otherwise one is started from KONTIKI_FOREIGN_JARS
 *   --ours HOST:PORT    the other side. Otherwise --nodes of the build are started (1)
 *   --seeds N           of each kind (5), beginning with --from (1)
 *   --recorded          takes Kafka's answers from --file, and needs no Kafka
 *   --record            writes Kafka's answers to --file (recorded.ndjson.gz), if it gives the same twice; compares nothing
 *   --shrink SECONDS    for the first difference of each sort (0)
 *   --show              prints equal sequences too
 *
 * Kinds: members state plain transactions mistakes sessions limits locks trimmed offsets. differences.mjs lists what differs on purpose.
 */
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { parseArgs } from "../../../../bench/arguments.mjs";
import { Nodes } from "../../nodes.mjs";
import { fixed, record, replay, shrink, transcriptText } from "./judge.mjs";
import { TooSlow } from "./play-records.mjs";
import { KINDS, sequenceOf } from "./sequences.mjs";

const STEPS = 30;
const AT_ONCE = 6;
const SETTINGS = {
  "group.share.min.record.lock.duration.ms": 1000,
  "share.coordinator.state.topic.num.partitions": 3,
  "offsets.topic.num.partitions": 3,
  "transaction.state.log.num.partitions": 3,
};
/** By default, a single Kafka broker cannot create `__share_group_state`. */
const SINGLE_BROKER = {
  "share.coordinator.state.topic.replication.factor": 1,
  "share.coordinator.state.topic.min.isr": 1,
};

const text = (value) => ({ type: "string", default: value });
const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    ...{ kafka: { type: "string" }, ours: { type: "string" }, nodes: text("1"), seeds: text("5"), from: text("1") },
    ...{ recorded: { type: "boolean" }, record: { type: "boolean" }, show: { type: "boolean" }, shrink: text("0") },
    file: text(join(import.meta.dirname, "recorded.ndjson.gz")),
  },
});

const started = [];
async function start(count, kafka) {
  const settings = kafka ? { ...SETTINGS, ...SINGLE_BROKER } : SETTINGS;
  const nodes = await Nodes.start(mkdtempSync(join(tmpdir(), "kontiki-compare-")), count, settings, { kafka });
  started.push(nodes);
  return nodes.brokers[0];
}

function readRecorded() {
  const lines = gunzipSync(readFileSync(options.file)).toString().trim().split("\n");
  return new Map(lines.map((line) => JSON.parse(line)));
}

function chosenNames(recorded) {
  const wanted = positionals.length > 0 ? positionals : KINDS;
  if (recorded !== null)
    return [...recorded.keys()].filter((name) => wanted.includes(name) || wanted.includes(name.split("-")[0]));
  const seeds = Array.from({ length: Number(options.seeds) }, (_, i) => Number(options.from) + i);
  return wanted.flatMap((one) => (KINDS.includes(one) ? seeds.map((seed) => `${one}-${seed}`) : [one]));
}

const sequenceNamed = (name) =>
  name.endsWith(".json") ? fixed(JSON.parse(readFileSync(name, "utf8"))) : sequenceOf(name, STEPS);

/** Kafka's answers, or null if it gives others the second time: then they depend on timing, and say nothing about us. */
async function confirmed(kafka, transcript) {
  const again = await record(kafka, fixed(transcript.map(({ step }) => step)));
  const index = again.findIndex(({ answer }, i) => !isSame(answer, transcript[i].answer));
  if (index >= 0 && options.show)
    console.log(`Kafka, twice:\n${transcriptText(transcript, { index, ours: again[index].answer })}`);
  return index < 0 ? transcript : null;
}

const isSame = (a, b) => Object.keys({ ...a, ...b }).every((field) => a[field] === b[field]);

/** @returns `{ name, outcome }`, and what `replay` returns */
async function run(name, sides, recorded) {
  try {
    const transcript = recorded?.get(name) ?? (await record(sides.kafka, sequenceNamed(name)));
    if (options.record)
      return { name, transcript, outcome: (await confirmed(sides.kafka, transcript)) ? "equal" : "unstable" };
    const result = { name, transcript, ...(await replay(sides.ours, transcript)) };
    if (result.difference === undefined) return { ...result, outcome: "equal" };
    const isSure = recorded !== null || (await confirmed(sides.kafka, transcript.slice(0, result.compared))) !== null;
    return { ...result, outcome: isSure ? "different" : "unstable" };
  } catch (error) {
    if (error instanceof TooSlow) return { name, outcome: "slow" };
    console.log(`FAILED: share requests: ${name} cannot be played: ${error.message}`);
    return { name, outcome: "broken" };
  }
}

async function runAll(names, sides, recorded) {
  const results = [];
  const queue = names.entries();
  const work = async () => {
    for (const [i, name] of queue) {
      results[i] = await run(name, sides, recorded);
      if (process.stderr.isTTY) process.stderr.write(`${results.filter(Boolean).length} of ${names.length}\r`);
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  return results;
}

function grouped(values, keyOf) {
  const groups = new Map();
  for (const value of values) groups.set(keyOf(value), [...(groups.get(keyOf(value)) ?? []), value]);
  return groups;
}

async function report(results, sides) {
  const having = (outcome) => results.filter((one) => one.outcome === outcome);
  const namesOf = (some) => some.map(({ name }) => name).join(" ");
  if (options.show)
    for (const { name, transcript } of having("equal")) console.log(`${name}\n${transcriptText(transcript)}`);
  for (const [label, some] of grouped(having("different"), ({ difference }) => difference.label)) {
    const [shortest] = some.toSorted((a, b) => a.compared - b.compared);
    const { transcript, difference } = await shrink(sides, shortest, Number(options.shrink) * 1000);
    console.log(
      `FAILED: share requests: ${label}: in ${namesOf(some)}\n${shortest.name}:\n${transcriptText(transcript, difference)}\n`,
    );
  }
  for (const [{ reason, diverges }, met] of grouped(
    results.flatMap(({ known = [] }) => known),
    (one) => one,
  ))
    console.log(`known, ${met.length} times${diverges ? ", ending the sequence" : ""}: ${reason}`);
  if (having("unstable").length > 0)
    console.log(`left out, since Kafka answers differently each time: ${namesOf(having("unstable"))}`);
  if (having("slow").length > 0)
    console.log(`left out, since a lock expired early on this slow machine: ${namesOf(having("slow"))}`);
  const steps = having("equal").reduce((sum, { compared, transcript }) => sum + (compared ?? transcript.length), 0);
  const isGood =
    having("different").length + having("broken").length === 0 && having("equal").length > results.length / 2;
  console.log(
    `${isGood ? "ok" : "FAILED"}: share requests: ${having("equal").length} of ${results.length} sequences, with ${steps} steps, are answered as by Apache Kafka`,
  );
  return isGood;
}

const stop = () => Promise.all(started.map((nodes) => nodes.close()));
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void stop().then(() => process.exit(130)));
try {
  const recorded = options.recorded ? readRecorded() : null;
  const sides = {
    kafka: options.kafka ?? (options.recorded ? null : await start(1, true)),
    ours: options.ours ?? (options.record ? null : await start(Number(options.nodes), false)),
  };
  const results = await runAll(chosenNames(recorded), sides, recorded);
  if (options.record) {
    const lines = results
      .filter(({ outcome }) => outcome === "equal")
      .map(({ name, transcript }) => JSON.stringify([name, transcript]));
    writeFileSync(options.file, gzipSync(`${lines.join("\n")}\n`, { level: 9 }));
  }
  process.exitCode = (await report(results, sides)) ? 0 : 1;
  if (results.some(({ difference }) => difference?.ours.fault)) console.error(started.at(-1)?.tail() ?? "");
} finally {
  await stop();
}
