/** Text files in the encodings that editors write: detected by the byte-order mark, or from the bytes. */

export interface DecodedText {
  readonly text: string;
  readonly encoding: "UTF-8" | "UTF-16" | "Latin-1";
}

/**
 * Strips the byte-order mark. Anything that is neither UTF-16 nor valid UTF-8 is read as Latin-1, which accepts every
 * byte.
 */
export function decodeText(bytes: Uint8Array): DecodedText {
  const utf16 = utf16Of(bytes);
  if (utf16 !== null) return { text: new TextDecoder(utf16).decode(bytes), encoding: "UTF-16" };
  try {
    return { text: new TextDecoder("utf-8", { fatal: true }).decode(bytes), encoding: "UTF-8" };
  } catch {
    return { text: Buffer.from(bytes).toString("latin1"), encoding: "Latin-1" };
  }
}

/** Detects UTF-16 by its byte-order mark, or else by the zero in every second byte of ASCII text. */
function utf16Of(bytes: Uint8Array): "utf-16le" | "utf-16be" | null {
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return "utf-16le";
  if (first === 0xfe && second === 0xff) return "utf-16be";
  if (bytes.length < 4 || bytes.length % 2 !== 0) return null;
  const sample = bytes.subarray(0, 64);
  const zeros = [0, 1].map((odd) => sample.filter((byte, i) => i % 2 === odd && byte === 0).length);
  const half = sample.length / 2;
  if (zeros[0] === 0 && (zeros[1] ?? 0) > half * 0.8) return "utf-16le";
  if (zeros[1] === 0 && (zeros[0] ?? 0) > half * 0.8) return "utf-16be";
  return null;
}
