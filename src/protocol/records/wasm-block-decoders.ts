/**
 * Decodes valid LZ4 and Snappy blocks in WebAssembly, which can copy 16 bytes at a time. JavaScript is several times
 * slower, and the native packages allocate every output. Other blocks fall back to the JavaScript decoders.
 *
 *   memory: | output: 0 … $to … $limit | padding | input: $at … $end | padding |
 *
 * Reads and copies may overrun by a few bytes, into data of an earlier block. That data never reaches the result: a
 * block fails once $at is past $end, matches begin below $to, and only the bytes below $to are returned.
 */
import { lazy } from "../../platform/base/lazy-package-loader.js";
import { assemble } from "./wasm-assembler.js";

/** Clients write blocks of 32 or 64 KiB, except that librdkafka's Snappy has one block per batch. */
export const WASM_BLOCK_MAX_BYTES = 1024 * 1024;
const PAGE_BYTES = 64 * 1024;
const INPUT_AT = WASM_BLOCK_MAX_BYTES + PAGE_BYTES;

const add = (local: string, amount: string | number) => `(local.set ${local} (i32.add ${local} ${amount}))`;

/** Copies $bytes from $from to $to in units of `step` bytes. Always copies at least one unit. */
const copy = (step: number, load: string, store: string) => `
  (local.set $i 0)
  (loop $copy
    (${store} (i32.add $to $i) (${load} (i32.add $from $i)))
    ${add("$i", step)}
    (br_if $copy (i32.lt_u $i $bytes)))`;

// Lengths stay below 2^29, so no sum overflows.
const LITERAL = `
  (local.set $from $at)
  ${add("$at", "$bytes")}
  (br_if $decline (i32.gt_u $at $end))
  (br_if $decline (i32.gt_u (i32.add $to $bytes) $limit))
  ${copy(16, "v128.load", "v128.store")}
  ${add("$to", "$bytes")}`;

const MATCH = `
  (br_if $decline (i32.gt_u $at $end))
  (br_if $decline (i32.eqz $back))
  (br_if $decline (i32.gt_u $back $to))
  (br_if $decline (i32.gt_u (i32.add $to $bytes) $limit))
  (local.set $from (i32.sub $to $back))
  (block $copied
    ;; A close match repeats the bytes that it writes.
    (if (i32.lt_u $back 16) (then ${copy(1, "i32.load8_u", "i32.store8")} (br $copied)))
    ${copy(16, "v128.load", "v128.store")})
  ${add("$to", "$bytes")}`;

/** A length of 15 continues in further bytes, up to the first that is not 255. */
const lz4Length = (nibble: string) => `
  (local.set $bytes ${nibble})
  (if (i32.eq $bytes 15) (then
    (loop $more
      (br_if $decline (i32.ge_u $at $end))
      (local.set $i (i32.load8_u $at))
      ${add("$at", 1)}
      ${add("$bytes", "$i")}
      (br_if $more (i32.eq $i 255)))))`;

const LZ4_SEQUENCE = `
  (local.set $tag (i32.load8_u $at))
  ${add("$at", 1)}
  ${lz4Length("(i32.shr_u $tag 4)")}
  ${LITERAL}
  (if (i32.eq $at $end) (then (return $to))) ;; The last sequence has no match.
  (local.set $back (i32.load16_u $at))
  ${add("$at", 2)}
  ${lz4Length("(i32.and $tag 15)")}
  ${add("$bytes", 4)}
  ${MATCH}`;

/** Four-byte lengths and distances fall back to JavaScript. They are rare, since compressors use 64 KiB chunks. */
const SNAPPY_ELEMENT = `
  (if (i32.eq $at $end) (then (return $to)))
  (local.set $tag (i32.load8_u $at))
  ${add("$at", 1)}
  (local.set $bytes (i32.add (i32.shr_u $tag 2) 1))
  (local.set $width (i32.and $tag 3))
  (if (i32.eqz $width) (then
    (if (i32.gt_u $bytes 60) (then
      (local.set $width (i32.sub $bytes 60))
      (br_if $decline (i32.eq $width 4))
      (local.set $bytes (i32.add (i32.and (i32.load $at) (i32.sub (i32.shl 1 (i32.shl $width 3)) 1)) 1))
      ${add("$at", "$width")}))
    ${LITERAL}
    (br $next)))
  (br_if $decline (i32.eq $width 3))
  ;; With a distance of one byte, the tag has three more bits of it, and three bits of length.
  (local.set $back
    (select (i32.add (i32.load8_u $at) (i32.shl (i32.shr_u $tag 5) 8)) (i32.load16_u $at) (i32.eq $width 1)))
  (local.set $bytes (select (i32.add (i32.and (i32.shr_u $tag 2) 7) 4) $bytes (i32.eq $width 1)))
  ${add("$at", "$width")}
  ${MATCH}`;

/** Returns the length of the block in `output`, or null if it is corrupt, too large or unusual. */
export type BlockDecoder = (block: Uint8Array, output: Uint8Array) => number | null;

interface Exports {
  readonly run: (at: number, end: number, limit: number) => number;
  readonly memory: { readonly buffer: ArrayBuffer };
}

declare const WebAssembly: {
  readonly Module: new (code: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: Exports };
};

function instantiate(step: string) {
  const parameters = ["$at", "$end", "$limit"];
  const locals = ["$to", "$from", "$tag", "$bytes", "$back", "$width", "$i"];
  const body = `(block $decline (loop $next ${step} (br $next))) -1`;
  const code = assemble({ parameters, locals, body }, (2 * INPUT_AT) / PAGE_BYTES);
  try {
    const { run, memory } = new WebAssembly.Instance(new WebAssembly.Module(code)).exports;
    return { run, memory: new Uint8Array(memory.buffer) };
  } catch {
    return null; // node --jitless, a processor without SIMD, or a limit on address space
  }
}

function decoder(step: string): BlockDecoder {
  const instance = lazy(() => instantiate(step));
  return (block, output) => {
    const wasm = instance();
    if (wasm === null || block.length > WASM_BLOCK_MAX_BYTES) return null;
    wasm.memory.set(block, INPUT_AT);
    const length = wasm.run(INPUT_AT, INPUT_AT + block.length, Math.min(output.length, WASM_BLOCK_MAX_BYTES));
    if (length < 0) return null;
    output.set(wasm.memory.subarray(0, length));
    return length;
  };
}

export const wasmLz4Block = decoder(LZ4_SEQUENCE);
/** The input is a Snappy block without its length prefix. */
export const wasmSnappyBlock = decoder(SNAPPY_ELEMENT);
