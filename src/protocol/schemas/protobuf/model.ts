/**
 * The model of a `.proto` file, similar to FileDescriptorProto. The text and descriptor parsers create it with
 * unresolved names, and linking fills in the mutable properties. It is not modified after linking.
 */

/** In the order of FieldDescriptorProto.Type, which counts from 1. */
// prettier-ignore
export const FIELD_TYPES = [
  "double", "float", "int64", "uint64", "int32", "fixed64", "fixed32", "bool", "string",
  "group", "message", "bytes", "uint32", "enum", "sfixed32", "sfixed64", "sint32", "sint64",
] as const;
export type FieldType = (typeof FIELD_TYPES)[number];

/** In the order of FieldDescriptorProto.Label, which counts from 1. */
export const LABELS = ["optional", "required", "repeated"] as const;
export type Label = (typeof LABELS)[number];

/** In the order of google.protobuf.Edition, which counts from FIRST_EDITION_NUMBER. */
export const EDITIONS = ["2023", "2024"] as const;
export const FIRST_EDITION_NUMBER = 1000;
export type Edition = (typeof EDITIONS)[number];
export type Syntax = "proto2" | "proto3" | Edition;

export const isEdition = (syntax: Syntax): syntax is Edition => syntax !== "proto2" && syntax !== "proto3";

/** In the order of google.protobuf.SymbolVisibility, which counts from 1. */
export const VISIBILITIES = ["local", "export"] as const;

export interface Exportable {
  /** The keyword before a message or an enum, since edition 2024. */
  readonly visibility?: (typeof VISIBILITIES)[number] | undefined;
}

export const MAX_FIELD_NUMBER = 2 ** 29 - 1;
export const MAX_INT32 = 2 ** 31 - 1;

/** The value of an option, or a default. A word is a number or an identifier, with its sign. */
export type Literal =
  | { readonly kind: "word"; readonly text: string }
  | { readonly kind: "string"; readonly bytes: Uint8Array }
  | { readonly kind: "list"; readonly items: readonly Literal[] }
  | { readonly kind: "message"; readonly fields: readonly (readonly [name: string, value: Literal])[] };

export interface Option {
  /** `(a.b).c` is `["(a.b)", "c"]`. */
  readonly path: readonly string[];
  readonly value: Literal;
}

/** The text parser sets `list` and the descriptor parser sets `bytes`. Linking fills in both. */
export interface Options {
  list: readonly Option[];
  /** A serialized options message, such as google.protobuf.FieldOptions. */
  bytes: Uint8Array;
}

export interface Declaration {
  readonly name: string;
  readonly options: Options;
}

export type Oneof = Declaration;

export interface Field extends Declaration {
  readonly number: number;
  /** In an edition, linking derives the label "required" and the type "group" from features. */
  label: Label;
  /** Null while `typeName` is not resolved. */
  type: FieldType | null;
  /** Empty for a scalar. Linking makes it the full name with a leading dot. */
  typeName: string;
  /** Empty unless the field is an extension. */
  extendee: string;
  defaultValue: Literal | null;
  readonly jsonName: string;
  /** Never the synthetic oneof that a descriptor has for proto3's `optional`. */
  readonly oneof: Oneof | null;
  readonly isProto3Optional: boolean;
  /** Whether a repeated numeric field uses the packed encoding. */
  isPacked: boolean;
  /** Implicit field presence in an edition: the zero value is not serialized, as for an unlabeled proto3 field. */
  isImplicit: boolean;
  /** The syntax of the declaring file. For an extension, it may differ from the extended message's syntax. */
  readonly syntax: Syntax;
  fullName: string;
  message: Message | null;
  enum: Enum | null;
}

export interface Range {
  readonly first: number;
  readonly last: number;
}

export interface Reserving {
  readonly reservedRanges: readonly Range[];
  readonly reservedNames: readonly string[];
}

/** A file or a message. */
export interface Container {
  /** Includes map entries and groups. A record identifies its message type by an index into this list. */
  readonly messages: readonly Message[];
  readonly enums: readonly Enum[];
  readonly extensions: readonly Field[];
}

