/** `kontiki simulate --watch`: serves the console's page on loopback, with a recorded run to play. */
import { serveLocalConsole } from "../../node/console/standalone-loopback-console.js";
import { onStopSignal, print, printError } from "../../platform/host/process/args-env-stdio.js";
import type { Recording } from "../../protocol/reports/simulation-recording.js";

/**
 * Resolves when the command is interrupted.
 * @param port 0 selects any free port
 */
export async function watch(recording: Recording, { port = 0, json = false }): Promise<void> {
  const stopped = new Promise<void>((resolve) => onStopSignal(() => resolve()));
  const { url, close } = await serveLocalConsole({ port, bootstrap: [], fixed: { simulation: recording } });
  (json ? printError : print)(`\nWatch it at ${url}\nPress Ctrl-C to stop.\n`);
  await stopped;
  await close();
}
