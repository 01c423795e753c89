/** Resolves `$ref` within a schema and its imports. URIs serve only as identifiers and are never fetched. */
import { SchemaError } from "../schema-format-interface.js";
import { describeJson, isJsonArray, isJsonObject, type Json, type JsonObject } from "../parse-json.js";
import { draftAt, draftOf, type Draft } from "./draft-versions.js";

interface Scope {
  /** The base URI for a relative `$ref`. */
  readonly base: string;
  readonly draft: Draft;
}

/** The base of a schema without an `$id`. */
const NO_BASE = "schema:/";
/** Longer URIs are not resolved against their base, because each `$ref` under a long `$id` would copy that `$id`. */
const ADDRESS_MAX_LENGTH = 2_048;

/** Keywords whose value is a schema or a list of schemas. */
const APPLICATORS: ReadonlySet<string> = new Set([
  ...["allOf", "anyOf", "oneOf", "not", "if", "then", "else"],
  ...["items", "prefixItems", "additionalItems", "unevaluatedItems", "contains"],
  ...["additionalProperties", "unevaluatedProperties", "propertyNames"],
]);
/** Keywords whose value maps names to schemas. */
const BY_NAME: ReadonlySet<string> = new Set(["properties", "patternProperties", "dependencies", "dependentSchemas"]);
const DEFINITIONS: ReadonlySet<string> = new Set(["definitions", "$defs"]);

export class References {
  readonly #scopes = new Map<JsonObject, Scope>();
  /** Documents, schemas with an `$id`, and anchors. */
  readonly #byAddress = new Map<string, Json>();
  readonly #byImportName = new Map<string, Json>();

  constructor(root: Json, imports: readonly { readonly name: string; readonly root: Json }[]) {
    this.#addDocument(root, NO_BASE);
    const { base } = this.#scopeOf(root);
    for (const { name, root } of imports) {
      this.#byImportName.set(name, root);
      this.#addDocument(root, join(base, splitFragment(name)[0]));
    }
  }

  draftOf(schema: JsonObject): Draft {
    return this.#scopeOf(schema).draft;
  }

  /** Returns the schema's reference. `$dynamicRef` and `$recursiveRef` are treated like a static `$ref`. */
  refOf(schema: JsonObject): string | undefined {
    const dynamic = this.draftOf(schema) >= 2019 ? (schema.get("$dynamicRef") ?? schema.get("$recursiveRef")) : null;
    const ref = schema.get("$ref") ?? dynamic;
    return typeof ref === "string" ? ref : undefined;
  }

  /** @returns undefined if `ref`, which appears in `from`, does not resolve to a schema */
  resolve(from: JsonObject, ref: string): Json | undefined {
    const [address, fragment] = splitFragment(ref);
    const document =
      this.#byAddress.get(join(this.#scopeOf(from).base, address)) ??
      this.#byImportName.get(address) ??
      this.#byImportName.get(ref);
    if (document === undefined || fragment === "") return document;
    if (!fragment.startsWith("/")) return this.#byAddress.get(`${this.#scopeOf(document).base}#${fragment}`);
    return this.#follow(document, fragment);
  }

  /** Checks each reference that `root` uses, directly or not. @throws SchemaError */
  check(root: Json): void {
    const reached = new Set([root]);
    const targets = new Map<Json, Json>();
    for (const schema of reached) {
      if (!isJsonObject(schema)) continue;
      const ref = this.refOf(schema);
      if (ref === undefined || this.draftOf(schema) >= 2019)
        for (const child of subschemas(schema, "applied")) reached.add(child);
      if (ref === undefined) continue;
      const target = this.resolve(schema, ref);
      if (target === undefined && draftAt(splitFragment(ref)[0]) !== undefined) continue;
      if (target === undefined) throw unresolved(ref);
      reached.add(target);
      targets.set(schema, target);
    }
    const circular = inCycle(targets);
    if (isJsonObject(circular))
      throw new SchemaError(`The $ref ${describeJson(this.refOf(circular) ?? "")} resolves only to itself`);
  }

