/** Finds the position of a JSON syntax error: the message of JSON.parse differs between versions of Node, and often lacks it. */

const SPACE = /[ \t\n\r]*/y;
const TOKEN =
  /[{}[\],:]|"[^"\\\u0000-\u001f]*(?:\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})[^"\\\u0000-\u001f]*)*"|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/y;

export interface Place {
  /** Line and column start at 1. */
  readonly line: number;
  readonly column: number;
  /** The text is truncated. */
  readonly isCut: boolean;
}

/** @param text for which JSON.parse has thrown */
export function placeOfFault(text: string): Place {
  const open: ("{" | "[")[] = [];
  let wanted: "value" | "value or ]" | "key" | "key or }" | ":" | ", or end" | "nothing" = "value";
  let at = 0;
  for (;;) {
    SPACE.lastIndex = at;
    at += SPACE.exec(text)?.[0].length ?? 0;
    TOKEN.lastIndex = at;
    const token = TOKEN.exec(text)?.[0];
    if (token === undefined) break;
    const isKey = token.startsWith('"');
    const inside = open.at(-1);
    const ends =
      (wanted === ", or end" || wanted === "value or ]" || wanted === "key or }") &&
      token === (inside === "{" ? "}" : "]");
    if (ends) open.pop();
    else if (wanted.startsWith("key")) {
      if (!isKey) break;
      wanted = ":";
    } else if (wanted === ":") {
      if (token !== ":") break;
      wanted = "value";
    } else if (wanted === ", or end") {
      if (token !== ",") break;
      wanted = inside === "{" ? "key" : "value";
    } else if (wanted === "nothing" || /^[}\],:]$/.test(token)) break;
    else if (token === "{" || token === "[") {
      open.push(token);
      wanted = token === "{" ? "key or }" : "value or ]";
    } else wanted = open.length === 0 ? "nothing" : ", or end";
    if (ends) wanted = open.length === 0 ? "nothing" : ", or end";
    at += token.length;
  }
  const before = text.slice(0, at).split("\n");
  const isCut = at === text.length || /^(?:"[^"]*|[\w.+-]+)$/.test(text.slice(at));
  return { line: before.length, column: (before.at(-1)?.length ?? 0) + 1, isCut };
}
