// The whole cluster in the simulator, as CI and the soak play it: kept plans, fresh seeds drawn from the state of the sources, some of them three times,
// and mutants that must be caught. Ends with one line on each share, and with 1 if anything is amiss. Needs a build.
//
//   node test/swarm/run.mjs [--seeds 200] [--minutes M] [--salt TEXT] [--plans 12|all] [--thrice 2] [--mutants 5|all] [--jobs N] [--keep FOLDER] [--go-on]
//
// --seeds N     so many must count (0: none is played)           --go-on       until the time is over instead, as the soak does
// --minutes M   for everything; by default as long as it takes   --salt TEXT   before each seed's number; the hash of the judged sources if left out
//
// It is a failure if the time is over before the last seed.
// --zookeeper K  each K-th seed is played on a cluster that ZooKeeper coordinates; 0: none is
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { appendFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { availableParallelism } from "node:os";
import { join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { playMutants } from "./mutants.mjs";
import { Players } from "./players.mjs";

const ROOT = resolve(import.meta.dirname, "../..");
const PLANS = join(ROOT, "test/testing/simulator/plans");
const TELL_EVERY_MS = 30_000;
const NOT_JUDGED = ["testing/sim-host", "testing/simulator", "platform/host", "tools", "cli"]; // the judge, and what the real world alone has
const NEWEST_PLANS = 6; // these always; of the others a share that goes round with the salt
const load = createRequire(join(ROOT, "package.json"));
const { drawPlan } = load("./dist/testing/simulator/plan/draw.js");
const { FOLDER_KINDS, ROOM_KINDS, SWARM_KINDS } = load("./dist/testing/simulator/faults/fault-injectors.js");
const { POINTS } = load("./dist/testing/simulator/coverage/points.js");
const { listed, Tally } = load("./dist/testing/simulator/tally.js");

const { values: flags } = parseArgs({
  options: {
    seeds: { type: "string", default: "200" },
    minutes: { type: "string", default: "0" },
    salt: { type: "string" },
    plans: { type: "string", default: "12" },
    thrice: { type: "string", default: "2" },
    mutants: { type: "string", default: "5" },
    jobs: { type: "string", default: String(availableParallelism()) },
    zookeeper: { type: "string", default: "0" },
    keep: { type: "string" },
    "go-on": { type: "boolean", default: false },
  },
});
const MUTANTS_UNTIL = 0.75; // of the time, at the latest
const PLAYED_MOST = 2 * Number(flags.seeds) + 10; // so that it ends where hardly a seed counts
const salt = flags.salt ?? treeHash();
const begunMs = performance.now();
const lastsMs = Number(flags.minutes) * 60_000 || Infinity;
const players = new Players({ folder: ROOT, jobs: Number(flags.jobs) });
process.once("SIGINT", () => stop(130));
process.once("SIGTERM", () => stop(143));

const faults = []; // lines on what is amiss
console.log(`simulator: seeds ${salt}-1 and on`);
const plans = await playPlans();
const thrice = await playThrice();
const mutants = await playMutants({
  root: ROOT,
  salt,
  count: flags.mutants,
  jobs: Number(flags.jobs),
  endMs: begunMs + lastsMs * MUTANTS_UNTIL,
});
faults.push(...mutants.faults);
const tally = new Tally();
let cpuMs = 0;
if (Number(flags.seeds) > 0 || flags["go-on"]) {
  await playSeeds();
  const kinds = [...SWARM_KINDS, ...ROOM_KINDS, ...FOLDER_KINDS];
  faults.push(...tally.lacks({ seeds: flags["go-on"] ? 1 : Number(flags.seeds), kinds, points: POINTS }));
}
await players.close();
report();

// -------------------------------------------------------------------------------------------------------------------- the shares

/** Plans that failed once: the newest, and some of the others. */
async function playPlans() {
  const dates = new Map(
    readdirSync(PLANS)
      .filter((name) => name.endsWith(".json"))
      .map((name) => [name, addedAt(name)]),
  );
  const all = [...dates.keys()].sort((a, b) => dates.get(b) - dates.get(a) || (a < b ? -1 : 1));
  const most = flags.plans === "all" ? all.length : Number(flags.plans);
  const chosen = [
    ...all.slice(0, Math.min(NEWEST_PLANS, most)),
    ...all
      .slice(NEWEST_PLANS)
      .sort((a, b) => (placeOf(a) < placeOf(b) ? -1 : 1))
      .slice(0, Math.max(0, most - NEWEST_PLANS)),
  ];
  const results = await Promise.all(
    chosen.map((name) => players.play({ name: `plan ${name}`, file: join(PLANS, name) })),
  );
  for (const one of results)
    for (const violation of one.result.violations) {
      faults.push(`${one.name} violates ${violation.rule}`);
      tell(one, violation);
    }
  return { played: results.length, of: all.length };
}

/** One seed gives one run: first in its process with lines for people, after another one, and as everybody else without lines. */
async function playThrice() {
  const seeds = Array.from({ length: Number(flags.thrice) }, (_, i) => `${salt}-${i + 1}`);
  const facts = ({ result }) =>
    JSON.stringify(
      result.violations.find(({ rule }) => rule === "cap") ?? [result.traceHash, result.diskHash, result.events],
    ); // where it was ended depends on the machine
  const fresh = await Promise.all(
    seeds.map(async (seed, i) => {
      const player = players.fresh();
      const alone = await player.play({ name: seed, seed, text: true });
      const other = await player.play({ name: seed, seed: seeds[(i + 1) % seeds.length], text: true });
      player.end();
      return { seed, alone: facts(alone), other: facts(other) };
    }),
  );
  const usual = await Promise.all(seeds.map(async (seed) => facts(await players.play({ name: seed, seed }))));
  fresh.forEach(({ seed, alone }, i) => {
    const after = fresh[(i + seeds.length - 1) % seeds.length].other;
    if (alone !== after || alone !== usual[i])
      faults.push(`${seed} is not one run: alone ${alone}, after another ${after}, without lines ${usual[i]}`);
  });
  return seeds.length;
}

async function playSeeds() {
  let next = 1;
  let toldMs = performance.now();
  const isEnough = () => tally.counting >= Number(flags.seeds) || next > PLAYED_MOST;
  const isOver = () => (!flags["go-on"] && isEnough()) || performance.now() - begunMs > lastsMs;
  await Promise.all(
    Array.from({ length: players.count }, async () => {
      while (!isOver()) {
        const number = next++;
        const seed = `${salt}-${number}`;
        const options = number % Number(flags.zookeeper) === 0 ? { coordination: "zookeeper" } : {};
        const one = await players.play({ name: seed, seed, options });
        tally.add(one.result);
        cpuMs += one.cpuMs;
        for (const violation of one.result.violations) tell(one, violation, options);
        if (performance.now() - toldMs < TELL_EVERY_MS) continue;
        toldMs = performance.now();
        console.log(
          `  ${tally.seeds} seeds, ${tally.counting} of them count, ${tally.violations.length} violations, ${seconds()} s`,
        );
      }
    }),
  );
}

// -------------------------------------------------------------------------------------------------------------------- telling

/** With how to play it again: a kept plan by its file, since its seed draws another one by now. */
function tell({ name, plan, file }, { rule, atMs, text }, options = {}) {
  console.log(
    `VIOLATION: ${name}: ${rule} at ${(atMs / 1000).toFixed(3)} s: ${text.split("\n").slice(0, 4).join("\n    ")}`,
  );
  if (file !== undefined) return console.log(`  again: node dist/main.js simulate --plan ${relative(ROOT, file)}`);
  const on = options.coordination === undefined ? "" : ` --coordination ${options.coordination}`;
  console.log(`  again: node dist/main.js simulate --seed '${plan.seed}'${on}`);
  if (flags.keep === undefined) return;
  mkdirSync(flags.keep, { recursive: true });
  const whole = plan.version === undefined ? drawPlan(plan.seed, options) : plan; // who died has told no plan
  writeFileSync(join(flags.keep, `${rule}-${plan.seed}.json`), `${JSON.stringify(whole, null, 1)}\n`);
}

function report() {
  console.log(`faults that took effect: ${listed(tally.bites)}`);
  console.log(`reached: ${listed(tally.sometimes)}`);
  for (const line of faults) console.log(`FAILED: simulator: ${line}`);
  const hours = tally.virtualMs / 3_600_000;
  const pace = cpuMs === 0 ? "" : ` (${(hours / (cpuMs / 60_000)).toFixed(2)} a core-minute)`;
  console.log(
    `simulator: ${tally.seeds} fresh seeds, ${tally.counting} of them count, ${tally.violations.length} violations, ${hours.toFixed(1)} cluster-hours${pace}, ` +
      `${tally.events} events, ${tally.acknowledged} acknowledged records; ${thrice} seeds three times; ${plans.played} of ${plans.of} kept plans; ${mutants.told}; ${seconds()} s`,
  );
  if (process.env.KONTIKI_CI_COUNTS !== undefined)
    appendFileSync(
      process.env.KONTIKI_CI_COUNTS,
      `${tally.counting + plans.played + mutants.caught} ${faults.length} 0\n`,
    );
  process.exitCode = faults.length === 0 ? 0 : 1;
}

function seconds() {
  return ((performance.now() - begunMs) / 1000).toFixed(0);
}

function stop(code) {
  players.kill();
  process.exit(code);
}

// -------------------------------------------------------------------------------------------------------------------- of the sources

/**
 * Of the code that is judged, which is all that runs in the simulator: two clones of one commit play the same seeds, a change of that code brings others, and a mend of the
 * judge is played on those that it was wrong about.
 */
function treeHash() {
  const hash = createHash("sha256");
  try {
    const files = execFileSync("git", ["ls-tree", "-r", "HEAD", "src/"], {
      cwd: ROOT,
      encoding: "utf8",
      stdio: ["ignore", "pipe", "ignore"],
    })
      .trimEnd()
      .split("\n");
    for (const line of files) if (!NOT_JUDGED.some((folder) => line.includes(`\tsrc/${folder}/`))) hash.update(line);
  } catch {
    // No git here: by the sources themselves.
    for (const path of readdirSync(join(ROOT, "src"), { recursive: true }).sort())
      if (path.endsWith(".ts") && !NOT_JUDGED.some((folder) => path.startsWith(`${folder}/`)))
        hash.update(readFileSync(join(ROOT, "src", path)));
  }
  return hash.digest("hex").slice(0, 12);
}

function addedAt(name) {
  try {
    return Number(
      execFileSync("git", ["log", "-1", "--format=%ct", "--", join(PLANS, name)], {
        cwd: ROOT,
        encoding: "utf8",
        stdio: ["ignore", "pipe", "ignore"],
      }).trim() || "0",
    );
  } catch {
    return 0;
  }
}

function placeOf(name) {
  return createHash("sha256").update(`${salt}/${name}`).digest("hex");
}
