/** Gives random pairs of schemas to the build and to Judge.java, and compares the answers. Its argument is the class path. */
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { AVRO } from "../../../../dist/protocol/schemas/avro/schema-format-adapter.js";
import { SchemaError } from "../../../../dist/protocol/schemas/schema-format-interface.js";
import { parseJson, printJson, sortJsonKeys } from "../../../../dist/protocol/schemas/parse-json.js";
import { randomOf } from "../share/compare/random.mjs";
import { pairOf } from "./pairs.mjs";
import { recordOf } from "./records.mjs";

/** Of the verdicts that are compared. Pairs with an invalid schema come on top, and a few that Java fails on. */
const PAIRS = 10_000;
const SPARE_PAIRS = 100;
const SHOWN = 3;

function parse(text, imports) {
  try {
    return AVRO.parse({ text, imports: imports.map((other) => ({ name: "import", text: other })) }, "strict");
  } catch (error) {
    if (error instanceof SchemaError) return undefined;
    throw error;
  }
}

function caseOf(seed) {
  const pair = pairOf(seed);
  const [reader, writer] = [parse(pair.reader, pair.imports), parse(pair.writer, pair.imports)];
  const question = { ...pair, normalized: reader && AVRO.print(reader, "normalized") };
  // A bare "bytes" is framed by Confluent's rule, not by Avro's.
  const json = reader && writer && writer.root.kind !== "bytes" ? recordOf(writer.root, randomOf(seed)) : undefined;
  if (json !== undefined)
    question.record = Buffer.from(AVRO.codec(writer).encode(json, { rawValues: true })).toString("hex");
  return { seed, question, reader, writer };
}

const cases = [];
for (let valid = 0, seed = Number(process.env.AVRO_SEED ?? 0) * 1e6; valid < PAIRS + SPARE_PAIRS; seed++) {
  cases.push(caseOf(seed));
  if (cases.at(-1).reader && cases.at(-1).writer) valid++;
}
const judge = spawnSync(
  "java",
  ["-Xmx512m", "-cp", process.argv[2], fileURLToPath(new URL("Judge.java", import.meta.url))],
  {
    input: cases.map(({ question }) => JSON.stringify(question)).join("\n"),
    encoding: "utf8",
    maxBuffer: 2 ** 30,
  },
);
if (judge.status !== 0) throw new Error(`Judge.java failed: ${judge.stderr?.slice(0, 2_000) ?? judge.error}`);
const answers = judge.stdout.split("\n");

const checks = new Map();
function compare(name, seed, ours, theirs, detail = "") {
  const check = checks.get(name) ?? { count: 0, differences: [] };
  checks.set(name, check);
  check.count++;
  if (ours !== theirs) check.differences.push(`seed ${seed}\n  ours   ${ours}\n  theirs ${theirs}\n  ${detail}`);
}

const kinds = new Map();
for (const [index, { seed, question, reader, writer }] of cases.entries()) {
  const java = JSON.parse(answers[index]);
  // Java 1.12 fails on a valid default for a record that is part of a cycle.
  if ([java.readerWhy, java.writerWhy].some((why) => why?.includes("Schema fields not set yet"))) continue;
  for (const [side, schema] of Object.entries({ reader, writer })) {
    const detail = `${java[`${side}Why`] ?? ""} ${question[side].replace(/\n */g, "")}`;
    const name = schema ? "schemas are printed as by Java" : "invalid schemas are refused by Java too";
    const stored = schema ? AVRO.print(schema, "stored") : "refused";
    compare(name, seed, stored, java[side], detail);
    const again = schema && parse(stored, question.imports);
    if (schema) compare("stored forms stay as they are", seed, again && AVRO.print(again, "stored"), stored);
  }
  if (reader)
    compare("normalized forms are kept by Java", seed, question.normalized, java.normalized, java.normalizedWhy);
  if (!reader || !writer || java.findings === undefined) continue;

  const findings = AVRO.incompatibilities(reader, writer);
  const listed = findings.map(({ kind, path }) => (kind === "AMBIGUOUS_FIELD" ? kind : `${kind} ${path}`));
  const both = `reader ${java.reader}\n  writer ${java.writer}`;
  compare("verdicts are Java's", seed, findings.length === 0, java.findings.length === 0, both);
  compare("lists of kinds and paths are Java's", seed, listed.join(), java.findings.join(), both);
  for (const kind of new Set(findings.length === 0 ? ["compatible"] : findings.map((finding) => finding.kind)))
    kinds.set(kind, (kinds.get(kind) ?? 0) + 1);

  if (question.record === undefined) continue;
  const codec = AVRO.codec(writer);
  // Java does not keep the order of a map.
  const read = (bytes) => printJson(sortJsonKeys(parseJson(codec.decode(bytes))));
  const ours = read(Buffer.from(question.record, "hex"));
  const reread = (json) => {
    try {
      return read(codec.encode(json, { rawValues: true }));
    } catch (error) {
      return error.message;
    }
  };
  // Java's JSON of a record without any value in it is empty.
  if (!java.overflows && java.json !== "")
    compare(
      "records are read by Java, and its JSON is read back",
      seed,
      ours,
      reread(java.json),
      `${java.json} ${java.writer}`,
    );
  compare("records keep their value through our JSON", seed, ours, reread(ours), java.writer);
}

for (const [name, { count, differences }] of checks) {
  if (differences.length === 0) console.log(`ok: avro: ${count} ${name}`);
  else console.log(`FAILED: avro: ${count} ${name}, except ${differences.length}`);
  for (const difference of differences.toSorted((a, b) => a.length - b.length).slice(0, SHOWN))
    console.error(difference);
}
const verdicts = checks.get("verdicts are Java's").count;
if (verdicts < PAIRS) console.log(`FAILED: avro: only ${verdicts} pairs were compared`);
const spread = [...kinds].map(([kind, count]) => `${count} ${kind}`).join(", ");
console.log(
  `${kinds.size === 8 && Math.min(...kinds.values()) >= 20 ? "ok" : "FAILED"}: avro: each verdict occurs: ${spread}`,
);
if ([...checks.values()].some(({ differences }) => differences.length > 0)) process.exitCode = 1;
