/**
 * Pretty-prints JSON by changing only white space, which preserves digits, string escapes, key order and duplicate
 * keys.
 */

export interface Token {
  readonly kind: "name" | "string" | "literal" | "layout";
  readonly text: string;
}

/** Values nested deeper than this stay on one line. */
const DEPTH_MAX = 16;
const TOKENS_MAX = 1_000_000;
const BLOCK_LINES = 200;
const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s"{}[\],:]+/g;

/** Returns null if the text is not a JSON object or array, or has too many tokens. */
export function layOutJson(text: string): readonly Token[] | null {
  const parts = isJson(text) ? text.match(TOKEN) : null;
  if (parts === null || parts.length > TOKENS_MAX) return null;
  const opens = (part?: string) => part === "{" || part === "[";
  const closes = (part?: string) => part === "}" || part === "]";
  let depth = 0;
  const lineAt = (indent: number) => (depth > DEPTH_MAX ? "" : `\n${"  ".repeat(indent)}`);
  return parts.map((part, i): Token => {
    if (opens(part)) {
      depth++;
      return { kind: "layout", text: closes(parts[i + 1]) ? part : part + lineAt(depth) };
    }
    if (closes(part)) {
      const before = opens(parts[i - 1]) ? "" : lineAt(depth - 1);
      depth--;
      return { kind: "layout", text: before + part };
    }
    if (part === ",") return { kind: "layout", text: `,${lineAt(depth) || " "}` };
    if (part === ":") return { kind: "layout", text: ": " };
    return { kind: !part.startsWith('"') ? "literal" : parts[i + 1] === ":" ? "name" : "string", text: part };
  });
}

/** Joins the tokens and splits the text into blocks of whole lines. */
export function blocksOf(tokens: readonly Token[]): readonly string[] {
  const whole = tokens.map(({ text }) => text).join("");
  return whole.match(new RegExp(`(?:[^\\n]+\\n?){1,${BLOCK_LINES}}`, "g")) ?? [];
}

function isJson(text: string): boolean {
  if (!/^\s*[{[]/.test(text)) return false;
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
