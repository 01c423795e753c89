/**
 * The tokens of `.proto` text. The tokenizer of protobufjs drops the escapes `\u` and `\U`, cannot tell the byte
 * `\xe9` from the letter é, and takes a comment right after a word as a part of that word.
 *
 * @see https://protobuf.dev/reference/protobuf/proto3-spec/#lexical_elements
 */

import { SchemaError } from "../schema-format-interface.js";

const BLANK = /\s+|\/\/[^\n]*/y;
const WORD = /[A-Za-z_]\w*|\.?\d(?:[\d.]*[eE][+-])?[\w.]*/y;
const ESCAPE = /\\(?:([0-7]{1,3})|[xX]([\da-fA-F]{1,2})|u([\da-fA-F]{4})|U(00(?:0[\da-fA-F]|10)[\da-fA-F]{4})|([^]?))/g;
const ESCAPED: { readonly [letter: string]: string } = {
  ...{ a: "\x07", b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" },
  ...{ "\\": "\\", "'": "'", '"': '"', "?": "?" },
};

export function isIdentifier(text: string): boolean {
  return /^[A-Za-z_]\w*$/.test(text);
}

/** Decodes the contents of a string literal. Returns null for an unknown escape sequence. */
export function unescapeBytes(text: string): Uint8Array | null {
  const parts: Buffer[] = [];
  let plain = "";
  let end = 0;
  for (const match of text.matchAll(ESCAPE)) {
    const [whole, octal, hex, unit, point, letter] = match;
    plain += text.slice(end, match.index);
    end = match.index + whole.length;
    if (octal !== undefined || hex !== undefined) {
      parts.push(Buffer.from(plain), Buffer.of(parseInt(octal ?? hex ?? "", octal === undefined ? 16 : 8)));
      plain = "";
    } else if (letter === undefined) plain += String.fromCodePoint(parseInt(unit ?? point ?? "", 16));
    else if (ESCAPED[letter] === undefined) return null;
    else plain += ESCAPED[letter];
  }
  return Buffer.concat([...parts, Buffer.from(plain + text.slice(end))]);
}

export class Tokens {
  readonly #text: string;
  #start = 0;
  #end = 0;
  #token = "";

  constructor(text: string) {
    this.#text = text;
    this.next();
  }

  /** A word, a number, a string with its quotes, or one character. Empty at the end. */
  peek(): string {
    return this.#token;
  }

  /** The token after the one that `peek` gives. */
  peekSecond(): string {
    const saved = [this.#start, this.#end, this.next()] as const;
    const second = this.#token;
    [this.#start, this.#end, this.#token] = saved;
    return second;
  }

  next(): string {
    const token = this.#token;
    this.#start = this.#end;
    this.#skipBlanks();
    this.#end = this.#tokenEnd();
    this.#token = this.#text.slice(this.#start, this.#end);
    return token;
  }

  take(token: string): boolean {
    if (this.#token !== token) return false;
    this.next();
    return true;
  }

  expect(token: string): void {
    if (!this.take(token)) throw this.expected(`"${token}"`);
  }

  identifier(): string {
    if (!isIdentifier(this.#token)) throw this.expected("a name");
    return this.next();
  }

  /** Reads dot-separated identifiers with an optional leading dot. */
  dottedName(): string {
    let name = (this.take(".") ? "." : "") + this.identifier();
    while (this.take(".")) name += `.${this.identifier()}`;
    return name;
  }

  isAtString(): boolean {
    return this.#token.startsWith('"') || this.#token.startsWith("'");
  }

  /** Reads adjacent string literals and concatenates them. */
  bytes(): Buffer {
    if (!this.isAtString()) throw this.expected("a string");
    const parts: Uint8Array[] = [];
    while (this.isAtString()) {
      const part = unescapeBytes(this.#token.slice(1, -1));
      if (part === null) throw this.error("unknown escape in a string");
      parts.push(part);
      this.next();
    }
    return Buffer.concat(parts);
  }

  expected(what: string): SchemaError {
    const found = this.#token === "" ? "the end of the text" : JSON.stringify(this.#token.slice(0, 40));
    return this.error(`expected ${what}, found ${found}`);
  }

  error(reason: string): SchemaError {
    const lines = this.#text.slice(0, this.#start).split("\n");
    const column = (lines.at(-1)?.length ?? 0) + 1;
    return new SchemaError(`Invalid Protobuf at line ${lines.length}, column ${column}: ${reason}`);
  }

  #skipBlanks(): void {
    for (;;) {
      BLANK.lastIndex = this.#start;
      if (BLANK.test(this.#text)) this.#start = BLANK.lastIndex;
      else if (this.#text.startsWith("/*", this.#start)) {
        const end = this.#text.indexOf("*/", this.#start + 2);
        if (end < 0) throw this.error("a comment is not closed");
        this.#start = end + 2;
      } else return;
    }
  }

  #tokenEnd(): number {
    const first = this.#text[this.#start];
    if (first === undefined) return this.#start;
    if (first !== '"' && first !== "'") {
      WORD.lastIndex = this.#start;
      return WORD.test(this.#text) ? WORD.lastIndex : this.#start + 1;
    }
    for (let at = this.#start + 1; at < this.#text.length && this.#text[at] !== "\n"; at++) {
      if (this.#text[at] === first) return at + 1;
      if (this.#text[at] === "\\") at++;
    }
    throw this.error("a string is not closed");
  }
}
