/**
 * `kontiki simulate`: runs a simulated cluster with faults from one seed or many, and prints how to replay a violation.
 */
import { SettingsError } from "../../node/settings.js";
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { startNodeProcess, type Child } from "../../platform/host/process/child.js";
import {
  absolutePath,
  pathBeside,
  exitCode,
  onStopSignal,
  print,
  printError,
  processorCount,
  terminalColumns,
  uptimeMs,
  writeTextFile,
  writeTextLines,
} from "../../platform/host/process/args-env-stdio.js";
import { FAULT_INJECTORS, ZOOKEEPER_KINDS } from "../../testing/simulator/faults/injector-registry.js";
import { drawPlan, type DrawOptions } from "../../testing/simulator/plan/random-plan.js";
import { PARTS } from "../../testing/simulator/default-workload-and-invariants.js";
import type { Plan } from "../../testing/simulator/plan/plan-schema.js";
import { PlanFault, readPlan } from "../../testing/simulator/plan/read-saved-plan.js";
import type { RunResult, Violation } from "../../testing/simulator/run-types.js";
import { type Parts, type Progress, runPlan, type Watcher } from "../../testing/simulator/run-plan.js";
import { shrink } from "../../testing/simulator/shrink-failing-plan.js";
import { listed, SeedTally } from "../../testing/simulator/seed-tally.js";
import { LESSON_TITLE, lessonPlan, requestTopics } from "../../testing/simulator/watch/failover-demo-plan.js";
import { FrameRecorder } from "../../testing/simulator/watch/frame-recorder.js";
import { Workload } from "../../testing/simulator/workload/workload.js";
import { counted } from "../../platform/base/plurals.js";
import { errorMessage } from "../../platform/base/cross-realm-type-checks.js";
import { UserError, UsageError } from "../../client/cluster/errors.js";
import { readFileOf } from "../../tools/common/input-file.js";
import { LiveLine } from "../output/live-line.js";
import { quoted } from "../../platform/format/shell-quoting.js";
import { clock, describeViolation, progressText, seedsProgress, seedsTable } from "./format-results.js";

/** The parsed command-line options. */
export interface SimulateOptions {
  readonly seed: string;
  /** The number of seeds to run, starting at `seed`. */
  readonly seeds: number;
  readonly nodes?: number;
  readonly coordination: "raft" | "zookeeper";
  /** swarm, none, or kinds separated by commas. */
  readonly faults: string;
  /** Minutes of virtual time with fault injection. The default is about one, derived from the seed. */
  readonly minutes?: number;
  readonly plan?: string;
  readonly json?: boolean;
  /** The directory in which the plans of failed runs are saved. */
  readonly keep?: string;
  /** Minimize each failing plan before saving it. */
  readonly shrink?: boolean;
  /** File for the clients' operations, one JSON object per line. */
  readonly history?: string;
  /** `index/count`, set in a child process that runs a subset of the seeds. */
  readonly share?: string;
  /** Record the run, and serve a page that plays it. */
  readonly watch?: boolean;
  readonly port?: number;
  /** Whether to run the demonstration scenario in simulator/watch/failover-demo-plan.ts. */
  readonly isLesson?: boolean;
}

/** Limits per virtual minute of a run; reaching one is a violation. */
const MAX_EVENTS = 4_000_000;
const MAX_REAL_MS = 600_000;

const NODES_MAX = 9;
const MINUTES_MAX = 1_440;

/** One output line of a child process, with the result of one seed. */
interface SeedLine {
  readonly seed: string;
  readonly result: RunResult;
  readonly plan: Plan | null;
}

export async function simulate(options: SimulateOptions): Promise<void> {
  if (options.seeds < 1) throw new UsageError("--seeds: must be at least 1");
  if (options.seeds > 1 && options.history !== undefined)
    throw new UsageError("--history: works with a single seed only");
  if (options.seeds > 1 && options.watch) throw new UsageError("--watch: works with a single seed only");
  if (options.port !== undefined && !options.watch) throw new UsageError("--port: requires --watch");
  if (options.shrink && options.keep === undefined)
    throw new UsageError("--shrink: requires --keep, which sets the directory for saved plans");
  if (options.share !== undefined) return runShare(options, options.share);
  return options.seeds > 1 && options.plan === undefined ? runMany(options) : runOne(options);
}

