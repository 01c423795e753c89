/** Runs `kontiki takeover undo` and `kontiki takeover finish`. */
import { nodeConfig, type NodeConfig } from "../../node/config.js";
import { nodeSettings, type SettingsSource } from "../../node/load-settings.js";
import { SettingsError } from "../../node/settings.js";
import { applyTakeover } from "../../node/kafka-migration-marker-file.js";
import { counted } from "../../platform/base/plurals.js";
import { someNames } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { exit, onStopSignal } from "../../platform/host/process/args-env-stdio.js";
import type { CommandResult } from "../../tools/common/command-result.js";
import { type Finished, finishTakeover, removalLines } from "../../tools/takeover/finish-or-undo/finish.js";
import { lossLines } from "../../tools/takeover/finish-or-undo/rollback-loss-text.js";
import { type Undone, undoTakeover } from "../../tools/takeover/finish-or-undo/undo.js";
import type { DirectoryOptions } from "./flags.js";
import { typedYes } from "../output/confirm.js";
import { withProgress } from "../output/live-line.js";
import { printLine } from "../output/stderr-messages.js";
import { show } from "../run-cluster-command.js";
import { inHostWorld, NodeLine } from "./take-over-here.js";
import { fromOption, sourceOf } from "./node-settings-source.js";
import { lossNames, progressText } from "./messages.js";

const NAMES_SHOWN = 20;

export async function runUndoOrFinish(which: "undo" | "finish", given: DirectoryOptions): Promise<void> {
  const source = sourceOf(fromOption(given.config));
  const result = await withProgress(async (line) => {
    let hasBegun = false;
    onStopSignal(() => {
      line.warn(hasBegun ? "stopped. Run the same command again to resume" : "stopped");
      exit(1);
    });
    const ask = async (text: string) => {
      line.end();
      if (given.yes) printLine(`${text}\n`);
      return (hasBegun = given.yes === true || (await typedYes(text)));
    };
    const acceptLoss = lossNames(given.acceptLoss);
    const rpc = new NodeLine(line.warn);
    const options = {
      acceptLoss,
      config: await connect(rpc, source, line.warn),
      ask: given.dryRun ? null : ask,
      onProgress: (progress: Parameters<typeof progressText>[0]) => line.show(() => progressText(progress)),
    };
    return inHostWorld(rpc, async (world) =>
      which === "undo"
        ? undoneResult(await undoTakeover(world, source, options))
        : finishedResult(await finishTakeover(world, source, options)),
    ).finally(() => rpc.close());
  });
  await show({ json: given.json ?? false }, result);
}

/**
 * Sets up RPC to the controllers. Invalid settings do not stop the command, because they may be the reason for an undo.
 */
async function connect(
  rpc: NodeLine,
  source: SettingsSource,
  warn: (text: string) => void,
): Promise<NodeConfig | undefined> {
  const given = source.read();
  if (applyTakeover(new Map(given.values), source.environment) === null) return undefined;
  try {
    const config = nodeConfig(nodeSettings(source, given).settings);
    await rpc.start(config, null);
    return config;
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    warn(`warning: cannot contact the other nodes, because the settings are invalid: ${error.message}`);
    return undefined;
  }
}

function undoneResult(data: Undone): CommandResult {
  const { folders: directories, loss, origin, changed } = data;
  if (directories.length === 0) return { text: "no takeover was found in this node's log directories", data };
  const found = loss === null ? [`the takeover of ${directories.join(", ")} would be rolled back`] : lossLines(loss);
  if (!changed) return { text: [...found, "nothing was changed"].join("\n"), data };
  const before = origin === "kontiki-zookeeper" ? "Kontiki" : "Kafka";
  const first = origin === null || origin === "kraft" ? "" : "ZooKeeper with its original data, and then ";
  const text = `rolled back the takeover of ${directories.join(", ")}. After the rollback has completed on every node, start ${first}${before}, without kontiki.takeover. Restart its clients too`;
  return { text, data };
}

function finishedResult(data: Finished): CommandResult {
  const { files, freedBytes, sharedBytes, unknown, changed } = data;
  const stay =
    unknown.length === 0
      ? []
      : [`not recognised as Kafka's files, and not removed: ${someNames(unknown, NAMES_SHOWN)}`];
  const shared =
    sharedBytes === 0
      ? ""
      : `; another ${sizeText(sharedBytes)} is hard-linked to the node's segments, and is freed when retention deletes them`;
  const lines = changed
    ? [...stay, `removed ${counted(files, "Kafka file")}, which freed ${sizeText(freedBytes)}${shared}`]
    : files === 0
      ? ["no Kafka files remain on this node"]
      : [
          ...removalLines(data),
          ...stay,
          `nothing was changed. Removing the files would free ${sizeText(freedBytes)}${shared}`,
        ];
  return { text: lines.join("\n"), data };
}
