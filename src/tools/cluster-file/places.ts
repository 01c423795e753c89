/**
 * Where something was written. Inside this folder a `line` names its file too: the lines of each further file are
 * counted on from the next multiple of ten million. `located` takes the two apart for people and for `--json`.
 */

/** The parser refuses a file long before it has so many. */
const LINES_MAX = 10_000_000;

/** What is added to the lines of the file with this index. As a line, it stands for the whole file. */
export const startOf = (index: number): number => index * LINES_MAX;

export const fileIndexOf = (line: number): number => Math.floor(line / LINES_MAX);

/** As an editor counts it. */
export const lineInFile = (line: number): number => line % LINES_MAX;

/** `team-a.yaml:3`. */
export const placeText = (files: readonly string[], line: number): string =>
  `${files[fileIndexOf(line)] ?? ""}:${lineInFile(line)}`;

export interface Origin {
  /** Of all that was read, for messages: the file, the folder, or the first of several. */
  readonly path: string;
  readonly files: readonly string[];
}

/** With the line as an editor counts it, and with its `file` unless that is `path`. */
export function located<T extends { readonly line: number | null }>(
  { path, files }: Origin,
  one: T,
): T & { readonly file?: string } {
  if (one.line === null) return one;
  const file = files[fileIndexOf(one.line)] ?? path;
  return { ...one, line: lineInFile(one.line) || null, ...(file !== path && { file }) };
}
