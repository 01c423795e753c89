/** Pretty-prints schemas, because the registry stores Avro and JSON Schema on one line. */
import { layOutJson, type Token } from "../records/json-pretty-print.js";

const FOLDED_MAX_LENGTH = 100;

/** Formats JSON without changing its numbers. Protobuf and other non-JSON text keep their original line breaks. */
export function prettyLines(schema: string): readonly string[] {
  const tokens = layOutJson(schema);
  return (tokens === null ? schema : folded(tokens)).trimEnd().split(/\r?\n/);
}

/** Keeps a short object or array without nested objects on one line, so that most fields take one line each. */
function folded(tokens: readonly Token[]): string {
  const parts: string[] = [];
  for (let at = 0; at < tokens.length;) {
    const line = at === 0 ? null : oneLine(tokens, at);
    parts.push(line?.text ?? tokens[at]?.text ?? "");
    at = line?.end ?? at + 1;
  }
  return parts.join("");
}

function oneLine(tokens: readonly Token[], from: number): { readonly text: string; readonly end: number } | null {
  let [text, depth] = ["", 0];
  for (let at = from; text.length <= FOLDED_MAX_LENGTH; at++) {
    const token = tokens[at];
    if (token === undefined) return null;
    const sign = token.kind === "layout" ? token.text.trim() : null;
    if (sign === "{" && at > from) return null;
    if (sign === "{" || sign === "[") depth++;
    if (depth === 0) return null;
    if (sign === "}" || sign === "]") depth--;
    text += sign === "," || sign === ":" ? `${sign} ` : (sign ?? token.text);
    if (depth === 0) return { text, end: at + 1 };
  }
  return null;
}
