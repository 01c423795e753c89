/**
 * Types for the desired registry state, as declared in a cluster file or passed to `kontiki schemas`.
 *
 *   parse-schemas-section.ts ─▶ SchemaEntry ─▶ load-schema-files.ts, imports.ts ─▶ WantedSubject
 *     ─▶ plan-registrations.ts ─▶ SubjectPlan ─▶ schema-registrar.ts
 */
import type { Level } from "../../../protocol/schemas/compatibility-levels.js";
import type { SchemaType } from "../../../protocol/schemas/schema-format-interface.js";

export interface WantedReference {
  readonly name: string;
  readonly subject: string;
  /** Null selects the schema that the same input declares for the subject, or else the subject's latest version. */
  readonly version: number | null;
}

/** A `schemas` entry as written, before any schema file is read. */
export interface SchemaEntry {
  readonly line: number;
  readonly subject: string;
  /** The compatibility level. Null leaves it unchanged. */
  readonly level: Level | "default" | null;
  /** Null if the entry only sets the compatibility level. */
  readonly source: { readonly file: string } | { readonly text: string } | null;
  /** If null, the type is inferred from the file extension. */
  readonly type: SchemaType | null;
  /** Explicit references. These imports are not resolved from files. */
  readonly references: readonly WantedReference[];
}

export interface WantedSchema {
  /** Null for a schema that is inline in the cluster file. */
  readonly path: string | null;
  readonly type: SchemaType;
  readonly text: string;
  readonly references: readonly WantedReference[];
  /** Apparent imports for which no file was found. The parser decides whether they are errors. */
  readonly missing: readonly string[];
}

export interface WantedSubject extends Pick<SchemaEntry, "line" | "subject" | "level"> {
  readonly schema: WantedSchema | null;
}

export const TYPE_NAMES = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" } as const;
