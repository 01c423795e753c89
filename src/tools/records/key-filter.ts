/** `kontiki consume --key`. */
import type { MapEntries } from "../../protocol/schemas/schema-format-interface.js";
import type { RecordDecoder } from "../schemas/record-decoder.js";
import { hasIntegerSize, integerForms, isPrintable } from "./binary-integers.js";
import type { Consumed, Select } from "./fetch-records.js";
import { isSameJson, jsonIn } from "./same-json.js";

/**
 * Matches the key's bytes, a binary integer, or the JSON of a key with a schema, where a string needs no quotes.
 * @param onSkipped called for each record whose key could not be read
 */
export function keyFilter(
  texts: string | readonly string[],
  decoder: RecordDecoder | null,
  note: (text: string) => void,
  mapEntries?: MapEntries,
  onSkipped?: () => void,
): Select {
  const wanted = [texts].flat().map((text) => ({ text, bytes: Buffer.from(text), json: jsonIn(text) }));
  const integers = wanted.flatMap(({ text }) => integerForms(text));
  const noted = new Set<string>();
  const noteOnce = (kind: "text" | "unread", text: string) => {
    if (!noted.has(kind)) note(text);
    noted.add(kind);
  };
  return async (records) => {
    const selected: Consumed[] = [];
    for (const record of records) {
      const { key: raw } = record;
      if (raw === null) continue;
      const read = await decoder?.decode("key", raw, record.headers, { topic: record.topic, mapEntries });
      const key = read?.kind === "decoded" ? jsonIn(read.json) : undefined;
      if (wanted.some(({ text, bytes, json }) => bytes.equals(raw) || key === text || isSameJson(key, json)))
        selected.push(record);
      else if (integers.some((form) => form.equals(raw))) {
        selected.push(record);
        if (isPrintable(raw))
          noteOnce("text", `--key matches ${JSON.stringify(Buffer.from(raw).toString())} as a binary integer`);
      } else if (
        read?.kind === "unread" &&
        !(hasIntegerSize(raw) && ["unknown", "invalid-record"].includes(read.cause))
      ) {
        noteOnce("unread", `--key skips records whose keys cannot be decoded: ${read.reason}`);
        onSkipped?.();
      }
    }
    return selected;
  };
}
