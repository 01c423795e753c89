// Mutants against the simulator: each breaks one rule of production code and must be caught by a seed of the swarm. Without faults it must do what clients
// ask, as far as they can see; some invariants, which look into disks and wires, see it even then.
//
//   node test/harness/mutants/run.mjs [names…] [--seeds N] [--from N] [--salt TEXT] [--known] [--draw K] [--jobs J] [--src FOLDER] [--no-quiet] [--short MS] [--clients] [--for S] [--json] [--list]
//
// --seeds N    at most so many for each mutant (500)          --from N    the first one's number (1)
// --known      first the seed that README.md says caught it: it brings much the same faults as then
// --salt TEXT  before each seed's number: other seeds         --draw K    K mutants, drawn by the salt from those that README.md has as caught soon
// --jobs J     processes at once (one a core at most)         --src DIR   another folder than this one's that holds src/
// --no-quiet   without the run without faults                 --short MS  of faults in each seed, and no more events than a small one needs
// --clients    judged by what clients see alone               --for S     no seed is begun after so many seconds; who is left then has not been missed
// --narrow P   random narrow plans of this profile, or of "all" in turn, instead of full plans or the mutant's own
//
// Where the unchanged build fails on the same seed too, only another rule, one that is meant to see the mutant, counts; else the seed is passed by, and told.
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { Players } from "../swarm/players.mjs";
import { Builder } from "./build.mjs";
import { examineByTests, isSeenByTests } from "./by-test.mjs";
import { PatchError, readMeasured, readMutants } from "./patch.mjs";

const HERE = dirname(fileURLToPath(import.meta.url));
const ROOT = resolve(HERE, "../../..");
const QUIET_MS = 5_000; // of a run without faults, which clients alone judge
const SHORT_MAX_EVENTS = 120_000; // a short run that is larger tells nothing, for the time it would take
const SOON_SEEDS = 5; // who is drawn has a share of a few minutes
const ON_RAFT = { plan: null };
const QUIET_SEEDS = Array.from({ length: 20 }, (_, i) => `quiet ${i + 1}`);

const { values: flags, positionals: names } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: "string", default: "500" },
    from: { type: "string", default: "1" },
    salt: { type: "string", default: "" },
    draw: { type: "string" },
    jobs: { type: "string", default: "1" },
    src: { type: "string", default: ROOT },
    json: { type: "boolean", default: false },
    "no-quiet": { type: "boolean", default: false },
    narrow: { type: "string" },
    short: { type: "string" },
    list: { type: "boolean", default: false },
    clients: { type: "boolean", default: false },
    known: { type: "boolean", default: false },
    for: { type: "string", default: "Infinity" },
  },
});
const endMs = performance.now() + Number(flags.for) * 1000;
const measured = readMeasured(HERE);
const mutants = chosen(readMutants(HERE));
if (flags.list) {
  for (const { name, breaks, seenBy } of mutants)
    process.stdout.write(`${name.padEnd(30)} ${breaks}\n${"".padEnd(30)} seen by ${seenBy.join(", ")}\n`);
  process.exit(0);
}

const builder = new Builder(ROOT, resolve(flags.src));
const players = new Set();
process.once("SIGINT", () => stop(130));
process.once("SIGTERM", () => stop(143));
const verdicts = knownVerdicts();
let quietSeed = null;
const results = [];
const queue = [...mutants];
const jobs = Math.max(1, Math.min(Number(flags.jobs), availableParallelism(), queue.length));
const unbroken = playersOf(builder.base(), jobs);
try {
  if (!flags["no-quiet"]) quietSeed = await findQuietSeed();
  await Promise.all(
    Array.from({ length: jobs }, async () => {
      for (let mutant = queue.shift(); mutant !== undefined; mutant = queue.shift()) {
        const result = await examine(mutant);
        if (result.verdict === "missed" && performance.now() >= endMs) break;
        results.push(result);
        if (!flags.json) process.stdout.write(`${line(result)}\n`);
      }
    }),
  );
} finally {
  for (const one of players) void one.close();
  builder.close();
}
const caught = results
  .filter((one) => one.verdict === "caught")
  .map((one) => one.seeds)
  .sort((a, b) => a - b);
