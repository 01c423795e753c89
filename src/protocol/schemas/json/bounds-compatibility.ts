/** Compatibility rules for the keywords that constrain a value's size, range or pattern. */
import { describeJson, JsonNumber, type Json } from "../parse-json.js";
import { compareNumbers, isMultiple } from "./exact-number-comparison.js";
import { differs, type Finding, type Comparator } from "./compatibility-finding.js";
import type { Typed } from "./shape-normalizer.js";

/** Returns the suffix of the incompatibility kind if the reader's bound is stricter than the writer's, or null. */
type Change = (reader: Json, writer: Json) => string | null;

const numeric =
  (change: (reader: JsonNumber, writer: JsonNumber) => string | null): Change =>
  (reader, writer) =>
    reader instanceof JsonNumber && writer instanceof JsonNumber ? change(reader, writer) : null;

const upper = numeric((reader, writer) => (compareNumbers(reader, writer) < 0 ? "DECREASED" : null));
const lower = numeric((reader, writer) => (compareNumbers(reader, writer) > 0 ? "INCREASED" : null));
const same: Change = (reader, writer) => (typeof reader === "object" || reader === writer ? null : "CHANGED");
const divisor = numeric((reader, writer) => {
  if (isMultiple(writer, { of: reader })) return null;
  return isMultiple(reader, { of: writer }) ? "EXPANDED" : "CHANGED";
});

type Bounds = { readonly [keyword: string]: Change };

const RANGE = { maximum: upper, minimum: lower, exclusiveMaximum: upper, exclusiveMinimum: lower, multipleOf: divisor };
const BOUNDS: { readonly [kind in Typed["kind"]]?: Bounds } = {
  string: { maxLength: upper, minLength: lower, pattern: same },
  number: RANGE,
  integer: RANGE,
  object: { maxProperties: upper, minProperties: lower },
  array: { maxItems: upper, minItems: lower, uniqueItems: same },
};

export function compareBounds(comparator: Comparator, reader: Typed, writer: Typed): Finding[] {
  return Object.entries(BOUNDS[reader.kind] ?? {}).flatMap(([keyword, change]) => {
    const [read, written] = [boundOf(reader, keyword), boundOf(writer, keyword)];
    if (read === undefined) return [];
    comparator.spend(lengthOf(read) + lengthOf(written));
    const ending = written === undefined ? "ADDED" : change(read, written);
    if (ending === null) return [];
    const kind = `${keyword.replace(/[A-Z]/, "_$&").toUpperCase()}_${ending}`;
    const other = written === undefined ? "none" : describeJson(written);
    const reason = `the reader's schema has ${keyword} ${describeJson(read)}, and the writer's schema ${other}`;
    return differs(`/${keyword}`, kind, reason);
  });
}

/** In draft 4, `exclusiveMinimum` and `exclusiveMaximum` are booleans that modify `minimum` and `maximum`. */
function boundOf({ keywords }: Typed, keyword: string): Json | undefined {
  const value = keywords.get(keyword);
  if (value === true && keyword.startsWith("exclusive")) return keywords.get(keyword.slice(9).toLowerCase());
  return value === false ? undefined : value;
}

function lengthOf(bound: Json | undefined): number {
  return bound instanceof JsonNumber ? bound.text.length : typeof bound === "string" ? bound.length >> 4 : 0;
}
