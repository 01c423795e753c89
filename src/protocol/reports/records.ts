/** The records of a topic, as the console shows them. */
import type { SchemaTypeName } from "./subjects.js";

/** Which records, as people type it. Empty: not given. */
export interface RecordsQuery {
  readonly topic: string;
  readonly partition: string;
  /** As `kontiki consume --from` takes it: oldest first from there. Empty: newest first. */
  readonly from: string;
  /** The whole key, as text or as `0x` and hex digits. */
  readonly key: string;
  /** Part of the key, the value or a header, in letters of any case. */
  readonly text: string;
  /** Also the records of open and aborted transactions. */
  readonly uncommitted: boolean;
}

export type Direction = "older" | "newer";

/** A key or a value through the schema that it names by its id or GUID. The JSON is text: longs keep their digits. */
export type ShownSchema =
  | {
      readonly id: number | string;
      readonly type: SchemaTypeName;
      readonly json: string;
      readonly isCut: boolean;
      /** The Protobuf message, if the schema has several. */
      readonly message?: string;
      /** They say where the JSON may differ from the record. */
      readonly warnings?: readonly string[];
    }
  | { readonly id: number | string; readonly problem: string };

/** A key, a value, or the value of a header. */
export interface ShownBytes {
  /** As in `kontiki consume --json`. Only the beginning where it is cut. */
  readonly data: string | { readonly base64: string };
  /** Of the whole. */
  readonly bytes: number;
  readonly isCut: boolean;
  /** Only where it names a schema of the cluster's registry. */
  readonly schema?: ShownSchema;
}

export interface ShownRecord {
  readonly partition: number;
  readonly offset: number;
  /** Milliseconds since 1970; -1: none. */
  readonly timestamp: number;
  /** The broker has set the timestamp, not the producer. */
  readonly isAppendTime: boolean;
  readonly codec: string;
  readonly isTransactional: boolean;
  readonly key: ShownBytes | null;
  readonly value: ShownBytes | null;
  readonly headers: readonly { readonly key: string; readonly value: ShownBytes | null }[];
  /** More than `headers` has where they are cut. */
  readonly headerCount: number;
  /** Some part is cut or left out: the route `record` has the whole. */
  readonly isCut: boolean;
}

/** One bounded step through a topic. It may have fewer records than were asked for, or none, and still a `next`. */
export interface RecordsStep {
  readonly direction: Direction;
  /** In that direction. */
  readonly records: readonly ShownRecord[];
  /** The cursor that goes on; null at the end. */
  readonly next: string | null;
  /** The cursor that goes the other way from where this step began. */
  readonly back: string;
  /** Offsets that this step has passed, that lie ahead of it, and that lie the other way. */
  readonly searched: number;
  readonly left: number;
  readonly behind: number;
  /** What is left out, and why. */
  readonly notes: readonly string[];
}

/** What has arrived since a cursor. */
export interface NewRecords {
  /** Newest first. */
  readonly records: readonly ShownRecord[];
  readonly next: string;
  /** Offsets between the cursor and these records that were not read, since too much has arrived. */
  readonly skipped: number;
  readonly notes: readonly string[];
}
