/** The entry point for `kontiki.takeover=true`. This is the only takeover code that a node's main thread loads. */
import type { GivenSettings, SettingsSource } from "../../node/load-settings.js";
import { applyTakeover } from "../../node/kafka-migration-marker-file.js";
import type { LogLevel } from "../../platform/host/logging/logger.js";
import { exit, onNpmGone, onParentGone, pathBeside } from "../../platform/host/process/args-env-stdio.js";
import { startThread } from "../../platform/host/threads/thread.js";
import type { From } from "./node-settings-source.js";
import type { ThreadData } from "./thread.js";

/**
 * Migrates Kafka's log directories in place if `kontiki.takeover` is set and the migration is incomplete. As during any
 * startup, a signal ends the process without waiting for the migration.
 *
 * @returns the settings read from `source`
 * @throws `TakeoverRejected`, `SettingsError`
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
