/** Reads a file specified by the user. */
import { readInputFile } from "../../platform/host/disk/read-user-file.js";
import { absolutePath } from "../../platform/host/process/args-env-stdio.js";
import { UsageError } from "../../client/cluster/errors.js";

/** @param option the command-line option, for the error message @throws UsageError */
export function readFileOf(option: string, path: string, maxBytes?: number): Uint8Array {
  const found = readInputFile(absolutePath(path), maxBytes);
  if ("wrong" in found) throw new UsageError(`${option}: ${found.wrong}`);
  return found;
}
