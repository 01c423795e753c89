import type { CoordinatorRecord } from "../../shards/coordinator-shard.js";
import { BYTES_MAX_SETTING, REGISTRY_LIMITS } from "../limits.js";
import { rejectCall } from "../errors.js";
import { keyOf, type RegistryRecord, valueOf } from "./records.js";
import { settingBytes, versionBytes } from "./heap-size-estimates.js";
import type { RegistryState } from "./registry-state.js";

/** The heap bytes that new versions and subject settings would add. Deletions count as zero. */
export function addedBytes(state: RegistryState, records: readonly RegistryRecord[]): number {
  let bytes = 0;
  for (const record of records) {
    if (record.type === "SCHEMA" && record.value?.deleted === false) bytes += versionBytes(record.value);
    if ((record.type !== "CONFIG" && record.type !== "MODE") || record.subject === null) continue;
    // An existing subject's mode may have to change before the subject can be deleted.
    if (record.type === "MODE" && state.versions(record.subject).length > 0) continue;
    const before = settingBytes(record.subject, state.setting(record.type, record.subject));
    bytes += Math.max(0, settingBytes(record.subject, record.value) - before);
  }
  return bytes;
}

export function checkCapacity(state: RegistryState, records: readonly RegistryRecord[], bytesMax: number): void {
  const addsVersion = records.some((record) => record.type === "SCHEMA" && record.value?.deleted === false);
  if (!addsVersion || state.bytes < bytesMax) return;
  rejectCall(
    "tooLarge",
    `The registry is full: its schema versions use ${state.bytes} bytes, and ${BYTES_MAX_SETTING} is ${bytesMax}. ` +
      `Delete versions permanently, or run "kontiki brokers alter --config ${BYTES_MAX_SETTING}=${2 * state.bytes}".`,
  );
}

/** Encodes a decision's records, plus the records that keep compaction from partly undoing it. */
export function batchOf(state: RegistryState, records: readonly RegistryRecord[]): CoordinatorRecord[] {
  const id = records.reduce(
    (highest, record) => Math.max(highest, record.type === "SCHEMA" ? (record.value?.id ?? 0) : 0),
    state.highestId,
  );
  // The highest id goes first, since a copy of the topic may end within a batch.
  const all: readonly RegistryRecord[] =
    id > state.storedHighestId ? [{ type: "HIGHEST_ID", id }, ...records] : records;
  return all.flatMap((record): CoordinatorRecord[] => {
    const [key, text] = [keyOf(record), valueOf(record)];
    // Delete other encodings of the key too. Their values would otherwise reappear when the tombstone expires.
    if (text === null)
      return [...state.otherSpellings(key), key].map((each) => ({ key: Buffer.from(each), value: null }));
    const value = Buffer.from(text);
    if (value.length > REGISTRY_LIMITS.bodyBytes)
      rejectCall(
        "tooLarge",
        `The schema's record has ${value.length} bytes. The limit is ${REGISTRY_LIMITS.bodyBytes}.`,
      );
    return [{ key: Buffer.from(key), value }];
  });
}
