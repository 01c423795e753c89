/**
 * Parses YAML and JSON into a tree with line numbers. All scalars remain strings, so that a topic named `007` keeps its
 * zeros and large numbers keep their precision.
 */
import * as yaml from "yaml";
import { decodeText } from "../../platform/base/detect-text-encoding.js";
import { lineInFile } from "./source-locations.js";

export type Tree =
  | { readonly kind: "empty"; readonly line: number; readonly isNull?: boolean }
  | { readonly kind: "text"; readonly line: number; readonly text: string }
  | { readonly kind: "list"; readonly line: number; readonly items: readonly Tree[] }
  | { readonly kind: "map"; readonly line: number; readonly entries: readonly Entry[] };

export interface Entry {
  readonly line: number;
  readonly key: string;
  readonly value: Tree;
}

/** An input error that aborts the parsing of one entry or of the file. Its message never contains a password. */
export class Mistake extends Error {
  override readonly name = "Mistake";
  constructor(
    readonly line: number,
    message: string,
  ) {
    super(message);
  }
}

/** The text is not well-formed, possibly because of an unexpanded template variable. */
class SyntaxMistake extends Mistake {}

/** The maximum number of tree nodes after aliases are expanded. */
const NODES_MAX = 1_000_000;
const DEPTH_MAX = 20;
/**
 * The maximum number of lexer tokens, including comments and newlines. The parser uses a few hundred bytes per token.
 */
const TOKENS_MAX = 3 * NODES_MAX;
const SIGNS_MAX = 1_000;
/** The Kafka protocol's limit for a string. */
const TEXT_MAX_BYTES = 32_767;
const TOO_MANY = `the file has more than ${NODES_MAX} values`;
const TOO_DEEP = `nested more than ${DEPTH_MAX} levels deep`;
const TAB_WIDTHS = [2, 4, 8] as const;
const INDENTATION = /^[ \t\u00a0]*(?:-[ \t\u00a0]+){0,20}/gm;
/** Text pasted from a web page may have a non-breaking space after a key. */
const SPACE_AFTER_NAME = /^([ \t\u00a0-]*[\w.][\w.-]*:)\u00a0/gm;

