/** YAML and JSON as a tree with line numbers. Every scalar stays text, so that a topic `007` keeps its name and a long number its digits. */
import * as yaml from "yaml";
import { decodeText } from "../../platform/base/text-file.js";

export type Tree =
  | { readonly kind: "empty"; readonly line: number }
  | { readonly kind: "text"; readonly line: number; readonly text: string }
  | { readonly kind: "list"; readonly line: number; readonly items: readonly Tree[] }
  | { readonly kind: "map"; readonly line: number; readonly entries: readonly Entry[] };

export interface Entry {
  readonly line: number;
  readonly key: string;
  readonly value: Tree;
}

/** Ends the reading of one entry, or of the file. Its message never quotes a password. */
export class Mistake extends Error {
  override readonly name = "Mistake";
  constructor(
    readonly line: number,
    message: string,
  ) {
    super(message);
  }
}

/** With aliases expanded. */
const NODES_MAX = 1_000_000;
const DEPTH_MAX = 20;
/** Words, signs, comments and line ends. The parser takes some hundred bytes for each. */
const TOKENS_MAX = 3 * NODES_MAX;
const SIGNS_MAX = 1_000;
/** Of a name or a value, in the protocol. */
const TEXT_MAX_BYTES = 32_767;
const TOO_MANY = `the file has more than ${NODES_MAX} values`;
const TOO_DEEP = `nested more than ${DEPTH_MAX} levels deep`;
const TAB_WIDTHS = [2, 4, 8] as const;
const INDENTATION = /^[ \t\u00a0]*(?:-[ \t\u00a0]+){0,20}/gm;
/** Text from a web page has no-break spaces. */
const SPACE_AFTER_NAME = /^([ \t\u00a0-]*[\w.][\w.-]*:)\u00a0/gm;

/** @throws Mistake */
export function parseTree(bytes: Uint8Array): Tree {
  const text = decodeText(bytes).text.replace(/\r\n?/g, "\n").replace(SPACE_AFTER_NAME, "$1 ");
  refuseTooMany(text);
  const first = indented(text, TAB_WIDTHS[0]);
  if (first === indented(text, TAB_WIDTHS[1])) return parse(first);

  // YAML forbids tabs in indentation. They are taken where their width does not change the meaning.
  const readings = TAB_WIDTHS.map((width) => attempt(() => parse(indented(text, width))));
  const trees = readings.filter((one): one is Tree => !(one instanceof Mistake));
  const [tree] = trees;
  if (tree === undefined) return parse(first);
  if (new Set(trees.map((one) => JSON.stringify(one))).size === 1) return tree;
  const line = text.split("\n").findIndex((one) => /^[ -]*\t/.test(one)) + 1;
  throw new Mistake(line, "indented with both tabs and spaces, and the width of a tab changes the meaning: use spaces");
}

/** @returns the result, or the mistake */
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
      .replaceAll("\u00a0", " ") // from a web page
      .split("\t")
      .reduce((done, next) => done + " ".repeat(tabWidth - (done.length % tabWidth)) + next),
  );
}

function parse(text: string): Tree {
  const lineCounter = new yaml.LineCounter();
  const lineAt = (position: number) => lineCounter.linePos(position).line;
  const composer = new yaml.Composer({ schema: "failsafe", uniqueKeys: false });
  const documents = [...composer.compose(tokensOf(text, lineCounter), true)];
  const [wrong] = documents.flatMap(({ errors, warnings }) => [...errors, ...warnings]);
  if (wrong !== undefined) throw new Mistake(lineAt(wrong.pos[0]), syntaxText(wrong));
  const [tree, second] = documents.map((one) => treeOf(one, lineAt)).filter(({ kind }) => kind !== "empty");
  if (second !== undefined) throw new Mistake(second.line, "a second document begins here: a file holds one");
  return tree ?? { kind: "empty", line: 1 };
}

