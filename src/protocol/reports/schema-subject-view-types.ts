/** The subjects of the schema registry, as the console shows them. */
import type { Paged } from "./common-view-types.js";

export type SchemaTypeName = "AVRO" | "PROTOBUF" | "JSON";

export interface VersionSummary {
  readonly version: number;
  readonly id: number;
  readonly type: SchemaTypeName;
}

export interface SubjectRow {
  readonly name: string;
  /** Null if the subject was deleted concurrently, or the deadline passed before the lookup. */
  readonly latest: VersionSummary | null;
}

export interface SubjectsView {
  /** Null if the schema registry is disabled. */
  readonly subjects: Paged<SubjectRow> | null;
}

export interface SubjectVersion extends VersionSummary {
  /** The schema text as stored in the registry. */
  readonly schema: string;
  readonly references: readonly { readonly name: string; readonly subject: string; readonly version: number }[];
}

export interface Subject {
  /** In ascending order, excluding deleted versions. */
  readonly versions: readonly number[];
  /** The effective compatibility level. */
  readonly level: string;
  /** Whether the subject overrides the registry's default compatibility level. */
  readonly isOwnLevel: boolean;
  readonly shown: SubjectVersion;
  /** The version that `shown` is compared with. */
  readonly against: SubjectVersion | null;
}

export interface SubjectView {
  /** Null if the schema registry is disabled. */
  readonly subject: Subject | null;
}

/** The subject and version under which a schema id is registered. */
export interface IdView {
  readonly found: { readonly subject: string; readonly version: number } | null;
}