const left = mutants.length - results.length;
const told = `${caught.length} of ${mutants.length} mutants caught${left === 0 ? "" : `, ${left} left when the time was over`}`;
const summary = {
  mutants: results.length,
  caught: caught.length,
  told,
  median: caught[Math.floor(caught.length / 2)] ?? null,
  most: caught.at(-1) ?? null,
};
if (flags.json)
  process.stdout.write(
    `${JSON.stringify({ ...summary, results: results.sort((a, b) => (a.name < b.name ? -1 : 1)) }, null, 1)}\n`,
  );
else process.stdout.write(`${told}; seeds: median ${summary.median ?? "-"}, most ${summary.most ?? "-"}\n`);
process.exit(caught.length === results.length && caught.length > 0 ? 0 : 1);

// -------------------------------------------------------------------------------------------------------------------- one mutant

async function examine(mutant) {
  const { name, seenBy } = mutant;
  const result = {
    name,
    seenBy,
    verdict: "missed",
    seeds: 0,
    seed: null,
    rule: null,
    text: "",
    atMs: 0,
    realMs: 0,
    passedBy: [],
  };
  const begunMs = Date.now();
  const on = stageOf(mutant);
  let broken = null;
  try {
    if (isSeenByTests(mutant)) {
      const verdict = await examineByTests(ROOT, resolve(flags.src), mutant);
      return { ...result, verdict, rule: seenBy[0], realMs: Date.now() - begunMs };
    }
    broken = playersOf(builder.mutant(mutant), 1);
    const quiet = quietSeed === null ? null : await play(broken, quietSeed, "none", on);
    // Leaks are counted after the clients have finished, and no client can see them.
    if (quiet !== null && !(quiet.rule === "back-at-rest" && seenBy.includes(quiet.rule)))
      return { ...result, verdict: "fails without faults", seed: quietSeed, rule: quiet.rule, text: quiet.text };
    const before = flags.known && measured.has(name) ? [String(measured.get(name).seeds)] : [];
    const all = [
      ...before,
      ...Array.from(
        { length: Number(flags.seeds) - before.length },
        (_, i) => `${flags.salt}${Number(flags.from) + i}`,
      ),
    ];
    for (const seed of all) {
      if (performance.now() >= endMs) break;
      result.seeds++;
      const found = await play(broken, seed, "swarm", on);
      if (found === null) continue;
      const anyway = await unchanged(seed, "swarm", on);
      if (anyway !== null && (anyway === found.rule || !seenBy.includes(found.rule))) result.passedBy.push(seed);
      else return { ...result, verdict: "caught", seed, ...found, realMs: Date.now() - begunMs };
    }
    return { ...result, realMs: Date.now() - begunMs };
  } catch (error) {
    if (!(error instanceof PatchError)) throw error;
    return { ...result, verdict: "does not apply", text: error.message };
  } finally {
    await broken?.close();
    players.delete(broken);
    builder.drop(name);
  }
}

/** The first one without faults on which nothing is wrong with the unchanged build. */
async function findQuietSeed() {
  for (const seed of QUIET_SEEDS) if ((await unchanged(seed, "none")) === null) return seed;
  throw new Error("the unchanged build fails without faults on every seed");
}

/** By which rule does the unchanged build fail on this seed, if it does? Asked once for each seed and state of the sources. */
async function unchanged(seed, faults = "swarm", on = ON_RAFT) {
  const where = [on.coordination, on.plan, on.narrow].filter((one) => one !== undefined && one !== null);
  const key = [`${seed} ${flags.short ?? ""}${flags.clients ? " clients" : ""}`, ...where].join(" ");
  const before = verdicts.byKey[key];
  if (before !== undefined) return before;
  const found = await play(unbroken, seed, faults, on);
  verdicts.byKey[key] = found?.rule ?? null;
  writeFileSync(verdicts.file, JSON.stringify(verdicts.byKey));
  return verdicts.byKey[key];
}

