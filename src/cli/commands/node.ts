/** `kontiki node`. */
import { environment } from "../../platform/host/process/args-env-stdio.js";
import { logFormat } from "../../platform/host/logging/log-format-setting.js";
import type { LogLevel } from "../../platform/host/logging/logger.js";
import { type Command, repeatable } from "../command.js";
import { UsageError } from "../../client/cluster/errors.js";

export function nodeCommand(program: Command): void {
  program
    .command("node")
    .summary("Run one node of a cluster")
    .description(
      "Run one node of a cluster.\n\nSettings have the same names as in Apache Kafka. Environment variables override the configuration files: for example, KAFKA_NODE_ID sets node.id.",
    )
    .option("--config <file>", "File with name=value lines; repeatable, later files override earlier ones", repeatable)
    .examples("kontiki node --config server.properties")
    .action(async ({ config }: { config?: readonly string[] }) => {
      const { nodeSettings, settingsSource } = await import("../../node/load-settings.js");
      const { applyMemoryLimit } = await import("../../node/memory-limit.js");
      const { takeOverFirst } = await import("../takeover/node-startup-hook.js");
      const files = config ?? null;
      checkLogFormat();
      const source = settingsSource(files, environment());
      const given = await takeOverFirst(source, { files }, logLevel());
      const { settings, warnings } = nodeSettings(source, given);
      await applyMemoryLimit(settings);
      const { runNode } = await import("../../node/run-node.js");
      await runNode(settings, logLevel(), warnings);
    });
}

export function logLevel(): LogLevel {
  const given = environment()["KONTIKI_LOG_LEVEL"] ?? "info";
  return (["debug", "info", "warn", "error", "silent"] as const).find((level) => level === given) ?? "info";
}

/** Rejects an unknown log format, because a typo would silently produce lines that a log collector cannot parse. */
export function checkLogFormat(): void {
  const given = environment()["KONTIKI_LOG_FORMAT"];
  if (logFormat(given, false) === null)
    throw new UsageError(
      `KONTIKI_LOG_FORMAT=${given}: must be json or text; the default is text on a terminal and json elsewhere`,
    );
}
