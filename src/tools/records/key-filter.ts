/** `kontiki consume --key`. */
import type { MapEntries } from "../../protocol/schemas/schema-format-interface.js";
import type { RecordDecoder } from "../schemas/record-decoder.js";
import type { Consumed, Select } from "./fetch-records.js";
import { isSameJson, jsonIn } from "./same-json.js";

/** Matches the key's bytes, or the JSON of a key with a schema, where a string needs no quotes. */
export function keyFilter(
  text: string,
  decoder: RecordDecoder | null,
  note: (text: string) => void,
  mapEntries?: MapEntries,
): Select {
  const [bytes, json] = [Buffer.from(text), jsonIn(text)];
  let isNoted = false;
  return async (records) => {
    const selected: Consumed[] = [];
    for (const record of records) {
      if (record.key === null) continue;
      const read = await decoder?.decode("key", record.key, record.headers, { topic: record.topic, mapEntries });
      const key = read?.kind === "decoded" ? jsonIn(read.json) : undefined;
      if (bytes.equals(record.key) || key === text || isSameJson(key, json)) selected.push(record);
      else if (read?.kind === "unread" && !isNoted) {
        isNoted = true;
        note(`--key skips records whose keys cannot be decoded: ${read.reason}`);
      }
    }
    return selected;
  };
}
