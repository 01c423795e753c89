// Where plans are stored, and how the seeds of the gate and of the soak become plans.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join, resolve } from "node:path";

export const ROOT = resolve(import.meta.dirname, "../../..");
export const REGRESSIONS = join(ROOT, "test/testing/simulator/plans");
export const KNOWN_FAILURES = join(ROOT, "test/testing/simulator/known-failures");
/** How many fixed plans of each kind the gate plays. */
export const FIXED = { narrow: 77, full: 15, tiered: 6 };
const ON_ZOOKEEPER_EVERY = 8;

/** Loads a module of the built simulator. */
export const simulator = (path) => createRequire(import.meta.url)(join(ROOT, "dist/testing/simulator", path));
const { drawPlan, drawTiering } = simulator("plan/random-plan.js");
const { drawNarrowPlan, NARROW_PROFILES, TIERED_PROFILES } = simulator("plan/narrow-fault-profiles.js");
const { readPlan } = simulator("plan/read-saved-plan.js");

/** @param kind "narrow", "full" or "tiered" */
export function draw(kind, prefix, number) {
  const seed = `${prefix}${kind}-${number}`;
  if (kind === "tiered") return { name: seed, plan: drawTiered(seed, number) };
  if (kind === "narrow") return { name: seed, plan: drawNarrowPlan(seed) };
  return { name: seed, plan: drawPlan(seed, number % ON_ZOOKEEPER_EVERY === 0 ? { coordination: "zookeeper" } : {}) };
}

/** Cycles through the tiered profiles, one of the other profiles, and a full plan. */
function drawTiered(seed, number) {
  const cycle = TIERED_PROFILES.length + 2;
  if (number % cycle === 0) return drawPlan(seed, { tiered: true });
  const profile = TIERED_PROFILES[(number % cycle) - 1];
  if (profile !== undefined) return drawNarrowPlan(seed, profile);
  const others = NARROW_PROFILES.filter((name) => !TIERED_PROFILES.includes(name));
  return drawTiering(drawNarrowPlan(seed, others[Math.floor(number / cycle) % others.length]), true);
}

const fixedFile = (kind) => join(import.meta.dirname, "plans", `${kind}.jsonl`);
const linesOf = (file) => (existsSync(file) ? readFileSync(file, "utf8").trimEnd().split("\n") : []);

/** Their seeds must be consecutive, so that a failing plan cannot be swapped for another one. */
export function fixedPlans(kind) {
  const plans = linesOf(fixedFile(kind)).map(readPlan);
  if (plans.length !== FIXED[kind] || plans.some(({ seed }, i) => seed !== `${kind}-${i + 1}`))
    throw new Error(
      `${fixedFile(kind)} must have the seeds ${kind}-1 to ${kind}-${FIXED[kind]}; --extend appends missing ones`,
    );
  return plans.map((plan) => ({ name: plan.seed, plan }));
}

/** Appends plans up to the number in FIXED. Existing ones stay, even if their seeds draw other plans by now. */
export function extendFixedPlans(kind) {
  const lines = linesOf(fixedFile(kind));
  while (lines.length < FIXED[kind]) lines.push(JSON.stringify(draw(kind, "", lines.length + 1).plan));
  write(fixedFile(kind), lines.join("\n"));
}

export function plansIn(directory) {
  return readdirSync(directory)
    .filter((name) => name.endsWith(".json"))
    .sort()
    .map((name) => ({ name: basename(name, ".json"), file: join(directory, name) }))
    .map((one) => ({ ...one, plan: readPlan(readFileSync(one.file, "utf8")) }));
}

/** The saved plan records its violation, so that the file can be moved to the known failures as it is. */
export function saveFailure(directory, plan, { rule }) {
  const file = join(directory, `${rule}-${plan.seed}.json`.replaceAll(/[^\w.-]/g, "-"));
  write(file, JSON.stringify({ ...plan, violates: rule }));
  return file;
}

function write(file, text) {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `${text}\n`);
}
