/**
 * Kafka's checkpoint files of a log directory: one offset per partition. Text: version 0, the count, then `<topic>
 * <partition> <offset>` lines. Null means a corrupt file; a missing one is an empty map.
 */
import { crc32c } from "../../../platform/base/crc32c.js";

export type OffsetCheckpoint = ReadonlyMap<string, number>; // key "<topic>-<partition>"

export const RECOVERY_POINTS = "recovery-point-offset-checkpoint";
export const HIGH_WATERMARKS = "replication-offset-checkpoint";
// Kafka uses a different file name, which is one way to recognize a Kafka directory.
export const CLEANED = "compacted-offset-checkpoint";
export const LOG_STARTS = "log-start-offset-checkpoint";

/**
 * A checkpoint ends with a checksum line if a wrong offset would delete records or restore deleted keys. Older builds
 * read that line as an unknown partition. They write it back without the leading zero, which disables the check.
 */
const SEAL = "~crc32c";
const sealOf = (text: string): string => `${SEAL} 0 0${crc32c(Buffer.from(text))}`;

export function encodeCheckpoint(offsets: OffsetCheckpoint, { isSealed = false } = {}): Buffer {
  let text = `0\n${offsets.size + (isSealed ? 1 : 0)}\n`;
  for (const [key, value] of offsets) {
    const dash = key.lastIndexOf("-");
    text += `${key.slice(0, dash)} ${key.slice(dash + 1)} ${value}\n`;
  }
  return Buffer.from(isSealed ? `${text}${sealOf(text)}\n` : text);
}

export function decodeCheckpoint(bytes: Uint8Array | null): Map<string, number> | null {
  const offsets = new Map<string, number>();
  if (bytes === null) return offsets;
  const lines = Buffer.from(bytes).toString("utf8").split("\n");
  if (lines[0] !== "0" || !/^\d+$/.test(lines[1] ?? "")) return null;
  const count = Number(lines[1]);
  if (lines.length !== count + 3 || lines[count + 2] !== "") return null;
  const last = lines[count + 1] ?? "";
  if (last.startsWith(`${SEAL} 0 0`) && last !== sealOf(`${lines.slice(0, count + 1).join("\n")}\n`)) return null;
  for (const line of lines.slice(2, 2 + count)) {
    const match = /^(\S+) (\d+) (\d+)$/.exec(line);
    if (match === null) return null;
    if (match[1] !== SEAL) offsets.set(`${match[1]}-${match[2]}`, Number(match[3]));
  }
  return offsets;
}
