/** Extracts the imports from a schema's text without fully parsing the schema. */
import { SchemaError, type SchemaType } from "../../../protocol/schemas/schema-format-interface.js";
import { isJsonArray, isJsonObject, type Json, parseJson, printJson } from "../../../protocol/schemas/parse-json.js";

const AVRO_PRIMITIVES = /^(null|boolean|int|long|float|double|bytes|string)$/;
const AVRO_NAMED = /^(record|error|enum|fixed)$/;
/** Imports that are built into every registry. */
const PROTOBUF_BUILT_IN = /^(google\/(protobuf|type)|confluent)\//;
/** Also matches comments and strings, so that `import` inside them is skipped. */
const PROTOBUF_PART =
  /\/\/.*|\/\*[^]*?(?:\*\/|$)|\bimport\s*(?:(?:public|weak|option)\s*)?(?:"([^"\n]*)"|'([^'\n]*)')|"(?:\\.|[^"\\\n])*"?|'(?:\\.|[^'\\\n])*'?/g;
/** JSON Schema keywords whose values are data, not subschemas. */
const JSON_DATA = /^(const|default|enum|examples)$/;
/** JSON Schema keywords whose values are maps with user-defined keys. */
const JSON_MAPS = /^(properties|patternProperties|definitions|\$defs|dependencies|dependentSchemas)$/;

/** Returns the distinct imported names in order of appearance. Empty if an Avro or JSON schema is not valid JSON. */
export function importsOf(type: SchemaType, text: string): readonly string[] {
  if (type === "AVRO") {
    const { used, defined } = avroNames(text);
    return [...new Set(used)].filter((name) => !defined.includes(name));
  }
  if (type === "JSON") return [...new Set(jsonRefs(jsonOf(text)))].filter((name) => name !== "");
  const paths = Array.from(text.matchAll(PROTOBUF_PART), ([, double, single]) => double ?? single ?? []).flat();
  return [...new Set(paths)].filter((path) => !PROTOBUF_BUILT_IN.test(path));
}

/** Returns the full names that an Avro schema defines and uses. The first defined name is the outermost type. */
export function avroNames(text: string): { readonly defined: readonly string[]; readonly used: readonly string[] } {
  const [defined, used]: [string[], string[]] = [[], []];
  const full = (name: string, space: string) => (name.includes(".") || space === "" ? name : `${space}.${name}`);
  const visit = (json: Json | undefined, space: string): void => {
    if (typeof json === "string" && !AVRO_PRIMITIVES.test(json)) used.push(full(json, space));
    if (isJsonArray(json)) for (const branch of json) visit(branch, space);
    if (!isJsonObject(json)) return;
    const [type, name, namespace, fields] = ["type", "name", "namespace", "fields"].map((key) => json.get(key));
    if (type === "array" || type === "map") return visit(json.get(type === "map" ? "values" : "items"), space);
    if (typeof type !== "string" || !AVRO_NAMED.test(type)) return visit(type, space);
    if (typeof name !== "string") return;
    const own = full(name, typeof namespace === "string" ? namespace : space);
    defined.push(own);
    for (const field of isJsonArray(fields) ? fields : [])
      if (isJsonObject(field)) visit(field.get("type"), own.slice(0, Math.max(0, own.lastIndexOf("."))));
  };
  visit(jsonOf(text), "");
  return { defined, used };
}

/** If the schema is a JSON array of Avro types, returns the full name of each element. */
export function listedAvroNames(text: string): readonly string[] {
  const json = jsonOf(text);
  return isJsonArray(json) ? json.flatMap((type) => avroNames(printJson(type)).defined.slice(0, 1)) : [];
}

/** Returns a JSON Schema's `$id` without the fragment. @param depth "all" includes the ids of subschemas */
export function jsonIds(text: string, depth: "root" | "all"): readonly string[] {
  const visit = (json: Json): readonly string[] => {
    const id = isJsonObject(json) ? (json.get("$id") ?? json.get("id")) : null;
    const inner = depth === "all" && (isJsonArray(json) || isJsonObject(json)) ? [...json.values()].flatMap(visit) : [];
    return typeof id === "string" ? [id.replace(/#.*/s, ""), ...inner] : inner;
  };
  return visit(jsonOf(text));
}

/**
 * Infers the schema type from the extension. JSON files are inspected, because Avro schemas are often saved as .json.
 */
export function typeOfFile(path: string, text: string): SchemaType | null {
  if (/\.avsc$/i.test(path)) return "AVRO";
  if (/\.proto$/i.test(path)) return "PROTOBUF";
  if (!/\.(json|jsonschema)$/i.test(path)) return null;
  return avroNames(text).defined.length > 0 ? "AVRO" : "JSON";
}

function jsonRefs(json: Json): readonly string[] {
  if (isJsonArray(json)) return json.flatMap(jsonRefs);
  if (!isJsonObject(json)) return [];
  return [...json].flatMap(([key, value]) => {
    if (key === "$ref" && typeof value === "string") return value.replace(/#.*/s, "");
    if (JSON_MAPS.test(key) && isJsonObject(value)) return jsonRefs([...value.values()]);
    return JSON_DATA.test(key) ? [] : jsonRefs(value);
  });
}

function jsonOf(text: string): Json {
  try {
    return parseJson(text, { comments: true });
  } catch (error) {
    if (error instanceof SchemaError) return null;
    throw error;
  }
}
