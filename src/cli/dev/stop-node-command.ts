/** `kontiki stop`: asks a node on this machine to prepare its shutdown, shows what it waits for, and stops it. */
import { isWildcard, readAddress, type Address } from "../../node/parse-addresses.js";
import { loadSettings } from "../../node/load-settings.js";
import type { StopResponse } from "../../node/stop-requests.js";
import { commandOverHttp } from "../../platform/host/http/node-command-client.js";
import { environment, exit, pause, print, printError } from "../../platform/host/process/args-env-stdio.js";
import { addressText } from "../../platform/world/host-port-format.js";
import { NetworkFault } from "../../platform/world/network.js";
import { UserError } from "../../client/cluster/errors.js";

export interface StopOptions {
  /** Files with the node's settings. */
  readonly config?: readonly string[];
  readonly at?: Address;
  /** The maximum time to wait until stopping is safe, in ms. */
  readonly wait: number;
  /** Only prepare for shutdown, and keep the process running until it receives a signal. */
  readonly prepare?: boolean;
}

/** The default kontiki.http.listener of the container image. */
const DEFAULT: Address = { host: "127.0.0.1", port: 8080 };
const RETRY_MS = 250;
const TIMEOUT_MS = 5_000;
/** An exiting process does not respond while it waits for disk I/O. Its exit resets the pending connection. */
const EXIT_TIMEOUT_MS = 120_000;
/** The exit code if the deadline passed before the shutdown was safe. */
const UNSAFE = 3;

export async function stopNode({ config, at = listenerOf(config), wait, prepare }: StopOptions): Promise<never> {
  const where = addressText(at);
  const printed = new Set<string>();
  const printOnce = (text: string): void => {
    if (!printed.has(text)) printError(`${text}\n`);
    printed.add(text);
  };
  const path = `/stop?waitMs=${wait}${prepare ? "" : "&end=true"}`;
  for (let last: StopResponse | null = null; ;) {
    const response: StopResponse | null = await ask(at, path, last);
    if (response === null && last?.phase !== "safe")
      throw new UserError(`the node at ${where} exited before it reported that stopping was safe`);
    if (last?.phase !== "safe") for (const wait of response?.waits ?? []) printOnce(`waiting: ${wait}`);
    if (response !== null) last = response;
    if (last?.phase === "stays") throw new UserError(`node ${last.node} keeps running: its shutdown was cancelled`);
    if (last?.phase === "safe" && (response === null || prepare)) {
      for (const one of last.broke) printOnce(`unsafe shutdown: ${one}`);
      for (const one of last.costs) printOnce(`while the node is down: ${one}`);
      print(`node ${last.node} ${prepare ? "can be terminated" : "has stopped"}\n`);
      return exit(last.broke.length > 0 ? UNSAFE : 0);
    }
    await pause(RETRY_MS);
  }
}

/** Polls the node's stop endpoint. Returns null once the node has exited. @param last the previous response */
async function ask(at: Address, path: string, last: StopResponse | null): Promise<StopResponse | null> {
  const where = addressText(at);
  const isExiting = last?.phase === "safe";
  try {
    const timeoutMs = isExiting ? EXIT_TIMEOUT_MS : TIMEOUT_MS;
    const { status, body } = await commandOverHttp({ ...at, path, timeoutMs });
    if (status === 200) return JSON.parse(body) as StopResponse;
    throw new UserError(
      status === 403
        ? `${where} accepts stop requests only from its own machine: run the command there`
        : `the server at ${where} does not support "kontiki stop" (HTTP status ${status})`,
    );
  } catch (error) {
    if (!(error instanceof NetworkFault)) throw error;
    if (last !== null && (error.code === "refused" || error.code === "reset")) return null;
    if (isExiting && error.code === "timed-out")
      throw new UserError(
        `node ${last.node} has not exited, and has not responded for ${EXIT_TIMEOUT_MS / 1000} s: check its disks, and kill its process`,
      );
    throw new UserError(
      `no node is responding at ${where}: ${error.message}. Pass the node's configuration file with --config, or its kontiki.http.listener with --at`,
    );
  }
}

/** @throws UserError, SettingsError */
function listenerOf(files?: readonly string[]): Address {
  const { settings } = loadSettings(files ?? null, environment());
  const text = settings.text("kontiki.http.listener") ?? "";
  if (text === "" && files === undefined) return DEFAULT;
  if (text === "")
    throw new UserError(
      "this node has no kontiki.http.listener to connect to: send SIGTERM to its process instead, which also shuts it down cleanly",
    );
  const { host, port } = readAddress(text.replace(/^http:\/\//, ""), "kontiki.http.listener");
  return { host: host === "" || isWildcard(host) ? "localhost" : host, port };
}