export interface Message extends Declaration, Container, Reserving, Exportable {
  readonly fields: readonly Field[];
  readonly oneofs: readonly Oneof[];
  readonly extensionRanges: readonly (Range & { readonly options: Options })[];
  /** Whether the message has the `map_entry` option and valid key and value fields. */
  readonly isMapEntry: boolean;
  /** The text declares this map entry as a message, as Confluent's Java serializer does. */
  readonly isDeclaredEntry?: boolean;
  fullName: string;
  /** The full name without the package. */
  localName: string;
  fieldsByNumber: ReadonlyMap<number, Field>;
  /** The fields by declared name and by JSON name. Declared names win on conflict. */
  fieldsByKey: ReadonlyMap<string, Field>;
}

export interface EnumValue extends Declaration {
  readonly number: number;
}

export interface Enum extends Declaration, Reserving, Exportable {
  readonly values: readonly EnumValue[];
  /** If the enum is closed, readers treat an undeclared number as an unknown field. */
  isClosed: boolean;
  fullName: string;
  /** The value names by number. If a number has aliases, this is the first name. */
  names: ReadonlyMap<number, string>;
  numbers: ReadonlyMap<string, number>;
}

export interface MethodSide {
  typeName: string;
  readonly isStream: boolean;
}

export interface Method extends Declaration {
  readonly input: MethodSide;
  readonly output: MethodSide;
}

export interface Service extends Declaration {
  readonly methods: readonly Method[];
}

export interface Import {
  readonly path: string;
  readonly kind: "plain" | "public" | "weak" | "option";
}

export interface ProtoFile extends Container {
  readonly syntax: Syntax;
  readonly package: string;
  readonly imports: readonly Import[];
  readonly services: readonly Service[];
  readonly options: Options;
}

export const NO_BYTES = Buffer.alloc(0);
const NOT_LINKED: ReadonlyMap<never, never> = new Map<never, never>();

export const UNLINKED_FIELD = { fullName: "", message: null, enum: null, isImplicit: false } as const;
export const UNLINKED_MESSAGE = {
  fullName: "",
  localName: "",
  fieldsByNumber: NOT_LINKED,
  fieldsByKey: NOT_LINKED,
} as const;
export const UNLINKED_ENUM = { fullName: "", names: NOT_LINKED, numbers: NOT_LINKED, isClosed: false } as const;

export const UNKNOWN_EDITION = 'the edition must be "2023" or "2024"';
export const NOT_IN_EDITIONS = 'editions use features instead of "optional", "required" and "group"';

export function optionsOf(list: readonly Option[], bytes: Uint8Array = NO_BYTES): Options {
  return { list, bytes };
}

export function scalarType(name: string): FieldType | null {
  if (name === "group" || name === "message" || name === "enum") return null;
  return FIELD_TYPES.find((type) => type === name) ?? null;
}

export function qualify(scope: string, name: string): string {
  return scope === "" ? name : `${scope}.${name}`;
}

export function defaultJsonName(name: string): string {
  return name.replace(/_+(.?)/g, (_, next: string) => next.toUpperCase());
}

export function mapEntryName(fieldName: string): string {
  return `${defaultJsonName(`_${fieldName}`)}Entry`;
}

export function isMapKey(type: FieldType | null): boolean {
  return type !== null && /int|fixed|bool|string/.test(type);
}

export function hasMapEntryShape(fields: readonly Field[]): boolean {
  const shape = fields.map((field) => `${field.label} ${field.name} ${field.number} ${field.oneof === null}`);
  return shape.join() === "optional key 1 true,optional value 2 true" && isMapKey(fields[0]?.type ?? null);
}

/** The key and the value, if the field is a map. */
export function mapOf(field: Field): { readonly key: Field; readonly value: Field } | null {
  if (field.label !== "repeated" || field.message?.isMapEntry !== true) return null;
  const [key, value] = field.message.fields;
  return key === undefined || value === undefined ? null : { key, value };
}

/** Returns the label as written in proto2 or proto3 text, or null if the field is written without one. */
export function writtenLabel(field: Field): Label | null {
  if (field.oneof !== null || field.isImplicit) return null;
  return field.syntax === "proto3" && field.label === "optional" && !field.isProto3Optional ? null : field.label;
}

/** Whether the field is declared with proto2's `group`. */
export const isGroup = (field: Field): boolean => field.type === "group" && !isEdition(field.syntax);

/** Lists all messages in a file or message, with parents before their nested messages. */
export function allMessages(container: Container, found: Message[] = []): Message[] {
  for (const message of container.messages) {
    found.push(message);
    allMessages(message, found);
  }
  return found;
}
