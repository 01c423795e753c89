/**
 * Computes the GUID that Confluent's registry gives a schema with metadata or rules. Confluent does not store it, but
 * record headers carry it. Kontiki's own GUID for such a schema differs and is in headers too, so both are indexed.
 */
import { fieldsOf, itemsOf, rulesOf } from "../../../protocol/schemas/unsupported-confluent-features.js";
import { asGuid, type Content, hashText, type JsonObject } from "./schema-content-and-hash.js";

const PRESENT = "\u0001";

/** @returns null without metadata and rules, where both registries compute the same GUID */
export function confluentGuid(content: Content): string | null {
  const { metadata, ruleSet } = content;
  if (metadata === undefined && ruleSet === undefined) return null;
  const parts = [
    ...(metadata === undefined ? [] : [PRESENT, ...metadataParts(metadata)]),
    ...(ruleSet === undefined ? [] : [PRESENT, ...rulesOf(ruleSet).flatMap(ruleParts)]),
  ];
  return asGuid(hashText(content).update(strings(parts).join("")).digest());
}

function metadataParts({ tags, properties, sensitive }: JsonObject): readonly unknown[] {
  const tagged = sortedEntries(tags).flatMap(([path, names]) => [path, ...sortedSet(names)]);
  return [...tagged, ...sortedEntries(properties).flat(), ...sortedSet(sensitive)];
}

function ruleParts(rule: JsonObject): readonly unknown[] {
  const { name, doc, kind, mode, type, tags, params, expr, onSuccess, onFailure, disabled } = rule;
  const head = [name, doc, kind ?? "TRANSFORM", mode ?? "WRITEREAD", type];
  const tail = [expr, onSuccess, onFailure, disabled === true ? PRESENT : ""];
  return [...head, ...sortedSet(tags), ...sortedEntries(params).flat(), ...tail];
}

const strings = (values: readonly unknown[]) => values.filter((value) => typeof value === "string");
const sortedSet = (list: unknown) => [...new Set(strings(itemsOf(list)))].sort();
const sortedEntries = (map: unknown) => Object.entries(fieldsOf(map)).sort(([a], [b]) => (a < b ? -1 : 1));