// ---- Single seed

async function runOne(options: SimulateOptions): Promise<void> {
  const plan = chosenPlan(options);
  const watcher = options.watch ? new FrameRecorder() : undefined;
  const { history, isLesson } = options;
  if (history !== undefined) beginHistory(history); // detect an unwritable file before the long run
  const line = liveLine(options);
  if (!options.json)
    print(
      isLesson
        ? `${LESSON_TITLE} For another run, use --seed, --faults or --plan.\n`
        : `seed ${plan.seed}: ${plan.nodes} nodes, ${counted(plan.topics.length, "topic")}, ${counted(plan.clients.length, "client")}, ${counted(plan.faults.length, "fault")} in ${clock(plan.phases.faultsMs)}\n`,
    );
  const result = await run(plan, {
    history,
    watcher,
    isLesson,
    onProgress: (progress) => line?.show(() => progressText(progress)),
  }).catch((error: unknown) => {
    throw error instanceof SettingsError && options.plan !== undefined
      ? new UsageError(`--plan: ${options.plan}: settings: ${error.message}`)
      : error;
  });
  line?.end();
  if (!isLesson || options.json || result.violations.length > 0) await report(plan, result, options);
  if (watcher === undefined) return;
  const title = options.isLesson
    ? LESSON_TITLE
    : `Seed ${plan.seed}: ${counted(plan.nodes, "node")}, ${counted(plan.faults.length, "fault")}.`;
  const { watch } = await import("./serve-web-playback.js");
  await watch(watcher.recording(result, { title, command: replayCommand(options, plan.seed) }), options);
}

function chosenPlan(options: SimulateOptions): Plan {
  if (options.isLesson) return lessonPlan(options.coordination, options.nodes);
  return options.plan === undefined ? drawPlan(options.seed, drawOptions(options)) : planOf(options.plan);
}

async function report(plan: Plan, result: RunResult, options: SimulateOptions): Promise<void> {
  const [violation] = result.violations;
  if (violation === undefined) {
    print(options.json ? `${JSON.stringify({ plan, result })}\n` : `${summary(result)}\n`);
    return;
  }
  exitCode(1);
  const traced = await run(plan, { text: true, isLesson: options.isLesson }); // rerun the plan to capture its log lines
  const kept = await keep(plan, violation, options);
  if (options.json) return print(`${JSON.stringify({ plan, result: traced, kept })}\n`);
  print(
    `${describeViolation(traced.violations[0] ?? violation, traced.lines)}\n\n${summary(result)}\n\nAgain: ${replayCommand(options, plan.seed)}\n${kept === null ? "" : `       kontiki simulate --plan ${quoted(kept)}\n`}`,
  );
}

interface RunOptions {
  readonly text?: boolean;
  /** File for the clients' operations. */
  readonly history?: string | undefined;
  readonly onProgress?: (progress: Progress) => void;
  readonly watcher?: Watcher | undefined;
  readonly isLesson?: boolean | undefined;
}

async function run(plan: Plan, { history, isLesson, ...others }: RunOptions = {}): Promise<RunResult> {
  const minutes = Math.max(1, (plan.phases.faultsMs + plan.phases.coreMs + plan.phases.healedMs) / 60_000);
  let lines: Iterable<string> = [];
  const workload: Parts["workload"] = (run) => {
    if (isLesson) requestTopics(run);
    const clients = new Workload(run, { keep: history !== undefined });
    lines = clients.oracle.history.lines();
    return clients;
  };
  const limits = { maxEvents: MAX_EVENTS * minutes, maxRealMs: MAX_REAL_MS * minutes };
  const result = await runPlan(plan, { ...PARTS, workload }, { ...others, ...limits });
  if (history !== undefined) writeTextLines(absolutePath(history), lines);
  return result;
}

