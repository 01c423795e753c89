/**
 * Compatibility rules for objects and arrays. Undeclared members are allowed (an open content model), forbidden
 * (closed), or constrained by a schema (partially open). A writer with an open model may have stored any value under
 * any name, so a reader cannot add a type for that name.
 */
import { describeJson, isJsonArray, isJsonObject, type Json, type JsonObject } from "../parse-json.js";
import { descend, differs, type Finding, type Comparator } from "./compatibility-finding.js";
import { ANYTHING, type Shape, type Typed } from "./shape-normalizer.js";

const NO_MEMBERS: ReadonlyMap<string, Json> = new Map();
/** If any of these keywords is present, `unevaluatedProperties` and `unevaluatedItems` depend on other schemas. */
const IN_PLACE = ["$ref", "$dynamicRef", "$recursiveRef", "allOf", "anyOf", "oneOf", "if", "dependentSchemas"] as const;

/** A property or item that only one of the two schemas declares. */
interface Member {
  readonly at: string;
  readonly noun: "PROPERTY" | "ITEM";
  readonly name: string;
  readonly shape: Shape;
}

export function compareObjects(comparator: Comparator, reader: Typed, writer: Typed): Finding[] {
  const [read, written] = [membersOf(comparator, reader, "properties"), membersOf(comparator, writer, "properties")];
  const wasRequired = namesOf(comparator, writer.keywords.get("required"));
  const required = namesOf(comparator, reader.keywords.get("required"));
  const isMissed = (name: string, schema: Json) => required.has(name) && !reader.shapes.hasDefault(schema);
  const property = (name: string, shape: Shape): Member => ({
    at: `/properties/${name}`,
    noun: "PROPERTY",
    name: `the property ${describeJson(name)}`,
    shape,
  });
  const findings: Finding[][] = [];
  for (const [name, schema] of written) {
    const counterpart = read.get(name);
    const shape = writer.shapes.of(schema);
    if (counterpart === undefined) {
      findings.push(removed(comparator, property(name, shape), unlisted(comparator, reader, name)));
      continue;
    }
    if (isMissed(name, counterpart) && !wasRequired.has(name)) {
      const reason = `the reader's schema requires ${describeJson(name)} without a default, and the writer's schema does not`;
      findings.push([differs(`/required/${name}`, "REQUIRED_ATTRIBUTE_ADDED", reason)]);
    }
    findings.push(descend(comparator, `/properties/${name}`, reader.shapes.of(counterpart), shape));
  }
  const hasPatterns = membersOf(comparator, writer, "patternProperties").size > 0;
  for (const [name, schema] of read) {
    if (written.has(name)) continue;
    const member = property(name, reader.shapes.of(schema));
    // Confluent's registry assumes that a writer with `patternProperties` uses no other undeclared names.
    const allowed = unlisted(comparator, writer, name).filter((shape) => shape !== ANYTHING || !hasPatterns);
    findings.push(added(comparator, member, allowed));
    if (allowed.includes(ANYTHING) || !isMissed(name, schema)) continue;
    const reason = `the reader's schema requires ${member.name} without a default, and the writer's schema lacks it`;
    findings.push([differs(member.at, "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", reason)]);
  }
  return [
    ...findings.flat(),
    ...compareDependencies(comparator, reader, writer),
    ...compareRest(comparator, "Properties", restOfObject(reader), restOfObject(writer)),
  ];
}

export function compareArrays(comparator: Comparator, reader: Typed, writer: Typed): Finding[] {
  const [read, written] = [itemsOf(comparator, reader), itemsOf(comparator, writer)];
  const findings = (read.listed.length > written.listed.length ? read : written).listed.flatMap((shape, index) => {
    const member: Member = { at: `/items/${index}`, noun: "ITEM", name: `item ${index}`, shape };
    const [ofReader, ofWriter] = [read.listed[index], written.listed[index]];
    if (ofReader === undefined) return removed(comparator, member, [read.rest]);
    if (ofWriter === undefined) return added(comparator, member, [written.rest]);
    return descend(comparator, member.at, ofReader, ofWriter);
  });
  if (read.listed.length > 0) return [...findings, ...compareRest(comparator, "Items", read.rest, written.rest)];
  if (written.rest !== ANYTHING || comparator.reads(read.rest, ANYTHING))
    return [...findings, ...descend(comparator, "/items", read.rest, written.rest)];
  const reason = "the reader's schema limits the items, and the writer's schema allows any";
  return [...findings, differs("/items", "SCHEMA_ADDED", reason)];
}

/** @param taken the schemas that the reader applies to an undeclared member */
function removed(comparator: Comparator, { at, noun, name, shape }: Member, taken: readonly Shape[]): Finding[] {
  const reader = taken.find((other) => !comparator.reads(other, shape));
  if (reader === undefined) return [];
  const lacks = `the reader's schema lacks ${name} of the writer's schema`;
  if (reader.kind === "false")
    return [differs(at, `${noun}_REMOVED_FROM_CLOSED_CONTENT_MODEL`, `${lacks}, and allows no others`)];
  const kind = `${noun}_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL`;
  return [
    differs(at, kind, `${lacks}, and does not accept it as an additional property or item`, { reader, writer: shape }),
  ];
}

