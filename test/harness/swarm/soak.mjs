// The soak plays fresh seeds, and saves each failure as a minimized plan.
import { checkDeterminism } from "./determinism.mjs";
import { playMutants } from "./mutants.mjs";
import { draw, saveFailure, simulator } from "./plans.mjs";
import { KINDS, POINTS } from "./report.mjs";

const { shrink } = simulator("shrink-failing-plan.js");
const { DEGRADED_KINDS } = simulator("faults/injector-registry.js");
const NARROW_PER_FULL = 2;
/** With this many full plans, every kind of fault has to take effect and every coverage point has to be reached. */
const COVERING_SEEDS = 200;
const MUTANTS_SHARE = 0.4; // of the time
const PROGRESS_EVERY_MS = 30_000;

/** Ends after `minutes`, or once `seeds` full plans count (seed-tally.ts). Minimizing comes on top of that. */
export async function playSoak(players, report, { salt, minutes, seeds, mutants, only, keep, shrinkSeconds }) {
  console.log(`simulator: fresh seeds with --salt ${salt}`);
  const { tally } = report;
  const endMs = performance.now() + minutes * 60_000;
  if (mutants !== "0") {
    const which = mutants === "all" ? ["--known", "--for", String(minutes * 60 * MUTANTS_SHARE)] : ["--draw", mutants];
    await playMutants(report, [...which, "--salt", `${salt}-`, "--jobs", String(players.count)]);
  }
  const drawn = { narrow: 0, full: 0, tiered: 0 };
  const failed = [];
  const progress = setInterval(
    () => console.log(`  ${tally.seeds} plans, ${failed.length} violations`),
    PROGRESS_EVERY_MS,
  );
  const counted = () => (only === undefined || only === "full" ? tally.counting : drawn[only]);
  const playSeeds = async () => {
    while (performance.now() < endMs && counted() < seeds && drawn.full < 2 * seeds + 10) {
      const kind = only ?? (drawn.narrow < NARROW_PER_FULL * drawn.full ? "narrow" : "full");
      const job = draw(kind, `${salt}-`, ++drawn[kind]);
      const played = await players.play(job);
      report.add(`${kind} plans`, played);
      const [violation] = played.result.violations;
      if (violation === undefined) continue;
      report.violation(job.name, violation, saveFailure(keep, job.plan, violation)); // now, in case of an interruption
      failed.push({ ...job, violation });
    }
  };
  await Promise.all(Array.from({ length: players.count }, playSeeds));
  clearInterval(progress);
  await Promise.all(failed.map((one) => minimize(players, one, keep, shrinkSeconds * 1000)));
  if (seeds < Infinity && counted() < seeds)
    report.failures.push(`only ${counted()} of ${seeds} ${only ?? "full"} plans count`);
  // Only narrow plans have these faults.
  const kinds = KINDS.filter((kind) => only !== "full" || !DEGRADED_KINDS.includes(kind));
  if (tally.counting >= COVERING_SEEDS)
    report.failures.push(...tally.lacks({ seeds: 0, kinds, points: POINTS }).slice(tally.violations.length));
  await checkDeterminism(players, report, [draw(only ?? "full", `${salt}-`, 1)]);
}

async function minimize(players, { name, plan, violation }, keep, budgetMs) {
  let spentMs = 0;
  const play = async (candidate) => {
    if (spentMs >= budgetMs) return null;
    const { result, cpuMs } = await players.play({ name, plan: candidate });
    spentMs += cpuMs || budgetMs / 10; // a process that died reports no time
    return result.violations[0] ?? null;
  };
  const small = await shrink(plan, violation, play, () => undefined);
  const left = (what) => `${small[what].length} of ${plan[what].length} ${what}`;
  console.log(`minimized to ${left("faults")} and ${left("clients")}: ${saveFailure(keep, small, violation)}`);
}
