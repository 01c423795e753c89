/**
 * Lossless JSON parsing. `JSON.parse` rounds numbers beyond 2^53, moves keys such as "1" to the front and has no depth
 * limit. This parser keeps numbers as text and represents objects as Maps.
 */

import { SCHEMA_LIMITS, SchemaError } from "./schema-format-interface.js";

export class JsonNumber {
  /** @param text a number in JSON's grammar */
  constructor(readonly text: string) {}

  /** The nearest double. */
  get value(): number {
    return Number(this.text);
  }

  /** Whether the number has neither a fraction nor an exponent, so that `BigInt(text)` accepts it. */
  get isIntegral(): boolean {
    return !/[.eE]/.test(this.text);
  }
}

export type JsonObject = ReadonlyMap<string, Json>;
export type Json = null | boolean | string | JsonNumber | readonly Json[] | JsonObject;

export const isJsonArray = (json: Json | undefined): json is readonly Json[] => Array.isArray(json);
export const isJsonObject = (json: Json | undefined): json is JsonObject =>
  typeof json === "object" && json !== null && !(json instanceof JsonNumber) && !isJsonArray(json);

export interface JsonOptions {
  /** The maximum nesting depth of arrays and objects. Defaults to `SCHEMA_LIMITS.depth`. */
  readonly maxDepth?: number;
  /** Treats C-style comments as whitespace. */
  readonly comments?: boolean;
  /** Rejects an object that has a key twice. */
  readonly uniqueKeys?: boolean;
  /** Accepts NaN and Infinity, as Python writes them, and unescaped control characters in strings. */
  readonly lenient?: boolean;
}

/** A duplicate key keeps its first position and its last value. @throws SchemaError with line and column */
export function parseJson(text: string, options: JsonOptions = {}): Json {
  return new JsonReader(text, options).document();
}

/** @param indent one level of indentation; without it the text is one line and has no spaces */
export function printJson(json: Json, indent = ""): string {
  return print(json, indent, indent === "" ? "" : "\n");
}

/** Sorts the keys of every object by UTF-16 code units, as Java does. */
export function sortJsonKeys(json: Json): Json {
  if (isJsonArray(json)) return json.map(sortJsonKeys);
  if (!isJsonObject(json)) return json;
  return new Map([...json].sort(([a], [b]) => (a < b ? -1 : 1)).map(([key, value]) => [key, sortJsonKeys(value)]));
}

/** Describes a value briefly, for error messages. */
export function describeJson(json: Json): string {
  if (isJsonArray(json)) return "an array";
  if (isJsonObject(json)) return "an object";
  const text = printJson(json);
  return text.length > 60 ? `${text.slice(0, 60)}…` : text;
}

function print(json: Json, indent: string, margin: string): string {
  if (json instanceof JsonNumber) return json.text;
  if (json === null || typeof json !== "object") return JSON.stringify(json);
  const inner = margin + indent;
  const colon = indent === "" ? ":" : ": ";
  const parts = isJsonArray(json)
    ? json.map((item) => print(item, indent, inner))
    : [...json].map(([key, value]) => JSON.stringify(key) + colon + print(value, indent, inner));
  const body = parts.length === 0 ? "" : inner + parts.join(`,${inner}`) + margin;
  return isJsonArray(json) ? `[${body}]` : `{${body}}`;
}

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const NOT_FINITE = /NaN|-?Infinity/y;
const ESCAPE = /\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4})/y;
const LINE_COMMENT = /\/\/[^\n\r]*/y;
const LITERALS = [true, false, null] as const;

class JsonReader {
  readonly #text: string;
  readonly #maxDepth: number;
  readonly #comments: boolean;
  readonly #uniqueKeys: boolean;
  readonly #lenient: boolean;
  #position = 0;

  constructor(text: string, options: JsonOptions) {
    this.#text = text;
    this.#maxDepth = options.maxDepth ?? SCHEMA_LIMITS.depth;
    this.#comments = options.comments ?? false;
    this.#uniqueKeys = options.uniqueKeys ?? false;
    this.#lenient = options.lenient ?? false;
  }

