// Plays one run after another, as it is told on its standard input: a line of JSON each way. A process of its own, since a run may hang.
//   node play.mjs FOLDER        which holds dist/
// in:  { "name": …, "seed": …, "options": … of the draw } or { "name": …, "file": … }, with a "seed" if it is to be played with another than its own;
//      or { "name": …, "plan": … }, or { "name": …, "seed": …, "narrow": a profile or "all" };
//      "text": true for a run that keeps its lines, "clients": true for one that is judged by what clients see alone, "maxEvents" for one that may not be as long as others
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";

const load = createRequire(join(resolve(process.argv[2] ?? "."), "package.json"));
const { drawPlan } = load("./dist/testing/simulator/plan/random-plan.js");
const { drawNarrowPlan } = load("./dist/testing/simulator/plan/narrow-fault-profiles.js");
const { runPlan } = load("./dist/testing/simulator/run-plan.js");
const { PARTS } = load("./dist/testing/simulator/default-workload-and-invariants.js");

const LIMITS = { maxEvents: 8_000_000, maxRealMs: Infinity }; // of one run; hitting one is a violation. players.mjs limits its time

for await (const line of createInterface({ input: process.stdin })) {
  const job = JSON.parse(line);
  const { name, file, text = false, clients = false, maxEvents = LIMITS.maxEvents } = job;
  const plan = job.plan ?? planOf(job);
  const before = process.cpuUsage();
  const result = await runPlan(plan, clients ? { ...PARTS, invariants: () => [] } : PARTS, {
    ...LIMITS,
    maxEvents,
    text,
  });
  const { user, system } = process.cpuUsage(before);
  process.stdout.write(
    `${JSON.stringify({ name, file, plan, result: { ...result, lines: [] }, cpuMs: (user + system) / 1000 })}\n`,
  );
}
process.exit(0); // what a run has left behind keeps nobody

function planOf({ file, seed, options, narrow }) {
  if (narrow !== undefined) return drawNarrowPlan(seed, narrow === "all" ? undefined : narrow);
  if (file === undefined) return drawPlan(seed, options);
  const plan = JSON.parse(readFileSync(file, "utf8"));
  return seed === undefined ? plan : { ...plan, seed };
}
