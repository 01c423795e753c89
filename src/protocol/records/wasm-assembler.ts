/**
 * Assembles the few instructions of WebAssembly's text format that wasm-block-decoders.ts uses, so that the package
 * needs no compiler and contains no binary. The engine validates the result. Encodings: WebAssembly Core Specification
 * 2.0, §5.
 */
import { assert } from "../../platform/base/assert.js";

type Expression = string | Expression[];

const [I32, NO_RESULT, END] = [0x7f, 0x40, 0x0b] as const;
/** Loads and stores are followed by an alignment and an offset, which are always 0 here. */
const OPCODES: { readonly [name: string]: readonly number[] } = {
  block: [0x02, NO_RESULT],
  loop: [0x03, NO_RESULT],
  if: [],
  then: [0x04, NO_RESULT],
  br: [0x0c],
  br_if: [0x0d],
  return: [0x0f],
  select: [0x1b],
  "local.get": [0x20],
  "local.set": [0x21],
  "i32.load": [0x28, 0, 0],
  "i32.load8_u": [0x2d, 0, 0],
  "i32.load16_u": [0x2f, 0, 0],
  "i32.store8": [0x3a, 0, 0],
  "i32.const": [0x41],
  "i32.eqz": [0x45],
  "i32.eq": [0x46],
  "i32.lt_u": [0x49],
  "i32.gt_u": [0x4b],
  "i32.ge_u": [0x4f],
  "i32.add": [0x6a],
  "i32.sub": [0x6b],
  "i32.and": [0x71],
  "i32.shl": [0x74],
  "i32.shr_u": [0x76],
  "v128.load": [0xfd, 0x00, 0, 0],
  "v128.store": [0xfd, 0x0b, 0, 0],
};

export interface WasmFunction {
  readonly parameters: readonly string[];
  readonly locals: readonly string[];
  /** Folded instructions. As operands, `$x` is short for `(local.get $x)`, and `1` for `(i32.const 1)`. */
  readonly body: string;
}

/** Returns a module that exports the function as `run`, and a `memory` of 64 KiB pages. All values are i32. */
export function assemble({ parameters, locals, body }: WasmFunction, pages: number): Uint8Array {
  const tokens = body.replaceAll(/;;.*/g, "").match(/[()]|[^\s()]+/g) ?? [];
  const code = parse(tokens).flatMap((expression) => encode(expression, [...parameters, ...locals], []));
  const name = (text: string) => sized([...Buffer.from(text)]);
  return Uint8Array.from([
    ...[0, ...Buffer.from("asm"), 1, 0, 0, 0],
    ...[1, ...sized([1, 0x60, ...sized(parameters.map(() => I32)), 1, I32])], // types
    ...[3, ...sized([1, 0])], // functions
    ...[5, ...sized([1, 1, ...leb128(pages), ...leb128(pages)])], // memories
    ...[7, ...sized([2, ...name("run"), 0, 0, ...name("memory"), 2, 0])], // exports
    ...[10, ...sized([1, ...sized([1, locals.length, I32, ...code, END])])], // code
  ]);
}

function parse(tokens: string[]): Expression[] {
  const list: Expression[] = [];
  for (let token = tokens.shift(); token !== undefined && token !== ")"; token = tokens.shift())
    list.push(token === "(" ? parse(tokens) : token);
  return list;
}

/** @param labels the labels of the enclosing blocks, innermost first */
function encode(expression: Expression, locals: readonly string[], labels: readonly string[]): number[] {
  if (typeof expression === "string")
    return encode([expression.startsWith("$") ? "local.get" : "i32.const", expression], locals, labels);
  const [name, immediate] = expression as [string, string];
  const opcode = OPCODES[name];
  assert(opcode !== undefined, `unknown instruction ${name}`);
  const from = (index: number, inner = labels) => expression.slice(index).flatMap((one) => encode(one, locals, inner));
  if (name === "i32.const") return [...opcode, ...leb128(Number(immediate))];
  if (name === "block" || name === "loop") return [...opcode, ...from(2, [immediate, ...labels]), END];
  if (name === "then") return [...opcode, ...from(1, ["", ...labels]), END];
  if (name.startsWith("br")) return [...from(2), ...opcode, ...leb128(labels.indexOf(immediate))];
  if (name.startsWith("local.")) return [...from(2), ...opcode, ...leb128(locals.indexOf(immediate))];
  return [...from(1), ...opcode];
}

const sized = (bytes: readonly number[]) => [...leb128(bytes.length), ...bytes];

/** Signed LEB128. For non-negative numbers, the result is also valid as unsigned LEB128. */
const leb128 = (n: number): number[] => (n >= -64 && n < 64 ? [n & 0x7f] : [(n & 0x7f) | 0x80, ...leb128(n >> 7)]);