  document(): Json {
    const json = this.#value(0);
    if (this.#peek() !== undefined) throw this.#expected("the end of the text");
    return json;
  }

  #value(depth: number): Json {
    const first = this.#peek();
    if (first === '"') return this.#string();
    if (first === "{" || first === "[") {
      if (depth === this.#maxDepth) throw this.#error(`nested deeper than ${this.#maxDepth} levels`);
      this.#position++;
      return first === "{" ? this.#object(depth + 1) : this.#array(depth + 1);
    }
    const start = this.#position;
    if (this.#skip(NUMBER) || (this.#lenient && this.#skip(NOT_FINITE)))
      return new JsonNumber(this.#text.slice(start, this.#position));
    const literal = LITERALS.find((candidate) => this.#text.startsWith(String(candidate), start));
    if (literal === undefined) throw this.#expected("a value");
    this.#position += String(literal).length;
    return literal;
  }

  #object(depth: number): JsonObject {
    const object = new Map<string, Json>();
    if (this.#take("}")) return object;
    do {
      if (this.#peek() !== '"') throw this.#expected("a key in double quotes");
      const key = this.#string();
      if (this.#uniqueKeys && object.has(key)) throw this.#error(`duplicate key ${describeJson(key)}`);
      if (!this.#take(":")) throw this.#expected('":"');
      object.set(key, this.#value(depth));
    } while (this.#take(","));
    if (!this.#take("}")) throw this.#expected('"," or "}"');
    return object;
  }

  #array(depth: number): Json[] {
    const array: Json[] = [];
    if (this.#take("]")) return array;
    do array.push(this.#value(depth));
    while (this.#take(","));
    if (!this.#take("]")) throw this.#expected('"," or "]"');
    return array;
  }

  #string(): string {
    const start = this.#position++;
    let escaped = false;
    for (let next = this.#text[this.#position]; next !== '"'; next = this.#text[this.#position]) {
      if (next === undefined || (next < " " && !this.#lenient)) throw this.#expected("the closing quote");
      if (next !== "\\") this.#position++;
      else if (this.#skip(ESCAPE)) escaped = true;
      else throw this.#error("unknown escape in a string");
    }
    const quoted = this.#text.slice(start, ++this.#position);
    if (!escaped) return quoted.slice(1, -1);
    return String(
      JSON.parse(this.#lenient ? quoted.replace(/\p{Cc}/gu, (c) => JSON.stringify(c).slice(1, -1)) : quoted),
    );
  }

  /** Moves to the next character that is not white space, and returns it. */
  #peek(): string | undefined {
    for (;;) {
      const next = this.#text[this.#position];
      if (next === " " || next === "\n" || next === "\t" || next === "\r") this.#position++;
      else if (next !== "/" || !this.#comments || !this.#skipComment()) return next;
    }
  }

  #skipComment(): boolean {
    if (!this.#text.startsWith("/*", this.#position)) return this.#skip(LINE_COMMENT);
    const end = this.#text.indexOf("*/", this.#position + 2);
    if (end < 0) throw this.#error("a comment is not closed");
    this.#position = end + 2;
    return true;
  }

  #take(character: string): boolean {
    if (this.#peek() !== character) return false;
    this.#position++;
    return true;
  }

  #skip(pattern: RegExp): boolean {
    pattern.lastIndex = this.#position;
    if (!pattern.test(this.#text)) return false;
    this.#position = pattern.lastIndex;
    return true;
  }

  #expected(what: string): SchemaError {
    const found = this.#text.codePointAt(this.#position);
    const words = found === undefined ? "the end of the text" : JSON.stringify(String.fromCodePoint(found));
    return this.#error(`expected ${what}, found ${words}`);
  }

  #error(reason: string): SchemaError {
    let line = 1;
    let lineStart = 0;
    for (let at = 0; at < this.#position; at++) {
      if (this.#text[at] !== "\n") continue;
      line++;
      lineStart = at + 1;
    }
    return new SchemaError(`Invalid JSON at line ${line}, column ${this.#position - lineStart + 1}: ${reason}`);
  }
}
