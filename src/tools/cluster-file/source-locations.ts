/**
 * Source locations for error messages. Within this directory, a `line` also encodes its file, as file index ×
 * 10,000,000 + line number. `located` separates the two for text and `--json` output.
 */

/** The parser's size limits reject a file long before it reaches this many lines. */
const LINES_MAX = 10_000_000;

/** The base added to the line numbers of the file with this index. As a `line`, it denotes the whole file. */
export const startOf = (index: number): number => index * LINES_MAX;

export const fileIndexOf = (line: number): number => Math.floor(line / LINES_MAX);

/** The 1-based line number within the file. */
export const lineInFile = (line: number): number => line % LINES_MAX;

/** Formats a location, such as `team-a.yaml:3`. */
export const locationText = (files: readonly string[], line: number): string =>
  `${files[fileIndexOf(line)] ?? ""}:${lineInFile(line)}`;

export interface Origin {
  /** Names the whole input in messages: the file, the directory, or the first of several paths. */
  readonly path: string;
  readonly files: readonly string[];
}

/** Decodes `line` into a line number within its file, and adds `file` if it differs from `path`. */
export function located<T extends { readonly line: number | null }>(
  { path, files }: Origin,
  one: T,
): T & { readonly file?: string } {
  if (one.line === null) return one;
  const file = files[fileIndexOf(one.line)] ?? path;
  return { ...one, line: lineInFile(one.line) || null, ...(file !== path && { file }) };
}
