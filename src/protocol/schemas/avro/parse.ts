/**
 * Parses an Avro schema. Accepts the same input as Apache Avro for Java 1.12, and also `{"type": NAME}`, which earlier
 * versions allowed.
 */

import { SchemaError, type SchemaSource } from "../schema-format-interface.js";
import { describeJson, isJsonArray, isJsonObject, type Json, type JsonObject, parseJson } from "../parse-json.js";
import { DefaultChecker } from "./default-checker.js";
import { integerOf, javaDouble, withJavaNumbers } from "./json-number-conversion.js";
import { printAvro, structureOf } from "./print.js";
import {
  type AvroSchema,
  type AvroType,
  describeType,
  type EnumType,
  type Field,
  type FixedType,
  isNamed,
  type Name,
  type Named,
  type NamedType,
  nameIn,
  primitiveKind,
  type RecordType,
  typeName,
  type UnionType,
} from "./types.js";

/** The maximum length of a full name. Every type repeats its namespace, so long names multiply the schema's size. */
const NAME_MAX_CHARACTERS = 1_000;
const NAME = /^[\p{L}_][\p{L}\p{Nd}_]*$/u;
const NUMBER_IN_STRING = /^[+-]?(?:NaN|Infinity|(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?[fFdD]?)$/;
const ORDERS = ["ascending", "descending", "ignore"] as const;
const TYPE_KEYS = [
  "type",
  "name",
  "namespace",
  "doc",
  "aliases",
  "fields",
  "symbols",
  "items",
  "values",
  "size",
] as const;
const FIELD_KEYS = ["name", "type", "doc", "default", "order", "aliases"] as const;
const NO_PROPERTIES: ReadonlyMap<string, Json> = new Map();

interface Scope {
  readonly namespace: string;
  /** For messages: "field shop.Order.id". */
  readonly location: string;
}

/** Called for each invalid name or default. Null skips these checks. */
type OnFlaw = ((scope: Scope, reason: string, identity: string) => void) | null;

export function parseAvro(source: SchemaSource, how: "strict" | "lenient", earlier?: SchemaSource): AvroSchema {
  if (how === "lenient") return parseWith(source, null);
  const tolerated = new Set<string>();
  try {
    if (earlier !== undefined) parseWith(earlier, (_scope, _reason, identity) => tolerated.add(identity));
  } catch (error) {
    // The compatibility check reports an earlier version that cannot be parsed.
    if (!(error instanceof SchemaError)) throw error;
  }
  return parseWith(source, (scope, reason, identity) => {
    if (!tolerated.has(identity)) throw invalid(scope, reason);
  });
}

function parseWith(source: SchemaSource, onFlaw: OnFlaw): AvroSchema {
  const names = new Map<string, NamedType>();
  const importedRoots = new Set<string>();
  for (const { name, text } of source.imports) {
    try {
      const root = new Parser(names, null).parse(text);
      if (isNamed(root)) importedRoots.add(root.name.full);
    } catch (error) {
      throw error instanceof SchemaError ? new SchemaError(`In the reference ${name}: ${error.message}`) : error;
    }
  }
  const importedNames = new Set(names.keys());
  const parser = new Parser(names, onFlaw);
  const schema = { root: parser.parse(source.text), importedRoots, importedNames };
  // Printing moves a definition to its first use, so the stored form can exceed the depth limit even if the input does
  // not.
  if (parser.usedNameEarly || importedNames.size > importedRoots.size) parseJson(printAvro(schema, "stored"));
  return schema;
}

/** Parses one schema text, and adds its named types to the table shared with previously parsed references. */
class Parser {
  usedNameEarly = false;
  readonly #names: Map<string, NamedType>;
  readonly #onFlaw: OnFlaw;
  /** Placeholders for types that were referenced before their definition. */
  readonly #undefined = new Map<string, { readonly standIn: RecordType; readonly scope: Scope }>();
  readonly #redefinitions: { readonly first: NamedType; readonly second: NamedType }[] = [];
  readonly #defaults: { readonly type: AvroType; readonly json: Json; readonly scope: Scope }[] = [];

  constructor(names: Map<string, NamedType>, onFlaw: OnFlaw) {
    this.#names = names;
    this.#onFlaw = onFlaw;
  }

  parse(text: string): AvroType {
    const root = this.#type(parseJson(text, { comments: true }), { namespace: "", location: "the schema" });
    for (const [name, { scope }] of this.#undefined) throw invalid(scope, `the type ${name} is not defined`);
    for (const { first, second } of this.#redefinitions) {
      if (structureOf(first) !== structureOf(second))
        throw invalid(scopeOf(first), "it is defined twice, in different ways");
    }
    const checker = new DefaultChecker();
    for (const { type, json, scope } of this.#defaults) {
      if (checker.fits(type, json)) continue;
      const expected = type.kind === "union" ? type.branches.map(typeName).join(" or ") : describeType(type);
      this.#onFlaw?.(scope, `the default is ${describeJson(json)}, which is not a valid ${expected}`, scope.location);
    }
    return (isNamed(root) ? this.#names.get(root.name.full) : undefined) ?? root;
  }

  #type(json: Json, scope: Scope): AvroType {
    if (typeof json === "string") return this.#reference(json, scope);
    if (isJsonArray(json)) return this.#union(json, scope);
    if (!isJsonObject(json)) throw invalid(scope, `${describeJson(json)} is not a type`);
    const type = requiredText(json, "type", scope);
    switch (type) {
      case "record":
      case "error":
        return this.#record(json, scope);
      case "enum":
        return this.#enum(json, scope);
      case "fixed":
        return this.#fixed(json, scope);
      case "array":
      case "map": {
        const element = this.#type(required(json, type === "array" ? "items" : "values", scope), scope);
        return { kind: type, element, properties: propertiesOf(json, TYPE_KEYS) };
      }
    }
    const kind = primitiveKind(type);
    return kind === undefined ? this.#reference(type, scope) : { kind, properties: propertiesOf(json, TYPE_KEYS) };
  }

  #reference(text: string, scope: Scope): AvroType {
    const kind = primitiveKind(text);
    if (kind !== undefined) return { kind, properties: NO_PROPERTIES };
    const name = nameIn(scope.namespace, text);
    const known = this.#names.get(name.full) ?? this.#names.get(text) ?? this.#undefined.get(name.full)?.standIn;
    if (known !== undefined) return known;
    const named = { name, doc: undefined, aliases: [], properties: NO_PROPERTIES };
    const standIn: RecordType = { ...named, kind: "record", isError: false, fields: new Map() };
    this.#undefined.set(name.full, { standIn, scope });
    this.usedNameEarly = true;
    return standIn;
  }

  #define<Type extends NamedType>(definition: Type): Type {
    const { full } = definition.name;
    const first = this.#names.get(full);
    if (first !== undefined) {
      this.#redefinitions.push({ first, second: definition });
      return definition;
    }
    const standIn = this.#undefined.get(full)?.standIn;
    const type: Type = standIn === undefined ? definition : Object.assign(standIn, definition);
    this.#undefined.delete(full);
    this.#names.set(full, type);
    return type;
  }

  #union(json: readonly Json[], scope: Scope): UnionType {
    const branches = json.map((branch) => this.#type(branch, scope));
    const indexes = new Map<string, number>();
    for (const branch of branches) {
      if (branch.kind === "union") throw invalid(scope, "a union cannot contain a union");
      if (indexes.has(typeName(branch))) throw invalid(scope, `the union has ${typeName(branch)} twice`);
      indexes.set(typeName(branch), indexes.size);
    }
    return { kind: "union", branches, indexes };
  }

  #record(json: JsonObject, outer: Scope): RecordType {
    const fields = new Map<string, Field>();
    const isError = json.get("type") === "error";
    const record = this.#define<RecordType>({ ...this.#named(json, outer), kind: "record", isError, fields });
    const scope = scopeOf(record);
    for (const item of requiredArray(json, "fields", scope)) {
      const field = this.#field(item, record);
      if (fields.has(field.name)) throw invalid(scope, `it has the field ${field.name} twice`);
      fields.set(field.name, field);
    }
    return record;
  }

  #field(json: Json, record: RecordType): Field {
    const outer = scopeOf(record);
    if (!isJsonObject(json)) throw invalid(outer, `a field must be an object, not ${describeJson(json)}`);
    const name = requiredText(json, "name", outer);
    this.#checkName(name, outer);
    const scope = { namespace: outer.namespace, location: `field ${record.name.full}.${name}` };
    const type = this.#type(required(json, "type", scope), scope);
    const order = json.has("order") ? requiredText(json, "order", scope).toLowerCase() : "ascending";
    if (!ORDERS.some((known) => known === order)) throw invalid(scope, `"order" must be one of ${ORDERS.join(", ")}`);
    return {
      name,
      type,
      order,
      doc: optionalText(json, "doc"),
      default: this.#default(json.get("default"), type, scope),
      aliases: [...new Set(aliasesOf(json, scope))],
      properties: propertiesOf(json, FIELD_KEYS),
    };
  }

  #default(json: Json | undefined, type: AvroType, scope: Scope): Json | undefined {
    if (json === undefined) return undefined;
    const isFloat = type.kind === "float" || type.kind === "double";
    if (isFloat && typeof json === "string" && NUMBER_IN_STRING.test(json.trim()))
      return javaDouble(Number.parseFloat(json));
    if (this.#onFlaw !== null) this.#defaults.push({ type, json, scope });
    return withJavaNumbers(json);
  }

  #enum(json: JsonObject, outer: Scope): EnumType {
    const named = this.#named(json, outer, [...TYPE_KEYS, "default"]);
    const scope = { ...outer, location: `enum ${named.name.full}` };
    const ordinals = new Map<string, number>();
    for (const symbol of requiredArray(json, "symbols", scope)) {
      if (typeof symbol !== "string") throw invalid(scope, `a symbol must be a string, not ${describeJson(symbol)}`);
      this.#checkName(symbol, scope);
      if (ordinals.has(symbol)) throw invalid(scope, `it has the symbol ${symbol} twice`);
      ordinals.set(symbol, ordinals.size);
    }
    const fallback = optionalText(json, "default");
    if (fallback !== undefined && !ordinals.has(fallback))
      this.#onFlaw?.(scope, `the default ${describeJson(fallback)} is not one of its symbols`, scope.location);
    return this.#define<EnumType>({
      ...named,
      kind: "enum",
      symbols: [...ordinals.keys()],
      ordinals,
      default: fallback,
    });
  }

  #fixed(json: JsonObject, outer: Scope): FixedType {
    const named = this.#named(json, outer);
    const size = Number(integerOf(json.get("size") ?? null, "int") ?? -1);
    if (size < 0) throw invalid({ ...outer, location: `fixed ${named.name.full}` }, '"size" must be an int, 0 or more');
    return this.#define<FixedType>({ ...named, kind: "fixed", size });
  }

  #named(json: JsonObject, scope: Scope, keys: readonly string[] = TYPE_KEYS): Named {
    const name = nameIn(optionalText(json, "namespace") ?? scope.namespace, requiredText(json, "name", scope));
    if (name.full.length > NAME_MAX_CHARACTERS)
      throw invalid(scope, `the name ${describeJson(name.full)} has more than ${NAME_MAX_CHARACTERS} characters`);
    if (primitiveKind(name.full) !== undefined) throw invalid(scope, `a type cannot be named ${name.full}`);
    for (const part of name.full.split(".")) this.#checkName(part, scope);
    const aliases = new Map<string, Name>();
    for (const text of aliasesOf(json, scope)) {
      // Java prints the alias ".Old" as "Old", so the two are equivalent once the schema is stored.
      const alias = nameIn(name.namespace, text.lastIndexOf(".") === 0 ? text.slice(1) : text);
      this.#checkName(alias.simple, scope);
      aliases.set(alias.namespace === name.namespace ? alias.simple : alias.full, alias);
    }
    return {
      name,
      doc: optionalText(json, "doc"),
      aliases: [...aliases.values()],
      properties: propertiesOf(json, keys),
    };
  }

  #checkName(name: string, scope: Scope): void {
    if (this.#onFlaw === null || NAME.test(name)) return;
    const rule = "a name must contain only letters, digits and _, and must not begin with a digit";
    this.#onFlaw(scope, `${describeJson(name)} is not a valid name: ${rule}`, `name ${name}`);
  }
}

