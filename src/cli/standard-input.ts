/** The standard input of a command. */
import { tooLargeText } from "../platform/host/disk/read-user-file.js";
import { standardInput } from "../platform/host/terminal/stdin-type-detection.js";
import { UsageError } from "../client/cluster/errors.js";

/** @throws UsageError if standard input is a directory, which Node would read as empty */
export function openInput(): ReturnType<typeof standardInput> {
  const input = standardInput();
  if (input.kind === "folder")
    throw new UsageError("the input is a directory: redirect a file or the output of a command");
  return input;
}

/** Reads all of standard input. @throws UsageError if it exceeds `maxBytes`, since it may be endless */
export async function readInput(maxBytes: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of openInput().bytes) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > maxBytes) throw new UsageError(tooLargeText("the input", maxBytes));
  }
  return Buffer.concat(chunks);
}
