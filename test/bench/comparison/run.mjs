/** Runs a plan: each scenario round by round, with the systems alternating. */
import { labelOf } from "../report/results.mjs";
import { short } from "../report/table.mjs";
import { Context } from "./context.mjs";
import { SCENARIOS } from "./plan.mjs";
import { watchOtherPrograms } from "./procfs.mjs";

/** Returns the exit code. */
export async function run(plan) {
  const otherCores = watchOtherPrograms();
  let [measurements, failures, isInterrupted] = [0, 0, false];
  let context;
  process.stderr.on("error", () => undefined); // A closed terminal must not prevent the cleanup.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"])
    process.on(signal, () => {
      if (!isInterrupted) console.error("Interrupted: cleaning up");
      isInterrupted = true;
      context?.abort(new Error("interrupted"));
    });

  function record(place, { error, ...row }) {
    if (error === undefined) {
      measurements++;
      plan.recorder.add({ ...place, ...row, otherCores: otherCores() });
      console.error(`  ${row.case}: ${labelOf(row)}: ${short(row.value)}${row.warmUp ? " (warm-up)" : ""}`);
    } else if (!isInterrupted || row.case === "cleanup") {
      failures++;
      plan.recorder.add({ ...place, ...row, failed: true });
      console.error(`  ${row.case} FAILED: ${error.message}`);
    }
  }

  for (const scenario of plan.scenarios) {
    const functions = await import(`./scenarios/${SCENARIOS[scenario].module}.mjs`);
    const measure = functions[scenario.replace(/-(.)/g, (_, letter) => letter.toUpperCase())];
    for (let round = 1; round <= plan.rounds; round++)
      for (const system of plan.systems) {
        if (isInterrupted) return 130;
        console.error(`${scenario}, round ${round} of ${plan.rounds}: ${system.name}`);
        context = new Context(plan, system, (row) => record({ scenario, system: system.name, round }, row));
        await context.run(measure);
      }
  }
  if (isInterrupted) return 130;
  await new Promise((resolve) => process.stdout.write(plan.recorder.finish(), resolve));
  if (measurements + failures === 0) console.error("Nothing was measured: --only matches no case");
  return failures > 0 || measurements === 0 ? 1 : 0;
}