const scopeOf = (type: NamedType): Scope => ({ namespace: type.name.namespace, location: describeType(type) });

const invalid = (scope: Scope, reason: string): SchemaError => new SchemaError(`In ${scope.location}: ${reason}`);

function required(json: JsonObject, key: string, scope: Scope): Json {
  const value = json.get(key);
  if (value === undefined) throw invalid(scope, `"${key}" is missing`);
  return value;
}

function requiredText(json: JsonObject, key: string, scope: Scope): string {
  const value = required(json, key, scope);
  if (typeof value !== "string") throw invalid(scope, `"${key}" must be a string, not ${describeJson(value)}`);
  return value;
}

function requiredArray(json: JsonObject, key: string, scope: Scope): readonly Json[] {
  const value = required(json, key, scope);
  if (!isJsonArray(value)) throw invalid(scope, `"${key}" must be an array, not ${describeJson(value)}`);
  return value;
}

/** Like Java, ignores a value that is not a string. */
function optionalText(json: JsonObject, key: string): string | undefined {
  const value = json.get(key);
  return typeof value === "string" ? value : undefined;
}

function aliasesOf(json: JsonObject, scope: Scope): readonly string[] {
  return (json.has("aliases") ? requiredArray(json, "aliases", scope) : []).map((alias) => {
    if (typeof alias !== "string") throw invalid(scope, `an alias must be a string, not ${describeJson(alias)}`);
    return alias;
  });
}

function propertiesOf(json: JsonObject, reserved: readonly string[]): JsonObject {
  const entries = [...json].filter(([key]) => !reserved.includes(key));
  return entries.length === 0 ? NO_PROPERTIES : new Map(entries.map(([key, value]) => [key, withJavaNumbers(value)]));
}
