/**
 * `kontiki compare`: runs the benchmarks, prints a table and writes the reports. Stops its processes and removes its
 * temporary directories at the end.
 */
import { openLog } from "../../platform/host/logging/logger.js";
import {
  absolutePath,
  checkWritable,
  errorColumns,
  exit,
  onStopSignal,
  onUncaughtError,
  overwriteLine,
  print,
  printError,
  writeTextFile,
} from "../../platform/host/process/args-env-stdio.js";
import { readInputFile } from "../../platform/host/disk/read-user-file.js";
import { NO_RPC } from "../../platform/host/rpc/no-rpc.js";
import { makeTemporaryDirectory, removeDirectory } from "../../platform/host/disk/temporary-directories.js";
import { makeWorld } from "../../platform/host/create-real-world.js";
import { Comparison, type CompareOptions } from "../../testing/lab/compare/comparison.js";
import { reportPage } from "../../testing/lab/compare/report/html-page.js";
import { readResults } from "../../testing/lab/compare/report/read-results.js";
import type { Results } from "../../testing/lab/compare/benchmark-result-types.js";
import { summaryTable } from "../../testing/lab/compare/terminal-report.js";
import { UsageError, UserError, traceOf } from "../../client/cluster/errors.js";
import { withProgress } from "../output/live-line.js";
import { noteDuring } from "../../tools/common/prompts-and-progress.js";
import { durationText } from "../../platform/format/durations.js";

export interface Outputs {
  readonly json?: boolean;
  /** The path of the HTML report. */
  readonly report?: string;
  /** A file with the raw results, for `replay`. */
  readonly out?: string;
}

const INTERRUPTED = 130;

export async function runCompare(options: CompareOptions, outputs: Outputs): Promise<void> {
  checkOutputs(outputs);
  const { results, hasFailed } = await measure(options, outputs);
  if (results === null) throw new UserError("nothing could be measured; see the notes for the cause");
  show(results, outputs);
  if (hasFailed) throw new UserError("the results are incomplete, because a benchmark failed; see the notes");
}

export function replay(file: string, outputs: Outputs): void {
  checkOutputs(outputs, file);
  const bytes = readInputFile(file);
  if ("wrong" in bytes) throw new UserError(`--replay: ${bytes.wrong}`);
  const results = readResults(new TextDecoder().decode(bytes));
  if ("wrong" in results) throw new UserError(`--replay: ${file} ${results.wrong}`);
  show(results, outputs);
}

function checkOutputs({ out, report }: Outputs, replayed?: string): void {
  const isReport = (file?: string) =>
    file !== undefined && report !== undefined && absolutePath(file) === absolutePath(report);
  if (isReport(out) || isReport(replayed))
    throw new UsageError("--report would overwrite the results: name another file");
  for (const file of [out, report]) if (file !== undefined) checkWritable(file);
}

function show(results: Results, { json, report, out }: Outputs): void {
  print(json ? `${JSON.stringify(results, null, 2)}\n` : `${summaryTable(results)}\n`);
  if (out !== undefined) writeTextFile(out, `${JSON.stringify(results)}\n`);
  if (report !== undefined) writeTextFile(report, reportPage(results));
  for (const file of [out, report]) if (file !== undefined) printError(`written: ${file}\n`);
}

/** Runs the benchmarks. On Ctrl-C, prints the partial results. `results` is null if there are none. */
async function measure(
  options: CompareOptions,
  outputs: Outputs,
): Promise<{ results: Results | null; hasFailed: boolean }> {
  const directory = await makeTemporaryDirectory("kontiki-compare-");
  const world = makeWorld({
    root: directory,
    syncClass: "data",
    rpc: NO_RPC,
    log: openLog({ level: "silent", write: () => undefined }),
    onHalt: ({ reason, cause }) => {
      if (cause !== undefined) failed(reason, cause);
    },
  });
  let results: Results | null = null;
  let text = "";
  let untilMs = 0;
  const comparison = new Comparison(world, directory, options, {
    onProgress({ what, done, steps, leftMs }) {
      text = `${done + 1} of ${steps}: ${what}`;
      untilMs = world.clock.nowMs() + leftMs;
    },
    onFound: (results) => {
      // Save partial results in case the machine crashes.
      if (outputs.out !== undefined) writeTextFile(outputs.out, `${JSON.stringify(results)}\n`);
    },
    onNote: (note) => {
      if (errorColumns() !== null) overwriteLine("stderr", "");
      printError(`note: ${note}\n`);
    },
  });
  let isEnding = false;
  const end = async (code: number): Promise<void> => {
    if (isEnding) return;
    isEnding = true;
    try {
      await comparison.stop();
      await removeDirectory(directory);
      if (comparison.results !== null) show(comparison.results, outputs);
      if (code === INTERRUPTED) printError("kontiki: interrupted\n");
    } catch (error) {
      printError(`kontiki: ${String(error)}\n`); // the process ends in any case
    }
    exit(code);
  };
  const failed = (what: string, cause: unknown): void => {
    printError(`kontiki: ${what}: ${traceOf(cause)}\n`);
    void end(1);
  };
  onUncaughtError((error) => failed("uncaught exception", error));
  onStopSignal(() => void end(INTERRUPTED));
  try {
    const left = () => durationText(untilMs - world.clock.nowMs());
    await withProgress((line) =>
      noteDuring(comparison.run(), world.clock, line, () => (text === "" ? null : `${text}, ${left()} left`)),
    );
  } finally {
    if (isEnding) await new Promise(() => undefined); // the process is about to exit
    await comparison.stop();
    results = comparison.results; // must be read before `halt` stops the clock
    world.halt("done");
    await removeDirectory(directory);
  }
  return { results, hasFailed: comparison.hasFailed };
}
