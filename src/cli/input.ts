/** Files and standard input that a command line names. */
import { readInputFile } from "../platform/host/disk/input-file.js";
import { absolutePath } from "../platform/host/process/process.js";
import { standardInput } from "../platform/host/terminal/standard-input.js";
import { UsageError } from "../client/cluster/errors.js";

/** @param option that names the file, for the error. @throws UsageError */
export function readFileOf(option: string, path: string, mostBytes?: number): Uint8Array {
  const found = readInputFile(absolutePath(path), mostBytes);
  if ("wrong" in found) throw new UsageError(`${option}: ${found.wrong}`);
  return found;
}

/** @throws UsageError where it is a folder, which Node would read as empty */
export function openInput(): ReturnType<typeof standardInput> {
  const input = standardInput();
  if (input.kind === "folder")
    throw new UsageError("the input is a folder: redirect a file or the output of a command");
  return input;
}

/** All of standard input. @throws UsageError where it has more than `mostBytes`, and may be endless */
export async function readInput(mostBytes: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of openInput().bytes) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > mostBytes) throw new UsageError(`the input has more than ${mostBytes} bytes`);
  }
  return Buffer.concat(chunks);
}
