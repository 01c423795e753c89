/** Runs a plan: each scenario round by round, with the systems alternating. */
import { labelOf } from "../report/results.mjs";
import { short } from "../report/table.mjs";
import { Context } from "./context.mjs";
import { SCENARIOS, turnOrder } from "./plan.mjs";
import { watchOtherPrograms } from "./procfs.mjs";

/** Returns the exit code. */
export async function run(plan) {
  let [measurements, failures, isInterrupted] = [0, 0, false];
  let context, otherCores;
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

  const open = (place, system) => new Context(plan, system, (row) => record({ ...place, system: system.name }, row));

  async function turn(title, next, work, waiting = []) {
    if (isInterrupted) return undefined;
    console.error(`${title}: ${next.system.name}`);
    context = next;
    otherCores = watchOtherPrograms(waiting.flatMap((other) => (other === next ? [] : other.nodePids)));
    return next.run(work);
  }

  async function withNewClusters(scenario, measure) {
    for (let round = 1; round <= plan.rounds; round++)
      for (const system of plan.systems) {
        const next = open({ scenario, round }, system);
        await turn(`${scenario}, round ${round} of ${plan.rounds}`, next, measure);
        await next.close();
      }
  }

  /**
   * Each system warms up once, and its cluster is idle during the turns of the others. A turn is one case, because the
   * machine's speed drifts. Round 0 does not count: it ends the long pause of the systems that warmed up first.
   */
  async function withWarmClusters(scenario, warmUp) {
    const place = { scenario, round: 1 };
    const contexts = plan.systems.map((system) => open(place, system));
    const turns = new Map();
    for (const next of contexts) turns.set(next, await turn(`${scenario}, warm-up`, next, warmUp, contexts));
    const count = Math.max(...contexts.map((next) => turns.get(next)?.length ?? 0));
    for (let round = plan.quick ? 1 : 0; round <= plan.rounds; round++) {
      place.round = Math.max(1, round);
      const title = `${scenario}, ${round === 0 ? "uncounted round" : `round ${round} of ${plan.rounds}`}`;
      for (let i = 0; i < count; i++)
        for (const next of turnOrder(contexts, round, i))
          await turn(title, next, () => turns.get(next)[i](round === 0), contexts);
    }
    place.round = plan.rounds;
    for (const next of contexts) await next.close();
  }

  for (const scenario of plan.scenarios) {
    const { module, warmsOnce } = SCENARIOS[scenario];
    const functions = await import(`./scenarios/${module}.mjs`);
    const start = functions[scenario.replace(/-(.)/g, (_, letter) => letter.toUpperCase())];
    await (warmsOnce ? withWarmClusters : withNewClusters)(scenario, start);
  }
  if (isInterrupted) return 130;
  await new Promise((resolve) => process.stdout.write(plan.recorder.finish(), resolve));
  if (measurements + failures === 0) console.error("Nothing was measured: --only matches no case");
  return failures > 0 || measurements === 0 ? 1 : 0;
}
