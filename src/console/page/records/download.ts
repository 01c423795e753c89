/** Downloads files that are generated in the browser. */
import type { ShownRecord } from "../../../protocol/reports/record-view-types.js";
import { get } from "../kit/api.js";
import { bytes } from "../kit/format.js";
import { jsonLine } from "./byte-format-detection.js";

const FILE_MAX_BYTES = 256 << 20;
/** The delay before the object URL is revoked, long enough for the download to start. */
const REVOKE_MS = 60_000;

export function save(name: string, parts: BlobPart[]): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), REVOKE_MS);
}

export async function wholeOf(topic: string, record: ShownRecord): Promise<ShownRecord> {
  const { partition, offset } = record;
  return record.isCut ? get<ShownRecord>("record", { topic, partition, offset }) : record;
}

/** Saves the records as JSON lines. Throws instead of saving a truncated record. */
export async function saveRecords(topic: string, records: readonly ShownRecord[]): Promise<void> {
  const instead = `"kontiki consume ${topic} --json" prints them`;
  if (records.reduce((sum, { key, value }) => sum + (key?.bytes ?? 0) + (value?.bytes ?? 0), 0) > FILE_MAX_BYTES)
    throw new Error(`These records have more than ${bytes(FILE_MAX_BYTES)}: ${instead}.`);
  const lines: string[] = [];
  for (const record of records) {
    const whole = await wholeOf(topic, record);
    if (whole.isCut) throw new Error(`The record at offset ${record.offset} has too many headers: ${instead}.`);
    lines.push(jsonLine(topic, whole));
  }
  save(`${topic}.jsonl`, lines);
}
