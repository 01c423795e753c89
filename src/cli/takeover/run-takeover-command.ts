/** Runs `kontiki takeover`, shows its progress, and handles Ctrl-C. */
import { UsageError } from "../../client/cluster/errors.js";
import { SettingsError } from "../../node/settings.js";
import { exit, onStopSignal } from "../../platform/host/process/args-env-stdio.js";
import type { CommandResult } from "../../tools/common/command-result.js";
import { reportLines } from "../../tools/takeover/plan/build-takeover-report.js";
import { readVoters } from "../../tools/takeover/derive-config-from-kafka.js";
import { TakeoverRejected, type Rejection, type Voter } from "../../tools/takeover/types.js";
import type { TakeoverFlags } from "./flags.js";
import { withProgress } from "../output/live-line.js";
import { show } from "../run-cluster-command.js";
import { dryRunHere, type HostOptions, takeOverHere } from "./take-over-here.js";
import { commandWith, type From, fromOption } from "./node-settings-source.js";
import { DID, isWarning, lossNames, progressText } from "./messages.js";

export async function runTakeover(given: TakeoverFlags): Promise<void> {
  const from = fromOption(given.config);
  const voters = given.voters === undefined ? undefined : votersOption(given.voters);
  const result = await withProgress(async (line) => {
    // Exiting here is equivalent to a crash, from which every step can resume.
    onStopSignal(() => {
      if (!given.dryRun)
        line.warn(
          `stopped. Run the same command again to resume, or "${commandWith(from, "takeover undo")}" to roll back`,
        );
      exit(1);
    });
    const options: HostOptions = {
      voters,
      without: given.without,
      acceptLoss: lossNames(given.acceptLoss),
      zookeeperData: given.zookeeperData,
      onProgress: (progress) => line.show(() => progressText(progress)),
      onWaiting: line.warn,
    };
    try {
      return await (given.dryRun ? dryRun(from, options) : done(from, options, line.warn));
    } catch (error) {
      if (!(error instanceof TakeoverRejected) || !given.json) throw error;
      return { text: "", data: { refusals: error.refusals }, exitCode: 1 };
    }
  });
  await show({ json: given.json ?? false }, result);
}

function votersOption(text: string): readonly Voter[] {
  try {
    const voters = readVoters(text, "--voters");
    if (voters.length === 0) throw new UsageError("--voters is empty: specify each voter as id@host:port");
    return voters;
  } catch (error) {
    throw error instanceof SettingsError ? new UsageError(error.message) : error;
  }
}

const rejectionLines = (rejections: readonly Rejection[]) => rejections.map(({ message }) => `error: ${message}`);

async function dryRun(from: From, options: HostOptions): Promise<CommandResult> {
  const report = await dryRunHere(from, options);
  const isRejected = report.refusals.length > 0;
  const isReady = report.cluster !== null && report.refusals.every(({ code }) => code === "kafka-running");
  const last = isRejected
    ? `nothing was changed${isReady ? ". All other checks passed: this node is ready once the cluster has stopped" : ""}`
    : "nothing was changed. To take over, run the same command without --dry-run, on every node at the same time";
  const text = [...reportLines(report), ...rejectionLines(report.refusals), last].join("\n");
  return { text, data: report, exitCode: isRejected ? 1 : 0 };
}

async function done(from: From, options: HostOptions, warn: (text: string) => void): Promise<CommandResult> {
  const outcome = await takeOverHere(from, options);
  const next = "files" in from ? `Start the node: ${commandWith(from, "node")}` : "Start the container as usual";
  const lines = [...(outcome.report === null ? [] : reportLines(outcome.report)), ...outcome.notes];
  for (const text of lines.filter(isWarning)) warn(`warning: ${text}`);
  const others = lines.filter((text) => !isWarning(text));
  return { text: [...others, `${DID[outcome.did]}. ${next}`].join("\n"), data: { ...outcome, refusals: [] } };
}
