import type { CoordinatorRecord } from "../../shards/shard.js";
import { REGISTRY_LIMITS } from "../limits.js";
import { refuse } from "../refusal.js";
import { keyOf, type RegistryRecord, valueOf } from "./records.js";
import type { RegistryState } from "./state.js";

/** The bytes of a decision's records, and of those without which compaction would undo a part of it. */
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
    // A value under other bytes of the key would be back once our tombstone has expired.
    if (text === null)
      return [...state.otherSpellings(key), key].map((each) => ({ key: Buffer.from(each), value: null }));
    const value = Buffer.from(text);
    if (value.length > REGISTRY_LIMITS.bodyBytes)
      refuse("tooLarge", `The schema's record has ${value.length} bytes. The limit is ${REGISTRY_LIMITS.bodyBytes}.`);
    return [{ key: Buffer.from(key), value }];
  });
}
