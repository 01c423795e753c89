/**
 * Runs a command in a pod with a service mesh sidecar proxy. If that proxy is an ordinary container, it keeps running
 * when the command has ended, and so do the pod and its Job. Such proxies exit on a request to a quit endpoint, which
 * is sent only if KONTIKI_SIDECAR_QUIT_URL is set, and only to this machine.
 */
import { spawn } from "node:child_process";
import * as net from "node:net";
import { NetworkFault } from "../../world/network.js";
import { commandOverHttp } from "../http/node-command-client.js";
import { exit, pause, printError } from "./args-env-stdio.js";
import { onStopSignal } from "./signals.js";

const VARIABLE = "KONTIKI_SIDECAR_QUIT_URL";
const START_MS = 30_000;
const TRIES = 5;
const RETRY_MS = 1_000;
const RESPONSE_TIMEOUT_MS = 5_000;
const USAGE = 2;

export interface QuitAddress {
  readonly host: string;
  readonly port: number;
  readonly path: string;
}

/** Null unless it is plain HTTP to this machine. */
export function quitAddress(text: string): QuitAddress | null {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url?.protocol !== "http:" || !["localhost", "127.0.0.1", "[::1]"].includes(url.hostname)) return null;
  return { host: url.hostname.replace(/[[\]]/g, ""), port: Number(url.port || 80), path: url.pathname + url.search };
}

/**
 * Runs this command as a child process, and stops the sidecar after it, however it ends.
 * @returns null if there is no sidecar
 */
export function runWithSidecar(): Promise<never> | null {
  const { [VARIABLE]: text = "", ...environment } = process.env;
  if (text === "") return null;
  const address = quitAddress(text);
  if (address !== null) return run(address, environment);
  printError(`${VARIABLE}=${text}: specify a local address, such as http://localhost:15020/quitquitquit\n`);
  return exit(USAGE);
}

async function run(address: QuitAddress, environment: NodeJS.ProcessEnv): Promise<never> {
  if (!(await hasStarted(address)))
    printError(
      `no sidecar is listening at ${address.host}:${address.port} after ${START_MS / 1_000} s: continuing without a sidecar\n`,
    );
  const child = spawn(process.execPath, [...process.execArgv, ...process.argv.slice(1)], {
    env: environment,
    stdio: "inherit",
  });
  onStopSignal((signal) => void child.kill(signal));
  const code = await new Promise<number>((resolve) => {
    child.on("error", () => resolve(1));
    child.on("exit", (ended) => resolve(ended ?? 1));
  });
  await quit(address);
  return exit(code);
}

/** Waits for the proxy. Until it starts, the pod may have no network, and the cluster would appear to be down. */
async function hasStarted({ host, port }: QuitAddress): Promise<boolean> {
  for (let waitedMs = 0; waitedMs < START_MS; waitedMs += RETRY_MS) {
    const listens = await new Promise<boolean>((resolve) => {
      const socket = net.connect({ host, port });
      socket.once("connect", () => resolve(true)).once("error", () => resolve(false));
      socket.once("connect", () => socket.destroy());
    });
    if (listens) return true;
    await pause(RETRY_MS);
  }
  return false;
}

async function quit(address: QuitAddress): Promise<void> {
  let outcome = "";
  for (let i = 0; i < TRIES; i++) {
    try {
      const { status } = await commandOverHttp({ ...address, timeoutMs: RESPONSE_TIMEOUT_MS });
      if (status < 400) return;
      outcome = `HTTP status ${status}`;
    } catch (error) {
      if (!(error instanceof NetworkFault)) throw error;
      if (error.code === "refused") return; // it has already exited
      outcome = error.message;
    }
    await pause(RETRY_MS);
  }
  printError(
    `the sidecar did not stop after a request to ${address.host}:${address.port}${address.path}: ${outcome}\n`,
  );
}