/** @throws UsageError */
export function drawOptions(
  options: Pick<SimulateOptions, "coordination" | "faults" | "nodes" | "minutes">,
): DrawOptions {
  const { coordination, faults, nodes, minutes } = options;
  if (nodes !== undefined && (nodes < 1 || nodes > NODES_MAX))
    throw new UsageError(`--nodes: must be from 1 to ${NODES_MAX}, not ${nodes}`);
  if (minutes !== undefined && !(minutes > 0 && minutes <= MINUTES_MAX))
    throw new UsageError(`--minutes: must be above 0 and at most ${MINUTES_MAX}`);
  const kinds = faults === "swarm" || faults === "none" ? [] : faults.split(",").map((kind) => kind.trim());
  const unknown = kinds.find((kind) => !FAULT_INJECTORS.has(kind));
  if (unknown !== undefined)
    throw new UsageError(
      `--faults: unknown kind ${unknown}; the kinds are swarm, none, ${[...FAULT_INJECTORS.keys()].join(", ")}`,
    );
  const foreign = coordination === "raft" ? kinds.find((kind) => ZOOKEEPER_KINDS.includes(kind)) : undefined;
  if (foreign !== undefined) throw new UsageError(`--faults: ${foreign} requires --coordination zookeeper`);
  return {
    ...(coordination === "raft" ? {} : { coordination }),
    faults: faults === "swarm" || faults === "none" ? faults : kinds,
    ...(nodes === undefined ? {} : { nodes }),
    ...(minutes === undefined ? {} : { faultsMs: Math.max(1_000, Math.round(minutes * 60_000)) }),
  };
}

/** @throws UsageError for file system errors, such as a path that is a directory */
function beginHistory(file: string): void {
  try {
    writeTextLines(absolutePath(file), []);
  } catch (error) {
    throw new UsageError(`--history: ${errorMessage(error)}`);
  }
}

function planOf(file: string): Plan {
  const bytes = readFileOf("--plan", file);
  try {
    return readPlan(decodeText(bytes).text);
  } catch (error) {
    throw error instanceof PlanFault ? new UsageError(`--plan: ${file}: ${error.message}`) : error;
  }
}

/** Saves the plan of a failed run. @returns its file; null without --keep */
async function keep(plan: Plan, violation: Violation, options: SimulateOptions): Promise<string | null> {
  if (options.keep === undefined) return null;
  let small = plan;
  if (options.shrink) {
    const line = liveLine(options);
    const left = (faults: number, clients: number) =>
      `${counted(faults, "fault")} and ${counted(clients, "client")} left`;
    const firstViolation = async (candidate: Plan) => (await run(candidate)).violations[0] ?? null;
    small = await shrink(plan, violation, firstViolation, ({ reruns, faults, clients }) =>
      line?.show(() => `shrinking: ${counted(reruns, "rerun")}, ${left(faults, clients)}`),
    );
    line?.end();
  }
  const file = `${options.keep}/${violation.rule}-${plan.seed}.json`;
  try {
    writeTextFile(absolutePath(file), `${JSON.stringify(small, null, 1)}\n`);
  } catch (error) {
    printError(`note: --keep: cannot save the plan: ${errorMessage(error)}\n`); // the violation is still reported
    return null;
  }
  return file;
}

function summary(result: RunResult): string {
  const { requests, acknowledged, events, virtualMs, realMs } = result;
  const faults = Object.entries(result.bites)
    .map(([kind, count]) => `${kind} ${count}`)
    .join(", ");
  return [
    `${clock(virtualMs)} of virtual time in ${clock(realMs)}, ${counted(events, "event")}`,
    `requests: ${requests.ok} ok, ${requests.failed} failed, ${requests.unknown} unknown; acknowledged records: ${acknowledged.all} by all, ${acknowledged.leader} by the leader, ${acknowledged.none} sent with acks=0`,
    `faults that took effect: ${faults === "" ? "none" : faults}`,
    `excuses: ${listed(new Map(Object.entries(result.excuses ?? {}))) || "none"}`,
    result.violations.length === 0
      ? "no violation"
      : `violated: ${result.violations.map((one) => one.rule).join(", ")}`,
    `trace ${result.traceHash}`,
  ].join("\n");
}

type Drawn = Pick<SimulateOptions, "nodes" | "coordination" | "faults" | "minutes" | "isLesson" | "watch">;

/** The command that repeats a run. */
export function replayCommand(options: Drawn & Pick<SimulateOptions, "plan">, seed: string): string {
  const given = options.plan === undefined ? argumentsOf(options, seed) : ["--plan", options.plan];
  return ["kontiki simulate", ...given.map(quoted), ...(options.watch ? ["--watch"] : [])].join(" ");
}

