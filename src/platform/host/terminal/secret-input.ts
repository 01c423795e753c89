/** Reads a secret from the terminal, without echo or shell history. */
import { createInterface } from "node:readline";
import { Writable } from "node:stream";

/** @param prompt shown on standard error. @returns null if it was cancelled */
export function typedSecret(prompt: string): Promise<string | null> {
  const unseen = new Writable({ write: (_chunk, _encoding, done) => done() });
  const line = createInterface({ input: process.stdin, output: unseen, terminal: true, historySize: 0 });
  process.stderr.write(prompt);
  return new Promise((resolve) => {
    const end = (text: string | null): void => {
      line.off("close", given).close();
      process.stderr.write("\n");
      resolve(text);
    };
    const given = (): void => end(null); // Ctrl-D
    line.on("close", given);
    line.on("SIGINT", given);
    line.on("line", end);
  });
}
