/** `kontiki dev --control`: an in-process test cluster that tests in any language can control over HTTP. */
import { loadSettings } from "../../node/load-settings.js";
import { REGISTRY_PORT } from "../../node/schemas/registry-enabled-check.js";
import { isSettingName } from "../../node/settings.js";
import { errorMessage, isErrorNamed } from "../../platform/base/cross-realm-type-checks.js";
import { isPortFree } from "../../platform/host/network/free-ports.js";
import { NodeLogSummarizer } from "../../platform/host/process/node-log-summarizer.js";
import {
  deadline,
  environment,
  exit,
  exportLine,
  onNpmGone,
  onOutputClosed,
  onStopSignal,
  print,
  printError,
  uptimeMs,
} from "../../platform/host/process/args-env-stdio.js";
import { serveControl } from "../../testing/kit/control/http-api-server.js";
import { Session } from "../../testing/kit/control/fault-and-snapshot-registry.js";
import { FIXED } from "../../testing/kit/node-settings.js";
import { checkOptions, ClusterFileError } from "../../testing/kit/validate-cluster-options.js";
import type { Settings, TestCluster, TestClusterOptions } from "../../testing/kit/types.js";
import { NetworkFault } from "../../platform/world/network.js";
import type { DevOptions } from "./run-local-cluster.js";
import { UserError, UsageError } from "../../client/cluster/errors.js";
import { note } from "../output/stderr-messages.js";

export interface ControlledOptions extends DevOptions {
  /** The port of the control API, or 0 for any free port. */
  readonly control: number;
  readonly clock?: "real" | "manual";
  readonly host?: string;
  readonly idle?: boolean;
}

const DUPLICATE_SIGNAL_MS = 1_000;

/** @param hasData whether --data was given explicitly instead of defaulted */
export async function runControlled(options: ControlledOptions, { hasData }: { hasData: boolean }): Promise<void> {
  if (hasData)
    throw new UsageError(
      "--data: with --control the nodes' disks are in memory, to simulate lost writes and support snapshots: remove one of the two options",
    );
  if (options.coordination !== "raft" || options.zookeeper !== undefined)
    throw new UsageError(
      "--control: test clusters use a simulated clock and network, which ZooKeeper cannot join: remove --control, or --coordination zookeeper and --zookeeper",
    );
  if (typeof options.console === "number")
    throw new UsageError(
      "--console: console requests would trigger the faults injected into a test cluster: remove --console or --control",
    );
  let url = "";
  // Called only to validate the file.
  if (options.file !== undefined)
    (await import("./apply-cluster-file.js")).fileAtStart(options.file, options.nodes, {
      hasRegistry: options.schemas !== false,
    });
  const usual = { ...clusterOptions(options), ...(await registryOptions(options)) };
  const session = new Session(usual, (cluster) => print(readyText(cluster, url)));
  onOutputClosed(() => undefined); // keep the cluster running if stdout is closed
  const { port } = await serveControl(session, options.control).catch(portInUse("--control"));
  url = `http://127.0.0.1:${port}`;
  closeOnStop(session);
  if (options.idle === true) print(`waiting for POST /start to start a cluster\ncontrol: ${url}\n`);
  else await session.start().catch(portInUse("--port")).catch(rethrowFileError);
}

/** @throws UsageError, SettingsError */
function clusterOptions({ nodes, port, clock, host, file }: ControlledOptions): TestClusterOptions {
  const given = {
    nodes,
    ...(port === 0 ? {} : { port }),
    ...(clock && { clock }),
    ...(file !== undefined && { from: file }),
    ...(host !== undefined && { host }),
  };
  try {
    checkOptions(given);
  } catch (error) {
    if (!isErrorNamed(error, "RangeError") && !isErrorNamed(error, "TypeError")) throw error;
    throw new UsageError(`--${error.message}`); // the message starts with the option's name
  }
  const events = new NodeLogSummarizer(print, (ms, then) => void deadline(ms, then));
  const log = (line: string) => events.line((JSON.parse(line) as { node: number }).node, line);
  return { ...given, settings: settingsOfEnvironment(), log };
}

/** With --port 0, the registry also uses a free port, because concurrent clusters would race for the default port. */
async function registryOptions(options: ControlledOptions): Promise<TestClusterOptions> {
  const { schemas: wanted, port, nodes, control, host = "localhost" } = options;
  if (wanted === false) return {};
  const first = wanted ?? (port === 0 ? 0 : REGISTRY_PORT);
  if (first === 0) return { schemas: true };
  const isOurs = first === control || (first >= port && first < port + nodes);
  if (!isOurs && (await isPortFree(host, first))) return { schemas: true, schemasPort: first };
  if (wanted !== undefined) note(`--schemas: port ${wanted} is in use, so the registry uses another port`);
  return { schemas: true };
}

/** Reads settings from the environment as a node does. Cluster topology settings are ignored, as without --control. */
function settingsOfEnvironment(): Settings {
  const { settings, warnings } = loadSettings(null, environment());
  for (const warning of warnings) note(warning);
  const isTaken = (name: string) => !FIXED.test(name) && (isSettingName(name) || name.startsWith("listener.name."));
  return Object.fromEntries(settings.given().filter(([name]) => isTaken(name)));
}

const portInUse =
  (option: string) =>
  (error: unknown): never => {
    if (!(error instanceof NetworkFault) || error.code !== "address-in-use") throw error;
    const port = /:(\d+)$/.exec(errorMessage(error.cause))?.[1];
    throw new UserError(
      `${port === undefined ? "a port" : `port ${port}`} is in use: stop the process that is using it, or choose another ${option}; 0 picks a free port`,
    );
  };

function rethrowFileError(error: unknown): never {
  throw error instanceof ClusterFileError ? new UserError(error.problems) : error;
}

function closeOnStop(session: Session): void {
  let sinceMs: number | null = null;
  const stop = () => {
    if (sinceMs !== null) return;
    sinceMs = uptimeMs();
    print("\nstopping\n");
    session.close().then(
      () => exit(0),
      (error: unknown) => (printError(`kontiki: ${errorMessage(error)}\n`), exit(1)),
    );
  };
  onNpmGone(stop);
  // Under npm, one Ctrl-C may be delivered twice. Only a later signal aborts a shutdown that is waiting for a request.
  onStopSignal(() => (sinceMs !== null && uptimeMs() - sinceMs >= DUPLICATE_SIGNAL_MS ? exit(1) : stop()));
}

/** Scripts wait for the line that begins with "control: ". */
function readyText({ bootstrap, bootstrapServers, registry }: TestCluster, url: string): string {
  return `
kontiki is ready: a test cluster of ${bootstrap.length === 1 ? "one node" : `${bootstrap.length} nodes`}, all in this process
data: in memory (discarded on exit)
brokers: ${bootstrapServers}${registry === "" ? "" : `\nschema registry: ${registry}`}
control: ${url}

  curl ${url}/   # lists the routes
  curl ${url}/advance -d '{"duration": "7d"}'
  ${exportLine("KONTIKI_BOOTSTRAP", bootstrapServers)}   # for kontiki's own commands

Ctrl-C stops it.

`;
}
