/** A file with one name per line, followed by a checksum line, so that damage cannot shorten the list unnoticed. */
import { crc32c } from "../../../platform/base/crc32c.js";

export function encodeNames(names: readonly string[]): Buffer {
  const text = names.map((name) => `${name}\n`).join("");
  return Buffer.from(`${text}~crc32c ${crc32c(Buffer.from(text))}\n`);
}

/** @returns null if the file is missing, empty or corrupt */
export function decodeNames(bytes: Uint8Array | null): readonly string[] | null {
  if (bytes === null) return null;
  const names = Buffer.from(bytes).toString("utf8").split("\n").slice(0, -2);
  return encodeNames(names).equals(bytes) ? names : null;
}
