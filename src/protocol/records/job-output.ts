/** Output of a worker's job: facts and bytes in one buffer, as `uint32 length | facts as JSON | bytes`. Both ends are the same build. */
import { asBuffer } from "./batch.js";

export function packOutput(facts: object, parts: readonly Uint8Array[]): Uint8Array {
  const text = Buffer.from(JSON.stringify(facts));
  const size = Buffer.alloc(4);
  size.writeUInt32BE(text.length);
  return Buffer.concat([size, text, ...parts]);
}

/** `bytes` is a view, empty without parts. */
export function unpackOutput<Facts>(output: Uint8Array): { readonly facts: Facts; readonly bytes: Uint8Array } {
  const all = asBuffer(output);
  const end = 4 + all.readUInt32BE(0);
  return { facts: JSON.parse(all.toString("utf8", 4, end)) as Facts, bytes: all.subarray(end) };
}
