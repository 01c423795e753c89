/**
 * Prevents an untrusted name with a line break from forging a line of output. Once it is part of a message, its line
 * breaks look like any others. Such names are therefore recorded when they arrive from a cluster or the command line,
 * and searched for in the output.
 *
 * A name may match across a genuine line break by chance. The two lines are then joined, but no text is lost.
 */
import { oneLine, printable } from "../base/escape-control-characters.js";

/** Above this number the oldest names are evicted, because a command may run for days. */
const TEXTS_MAX = 10_000;

const multiline = new Set<string>();

/** @param value plain data, such as a decoded response */
export function rememberUntrusted(value: unknown): void {
  if (typeof value === "string") return remember(value);
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return;
  for (const member of Array.isArray(value) ? value : Object.values(value)) rememberUntrusted(member);
}

/** Ignores whitespace-only names, which cannot forge a line and would match every genuine line break. */
function remember(text: string): void {
  if (!text.includes("\n") || text.trim() === "") return;
  multiline.delete(text);
  multiline.add(text);
  if (multiline.size > TEXTS_MAX) multiline.delete(multiline.values().next().value ?? "");
}

/** Escapes human-readable output. Not for JSON or YAML, which escape line breaks themselves. */
export function forPeople(text: string): string {
  const breaks = new Set<number>();
  for (const name of multiline)
    for (let at = text.indexOf(name); at >= 0; at = text.indexOf(name, at + 1))
      for (let i = name.indexOf("\n"); i >= 0; i = name.indexOf("\n", i + 1)) breaks.add(at + i);
  return printable(text.replace(/\n/g, (one, at: number) => (breaks.has(at) ? oneLine(one) : one)));
}
