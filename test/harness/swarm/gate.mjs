// The gate plays committed plans only, so an edit can neither draw new plans nor make a failing one disappear.
import { isDeepStrictEqual } from "node:util";
import { checkDeterminism } from "./determinism.mjs";
import { playMutants } from "./mutants.mjs";
import { fixedPlans, plansIn, REGRESSIONS, saveFailure } from "./plans.mjs";
import { describe, KINDS } from "./report.mjs";

/** They show that the checkers of durability, elections, idempotence and self-reports can still fail. */
const MUTANTS = ["ack-before-fsync", "vote-before-fsync", "dedup-forgotten", "loss-invented"];

/** `--short` omits regression plans that are this long. They were never minimized, and take half of the time. */
const LONG_FAULTS_MS = 60_000;

/** @param only plays just the plans whose names match, and nothing else */
export async function playGate(players, report, { only, keep, known, short }) {
  const knownFailures = plansIn(known);
  const isKnown = ({ plan }) =>
    knownFailures.some((one) => isDeepStrictEqual(one.plan, { ...plan, violates: one.plan.violates }));
  const playAll = (group, jobs, check) =>
    jobs
      .filter(({ name }) => only === undefined || new RegExp(only).test(name))
      .map(async (job) => {
        const played = await players.play(job);
        report.add(group, played);
        check(job, played.result.violations[0]);
      });
  const mustPass = ({ name, plan, file }, violation) => {
    if (violation !== undefined) report.violation(name, violation, file ?? saveFailure(keep, plan, violation));
  };
  const mustFailAsRecorded = ({ name, plan, file }, violation) => {
    if (violation === undefined)
      report.failures.push(
        `the known failure ${name} passes: move it to the regression plans if its cause is fixed, or else give it a seed that still fails`,
      );
    else if (violation.rule !== plan.violates) report.violation(name, violation, file);
    else console.log(`KNOWN FAILURE: ${name}: ${describe(violation)}`);
  };
  const groups = {
    "narrow plans": fixedPlans("narrow"),
    "full plans": fixedPlans("full"),
    "tiered plans": fixedPlans("tiered"),
    "regression plans": plansIn(REGRESSIONS).filter(({ plan }) => !short || plan.phases.faultsMs < LONG_FAULTS_MS),
  };
  await Promise.all([
    ...Object.entries(groups).flatMap(([group, jobs]) =>
      playAll(
        group,
        jobs.filter((job) => !isKnown(job)),
        mustPass,
      ),
    ),
    ...playAll("known failures", knownFailures, mustFailAsRecorded),
  ]);
  if (only !== undefined) return;
  if (knownFailures.length === 0) report.notes.push("no known failures");
  const unused = KINDS.filter((kind) => !report.tally.bites.has(kind));
  if (unused.length > 0) report.failures.push(`faults that never took effect: ${unused.join(", ")}`);
  await checkDeterminism(players, report, [groups["full plans"][0], groups["narrow plans"][3]]);
  await playMutants(report, [
    ...MUTANTS,
    "--narrow",
    "crashes",
    "--seeds",
    "20",
    "--no-quiet",
    "--jobs",
    String(players.count),
  ]);
}