/** What is broken of the coordination by ZooKeeper is played on clusters that have it, and what has a plan of its own on that, with each seed anew. */
function stageOf({ files, plan, narrow }) {
  const isOfZooKeeper = [...files.keys()].some((file) => file.startsWith("src/controller/zookeeper/"));
  return { ...(isOfZooKeeper ? { coordination: "zookeeper" } : {}), plan, narrow: flags.narrow ?? narrow };
}

function playersOf(folder, count) {
  const made = new Players({ folder, jobs: count });
  players.add(made);
  return made;
}

/** @returns what it violates, or null. A process that dies or hangs violates "process" */
async function play(by, seed, faults, { coordination, plan, narrow }) {
  const short = faults === "swarm" && plan === null ? flags.short : undefined;
  const options = {
    faults,
    tiered: false, // the known seeds were measured on untiered plans; mutants of tiering name a profile or a plan
    ...(coordination === undefined ? {} : { coordination }),
    ...(faults === "none" ? { faultsMs: QUIET_MS } : short === undefined ? {} : { faultsMs: Number(short) }),
  };
  const { result } = await by.play({
    name: seed,
    seed,
    ...(faults === "swarm" && plan !== null ? { file: join(HERE, "plans", `${plan}.json`) } : { options }),
    ...(faults === "swarm" && narrow ? { narrow } : {}),
    clients: flags.clients || faults === "none",
    ...(short === undefined ? {} : { maxEvents: SHORT_MAX_EVENTS }),
  });
  const [violation] = short === undefined ? result.violations : result.violations.filter(({ rule }) => rule !== "cap");
  if (process.env.MUTANTS_VERBOSE === "1")
    process.stderr.write(
      `  ${faults} ${seed}: ${violation?.rule ?? "well"}, ${result.events} events, ${JSON.stringify(result.sometimes)}\n`,
    );
  return violation === undefined
    ? null
    : { rule: violation.rule, text: violation.text.slice(0, 2_000), atMs: Math.round(violation.atMs) };
}

function knownVerdicts() {
  const file = join(ROOT, "node_modules", ".cache", "mutants", `unchanged-${builder.hash}.json`);
  mkdirSync(dirname(file), { recursive: true });
  return { file, byKey: existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : {} };
}

// -------------------------------------------------------------------------------------------------------------------- choosing, telling

function chosen(all) {
  for (const name of names)
    if (!all.some((one) => one.name === name)) throw new Error(`there is no mutant ${name}: see --list`);
  const some = names.length > 0 ? all.filter((one) => names.includes(one.name)) : all;
  const seedsOf = ({ name }) => measured.get(name)?.seeds ?? Infinity;
  if (flags.draw === undefined)
    return [...some].sort((a, b) => (seedsOf(a) === seedsOf(b) ? 0 : seedsOf(a) - seedsOf(b))); // where time runs out, most have been played
  const place = ({ name }) => createHash("sha256").update(`${flags.salt}/${name}`).digest("hex");
  return some
    .filter((one) => seedsOf(one) <= SOON_SEEDS)
    .sort((a, b) => (place(a) < place(b) ? -1 : 1))
    .slice(0, Number(flags.draw));
}

function line({ name, verdict, seeds, rule, seenBy, atMs, realMs, text, passedBy }) {
  const seen = rule === null ? "" : `${rule}${seenBy.includes(rule) ? "" : ` (not ${seenBy.join(", ")})`}`;
  const where = verdict === "caught" ? `at ${(atMs / 1000).toFixed(1)} s` : "";
  const by = passedBy.length === 0 ? "" : ` passed by: ${passedBy.join(", ")}`;
  const more = verdict === "caught" || text === "" ? "" : `\n    ${text.split("\n").slice(0, 6).join("\n    ")}`;
  return `${name.padEnd(30)} ${verdict.padEnd(8)} ${String(seeds).padStart(4)} ${seen} ${where} ${(realMs / 1000).toFixed(0)} s${by}${more}`;
}

function stop(code) {
  for (const one of players) one.kill();
  builder.close();
  process.exit(code);
}
