/** Prints a schema exactly as Apache Avro for Java does, because a schema id is tied to that text. */

import { SCHEMA_LIMITS, SchemaError, type SchemaForm } from "../schema-format-interface.js";
import { type Json, JsonNumber, type JsonObject, printJson, sortJsonKeys } from "../parse-json.js";
import { logicalTypeOf } from "./logical-types.js";
import { javaDouble } from "./json-number-conversion.js";
import {
  type AvroSchema,
  type AvroType,
  type Field,
  isNamed,
  type Name,
  type NamedType,
  PRIMITIVES,
  type UnionType,
} from "./types.js";

const KINDS: readonly string[] = [...PRIMITIVES, "record", "enum", "array", "map", "union", "fixed"];

type Entry = readonly [key: string, value: Json | undefined];

export function printAvro(schema: AvroSchema, form: SchemaForm): string {
  // A schema that only redefines an imported type is parsed as that type, so normalizing it would have no effect.
  const isImported = isNamed(schema.root) && schema.importedNames.has(schema.root.name.full);
  const text = printJson(new Printer(schema, form === "normalized" && !isImported).type(schema.root, "", 0));
  // Java writes the digits of an escaped control character in upper case.
  return text.replace(/\\(?:u00([01][0-9a-f])|\\)/g, (all, digits?: string) =>
    digits === undefined ? all : `\\u00${digits.toUpperCase()}`,
  );
}

/** Returns the parts that must match in two definitions of a name: all except docs, aliases and an enum's default. */
export function structureOf(type: NamedType): string {
  const outline = (inner: AvroType): Json => {
    if (inner.kind === "union") return inner.branches.map(outline);
    if (isNamed(inner)) return inner.name.full;
    return [inner.kind, inner.properties, "element" in inner ? outline(inner.element) : null];
  };
  const field = ({ name, type: inner, default: json, order, properties }: Field): Json => [
    name,
    outline(inner),
    json === undefined ? [] : [json],
    order,
    properties,
  ];
  const body =
    type.kind === "record"
      ? [...type.fields.values()].map(field)
      : type.kind === "enum"
        ? type.symbols
        : `${type.size}`;
  return printJson(sortJsonKeys([type.kind, body, type.properties]));
}

class Printer {
  /** The types to print by name only. As in Confluent's registry, a type nested in a referenced schema is redefined. */
  readonly #defined: Set<string>;
  readonly #importedNames: ReadonlySet<string>;
  readonly #normalize: boolean;

  constructor(schema: AvroSchema, normalize: boolean) {
    this.#defined = new Set(schema.importedRoots);
    this.#importedNames = schema.importedNames;
    this.#normalize = normalize;
  }

  type(type: AvroType, namespace: string, depth: number): Json {
    if (depth > SCHEMA_LIMITS.depth)
      throw new SchemaError(`The schema's types are nested deeper than ${SCHEMA_LIMITS.depth} levels`);
    if (type.kind === "union") return type.branches.map((branch) => this.type(branch, namespace, depth + 1));
    if (isNamed(type)) return this.#named(type, namespace, depth);
    if (!("element" in type) && type.properties.size === 0) return type.kind;
    const element = "element" in type ? this.type(type.element, namespace, depth + 1) : undefined;
    return object([
      ["type", type.kind],
      [type.kind === "array" ? "items" : "values", element],
      ...this.#properties(type),
    ]);
  }

  #named(type: NamedType, namespace: string, depth: number): Json {
    const { name } = type;
    if (this.#defined.has(name.full)) return this.#reference(name, namespace);
    this.#defined.add(name.full);
    const aliases = this.#normalize ? type.aliases.toSorted((a, b) => (a.full < b.full ? -1 : 1)) : type.aliases;
    return object([
      ["type", type.kind === "record" && type.isError && !this.#normalize ? "error" : type.kind],
      ["name", name.simple],
      ["namespace", name.namespace === namespace ? undefined : name.namespace],
      ["doc", this.#normalize && type.doc === "" ? undefined : type.doc],
      ...this.#body(type, depth),
      ...this.#properties(type),
      ["aliases", aliases.length === 0 ? undefined : aliases.map((alias) => shortName(alias, name.namespace))],
    ]);
  }

  #reference(name: Name, namespace: string): string {
    if (name.namespace !== "" || namespace === "") return shortName(name, namespace);
    // Java prints the bare name even if it would resolve to a type in the enclosing namespace. A dot prevents that.
    const other = `${namespace}.${name.simple}`;
    return this.#defined.has(other) || this.#importedNames.has(other) ? `.${name.simple}` : name.simple;
  }

  #body(type: NamedType, depth: number): readonly Entry[] {
    switch (type.kind) {
      case "fixed":
        return [["size", new JsonNumber(String(type.size))]];
      case "enum":
        return [
          ["symbols", type.symbols],
          ["default", type.default],
        ];
      case "record":
        return [["fields", [...type.fields.values()].map((field) => this.#field(field, type.name, depth))]];
    }
  }

  #field(field: Field, record: Name, depth: number): Json {
    // A type from a reference must stay equal to its definition there, and 1.0 is not equal to 1.
    const normalizeDefault = this.#normalize && !this.#importedNames.has(record.full);
    const aliases = this.#normalize ? field.aliases.toSorted() : field.aliases;
    return object([
      ["name", field.name],
      ["type", this.type(field.type, record.namespace, depth + 1)],
      ["doc", field.doc],
      ["default", normalizeDefault ? normalDefault(field) : field.default],
      ["order", field.order === "ascending" ? undefined : field.order],
      ["aliases", aliases.length === 0 ? undefined : aliases],
      ...(this.#normalize ? sorted(field.properties) : field.properties),
    ]);
  }

  /** The normalized form lists the logical type's properties first. A repeated key keeps its first position. */
  #properties(type: Exclude<AvroType, UnionType>): Iterable<Entry> {
    if (!this.#normalize) return type.properties;
    const logical = logicalTypeOf(type);
    const first = logical === undefined ? [] : ["logicalType"];
    if (logical?.name === "decimal") first.push("precision", ...(logical.scale === 0 ? [] : ["scale"]));
    return [...first.map((key): Entry => [key, type.properties.get(key)]), ...sorted(type.properties)];
  }
}

function shortName(name: Name, namespace: string): string {
  return name.namespace === namespace && !KINDS.includes(name.simple) ? name.simple : name.full;
}

function normalDefault({ type, default: json }: Field): Json | undefined {
  const kind = type.kind === "union" ? type.branches[0]?.kind : type.kind;
  const isFloat = kind === "float" || kind === "double";
  if (isFloat && json instanceof JsonNumber && Number.isFinite(json.value)) return javaDouble(json.value);
  return json === undefined ? undefined : sortJsonKeys(json);
}

function sorted(properties: JsonObject): readonly Entry[] {
  return [...properties].sort(([a], [b]) => (a < b ? -1 : 1)).map(([key, value]) => [key, sortJsonKeys(value)]);
}

function object(entries: readonly Entry[]): JsonObject {
  const json = new Map<string, Json>();
  for (const [key, value] of entries) if (value !== undefined) json.set(key, value);
  return json;
}