/** Before the parser builds its tree, which takes up to a thousand times the memory of the text. */
function refuseTooMany(text: string): void {
  let [line, depth, tokens, values, signs] = [1, 0, 0, 0, 0];
  for (const lexeme of new yaml.Lexer().lex(text)) {
    if (lexeme === " ") continue;
    if (lexeme === "\n") line++;
    if (lexeme === yaml.CST.SCALAR || /^["'*[{]/.test(lexeme)) [values, signs] = [values + 1, 0];
    else if (/^[^\s#\]}]/.test(lexeme)) signs++;
    if (lexeme !== yaml.CST.SCALAR) tokens += /^\s/.test(lexeme) && lexeme.includes("\t") ? lexeme.length : 1; // tabs are expanded
    depth += /^[[{]$/.test(lexeme) ? 1 : /^[\]}]$/.test(lexeme) ? -1 : 0;
    if (depth > DEPTH_MAX + 1) throw new Mistake(line, TOO_DEEP);
    if (values > NODES_MAX) throw new Mistake(line, TOO_MANY);
    if (signs > SIGNS_MAX) throw new Mistake(line, `more than ${SIGNS_MAX} signs without a value between them`);
    if (tokens > TOKENS_MAX) throw new Mistake(line, `the file has more than ${TOKENS_MAX} words, signs and line ends`);
  }
}

/** Ends where the text is nested too deeply, before the rest is parsed. */
function* tokensOf(text: string, lines: yaml.LineCounter): Generator<yaml.CST.Token, void, void> {
  const parser = new yaml.Parser(lines.addNewLine);
  lines.addNewLine(0);
  for (const lexeme of new yaml.Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) {
      yield token;
      if (token.type === "error") return; // only the first is reported
    }
    if (parser.stack.length > DEPTH_MAX + 2) throw new Mistake(lines.linePos(parser.offset).line, TOO_DEEP); // with the document, and the innermost value
  }
  yield* parser.end();
}

const QUOTE_IT = "put a value that begins with *, &, !, @, % or another sign in quotes";

/** Some of the parser's messages end with the text that it has found. */
function syntaxText({ code, message }: yaml.YAMLError): string {
  if (["BAD_ALIAS", "BAD_SCALAR_START", "TAG_RESOLVE_FAILED"].includes(code)) return `not valid YAML: ${QUOTE_IT}`;
  const isIndentation = ["BAD_INDENT", "BLOCK_AS_IMPLICIT_KEY", "MULTILINE_IMPLICIT_KEY"].includes(code);
  const advice = isIndentation ? "; check the indentation, colons and brackets here and above" : "";
  return `not valid YAML or JSON: ${message.replace(/: .*/s, "")}${advice}`;
}

function treeOf(document: yaml.Document.Parsed, lineAt: (position: number) => number): Tree {
  const anchors = new Map<string, { readonly tree: Tree; readonly count: number }>();
  let count = 0;

  const convert = (node: unknown, near: number, depth: number): Tree => {
    if (!yaml.isNode(node)) return { kind: "empty", line: near };
    const line = lineAt(node.range?.[0] ?? 0);
    if (depth > DEPTH_MAX) throw new Mistake(line, TOO_DEEP);
    if (++count > NODES_MAX) throw new Mistake(line, TOO_MANY);
    if (yaml.isAlias(node)) {
      const anchored = anchors.get(node.source);
      if (anchored === undefined) throw new Mistake(line, `an alias without an anchor before it: ${QUOTE_IT}`);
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
    const entries = node.items.map((pair): Entry => {
      const key = convert(pair.key, line, depth);
      if (key.kind !== "text") throw new Mistake(key.line, "a name is missing before the colon");
      return { line: key.line, key: key.text, value: convert(pair.value, key.line, depth) };
    });
    return { kind: "map", line, entries: merged(entries) };
  };

  return convert(document.contents, 1, 0);
}

function scalarOf(node: yaml.Scalar, line: number): Tree {
  const text = String(node.value ?? "");
  if (Buffer.byteLength(text) > TEXT_MAX_BYTES) throw new Mistake(line, `a text of more than ${TEXT_MAX_BYTES} bytes`);
  if (node.type !== "PLAIN") return { kind: "text", line, text };
  if (/^[“”„‘’]/.test(text)) throw new Mistake(line, 'typographic quotes: write straight ones, "like these"');
  return /^(~|null|Null|NULL|)$/.test(text) ? { kind: "empty", line } : { kind: "text", line, text };
}

/** `<<: *anchor` adds the entries that the map does not have. */
function merged(entries: readonly Entry[]): readonly Entry[] {
  const byKey = new Map<string, Entry>();
  for (const entry of entries) {
    const earlier = byKey.get(entry.key);
    if (earlier !== undefined) throw new Mistake(entry.line, `${entry.key} is in line ${earlier.line} already`);
    byKey.set(entry.key, entry);
  }
  const merge = byKey.get("<<");
  if (merge === undefined) return entries;
  byKey.delete("<<");
  for (const source of merge.value.kind === "list" ? merge.value.items : [merge.value]) {
    if (source.kind !== "map") throw new Mistake(merge.line, "<< takes an alias of a map, as in <<: *defaults");
    for (const entry of source.entries) if (!byKey.has(entry.key)) byKey.set(entry.key, entry);
  }
  return [...byKey.values()];
}

/** Each entry of a section on one line. @param sections maps, arrays, objects and scalars */
export function yamlText(sections: object): string {
  const document = new yaml.Document(sections, { aliasDuplicateObjects: false, compat: "yaml-1.1" }); // Helm reads `no` as false
  const { contents } = document;
  for (const { value: section } of yaml.isMap(contents) ? contents.items : [])
    for (const item of yaml.isCollection(section) ? section.items : []) {
      const entry: unknown = yaml.isPair(item) ? item.value : item;
      if (yaml.isCollection(entry)) entry.flow = true;
    }
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}
