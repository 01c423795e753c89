/** The kind of standard input: a terminal, a file or pipe, or a folder, which Node would read as empty. */
import { fstatSync } from "node:fs";

export interface StandardInput {
  readonly kind: "typed" | "bytes" | "folder";
  readonly bytes: AsyncIterable<Uint8Array>;
}

export function standardInput(): StandardInput {
  return {
    kind: isFolder(0) ? "folder" : process.stdin.isTTY ? "typed" : "bytes",
    bytes: process.stdin,
  };
}

/** Fails for terminals and pipes in some versions of Node on Windows. */
function isFolder(descriptor: number): boolean {
  try {
    return fstatSync(descriptor).isDirectory();
  } catch {
    return false;
  }
}