/** @param allowed the schemas that the writer applies to an undeclared member */
function added(comparator: Comparator, { at, noun, name, shape }: Member, allowed: readonly Shape[]): Finding[] {
  const writer = allowed.find((other) => !comparator.reads(shape, other));
  if (writer === undefined) return [];
  const adds = `the reader's schema adds ${name}, where the writer's schema allows`;
  if (writer.kind === "true") {
    const open =
      noun === "PROPERTY"
        ? 'that schema does not set "additionalProperties": false'
        : "that schema allows additional items";
    return [differs(at, `${noun}_ADDED_TO_OPEN_CONTENT_MODEL`, `${adds} any value: ${open}`)];
  }
  const kind = `${noun}_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL`;
  return [differs(at, kind, `${adds} other values`, { reader: shape, writer })];
}

function compareRest(comparator: Comparator, what: "Properties" | "Items", reader: Shape, writer: Shape): Finding[] {
  const at = `/additional${what}`;
  if (comparator.reads(reader, writer)) return [];
  if (reader.kind !== "false" && writer.kind !== "true") return [{ at, within: { reader, writer } }];
  const [ending, verb] = reader.kind === "false" ? ["REMOVED", "forbids"] : ["NARROWED", "limits"];
  const reason = `the reader's schema ${verb} other ${what.toLowerCase()}, which the writer's schema allows`;
  return [differs(at, `ADDITIONAL_${what.toUpperCase()}_${ending}`, reason)];
}

function compareDependencies(comparator: Comparator, reader: Typed, writer: Typed): Finding[] {
  const written = dependenciesOf(comparator, writer);
  const { lists, schemas } = dependenciesOf(comparator, reader);
  const beside = (name: string) => `when ${describeJson(name)} is present, and the writer's schema does not`;
  const ofLists = [...lists].flatMap(([name, list]) => {
    const [needed, given] = [namesOf(comparator, list), namesOf(comparator, written.lists.get(name))];
    const missing = [...needed].find((other) => !given.has(other));
    if (missing === undefined) return [];
    const change = [...given].every((other) => needed.has(other)) ? "EXTENDED" : "CHANGED";
    const kind = `DEPENDENCY_ARRAY_${written.lists.has(name) ? change : "ADDED"}`;
    return differs(
      `/dependencies/${name}`,
      kind,
      `the reader's schema requires ${describeJson(missing)} ${beside(name)}`,
    );
  });
  const ofSchemas = [...schemas].flatMap(([name, schema]) => {
    const [at, counterpart] = [`/dependencies/${name}`, written.schemas.get(name)];
    if (counterpart !== undefined)
      return descend(comparator, at, reader.shapes.of(schema), writer.shapes.of(counterpart));
    return differs(at, "DEPENDENCY_SCHEMA_ADDED", `the reader's schema applies a dependent schema ${beside(name)}`);
  });
  return [...ofLists, ...ofSchemas];
}

function dependenciesOf(
  comparator: Comparator,
  shape: Typed,
): { readonly lists: JsonObject; readonly schemas: JsonObject } {
  const keywords = shape.draft >= 2019 ? ["dependencies", "dependentRequired", "dependentSchemas"] : ["dependencies"];
  const all = keywords.flatMap((keyword) => [...membersOf(comparator, shape, keyword)]);
  return {
    lists: new Map(all.filter(([, value]) => isJsonArray(value))),
    schemas: new Map(all.filter(([, value]) => !isJsonArray(value))),
  };
}

/** The schemas that may apply to a property that is not listed: several if a pattern cannot be evaluated. */
function unlisted(comparator: Comparator, shape: Typed, name: string): Shape[] {
  const possible: Shape[] = [];
  for (const [pattern, schema] of membersOf(comparator, shape, "patternProperties")) {
    const matches = comparator.matches(pattern, name);
    if (matches !== false) possible.push(shape.shapes.of(schema));
    if (matches === true) return possible;
  }
  return [...possible, restOfObject(shape)];
}

function restOfObject(shape: Typed): Shape {
  return shape.shapes.of(shape.keywords.get("additionalProperties") ?? unevaluated(shape, "unevaluatedProperties"));
}

function itemsOf(comparator: Comparator, shape: Typed): { readonly listed: readonly Shape[]; readonly rest: Shape } {
  const { keywords, draft, shapes } = shape;
  const items = keywords.get("items");
  const tuple = isJsonArray(items) ? items : draft >= 2020 ? keywords.get("prefixItems") : undefined;
  const listed = isJsonArray(tuple) ? tuple.map((item) => shapes.of(item)) : [];
  comparator.spend(listed.length);
  const rest = isJsonArray(items) ? keywords.get("additionalItems") : items;
  return { listed, rest: shapes.of(rest ?? unevaluated(shape, "unevaluatedItems")) };
}

function unevaluated({ keywords, draft }: Typed, keyword: string): Json {
  return draft < 2019 || IN_PLACE.some((other) => keywords.has(other)) ? true : (keywords.get(keyword) ?? true);
}

function membersOf(comparator: Comparator, { keywords }: Typed, keyword: string): JsonObject {
  const members = keywords.get(keyword);
  if (!isJsonObject(members)) return NO_MEMBERS;
  comparator.spend(members.size);
  return members;
}

function namesOf(comparator: Comparator, list: Json | undefined): ReadonlySet<string> {
  const names = isJsonArray(list) ? list : [];
  comparator.spend(names.length);
  return new Set(names.filter((name) => typeof name === "string"));
}
