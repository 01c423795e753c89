/** Types and validators for registry responses. Responses are untrusted, because a user can specify any server. */
import { LEVELS, type Level } from "../../protocol/schemas/compatibility-levels.js";
import { SCHEMA_TYPES, type SchemaType } from "../../protocol/schemas/schema-format-interface.js";

export interface SubjectVersion {
  readonly subject: string;
  readonly version: number;
}

export interface SchemaReference extends SubjectVersion {
  /** Avro's full name, Protobuf's import path, or JSON Schema's `$ref`. */
  readonly name: string;
}

/** An enabled rule of a data contract, which serializers execute on each record. */
export interface SchemaRule {
  readonly name: string;
  /** Such as ENCRYPT or CEL. */
  readonly type: string;
  /** TRANSFORM or CONDITION. */
  readonly kind: string;
  /** WRITE, READ or WRITEREAD. */
  readonly mode: string;
  /** Whether it applies to the serialized bytes rather than to fields. */
  readonly isEncoding: boolean;
}

export interface Schema {
  readonly type: SchemaType;
  readonly text: string;
  readonly references: readonly SchemaReference[];
  /** Left out if the schema has no rule set. */
  readonly rules?: readonly SchemaRule[];
}

export interface RegisteredSchema extends Schema, SubjectVersion {
  readonly id: number;
}

export interface Compatibility {
  readonly isCompatible: boolean;
  /** The registry's descriptions of the incompatibilities. */
  readonly messages: readonly string[];
}

/** The response does not have the shape of Confluent's API. */
export class Malformed extends Error {}

export type Shape<T> = (json: unknown) => T;

function malformed(): never {
  throw new Malformed();
}

export const text: Shape<string> = (json) => (typeof json === "string" ? json : malformed());
export const integer: Shape<number> = (json) =>
  typeof json === "number" && Number.isSafeInteger(json) ? json : malformed();

export function listOf<T>(item: Shape<T>): Shape<readonly T[]> {
  return (json) => (Array.isArray(json) ? json.map(item) : malformed());
}

export function field(json: unknown, name: string): unknown {
  return typeof json === "object" && json !== null ? Reflect.get(json, name) : malformed();
}

export const subjectVersion: Shape<SubjectVersion> = (json) => ({
  subject: text(field(json, "subject")),
  version: integer(field(json, "version")),
});

const reference: Shape<SchemaReference> = (json) => ({ name: text(field(json, "name")), ...subjectVersion(json) });

export const schema: Shape<Schema> = (json) => ({
  type: SCHEMA_TYPES.find((type) => type === (field(json, "schemaType") ?? "AVRO")) ?? malformed(),
  text: text(field(json, "schema")),
  references: listOf(reference)(field(json, "references") ?? []),
  ...(field(json, "ruleSet") != null && { rules: rulesOf(field(json, "ruleSet")) }),
});

/** Migration rules are left out: they apply only to a consumer that asks for another version than the record's. */
function rulesOf(ruleSet: unknown): readonly SchemaRule[] {
  return ["domainRules", "encodingRules"].flatMap((list) =>
    [field(ruleSet, list) ?? []].flat().flatMap((rule: unknown) => {
      // A registry may store a rule set unchecked, and that must not make the schema unreadable.
      if (typeof rule !== "object" || rule === null || field(rule, "disabled") === true) return [];
      const word = (name: string, usual: string) => {
        const value = field(rule, name);
        return typeof value === "string" ? value : usual;
      };
      return {
        name: word("name", "unnamed"),
        type: word("type", "no type"),
        kind: word("kind", "TRANSFORM"),
        mode: word("mode", "WRITEREAD"),
        isEncoding: list === "encodingRules",
      };
    }),
  );
}

export const registeredSchema: Shape<RegisteredSchema> = (json) => ({
  ...subjectVersion(json),
  id: integer(field(json, "id")),
  ...schema(json),
});

export const level: Shape<Level> = (json) =>
  LEVELS.find((known) => known === field(json, "compatibilityLevel")) ?? malformed();

export const compatibility: Shape<Compatibility> = (json) => {
  const isCompatible = field(json, "is_compatible");
  if (typeof isCompatible !== "boolean") malformed();
  return { isCompatible, messages: listOf(text)(field(json, "messages") ?? []) };
};
