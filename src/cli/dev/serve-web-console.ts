/** The web console of `kontiki dev`. The supervisor process serves it, so it stays available when any node dies. */
import type { LogLine } from "../../node/console/worker-message-types.js";
import { serveLocalConsole } from "../../node/console/standalone-loopback-console.js";
import { environment, print } from "../../platform/host/process/args-env-stdio.js";
import { NetworkFault, type Remote } from "../../platform/world/network.js";
import { note } from "../output/stderr-messages.js";

/** Avoids 8080, which the developer's own application may need. */
const DEFAULT_PORT = 9089;

/**
 * @param wanted the preferred port; a free port is used if it is taken
 * @param taken ports reserved for other servers, which may not be listening yet
 * @returns the console's URL, or null if it cannot listen
 */
export async function startDevConsole(
  wanted: number | undefined,
  bootstrap: readonly Remote[],
  taken: readonly number[],
): Promise<string | null> {
  const log = ({ level, message, fields }: LogLine) => {
    if (level === "error") print(`${message}: ${Object.values(fields).join(" ")}\n`);
  };
  const allowsChanges = !Object.entries(environment()).some(
    ([name, value]) => /^(KAFKA_(CFG_)?)?KONTIKI_CONSOLE_CHANGES$/.test(name) && /^\s*false\s*$/i.test(value ?? ""),
  ); // the nodes reject a non-boolean value
  const first = wanted ?? DEFAULT_PORT;
  for (const port of taken.includes(first) ? [0] : [first, 0]) {
    try {
      const { url } = await serveLocalConsole({ port, bootstrap, allowsChanges, log });
      if (wanted !== undefined && port !== wanted)
        note(`--console: port ${wanted} is in use, so the console is at ${url}`);
      return url;
    } catch (error) {
      if (!(error instanceof NetworkFault)) throw error;
      if (port === 0) note(`cannot start the console: ${error.message}`);
    }
  }
  return null;
}
