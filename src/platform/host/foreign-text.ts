/**
 * Keeps a name with a line break from forging a line of output. Once it stands in a sentence, nothing tells its line breaks from ours. So such
 * names are remembered as they come in, from a cluster or the command line, and looked for in what is printed.
 *
 * A name may also happen to match across a line break of ours. The two lines are then shown as one, and nothing of them is lost.
 */
import { oneLine, printable } from "../base/terminal-text.js";

/** Beyond that the oldest are forgotten: a command may run for days. */
const TEXTS_MAX = 10_000;

const multiline = new Set<string>();

/** @param value plain data, such as a decoded response */
export function rememberForeign(value: unknown): void {
  if (typeof value === "string") return remember(value);
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return;
  for (const member of Array.isArray(value) ? value : Object.values(value)) rememberForeign(member);
}

/** White space alone puts nothing on a line, and would match at the end of each of ours. */
function remember(text: string): void {
  if (!text.includes("\n") || text.trim() === "") return;
  multiline.delete(text);
  multiline.add(text);
  if (multiline.size > TEXTS_MAX) multiline.delete(multiline.values().next().value ?? "");
}

/** Sentences for a person. Not for JSON or YAML, which escape line breaks themselves. */
export function forPeople(text: string): string {
  const breaks = new Set<number>();
  for (const name of multiline)
    for (let at = text.indexOf(name); at >= 0; at = text.indexOf(name, at + 1))
      for (let i = name.indexOf("\n"); i >= 0; i = name.indexOf("\n", i + 1)) breaks.add(at + i);
  return printable(text.replace(/\n/g, (one, at: number) => (breaks.has(at) ? oneLine(one) : one)));
}
