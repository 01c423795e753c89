/** `kontiki.takeover=true`: all of it that the main thread of a node loads. */
import type { GivenSettings, SettingsSource } from "../../node/load-settings.js";
import { applyTakeover } from "../../node/taken-over.js";
import type { LogLevel } from "../../platform/host/logging/logger.js";
import { exit, onNpmGone, onParentGone, pathBeside } from "../../platform/host/process/process.js";
import { startThread } from "../../platform/host/threads/thread.js";
import type { From } from "./source.js";
import type { ThreadData } from "./thread.js";

/**
 * Takes Kafka's folders over if that is asked for and not done. A signal ends the process at once, as in any start.
 *
 * @returns what it has read of the settings
 * @throws TakeoverRefused, SettingsError
 */
export async function takeOverFirst(source: SettingsSource, from: From, level: LogLevel): Promise<GivenSettings> {
  const given = source.read();
  const values = new Map(given.values);
  if (values.get("kontiki.takeover")?.trim().toLowerCase() !== "true") return given;
  const state = applyTakeover(values, source.environment)?.state ?? "begun";
  if (state !== "begun" && state !== "built") return given;
  let isRunning = true;
  for (const onGone of [onParentGone, onNpmGone]) onGone(() => (isRunning ? exit(0) : undefined));
  const data: ThreadData = { from, level };
  const thread = startThread({ module: pathBeside(__dirname, "thread.js"), name: "takeover", data });
  await thread.started;
  await thread.terminate();
  isRunning = false;
  return given;
}
