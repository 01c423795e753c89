/**
 * The interface that each schema language implements for the registry and the tools. All operations are pure, and none
 * generates code from a schema.
 */

export const SCHEMA_TYPES = ["AVRO", "PROTOBUF", "JSON"] as const;
export type SchemaType = (typeof SCHEMA_TYPES)[number];

export const SCHEMA_LIMITS = {
  /** The maximum size of one schema's text. */
  textBytes: 4 * 1024 * 1024,
  /** The maximum nesting depth of a schema or a record. */
  depth: 200,
  /** The maximum number of schemas that one schema references, directly or transitively. */
  imports: 1_000,
  /** The maximum number of differences that one comparison reports. */
  differences: 100,
} as const;

/** Thrown for an invalid schema or record. The message is shown to the user and includes the location. */
export class SchemaError extends Error {
  override readonly name = "SchemaError";
}

export interface SchemaImport {
  /** Avro's full name, Protobuf's import path, or JSON Schema's `$ref`. */
  readonly name: string;
  readonly text: string;
}

export interface SchemaSource {
  /** The schema text. For Protobuf, it may also be a base64-encoded `FileDescriptorProto`. */
  readonly text: string;
  /** All directly or transitively referenced schemas. Each is listed once, after its own dependencies. */
  readonly imports: readonly SchemaImport[];
}

/**
 * "stored" is the canonical text that the registry stores and assigns an id to, and is independent of the input's
 * formatting. "normalized" is also sorted. "serialized" is the base64 descriptor for Protobuf, and equals "stored" for
 * the other types.
 */
export type SchemaForm = "stored" | "normalized" | "serialized";

/** A reason why the reader's schema cannot read data written with the writer's schema. */
export interface Incompatibility {
  /** The name used by Confluent's registry, such as READER_FIELD_MISSING_DEFAULT_VALUE. */
  readonly kind: string;
  /** The location in the format of Confluent's registry, such as `/fields/1`. */
  readonly path: string;
  /** A sentence that identifies the field, using the phrases "the reader's schema" and "the writer's schema". */
  readonly message: string;
}

/** Whether synthetic Protobuf map entry messages are counted in a record's message index path. */
export type MapEntries = "counted" | "skipped";

export interface DecodeOptions {
  /** How the producer counted map entries. If unset, a record that matches two message types is rejected. */
  readonly mapEntries?: MapEntries | undefined;
  /** Includes the zeros, empty strings and empty collections that Protobuf does not encode. */
  readonly withDefaults?: boolean | undefined;
  /** Called for a value that is invalid or doubtful. */
  readonly warn?: (text: string) => void;
  /** Called if the JSON lacks data of the record, so that encoding it again would lose that data. */
  readonly onIncomplete?: (reason: string) => void;
  /** Called with the full name of the Protobuf message, if the schema has several. */
  readonly onMessage?: (name: string) => void;
}

export interface EncodeOptions {
  /** Accept raw values of the underlying type for logical and well-known types, without validating them. */
  readonly rawValues?: boolean | undefined;
  readonly warn?: (text: string) => void;
}

/**
 * Converts the payload after a record's schema id to and from JSON. The JSON is a string, so that 64-bit integers keep
 * their precision.
 */
export interface RecordCodec {
  /** @returns a single line of JSON @throws SchemaError */
  decode(payload: Uint8Array, options?: DecodeOptions): string;
  /** Accepts any JSON that `decode` returned without a warning. @throws SchemaError */
  encode(json: string, options?: EncodeOptions): Uint8Array;
  /** The full names of the Protobuf message that `encode` writes, and of all that the schema declares. */
  readonly messages?: { readonly written: string; readonly all: ReadonlySet<string> };
}

export interface SchemaFormat<Schema = unknown> {
  /**
   * @param how "lenient" is for already registered schemas, which may have invalid names and defaults
   * @param earlier a previous version; strict Avro parsing tolerates the invalid names and defaults that it also has
   * @throws SchemaError
   */
  parse(source: SchemaSource, how: "strict" | "lenient", earlier?: SchemaSource): Schema;
  /** Returns a schema that prints without references, or the argument if it has none. Only Avro can do this. */
  inlineReferences?(schema: Schema): Schema;
  /** Parsing the result and printing it again gives the same text. */
  print(schema: Schema, form: SchemaForm): string;
  /** Prints the stored form with every Protobuf map as `map<>`. Undefined if that is the stored form anyway. */
  printFolded?(schema: Schema): string | undefined;
  /** Empty if `reader` can read all that `writer` can write. */
  incompatibilities(reader: Schema, writer: Schema): readonly Incompatibility[];
  /** @param message the Protobuf message type that `encode` writes; defaults to the first @throws SchemaError */
  codec(schema: Schema, message?: string): RecordCodec;
}
