/** Parses and prints options and their literal values, without type checking. */

import { SCHEMA_LIMITS } from "../schema-format-interface.js";
import type { Literal, Option } from "./model.js";
import type { Tokens } from "./tokens.js";
import { utf8 } from "./wire.js";

export const word = (text: string): Literal => ({ kind: "word", text });

/** Reads `name = value`. */
export function readOption(tokens: Tokens): Option {
  const path: string[] = [];
  do {
    if (path.length === SCHEMA_LIMITS.depth) throw tooDeep(tokens);
    if (tokens.take("(")) {
      path.push(`(${tokens.dottedName()})`);
      tokens.expect(")");
    } else path.push(tokens.identifier());
  } while (tokens.take("."));
  tokens.expect("=");
  return { path, value: readLiteral(tokens, path.length) };
}

export function printOption({ path, value }: Option): string {
  return `${path.join(".")} = ${printLiteral(value)}`;
}

export function printLiteral(literal: Literal): string {
  switch (literal.kind) {
    case "word":
      return literal.text;
    case "string":
      return quote(literal.bytes);
    case "list":
      return `[${literal.items.map(printLiteral).join(", ")}]`;
    case "message": {
      const fields = literal.fields.map(([name, value]) => `${name}: ${printLiteral(value)}`);
      return fields.length === 0 ? "{}" : `{ ${fields.join(", ")} }`;
    }
  }
}

/** Quotes a string literal. Valid UTF-8 stays readable, and other data is escaped byte by byte. */
export function quote(bytes: Uint8Array): string {
  const text = utf8(bytes);
  return `"${Buffer.from(text).equals(bytes) ? text.replace(/[\0-\x1f\x7f"\\]/g, escape) : escapeBytes(bytes)}"`;
}

/** Escapes bytes in the format that a descriptor uses for the default of a `bytes` field. */
export function escapeBytes(bytes: Uint8Array): string {
  return Buffer.from(bytes)
    .toString("latin1")
    .replace(/[^ -~]|["'\\]/g, escape);
}

/** A decimal, octal or hexadecimal integer, or null. */
export function integerOf(text: string): bigint | null {
  const match = /^(-?)(?:(0[xX][\da-fA-F]{1,40}|0|[1-9]\d{0,40})|0([0-7]{1,40}))$/.exec(text);
  if (match === null) return null;
  const size = BigInt(match[2] ?? `0o${match[3]}`);
  return match[1] === "" ? size : -size;
}

function escape(character: string): string {
  if ("\"'\\".includes(character)) return `\\${character}`;
  return `\\${"nrt"["\n\r\t".indexOf(character)] ?? character.charCodeAt(0).toString(8).padStart(3, "0")}`;
}

function readLiteral(tokens: Tokens, depth: number): Literal {
  if (tokens.isAtString()) return { kind: "string", bytes: tokens.bytes() };
  if (tokens.take("{")) return readMessage(tokens, "}", depth);
  if (tokens.take("<")) return readMessage(tokens, ">", depth);
  if (tokens.take("[")) return readList(tokens, depth);
  const sign = tokens.take("-") ? "-" : "";
  if (!/^\.?\w/.test(tokens.peek())) throw tokens.expected("a value");
  return word(sign + tokens.next());
}

function readList(tokens: Tokens, depth: number): Literal {
  const items: Literal[] = [];
  while (!tokens.take("]")) {
    if (items.length > 0) tokens.expect(",");
    if (tokens.peek() === "[") throw tokens.expected("a value");
    items.push(readLiteral(tokens, depth));
  }
  return { kind: "list", items };
}

/** @see https://protobuf.dev/reference/protobuf/textformat-spec/ */
function readMessage(tokens: Tokens, closer: string, depth: number): Literal {
  if (depth > SCHEMA_LIMITS.depth) throw tooDeep(tokens);
  const fields: [string, Literal][] = [];
  while (!tokens.take(closer)) {
    const name = tokens.take("[") ? readBracketedName(tokens) : tokens.identifier();
    tokens.take(":");
    fields.push([name, readLiteral(tokens, depth + 1)]);
    if (!tokens.take(",")) tokens.take(";");
  }
  return { kind: "message", fields };
}

/** Reads an extension name, or the type URL of an Any. */
function readBracketedName(tokens: Tokens): string {
  let name = tokens.dottedName();
  while (tokens.take("/")) name += `/${tokens.dottedName()}`;
  tokens.expect("]");
  return `[${name}]`;
}

function tooDeep(tokens: Tokens): Error {
  return tokens.error(`an option is nested deeper than ${SCHEMA_LIMITS.depth} levels`);
}
