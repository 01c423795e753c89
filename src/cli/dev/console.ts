/** The console of `kontiki dev`. The supervising process serves it, so that it shows the death of any node. */
import type { LogLine } from "../../node/console/api-call.js";
import { serveLocalConsole } from "../../node/console/local.js";
import { environment, print } from "../../platform/host/process/process.js";
import { NetworkFault, type Remote } from "../../platform/world/network.js";
import { note } from "../output/note.js";

/** Not 8080, which the developer's own program may want a minute later. */
const DEFAULT_PORT = 9089;

/**
 * @param wanted a port; another one is taken if it is in use
 * @param taken the ports of others, which may not listen yet
 * @returns its address; null if it cannot listen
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
  ); // the nodes refuse a value that is no boolean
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
