/** The subjects of the schema registry, as the console shows them. */
import type { Paged } from "./live.js";

export type SchemaTypeName = "AVRO" | "PROTOBUF" | "JSON";

export interface VersionSummary {
  readonly version: number;
  readonly id: number;
  readonly type: SchemaTypeName;
}

export interface SubjectRow {
  readonly name: string;
  /** Null if it was deleted meanwhile, or there was no time left to ask. */
  readonly latest: VersionSummary | null;
}

export interface SubjectsView {
  /** Null where the registry is off. */
  readonly subjects: Paged<SubjectRow> | null;
}

export interface SubjectVersion extends VersionSummary {
  /** As the registry stores it. */
  readonly schema: string;
  readonly references: readonly { readonly name: string; readonly subject: string; readonly version: number }[];
}

export interface Subject {
  /** Ascending, without the deleted ones. */
  readonly versions: readonly number[];
  /** The level of compatibility in force. */
  readonly level: string;
  /** Otherwise it is the registry's default. */
  readonly isOwnLevel: boolean;
  readonly shown: SubjectVersion;
  /** What `shown` is compared with. */
  readonly against: SubjectVersion | null;
}

export interface SubjectView {
  /** Null where the registry is off. */
  readonly subject: Subject | null;
}

/** Where a schema's id is registered. */
export interface IdView {
  readonly found: { readonly subject: string; readonly version: number } | null;
}
