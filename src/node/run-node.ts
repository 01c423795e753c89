/**
 * Runs a node in this process. The controller thread takes longest to start, so it is started before this thread loads
 * the rest.
 */
import { openFilesLimit } from "../platform/host/disk/file-descriptor-budget.js";
import { pathBeside } from "../platform/host/process/args-env-stdio.js";
import { startThread } from "../platform/host/threads/thread.js";
import type { LogLevel } from "../platform/host/logging/logger.js";
import { isLoopback } from "./parse-addresses.js";
import { consoleConfig } from "./console/config.js";
import { checkDirectories, checkVolumes, checkWritable, countLogs, fewFiles } from "./data-directory-checks.js";
import { checkNotEmptied } from "./emptied-directory.js";
import { findEarlierData, dataDirectoriesOf } from "./find-earlier-data.js";
import type { Roles } from "./node-process.js";
import { processConfig, requireClosedNodePorts, type ProcessConfig } from "./process-config.js";
import { requireLogDirectory } from "./required-log-directory.js";
import { hasRegistry } from "./schemas/registry-enabled-check.js";
import type { Settings } from "./settings.js";

export async function runNode(
  settings: Settings,
  level: LogLevel,
  warnings: readonly string[],
  onBroker?: Roles["onBroker"],
): Promise<void> {
  const configured = processConfig(settings);
  requireClosedNodePorts(configured);
  const config = { ...configured, earlierData: findEarlierData(dataDirectoriesOf(configured)) };
  const web = consoleConfig(config);
  const registry = hasRegistry(config)
    ? (await import("./schemas/registry-listener-config.js")).registryConfig(config)
    : null;
  requireLogDirectory(new Map(settings.given()));
  checkDirectories(config);
  const beside = checkVolumes(config);
  checkNotEmptied(config);
  checkWritable(config);
  const thread = config.roles.controller
    ? startThread({
        module: pathBeside(__dirname, "controller-thread.js"),
        name: "controller",
        data: { given: settings.given(), level, earlierData: config.earlierData },
      })
    : null;
  const servesPublicly = [web, registry].some((one) => one !== null && !isLoopback(one.at.host));
  const named = namedConfig(config, servesPublicly);
  named.catch(() => undefined); // awaited later
  const { joinRoles } = await import("./node-process.js");
  const own = [beside, config.exposure?.why, fewFiles(openFilesLimit(), countLogs(config))].filter(
    (one) => one != null,
  );
  await joinRoles({ config, web, registry, named, level, warnings: [...warnings, ...own], thread, onBroker });
}

/**
 * Resolves the machine's host name only if a listener, the console or the registry needs it, because DNS may be slow.
 */
async function namedConfig(config: ProcessConfig, servesPublicly: boolean): Promise<ProcessConfig> {
  const advertised = config.listeners.map((listener) => listener.advertised.host);
  if (config.coordinator === "zookeeper") advertised.push(config.rpc.advertised.host);
  if (!advertised.includes("") && !servesPublicly) return config;
  const { machineName } = await import("../platform/host/process/canonical-hostname.js");
  const { originOf } = await import("../platform/host/network/connection-origin.js");
  return { ...config, machineName: await machineName(), originOf };
}
