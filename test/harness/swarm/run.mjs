// Plays many plans in the simulator; see docs/internals/simulator.md. Needs a build.
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { playGate } from "./gate.mjs";
import { extendFixedPlans, FIXED, KNOWN_FAILURES, ROOT } from "./plans.mjs";
import { Players } from "./players.mjs";
import { Report } from "./report.mjs";
import { playSoak } from "./soak.mjs";

const USAGE = `usage: node test/harness/swarm/run.mjs MODE [--jobs N] [--keep DIRECTORY] [--verbose]
  --gate    [--short] [--only REGEX] [--known DIRECTORY]
  --soak    [--only narrow|full|tiered] [--minutes 60] [--seeds N] [--salt TEXT] [--mutants all|N] [--shrink-seconds 600]
  --extend  appends fixed plans, up to the numbers in plans.mjs`;

const { values: flags } = parseArgs({
  options: {
    gate: { type: "boolean" },
    short: { type: "boolean" },
    soak: { type: "boolean" },
    extend: { type: "boolean" },
    verbose: { type: "boolean" },
    only: { type: "string" },
    known: { type: "string", default: KNOWN_FAILURES },
    keep: { type: "string", default: "soak-plans" },
    jobs: { type: "string", default: String(availableParallelism()) },
    minutes: { type: "string", default: "60" },
    seeds: { type: "string", default: "Infinity" },
    salt: { type: "string", default: Date.now().toString(36) },
    mutants: { type: "string", default: "all" },
    "shrink-seconds": { type: "string", default: "600" },
  },
});
const [jobs, minutes, seeds, shrinkSeconds] = ["jobs", "minutes", "seeds", "shrink-seconds"].map((name) =>
  Number(flags[name]),
);
const isValid =
  [flags.gate, flags.soak, flags.extend].filter(Boolean).length === 1 &&
  jobs >= 1 &&
  minutes > 0 &&
  seeds > 0 &&
  shrinkSeconds >= 0 &&
  (!flags.soak || flags.only === undefined || Object.hasOwn(FIXED, flags.only));

if (!isValid) {
  console.error(USAGE);
  process.exitCode = 2;
} else if (flags.extend) Object.keys(FIXED).forEach(extendFixedPlans);
else {
  const players = new Players({ folder: ROOT, jobs });
  const report = new Report(flags);
  process.once("exit", () => players.kill());
  process.once("SIGINT", () => process.exit(130));
  process.once("SIGTERM", () => process.exit(143));
  await (flags.gate ? playGate : playSoak)(players, report, { ...flags, minutes, seeds, shrinkSeconds });
  await players.close();
  process.exitCode = report.print();
}
