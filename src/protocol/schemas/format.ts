/** What the registry and the tools need of a schema language. All of it is pure, and none of it makes code of a schema. */

export const SCHEMA_TYPES = ["AVRO", "PROTOBUF", "JSON"] as const;
export type SchemaType = (typeof SCHEMA_TYPES)[number];

export const SCHEMA_LIMITS = {
  /** Of one schema's text. */
  textBytes: 4 * 1024 * 1024,
  /** Of the nesting in a schema, and in a record. */
  depth: 200,
  /** Of the schemas that one refers to, directly or not. */
  imports: 1_000,
  /** Of the differences that one comparison reports. */
  differences: 100,
} as const;

/** A schema, or a record, that cannot be taken. Its message is for the user, and names the place. */
export class SchemaError extends Error {
  override readonly name = "SchemaError";
}

export interface SchemaImport {
  /** Avro's full name, Protobuf's import path, or JSON Schema's `$ref`. */
  readonly name: string;
  readonly text: string;
}

export interface SchemaSource {
  /** For Protobuf also a `FileDescriptorProto` in base64. */
  readonly text: string;
  /** All that it refers to, directly or not: each once, and after those that it needs itself. */
  readonly imports: readonly SchemaImport[];
}

/**
 * "stored" is what a registry keeps and an id belongs to: two texts of one schema give the same. "normalized" also
 * sorts. "serialized" is Protobuf's descriptor in base64, and for the other types the same as "stored".
 */
export type SchemaForm = "stored" | "normalized" | "serialized";

/** A reason why a reader cannot take what a writer wrote. */
export interface Incompatibility {
  /** As Confluent's registry names it, such as READER_FIELD_MISSING_DEFAULT_VALUE. */
  readonly kind: string;
  /** As Confluent's registry writes it, such as `/fields/1`. */
  readonly path: string;
  /** A sentence that names the field. It speaks of "the reader's schema" and "the writer's schema". */
  readonly message: string;
}

/** Whether the entry messages of Protobuf maps take an index in the path that names a record's message. */
export type MapEntries = "counted" | "skipped";

export interface DecodeOptions {
  /** How the producer counted. Without it, a record that fits two messages is rejected. */
  readonly mapEntries?: MapEntries | undefined;
  /** Called for a value that is invalid or doubtful. */
  readonly warn?: (text: string) => void;
  /** Called if the JSON lacks data of the record, so that encoding it again would lose that data. */
  readonly onIncomplete?: (reason: string) => void;
  /** Called with the full name of the Protobuf message, if the schema has several. */
  readonly onMessage?: (name: string) => void;
}

export interface EncodeOptions {
  /** Values of logical and well-known types are taken unchecked as their underlying type, if they have its form. */
  readonly rawValues?: boolean | undefined;
  readonly warn?: (text: string) => void;
}

/** Turns what follows the schema's id in a record into JSON and back. JSON is text here, so that longs keep their digits. */
export interface RecordCodec {
  /** @returns one line. @throws SchemaError */
  decode(payload: Uint8Array, options?: DecodeOptions): string;
  /** Takes all that `decode` returns without a warning. @throws SchemaError */
  encode(json: string, options?: EncodeOptions): Uint8Array;
  /** The full names of the Protobuf message that `encode` writes, and of all that the schema declares. */
  readonly messages?: { readonly written: string; readonly all: ReadonlySet<string> };
}

export interface SchemaFormat<Schema = unknown> {
  /**
   * @param how "lenient" is for what a registry has stored already, which may have invalid names and defaults
   * @param earlier a strict Avro parser tolerates the invalid names and defaults that this version has too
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
  /** @param message the Protobuf message that `encode` writes; the first if it is left out. @throws SchemaError */
  codec(schema: Schema, message?: string): RecordCodec;
}
