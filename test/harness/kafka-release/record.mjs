/** Records the fixtures with one Kafka version: they supply the inputs, and Kafka's code the outputs. */
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import { differences } from "./facts.mjs";
import { HERE, main, runJava } from "./java.mjs";

/** The files that each part of Recorder.java writes. */
const PARTS = {
  messages: /^(messages\.json|internal-records\.json|golden\/(requests\/|responses\/|frames\.|headers\.))/,
  errors: /^login-interrupted\.ndjson/,
  internal: /^golden\/internal\//,
  records: /^golden\/(records\/|hashes\.json)/,
  disk: /^golden\/disk\//,
  settings: /^golden\/settings\.ndjson/,
  broker: /^golden\/(hostile\.ndjson|api-versions\.json)/,
};

const USAGE = `Usage: npm run kafka:record -- VERSION [options]

Records test/fixtures/golden and Kafka's message definitions from the jars on Maven Central.

  --check         write nothing, and exit with 1 if a fact differs from the fixtures
  --only PART     record one part (repeatable): ${Object.keys(PARTS).join(", ")}
  --fixtures DIR  use this directory instead of test/fixtures

Set KAFKA_LOG_LEVEL=info to see Kafka's log.`;

const OPTIONS = { check: { type: "boolean" }, only: { type: "string", multiple: true }, fixtures: { type: "string" } };

await main(USAGE, OPTIONS, (version, { check, only: parts = Object.keys(PARTS), fixtures }, work) => {
  const unknown = parts.find((part) => !Object.hasOwn(PARTS, part));
  if (unknown !== undefined) throw new Error(`unknown part "${unknown}": use ${Object.keys(PARTS).join(", ")}`);
  const root = fixtures === undefined ? join(HERE, "../../fixtures") : resolve(fixtures);
  const before = readFixtures(root);
  for (const [file, bytes] of before) write(join(work, "in", file), bytes);
  runJava(version, work, "Recorder", parts);
  const after = new Map(list(join(work, "out")).map((file) => [file, readFileSync(join(work, "out", file))]));

  const files = [...new Set([...before.keys(), ...after.keys()])]
    .filter((file) => parts.some((part) => PARTS[part].test(file)))
    .sort();
  const counts = { added: 0, removed: 0, changed: 0 };
  for (const file of files) {
    const found = differences(file, before.get(file), after.get(file));
    for (const { kind, path, detail } of found) {
      counts[kind]++;
      console.log([kind.padEnd(7), file, path, detail].filter(Boolean).join("  "));
    }
    if (check || found.length === 0) continue;
    if (after.has(file)) write(join(root, `${file}.gz`), compress(after.get(file)));
    else rmSync(join(root, `${file}.gz`));
  }
  const summary = Object.entries(counts).map(([kind, count]) => `${count} ${kind}`);
  console.log(
    `Kafka ${version}: ${check ? "checked" : "recorded"} ${files.length} files; facts: ${summary.join(", ")}`,
  );
  if (check && Object.values(counts).some((count) => count > 0)) process.exitCode = 1;
});

function readFixtures(root) {
  const golden = list(join(root, "golden")).map((file) => `golden/${file}`);
  return new Map(
    ["messages.json.gz", "internal-records.json.gz", "login-interrupted.ndjson.gz", ...golden].map((file) => {
      if (!file.endsWith(".gz") || !Object.values(PARTS).some((pattern) => pattern.test(file)))
        throw new Error(`no part of the recorder writes ${file}: add it to PARTS in record.mjs, or move the file`);
      return [file.slice(0, -".gz".length), gunzipSync(readFileSync(join(root, file)))];
    }),
  );
}

function list(directory) {
  return readdirSync(directory, { recursive: true }).filter((file) => statSync(join(directory, file)).isFile());
}

function write(path, bytes) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, bytes);
}

/** zlib writes no timestamp, but byte 9 of the header identifies the operating system. */
function compress(bytes) {
  return gzipSync(bytes, { level: 9 }).fill(3, 9, 10);
}
