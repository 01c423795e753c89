/** A parsed Avro schema. Names are resolved to type objects, so types are shared and may be recursive. */

import type { Json, JsonObject } from "../parse-json.js";

export const PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"] as const;
export type PrimitiveKind = (typeof PRIMITIVES)[number];

export interface Name {
  /** Empty if the name has no namespace. */
  readonly namespace: string;
  readonly simple: string;
  readonly full: string;
}

interface Annotated {
  /** All non-reserved properties, including `logicalType`. */
  readonly properties: JsonObject;
}

export interface Named extends Annotated {
  readonly name: Name;
  readonly doc: string | undefined;
  readonly aliases: readonly Name[];
}

export interface Field extends Annotated {
  readonly name: string;
  readonly type: AvroType;
  readonly doc: string | undefined;
  readonly default: Json | undefined;
  readonly order: string;
  readonly aliases: readonly string[];
}

export interface RecordType extends Named {
  readonly kind: "record";
  readonly isError: boolean;
  /** The fields by name, in declaration order. */
  readonly fields: ReadonlyMap<string, Field>;
}

export interface EnumType extends Named {
  readonly kind: "enum";
  readonly symbols: readonly string[];
  readonly ordinals: ReadonlyMap<string, number>;
  readonly default: string | undefined;
}

export interface FixedType extends Named {
  readonly kind: "fixed";
  readonly size: number;
}

export interface PrimitiveType extends Annotated {
  readonly kind: PrimitiveKind;
}

export interface CollectionType extends Annotated {
  readonly kind: "array" | "map";
  readonly element: AvroType;
}

export interface UnionType {
  readonly kind: "union";
  readonly branches: readonly AvroType[];
  /** The index of each branch, by `typeName`. */
  readonly indexes: ReadonlyMap<string, number>;
}

export type NamedType = RecordType | EnumType | FixedType;
export type AvroType = PrimitiveType | CollectionType | UnionType | NamedType;

export interface AvroSchema {
  readonly root: AvroType;
  /** The full names of the root types of the referenced schemas. */
  readonly importedRoots: ReadonlySet<string>;
  /** The full names of all types that the referenced schemas define. */
  readonly importedNames: ReadonlySet<string>;
}

export const isNamed = (type: AvroType): type is NamedType => "name" in type;

export const primitiveKind = (name: string): PrimitiveKind | undefined => PRIMITIVES.find((kind) => kind === name);

/** Returns the name that identifies a type among the branches of a union. */
export const typeName = (type: AvroType): string => (isNamed(type) ? type.name.full : type.kind);

/** For a message: "long", or "record shop.Order". */
export const describeType = (type: AvroType): string => (isNamed(type) ? `${type.kind} ${type.name.full}` : type.kind);

/** @param namespace applies unless `text` has a dot */
export function nameIn(namespace: string, text: string): Name {
  const dot = text.lastIndexOf(".");
  const simple = text.slice(dot + 1);
  const own = dot < 0 ? namespace : text.slice(0, dot);
  return { namespace: own, simple, full: own === "" ? simple : `${own}.${simple}` };
}