/** Returns the non-default arguments that determine a seed's plan. */
function argumentsOf({ nodes, coordination, faults, minutes, isLesson }: Drawn, seed: string): readonly string[] {
  return [
    ...(isLesson ? [] : ["--seed", seed]),
    ...(nodes === undefined ? [] : ["--nodes", String(nodes)]),
    ...(coordination === "raft" ? [] : ["--coordination", coordination]),
    ...(faults === "swarm" ? [] : ["--faults", faults]),
    ...(minutes === undefined ? [] : ["--minutes", String(minutes)]),
  ];
}

/** Returns the progress line, or null with --json. */
function liveLine({ json }: SimulateOptions): LiveLine | null {
  return json ? null : new LiveLine(terminalColumns());
}

// ---- Multiple seeds

/** Runs seeds in several processes, one per core. */
async function runMany(options: SimulateOptions): Promise<void> {
  drawOptions(options); // report invalid options once instead of in each child process
  const count = Math.min(processorCount(), options.seeds);
  const line = liveLine(options);
  const tally = new SeedTally();
  const failures: { readonly seed: string; readonly violation: Violation; readonly kept: string | null }[] = [];
  const children: Child[] = [];
  const ends: string[] = []; // the exit signals or codes of failed child processes
  let stopped = false;
  onStopSignal(() => {
    stopped = true;
    for (const child of children) child.signal("SIGTERM");
  });
  const begun = uptimeMs();
  const shares = Array.from({ length: count }, async (_, index) => {
    const child = startNodeProcess({
      script: pathBeside(__dirname, "../../main.js"),
      arguments: [
        ...["simulate", ...argumentsOf(options, options.seed)],
        ...["--seeds", String(options.seeds), "--share", `${index}/${count}`],
      ],
    });
    children.push(child);
    let tail: Promise<void> = Promise.resolve();
    child.onErrorLine((text) => printError(`${text}\n`));
    const ended = new Promise<void>((resolve) => {
      child.onExit(({ code, signal }) => {
        if (code !== 0) ends.push(signal ?? `code ${code}`);
        resolve();
      });
    });
    child.onLine((text) => {
      const { seed, result, plan } = JSON.parse(text) as SeedLine; // from runShare
      tally.add(result);
      if (options.json) print(`${JSON.stringify(plan === null ? result : { ...result, plan })}\n`);
      const [violation] = result.violations;
      if (violation === undefined) return line?.show(() => seedsProgress(tally, options.seeds, uptimeMs() - begun));
      line?.end();
      if (!options.json)
        print(`seed ${seed}: ${violation.rule} at ${clock(violation.atMs)}: ${violation.text.split("\n")[0] ?? ""}\n`);
      if (plan === null) return;
      tail = tail.then(async () => void failures.push({ seed, violation, kept: await keep(plan, violation, options) }));
    });
    await ended;
    await tail;
  });
  await Promise.all(shares);
  line?.end();
  if (tally.violations.length > 0) exitCode(1);
  if (!options.json && tally.seeds > 0) print(`${seedsTable(tally, uptimeMs() - begun)}\n`);
  for (const { seed, kept } of options.json ? [] : failures)
    print(`Again: ${replayCommand(kept === null ? options : { ...options, plan: kept }, seed)}\n`);
  if (stopped) throw new UserError(`stopped after ${tally.seeds} of ${options.seeds} seeds`);
  if (ends.length > 0 || tally.seeds < options.seeds)
    throw new UserError(
      `${tally.seeds} of ${options.seeds} seeds ran${ends.map((end) => `; a simulation process exited with ${end}`).join("")}`,
    );
}

/** Runs each `count`-th seed, and prints a line of JSON for each. */
async function runShare(options: SimulateOptions, share: string): Promise<void> {
  const [index = 0, count = 1] = share.split("/").map(Number);
  for (let i = index; i < options.seeds; i += count) {
    const seed = nthSeed(options.seed, i);
    const plan = drawPlan(seed, drawOptions(options));
    const result = await run(plan);
    const line: SeedLine = { seed, result, plan: result.violations.length > 0 ? plan : null };
    print(`${JSON.stringify(line)}\n`);
  }
}

/** A numeric seed is incremented. Any other seed gets a numeric suffix. */
function nthSeed(first: string, n: number): string {
  return /^\d{1,15}$/.test(first) ? String(Number(first) + n) : n === 0 ? first : `${first}-${n}`;
}
