/**
 * Schemas that a person wants in a registry, from a cluster's file or from `kontiki schemas`.
 *
 *     read.ts ─▶ SchemaEntry ─▶ files.ts, imports.ts ─▶ WantedSubject ─▶ plan.ts ─▶ SubjectPlan ─▶ register.ts
 */
import type { Level } from "../../../protocol/schemas/levels.js";
import type { SchemaType } from "../../../protocol/schemas/format.js";

export interface WantedReference {
  readonly name: string;
  readonly subject: string;
  /** Null: the schema that is wanted for that subject, or else its latest. */
  readonly version: number | null;
}

/** As it is written, before any file is read. */
export interface SchemaEntry {
  readonly line: number;
  readonly subject: string;
  /** Null: as it is. */
  readonly level: Level | "default" | null;
  /** Null: the entry has only a level. */
  readonly source: { readonly file: string } | { readonly text: string } | null;
  /** Null: as the file's name says. */
  readonly type: SchemaType | null;
  /** These imports are not looked for in files. */
  readonly references: readonly WantedReference[];
}

export interface WantedSchema {
  /** Null for one that is written in the cluster's file. */
  readonly path: string | null;
  readonly type: SchemaType;
  readonly text: string;
  readonly references: readonly WantedReference[];
  /** What it seems to import, and no file has. The parser decides whether that is an error. */
  readonly missing: readonly string[];
}

export interface WantedSubject extends Pick<SchemaEntry, "line" | "subject" | "level"> {
  readonly schema: WantedSchema | null;
}

export const TYPE_NAMES = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" } as const;
