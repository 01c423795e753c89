/** A file that the user has named. */
import { readInputFile } from "../../platform/host/disk/input-file.js";
import { absolutePath } from "../../platform/host/process/process.js";
import { UsageError } from "../../client/cluster/errors.js";

/** @param option that names the file, for the error. @throws UsageError */
export function readFileOf(option: string, path: string, mostBytes?: number): Uint8Array {
  const found = readInputFile(absolutePath(path), mostBytes);
  if ("wrong" in found) throw new UsageError(`${option}: ${found.wrong}`);
  return found;
}
