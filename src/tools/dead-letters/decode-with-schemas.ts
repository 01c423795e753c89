/**
 * Decodes dead letters with their schemas. A dead letter does not keep the original record's headers, so only a schema
 * id embedded in the key or value is used.
 */
import type { RegistryClient } from "../../client/schemas/registry-client.js";
import type { Clock } from "../../platform/world/clock.js";
import { SCHEMA_LIMITS } from "../../protocol/schemas/schema-format-interface.js";
import { parseJson, printJson } from "../../protocol/schemas/parse-json.js";
import type { textOrBase64 } from "../records/consume.js";
import { decodedJson, schemasOf, withField } from "../schemas/format-decoded-records.js";
import { type Decoded, RecordDecoder } from "../schemas/record-decoder.js";

type Shown = ReturnType<typeof textOrBase64>;

/** Avro unions can make a record's JSON more deeply nested than the record itself. */
const LIST_DEPTH = 4 * SCHEMA_LIMITS.depth;

interface ShownLetter {
  readonly key: Shown;
  readonly value: Shown;
  readonly source?: { readonly topic: string };
}

export interface DecodedLetters {
  /** For each dead letter, its value as JSON, or the reason why decoding failed. */
  readonly values: readonly (string | null)[];
  /** The whole list as JSON. Each dead letter has `schemas` and `decoded` fields, as in `consume --json`. */
  readonly json: string;
}

/** @returns null if no dead letter references a schema */
export async function decodeLetters(
  registry: RegistryClient,
  clock: Pick<Clock, "nowMs">,
  { letters, ...rest }: { readonly letters: readonly ShownLetter[] },
): Promise<DecodedLetters | null> {
  const records = letters.map(({ source, key, value }) => ({
    topic: source?.topic,
    key: bytesOf(key),
    value: bytesOf(value),
    headers: [],
  }));
  const all = await new RecordDecoder(registry, clock).decodeAll(records);
  if (all.every((read) => schemasOf(read) === null)) return null;
  const texts = all.map((read, i) => {
    const text = JSON.stringify({ ...letters[i], schemas: schemasOf(read) ?? undefined });
    return withField(text, "decoded", decodedJson(read));
  });
  const list = withField(JSON.stringify(rest), "letters", `[${texts.join(",")}]`);
  const json = printJson(parseJson(list, { maxDepth: LIST_DEPTH }), "  ");
  return { values: all.map(({ value }) => valueText(value)), json };
}

function bytesOf(shown: Shown): Uint8Array | null {
  if (shown === null) return null;
  return typeof shown === "string" ? Buffer.from(shown) : Buffer.from(shown.base64, "base64");
}

function valueText(read: Decoded): string | null {
  if (read.kind !== "decoded") return read.kind === "plain" ? null : `not decoded: ${read.reason}`;
  return (read.incomplete ?? read.warnings) === undefined ? read.json : `(see the warning in --json) ${read.json}`;
}
