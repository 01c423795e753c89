/**
 * The normalized form of a schema for compatibility checks. Each shape expresses one constraint. A schema with several,
 * such as a `type` and an `enum`, becomes an `allOf`, and a list of types becomes an `anyOf`. Shapes are built lazily,
 * because schemas may be recursive.
 */
import { createHash } from "node:crypto";
import { lazy } from "../../../platform/base/lazy-package-loader.js";
import { isJsonArray, isJsonObject, JsonNumber, type Json, type JsonObject } from "../parse-json.js";
import { canonicalNumber } from "./exact-number-comparison.js";
import type { Draft } from "./draft-versions.js";
import type { References } from "./references.js";

const TYPES = ["null", "boolean", "string", "number", "integer", "object", "array"] as const;
const COMBINATIONS = ["allOf", "anyOf", "oneOf"] as const;

export interface Typed {
  readonly kind: (typeof TYPES)[number];
  readonly keywords: JsonObject;
  readonly draft: Draft;
  /** The shape cache of the enclosing schema document. */
  readonly shapes: ShapeNormalizer;
}

export interface Combined {
  readonly kind: (typeof COMBINATIONS)[number];
  /** The subschemas, keyed by a digest of their text to remove duplicates and to find unchanged subschemas quickly. */
  readonly parts: () => ReadonlyMap<string, Shape>;
  /** Whether the keyword appears explicitly in the schema, so that the subschemas have their own paths. */
  readonly isWritten: boolean;
}

export interface Enumerated {
  readonly kind: "enum" | "const";
  /** The allowed values, keyed by a digest of their text. */
  readonly values: ReadonlyMap<string, Json>;
}

export type Shape =
  | Typed
  | Combined
  | Enumerated
  | { readonly kind: "not"; readonly negated: () => Shape }
  | { readonly kind: "true" | "false" | "if" }
  /** A reference to a meta-schema, or an unresolvable reference in a stored schema. */
  | { readonly kind: "$ref"; readonly ref: string };

export const ANYTHING: Shape = { kind: "true" };
const NOTHING: Shape = { kind: "false" };

/** The keywords that imply a type if the schema has no `type`. */
const KEYWORDS: readonly (readonly [Typed["kind"], readonly string[]])[] = [
  ["string", ["minLength", "maxLength", "pattern", "format"]],
  ["number", ["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"]],
  ["array", ["items", "prefixItems", "additionalItems", "minItems", "maxItems", "uniqueItems", "contains"]],
  [
    "object",
    [
      ...["properties", "patternProperties", "additionalProperties", "propertyNames", "required"],
      ...["minProperties", "maxProperties", "dependencies", "dependentRequired", "dependentSchemas"],
    ],
  ],
];

export const isCombined = (shape: Shape): shape is Combined => "parts" in shape;
export const isEnumerated = (shape: Shape): shape is Enumerated => "values" in shape;
export const isTyped = (shape: Shape): shape is Typed => "keywords" in shape;

export class ShapeNormalizer {
  readonly #references: References;
  readonly #known = new Map<JsonObject, { readonly shape: Shape; readonly hasDefault: boolean }>();
  readonly #digests = new Map<Json, string>();

  constructor(references: References) {
    this.#references = references;
  }

  of(schema: Json): Shape {
    if (isJsonObject(schema)) return this.#resolve(schema).shape;
    return schema === false ? NOTHING : ANYTHING;
  }

  hasDefault(schema: Json): boolean {
    return isJsonObject(schema) && this.#resolve(schema).hasDefault;
  }

  /** Follows references iteratively, because a long chain could overflow the stack. */
  #resolve(start: JsonObject): { readonly shape: Shape; readonly hasDefault: boolean } {
    const chain = new Set<JsonObject>();
    let schema = start;
    let found = this.#known.get(schema);
    while (found === undefined) {
      chain.add(schema);
      const ref = this.#references.refOf(schema);
      const target = ref === undefined ? undefined : this.#references.resolve(schema, ref);
      // Up to draft 7, the sibling keywords of `$ref` are ignored.
      const parts = ref !== undefined && this.#references.draftOf(schema) <= 7 ? [] : this.#partsOf(schema);
      if (parts.length === 0 && isJsonObject(target) && !chain.has(target)) found = this.#known.get((schema = target));
      else found = { shape: this.#joined(parts, ref, target), hasDefault: false };
    }
    for (const link of [...chain].reverse()) {
      if (link.has("default")) found = { ...found, hasDefault: true };
      this.#known.set(link, found);
    }
    return found;
  }

  #joined(parts: readonly Shape[], ref: string | undefined, target: Json | undefined): Shape {
    if (ref === undefined) return parts.length > 1 ? implied("allOf", () => parts) : (parts[0] ?? ANYTHING);
    if (parts.length === 0) return typeof target === "boolean" ? this.of(target) : { kind: "$ref", ref };
    return implied("allOf", () => [target === undefined ? { kind: "$ref", ref } : this.of(target), ...parts]);
  }

  #partsOf(keywords: JsonObject): Shape[] {
    const draft = this.#references.draftOf(keywords);
    const typed = (kind: Typed["kind"]): Shape => ({ kind, keywords, draft, shapes: this });
    const [type, values, constant, negated] = ["type", "enum", "const", "not"].map((name) => keywords.get(name));
    const types = TYPES.filter((name) => name === type || (isJsonArray(type) && type.includes(name))).map(typed);
    const parts = types.length > 1 ? [implied("anyOf", () => types)] : types;
    if (types.length === 0)
      for (const [kind, names] of KEYWORDS) if (names.some((name) => keywords.has(name))) parts.push(typed(kind));
    if (isJsonArray(values)) parts.push({ kind: "enum", values: this.#byDigest(values) });
    if (constant !== undefined && draft >= 6) parts.push({ kind: "const", values: this.#byDigest([constant]) });
    if (negated !== undefined) parts.push({ kind: "not", negated: () => this.of(negated) });
    if (keywords.has("if") && draft >= 7) parts.push({ kind: "if" });
    for (const kind of COMBINATIONS) {
      const list = keywords.get(kind);
      if (!isJsonArray(list)) continue;
      const each = lazy(() => new Map(list.map((part) => [this.#digest(part), this.of(part)])));
      parts.push({ kind, parts: each, isWritten: true });
    }
    return parts;
  }

  #byDigest(values: readonly Json[]): ReadonlyMap<string, Json> {
    return new Map(values.map((value) => [this.#digest(value), value]));
  }

  /**
   * Returns a short string that is identical for equal values. Cached, so that nested values are not re-read per level.
   */
  #digest(json: Json): string {
    if (json === null || typeof json !== "object") return shortened(JSON.stringify(json));
    if (json instanceof JsonNumber) return shortened(canonicalNumber(json));
    let digest = this.#digests.get(json);
    if (digest !== undefined) return digest;
    const members = isJsonArray(json)
      ? json.map((item) => this.#digest(item))
      : [...json].map(([key, value]) => `${JSON.stringify(key)}:${this.#digest(value)}`).sort();
    digest = shortened(isJsonArray(json) ? `[${members.join()}]` : `{${members.join()}}`);
    this.#digests.set(json, digest);
    return digest;
  }
}

function implied(kind: Combined["kind"], parts: () => readonly Shape[]): Shape {
  return { kind, parts: lazy(() => new Map(parts().map((part, i) => [`${i}`, part]))), isWritten: false };
}

function shortened(text: string): string {
  return text.length <= 100 ? text : `#${createHash("sha256").update(text).digest("base64")}`;
}
