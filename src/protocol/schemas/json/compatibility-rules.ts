/**
 * Checks whether a reader's schema accepts every value that a writer's schema allows, using the kinds and paths of
 * Confluent's registry. Only breaking changes are reported. A kind describes the change from writer to reader.
 */
import { describeJson } from "../parse-json.js";
import { compareBounds } from "./bounds-compatibility.js";
import { compareCombined } from "./combinator-compatibility.js";
import { compareArrays, compareObjects } from "./object-array-compatibility.js";
import { differs, typeChanged, type Finding, type Comparator } from "./compatibility-finding.js";
import { isCombined, isEnumerated, isTyped, type Enumerated, type Shape, type Typed } from "./shape-normalizer.js";

export function findingsOf(comparator: Comparator, reader: Shape, writer: Shape): readonly Finding[] {
  if (reader.kind === "true" || writer.kind === "false") return [];
  if (isCombined(reader) || isCombined(writer)) return compareCombined(comparator, reader, writer);
  if (isTyped(reader) && isTyped(writer)) return compareTyped(comparator, reader, writer);
  if (isEnumerated(reader) && isEnumerated(writer)) return compareValues(comparator, reader, writer);
  if (reader.kind === "not" && writer.kind === "not") {
    if (comparator.reads(writer.negated(), reader.negated())) return [];
    return [differs("/not", "NOT_TYPE_EXTENDED", "the reader's schema excludes more than the writer's schema")];
  }
  if (reader.kind === "$ref" && writer.kind === "$ref" && reader.ref === writer.ref) return [];
  return reader.kind === "if" && writer.kind === "if" ? [] : [typeChanged(reader, writer)];
}

function compareTyped(comparator: Comparator, reader: Typed, writer: Typed): readonly Finding[] {
  const isNumeric = [reader, writer].every(({ kind }) => kind === "number" || kind === "integer");
  if (reader.kind !== writer.kind && !isNumeric) return [typeChanged(reader, writer)];
  const bounds = compareBounds(comparator, reader, writer);
  if (reader.kind === "object") return [...compareObjects(comparator, reader, writer), ...bounds];
  if (reader.kind === "array") return [...compareArrays(comparator, reader, writer), ...bounds];
  if (reader.kind !== "integer" || writer.kind !== "number") return bounds;
  const reason = "the reader's schema accepts only integers, but the writer's schema allows any number";
  return [...bounds, differs("", "TYPE_NARROWED", reason)];
}

function compareValues(comparator: Comparator, reader: Enumerated, writer: Enumerated): Finding[] {
  for (const [digest, value] of writer.values) {
    comparator.spend(1);
    if (reader.values.has(digest)) continue;
    comparator.spend(reader.values.size);
    const isSubset = [...reader.values.keys()].every((other) => writer.values.has(other));
    if (typeof value === "string") comparator.spend(value.length >> 6);
    const reason = `the reader's schema lacks the value ${describeJson(value)} of the writer's schema`;
    return [differs(`/${reader.kind}`, isSubset ? "ENUM_ARRAY_NARROWED" : "ENUM_ARRAY_CHANGED", reason)];
  }
  return [];
}
