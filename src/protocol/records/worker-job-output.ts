/**
 * Packs a worker job's result into one buffer: `uint32 length | facts as JSON | bytes`. The format has no version,
 * because both threads run the same build.
 */
import { asBuffer } from "./batch.js";

export function packOutput(facts: object, parts: readonly Uint8Array[]): Uint8Array {
  const text = Buffer.from(JSON.stringify(facts));
  const size = Buffer.alloc(4);
  size.writeUInt32BE(text.length);
  return Buffer.concat([size, text, ...parts]);
}

/** Reverses `packOutput`. `bytes` is a view of `output`, and is empty if no parts were packed. */
export function unpackOutput<Facts>(output: Uint8Array): { readonly facts: Facts; readonly bytes: Uint8Array } {
  const all = asBuffer(output);
  const end = 4 + all.readUInt32BE(0);
  return { facts: JSON.parse(all.toString("utf8", 4, end)) as Facts, bytes: all.subarray(end) };
}
