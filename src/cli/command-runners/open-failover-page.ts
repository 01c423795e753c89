/** `kontiki compare --watch`: records failovers in both modes, and puts them into a self-contained page. */
import { UserError } from "../../client/cluster/errors.js";
import { cacheDirectory } from "../../platform/host/disk/cache-directory.js";
import {
  absolutePath,
  pathBeside,
  print,
  printError,
  readTextFile,
  terminalColumns,
  writeTextFile,
} from "../../platform/host/process/args-env-stdio.js";
import { fileUrl, openInBrowser } from "../../platform/host/process/open-in-browser.js";
import { recordFailoverPairs } from "../simulate/record-failover-pairs.js";

/** Marks the place of the data in the template that the build writes. */
const PLACEHOLDER = "FAILOVER_PAIRS";

/** @param file where to save the page instead of opening it */
export async function openFailoverPage(file?: string): Promise<void> {
  const template = readTextFile(pathBeside(__dirname, "../../failover-page.html"));
  if (template === null) throw new UserError("this build has no web pages, because its bundler could not run");
  printError("simulating three faults in both modes\n");
  const json = JSON.stringify(await recordFailoverPairs()).replaceAll("<", "\\u003c");
  const path = absolutePath(file ?? `${cacheDirectory("compare")}/failover.html`);
  writeTextFile(
    path,
    template.replace(PLACEHOLDER, () => json),
  );
  const url = fileUrl(path);
  print(`Watch it at ${url}\n`);
  if (file === undefined && terminalColumns() !== null) openInBrowser(url);
}