  #scopeOf(schema: Json): Scope {
    return (isJsonObject(schema) ? this.#scopes.get(schema) : undefined) ?? { base: NO_BASE, draft: 7 };
  }

  #addDocument(root: Json, base: string): void {
    this.#name(base, root);
    this.#add(root, { base, draft: draftOf(root) });
  }

  #add(schema: Json, outer: Scope): void {
    if (!isJsonObject(schema) || this.#scopes.has(schema)) return;
    const id = schema.get(outer.draft === 4 ? "id" : "$id");
    const [address, fragment] = splitFragment(typeof id === "string" ? id : "");
    const scope = address === "" ? outer : { ...outer, base: join(outer.base, address) };
    this.#scopes.set(schema, scope);
    if (address !== "") this.#name(scope.base, schema);
    for (const anchor of [fragment, schema.get("$anchor"), schema.get("$dynamicAnchor")])
      if (typeof anchor === "string" && anchor !== "") this.#name(`${scope.base}#${anchor}`, schema);
    for (const child of subschemas(schema, "all")) this.#add(child, scope);
  }

  /** Some generators emit duplicate `$id` values. The first definition wins. */
  #name(address: string, schema: Json): void {
    if (!this.#byAddress.has(address)) this.#byAddress.set(address, schema);
  }

  /** Follows a JSON pointer, which may pass through non-standard keywords such as OpenAPI's `components`. */
  #follow(document: Json, pointer: string): Json | undefined {
    let json: Json | undefined = document;
    let scope = this.#scopeOf(document);
    for (const token of pointer.slice(1).split("/")) {
      const key = token.replaceAll("~1", "/").replaceAll("~0", "~");
      if (isJsonArray(json)) json = /^\d+$/.test(key) ? json[Number(key)] : undefined;
      else json = isJsonObject(json) ? json.get(key) : undefined;
      if (isJsonObject(json)) scope = this.#scopes.get(json) ?? scope;
    }
    if (!isJsonObject(json)) return typeof json === "boolean" ? json : undefined;
    this.#add(json, scope);
    return json;
  }
}

export function* subschemas(schema: JsonObject, which: "all" | "applied"): Generator<Json> {
  for (const [keyword, value] of schema) {
    if (APPLICATORS.has(keyword)) yield* isJsonArray(value) ? value : [value];
    const isNamed = BY_NAME.has(keyword) || (which === "all" && DEFINITIONS.has(keyword));
    if (isNamed && isJsonObject(value)) yield* value.values();
  }
}

/** Returns a schema that is part of a cycle consisting only of references. Visits each schema once. */
function inCycle(targets: ReadonlyMap<Json, Json>): Json | undefined {
  const reachedFrom = new Map<Json, Json>();
  for (const start of targets.keys()) {
    if (reachedFrom.has(start)) continue;
    let schema: Json | undefined = start;
    for (; schema !== undefined && !reachedFrom.has(schema); schema = targets.get(schema))
      reachedFrom.set(schema, start);
    if (schema !== undefined && reachedFrom.get(schema) === start) return schema;
  }
  return undefined;
}

function splitFragment(uri: string): readonly [address: string, fragment: string] {
  const at = uri.indexOf("#");
  if (at < 0) return [uri, ""];
  try {
    return [uri.slice(0, at), decodeURIComponent(uri.slice(at + 1))];
  } catch {
    return [uri.slice(0, at), uri.slice(at + 1)];
  }
}

function join(base: string, address: string): string {
  if (address === "") return base;
  const isShort = base.length + address.length <= ADDRESS_MAX_LENGTH;
  return isShort && URL.canParse(address, base) ? new URL(address, base).href : address.slice(0, ADDRESS_MAX_LENGTH);
}

function unresolved(ref: string): SchemaError {
  const advice = ref.startsWith("#")
    ? ""
    : ". Remote schemas are not fetched: register that schema, and list it under this name in the references";
  return new SchemaError(`The $ref ${JSON.stringify(ref.slice(0, 300))} does not resolve to a schema${advice}`);
}
