/** The kind of standard input: a terminal, a file or pipe, or a directory, which Node would read as empty. */
import { createReadStream, fstatSync, type Stats } from "node:fs";

export interface StandardInput {
  readonly kind: "typed" | "bytes" | "folder";
  readonly bytes: AsyncIterable<Uint8Array>;
}

export function standardInput(): StandardInput {
  return {
    kind: statsOf(0)?.isDirectory() === true ? "folder" : process.stdin.isTTY ? "typed" : "bytes",
    bytes: process.stdin,
  };
}

/** Standard input that can be read twice; null unless it is a regular file. Call `reread` after `bytes` has ended. */
export function rereadableInput(): {
  bytes: AsyncIterable<Uint8Array>;
  reread: () => AsyncIterable<Uint8Array>;
} | null {
  const before = statsOf(0);
  if (before?.isFile() !== true || before.size === 0) return null;
  let length = 0;
  async function* first(): AsyncGenerator<Uint8Array, void, void> {
    for await (const chunk of standardInput().bytes) {
      length += chunk.length;
      yield chunk;
    }
  }
  const { size, mtimeMs } = before;
  async function* reread(): AsyncGenerator<Uint8Array, void, void> {
    const now = fstatSync(0);
    if (now.size !== size || now.mtimeMs !== mtimeMs)
      throw Object.assign(new Error("the file changed while it was being validated"), { code: "ESTALE" });
    // A script may have read the first lines itself, so the input need not begin at position 0.
    if (length > 0) yield* createReadStream("", { fd: 0, start: size - length, end: size - 1, autoClose: false });
  }
  return { bytes: first(), reread };
}

/** Fails for terminals and pipes in some versions of Node on Windows. */
function statsOf(descriptor: number): Stats | null {
  try {
    return fstatSync(descriptor);
  } catch {
    return null;
  }
}