/** Files joined with `cat` have embedded byte-order marks, and no separator between JSON documents. */
const INNER_BOM = /^\ufeff/gm;
const BETWEEN_JSON = /\}[ \t]*\n+(?=\{)/g;
const PLACEHOLDER = /\$\{|\{\{/;

/**
 * Parses the non-empty documents. A new document begins after `---`, or when a top-level key repeats, as in the output
 * of `cat a b`.
 *
 * @param start added to every line number
 * @throws Mistake
 */
export function parseDocuments(bytes: Uint8Array, start = 0): readonly Tree[] {
  const lines = decodeText(bytes).text.replace(/\r\n?/g, "\n").replace(INNER_BOM, "").replace(SPACE_AFTER_NAME, "$1 ");
  const text = lines.startsWith("{") ? lines.replace(BETWEEN_JSON, "$&--- ") : lines;
  checkSizeLimits(text, start);
  const trees = attempt(() => parseWithTabs(text, start));
  if (!(trees instanceof Mistake)) return trees;
  const isSyntax = trees instanceof SyntaxMistake;
  if (!isSyntax || !PLACEHOLDER.test(text.split("\n", trees.line - start).at(-1) ?? "")) throw trees;
  throw new Mistake(
    trees.line,
    "variables such as ${…} and {{…}} are not expanded: write the value, or expand them first with a tool such as envsubst or helm template",
  );
}

function parseWithTabs(text: string, start: number): readonly Tree[] {
  const first = indented(text, TAB_WIDTHS[0]);
  if (first === indented(text, TAB_WIDTHS[1])) return parse(first, start);

  // YAML forbids tabs in indentation. They are accepted if the result does not depend on the tab width.
  const readings = TAB_WIDTHS.map((width) => attempt(() => parse(indented(text, width), start)));
  const trees = readings.filter((one): one is readonly Tree[] => !(one instanceof Mistake));
  const [tree] = trees;
  if (tree === undefined) return parse(first, start);
  if (new Set(trees.map((one) => JSON.stringify(one))).size === 1) return tree;
  const line = start + text.split("\n").findIndex((one) => /^[ -]*\t/.test(one)) + 1;
  throw new Mistake(line, "indented with both tabs and spaces, and the width of a tab changes the meaning: use spaces");
}

/** @returns the result of `read`, or the `Mistake` that it threw */
export function attempt<T>(read: () => T): T | Mistake {
  try {
    return read();
  } catch (error) {
    if (error instanceof Mistake) return error;
    throw error;
  }
}

function indented(text: string, tabWidth: number): string {
  return text.replace(INDENTATION, (start) =>
    start
      .replaceAll("\u00a0", " ") // non-breaking spaces, pasted from a web page
      .split("\t")
      .reduce((done, next) => done + " ".repeat(tabWidth - (done.length % tabWidth)) + next),
  );
}

function parse(text: string, start: number): readonly Tree[] {
  const lineCounter = new yaml.LineCounter();
  const lineAt = (position: number) => start + lineCounter.linePos(position).line;
  const composer = new yaml.Composer({ schema: "failsafe", uniqueKeys: false });
  const documents = [...composer.compose(tokensOf(text, lineCounter, start), true)];
  const [wrong] = documents.flatMap(({ errors, warnings }) => [...errors, ...warnings]);
  if (wrong !== undefined) throw new SyntaxMistake(lineAt(wrong.pos[0]), syntaxText(wrong));
  return treesOf(documents, lineAt).filter(({ kind }) => kind !== "empty");
}

/** Checks the size limits before the parser builds its tree, which can use 1,000 times as much memory as the text. */
function checkSizeLimits(text: string, start: number): void {
  let [line, depth, tokens, values, signs] = [start + 1, 0, 0, 0, 0];
  for (const lexeme of new yaml.Lexer().lex(text)) {
    if (lexeme === " ") continue;
    if (lexeme === "\n") line++;
    if (lexeme === yaml.CST.SCALAR || /^["'*[{]/.test(lexeme)) [values, signs] = [values + 1, 0];
    else if (/^[^\s#\]}]/.test(lexeme)) signs++;
    // Count each character, because tabs are expanded later.
    if (lexeme !== yaml.CST.SCALAR) tokens += /^\s/.test(lexeme) && lexeme.includes("\t") ? lexeme.length : 1;
    depth += /^[[{]$/.test(lexeme) ? 1 : /^[\]}]$/.test(lexeme) ? -1 : 0;
    if (depth > DEPTH_MAX + 1) throw new Mistake(line, TOO_DEEP);
    if (values > NODES_MAX) throw new Mistake(line, TOO_MANY);
    if (signs > SIGNS_MAX)
      throw new Mistake(line, `more than ${SIGNS_MAX} punctuation characters without a value between them`);
    if (tokens > TOKENS_MAX) throw new Mistake(line, `the file has more than ${TOKENS_MAX} YAML tokens`);
  }
}

/** Yields the parser's tokens. Throws as soon as the nesting is too deep, without parsing the rest. */
function* tokensOf(text: string, lines: yaml.LineCounter, start: number): Generator<yaml.CST.Token, void, void> {
  const parser = new yaml.Parser(lines.addNewLine);
  lines.addNewLine(0);
  for (const lexeme of new yaml.Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      yield token;
      if (token.type === "error") return; // only the first error is reported
    }
    // The stack also holds the document and the innermost value.
    if (parser.stack.length > DEPTH_MAX + 2) throw new Mistake(start + lines.linePos(parser.offset).line, TOO_DEEP);
  }
  yield* parser.end();
}

const QUOTE_IT = "put a value that begins with *, &, !, @, % or another special character in quotes";

/** Formats a syntax error, removing the input excerpt with which some parser messages end. */
function syntaxText({ code, message }: yaml.YAMLError): string {
  if (["BAD_ALIAS", "BAD_SCALAR_START", "TAG_RESOLVE_FAILED"].includes(code)) return `not valid YAML: ${QUOTE_IT}`;
  const isIndentation = ["BAD_INDENT", "BLOCK_AS_IMPLICIT_KEY", "MULTILINE_IMPLICIT_KEY"].includes(code);
  const advice = isIndentation ? "; check the indentation, colons and brackets here and above" : "";
  return `not valid YAML or JSON: ${message.replace(/: .*/s, "")}${advice}`;
}

function treesOf(documents: readonly yaml.Document.Parsed[], lineAt: (position: number) => number): readonly Tree[] {
  const anchors = new Map<string, { readonly tree: Tree; readonly count: number }>();
  let count = 0;

  const convert = (node: unknown, near: number, depth: number): Tree => {
    if (!yaml.isNode(node)) return { kind: "empty", line: near };
    const line = lineAt(node.range?.[0] ?? 0);
    if (depth > DEPTH_MAX) throw new Mistake(line, TOO_DEEP);
    if (++count > NODES_MAX) throw new Mistake(line, TOO_MANY);
    if (yaml.isAlias(node)) {
      const anchored = anchors.get(node.source);
      if (anchored === undefined) throw new Mistake(line, `an alias has no preceding anchor: ${QUOTE_IT}`);
      count += anchored.count;
      return anchored.tree;
    }
    const before = count;
    const tree = content(node, line, depth + 1);
    if (node.anchor !== undefined) anchors.set(node.anchor, { tree, count: count - before });
    return tree;
  };

  const content = (node: Exclude<yaml.Node, yaml.Alias>, line: number, depth: number): Tree => {
    if (yaml.isScalar(node)) return scalarOf(node, line);
    if (yaml.isSeq(node)) return { kind: "list", line, items: node.items.map((one) => convert(one, line, depth)) };
    return { kind: "map", line, entries: merged(entriesIn(node, line, depth)) };
  };

  const entriesIn = (node: yaml.YAMLMap, line: number, depth: number) =>
    node.items.map((pair): Entry => {
      const key = convert(pair.key, line, depth);
      const isNull = key.kind === "empty" && key.isNull === true && yaml.isScalar(pair.key);
      const text = key.kind === "text" ? key.text : isNull ? String(pair.key) : null;
      if (text === null) throw new SyntaxMistake(key.line, "a key is missing before the colon");
      return { line: key.line, key: text, value: convert(pair.value, key.line, depth) };
    });

  return documents.flatMap(({ contents }): readonly Tree[] => {
    anchors.clear();
    if (!yaml.isMap(contents)) return [convert(contents, lineAt(0), 0)];
    const line = lineAt(contents.range[0]);
    const entries = entriesIn(contents, line, 1);
    const parts = contents.flow === true ? [entries] : splitAtRepeats(entries);
    return parts.map((part) => ({ kind: "map", line: part[0]?.line ?? line, entries: merged(part) }));
  });
}

function splitAtRepeats(entries: readonly Entry[]): readonly (readonly Entry[])[] {
  const parts: Map<string, Entry>[] = [];
  for (const entry of entries) {
    if (parts.at(-1)?.has(entry.key) !== false) parts.push(new Map());
    parts.at(-1)?.set(entry.key, entry);
  }
  return parts.map((part) => [...part.values()]);
}

function scalarOf(node: yaml.Scalar, line: number): Tree {
  const text = String(node.value ?? "");
  if (Buffer.byteLength(text) > TEXT_MAX_BYTES)
    throw new Mistake(line, `a string is longer than ${TEXT_MAX_BYTES} bytes`);
  if (node.type !== "PLAIN") return { kind: "text", line, text };
  if (/^[“”„‘’]/.test(text))
    throw new Mistake(line, 'typographic quotes are not supported: use straight quotes, "like these"');
  if (/^(null|Null|NULL)$/.test(text)) return { kind: "empty", line, isNull: true };
  return text === "" || text === "~" ? { kind: "empty", line } : { kind: "text", line, text };
}

/** Resolves YAML merge keys: `<<: *anchor` adds the entries that the mapping lacks. */
function merged(entries: readonly Entry[]): readonly Entry[] {
  const byKey = new Map<string, Entry>();
  for (const entry of entries) {
    const earlier = byKey.get(entry.key);
    if (earlier !== undefined)
      throw new Mistake(entry.line, `${entry.key} is already defined on line ${lineInFile(earlier.line)}`);
    byKey.set(entry.key, entry);
  }
  const merge = byKey.get("<<");
  if (merge === undefined) return entries;
  byKey.delete("<<");
  for (const source of merge.value.kind === "list" ? merge.value.items : [merge.value]) {
    if (source.kind !== "map") throw new Mistake(merge.line, "<< requires an alias of a mapping, as in <<: *defaults");
    for (const entry of source.entries) if (!byKey.has(entry.key)) byKey.set(entry.key, entry);
  }
  return [...byKey.values()];
}

/**
 * Serializes each section entry on one line, except entries with an inline schema.
 * @param sections may contain maps, arrays, objects and scalars
 */
export function yamlText(sections: object): string {
  // Quote for YAML 1.1, because Helm reads an unquoted `no` as false.
  const document = new yaml.Document(sections, { aliasDuplicateObjects: false, compat: "yaml-1.1" });
  const { contents } = document;
  for (const { value: section } of yaml.isMap(contents) ? contents.items : [])
    for (const item of yaml.isCollection(section) ? section.items : []) {
      const entry: unknown = yaml.isPair(item) ? item.value : item;
      if (yaml.isCollection(entry)) entry.flow = !(yaml.isMap(entry) && entry.has("schema"));
    }
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}
