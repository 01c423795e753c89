/** Parses an entry of the `schemas` section. All functions throw a `Mistake` on invalid input. */
import { LEVELS } from "../../../protocol/schemas/compatibility-levels.js";
import { wholeNumber } from "../../../platform/format/setting-values-with-units.js";
import { SCHEMA_TYPES } from "../../../protocol/schemas/schema-format-interface.js";
import { bare, entriesOf, fieldsOf, itemsOf, required, textOf } from "../yaml-field-accessors.js";
import { type Entry, Mistake, type Tree } from "../yaml.js";
import type { SchemaEntry, WantedReference } from "./desired-schemas.js";

export const SCHEMA_EXAMPLE = "{file: order.avsc, compatibility: FULL}";
const FIELDS = ["file", "schema", "type", "compatibility", "references"] as const;
const SYNONYMS = { level: "compatibility", compatibilitylevel: "compatibility", schematype: "type" } as const;
const VERSION_MAX = 2 ** 31 - 1;

/** A scalar value is shorthand for `{file: …}`. */
export function readSchemaEntry(entry: Entry): SchemaEntry {
  const { line, key: subject, value } = entry;
  if (subject === "" || /\p{Cc}/u.test(subject)) throw new Mistake(line, "the name is empty or has control characters");
  const entries = value.kind === "text" ? [{ ...entry, key: "file" }] : entriesOf(value, SCHEMA_EXAMPLE);
  const { file, schema, type, compatibility, references } = fieldsOf(entries, FIELDS, SYNONYMS);
  if (file && schema) throw new Mistake(line, "specify either file or schema");
  if (!file && !schema && (type || references || !compatibility))
    throw new Mistake(line, `file is missing; expected an entry such as ${SCHEMA_EXAMPLE}`);
  if (schema && !type) throw new Mistake(line, `an inline schema requires a type: ${SCHEMA_TYPES.join(", ")}`);
  return {
    line,
    subject,
    level: compatibility ? wordOf(compatibility, [...LEVELS, "default"]) : null,
    source: file ? { file: textOf(file) } : schema ? { text: schemaText(schema) } : null,
    type: type ? wordOf(type, SCHEMA_TYPES) : null,
    references: references ? itemsOf(references.value).map(readReference) : [],
  };
}

/** Values are limited to 32 KiB, so a longer schema is written as a list of chunks. */
function schemaText(entry: Entry): string {
  const pieces = itemsOf(entry.value);
  if (pieces.length > 0 && pieces.every((piece) => piece.kind === "text"))
    return pieces.map((value) => textOf({ ...entry, value })).join("");
  throw new Mistake(entry.line, "schema must be a string: put it in single quotes, or use a block scalar (schema: |)");
}

function wordOf<const Word extends string>(entry: Entry, words: readonly Word[]): Word {
  const found = words.find((word) => bare(word) === bare(textOf(entry)));
  if (found !== undefined) return found;
  throw new Mistake(entry.line, `${entry.key}: ${textOf(entry)} must be one of ${words.join(", ")}`);
}

function readReference(tree: Tree): WantedReference {
  const entries = entriesOf(tree, "{name: money.proto, subject: money, version: 2}");
  const { name, subject, version } = fieldsOf(entries, ["name", "subject", "version"]);
  return {
    name: textOf(required(name, "name of a reference", tree.line)),
    subject: textOf(required(subject, "subject of a reference", tree.line)),
    version: version === undefined ? null : versionOf(version),
  };
}

function versionOf(entry: Entry): number {
  const version = Number(wholeNumber(textOf(entry)));
  if (version >= 1 && version <= VERSION_MAX) return version;
  throw new Mistake(
    entry.line,
    `version: ${textOf(entry)} must be a positive integer; omit it to use the latest version`,
  );
}
