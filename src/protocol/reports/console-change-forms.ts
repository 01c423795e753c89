/**
 * The console's forms for changing a cluster. Each change is previewed first, and then applied with the preview's
 * `plan`. Values are raw user input, and an empty string means unspecified.
 */

export interface CreateTopic {
  readonly name: string;
  readonly partitions: string;
  readonly replicas: string;
  /** `name=value`, one on each line. */
  readonly settings: string;
}

export interface MoveReplicas {
  readonly topic: string;
  /** Empty for all partitions. */
  readonly partition: string;
  /** The target broker ids, such as `1,2,3`. */
  readonly to: string;
  readonly replicas: string;
  readonly throttle: string;
}

export interface ResetOffsets {
  readonly group: string;
  /** `orders` or `orders:0,2-5`. Empty for all partitions in which the group has committed offsets. */
  readonly topic: string;
  /** The target, in the syntax of `kontiki groups reset --to`. An alternative to `shiftBy`. */
  readonly to: string;
  readonly shiftBy: string;
}

export interface ConfigureTopic {
  readonly topic: string;
  /** The setting's name. */
  readonly name: string;
  /** Null resets the setting to its default. */
  readonly value: string | null;
}

export interface AddPartitions {
  readonly topic: string;
  /** The new total number of partitions. */
  readonly partitions: string;
}

export interface EmptyTopic {
  readonly topic: string;
  /** A list such as `0,3-5`, or empty for all partitions. */
  readonly partitions: string;
  /** Uses the syntax of `kontiki topics empty --before`. An empty string deletes all records. */
  readonly before: string;
}

export interface DeleteTopic {
  readonly topic: string;
}

export interface DeleteGroup {
  readonly group: string;
}

export interface DeleteOffsets {
  readonly group: string;
  /** `orders` or `orders:0,2-5`. */
  readonly topic: string;
}

export interface AddSchema {
  readonly subject: string;
  /** AVRO, PROTOBUF or JSON. */
  readonly type: string;
  readonly schema: string;
  /** `name=subject` or `name=subject:version`, one on each line. */
  readonly references: string;
}

export interface RedriveLetters {
  readonly group: string;
  /** The destination topic. If empty, each record returns to its source topic. */
  readonly to: string;
  readonly max: string;
}

/**
 * User input for a key, value or header value. `same` copies the bytes from the form's `source` record. An empty text
 * key becomes null.
 */
export interface TypedBytes {
  /** `schema`: the text is JSON to encode. A header cannot have a schema. */
  readonly as: "text" | "hex" | "null" | "same" | "schema";
  readonly text: string;
  /**
   * `SUBJECT` or `SUBJECT:VERSION`. Defaults to the schema of the `source` record, and otherwise to the latest version
   * of TOPIC-key or TOPIC-value.
   */
  readonly subject?: string;
  /** The Protobuf message type. Defaults to the first in the schema. */
  readonly message?: string;
}

export interface ProduceRecord {
  readonly topic: string;
  /** If empty, the key determines the partition. Without a key, any partition is used. */
  readonly partition: string;
  readonly key: TypedBytes;
  readonly value: TypedBytes;
  /** Null copies the headers of the `source` record. */
  readonly headers: readonly { readonly name: string; readonly value: TypedBytes }[] | null;
  /** The record that the form was filled from. */
  readonly source: { readonly topic: string; readonly partition: number; readonly offset: number } | null;
}

/** The request bodies, by route name. */
export interface Changes {
  readonly "create-topic": CreateTopic;
  readonly "move-replicas": MoveReplicas;
  readonly "reset-offsets": ResetOffsets;
  readonly "configure-topic": ConfigureTopic;
  readonly "add-partitions": AddPartitions;
  readonly "empty-topic": EmptyTopic;
  readonly "delete-topic": DeleteTopic;
  readonly "delete-group": DeleteGroup;
  readonly "delete-offsets": DeleteOffsets;
  readonly "add-schema": AddSchema;
  readonly "redrive-letters": RedriveLetters;
  readonly "produce-record": ProduceRecord;
}

export interface Preview {
  /** A one-sentence description of the change. */
  readonly summary: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The number of omitted rows. */
  readonly moreRows: number;
  readonly notes: readonly string[];
  /** The equivalent CLI command. */
  readonly command: string;
  /**
   * A token that applies exactly the previewed change, or nothing if the cluster has changed since. Null if there is
   * nothing to change.
   */
  readonly plan: string | null;
  /** For an irreversible change, the name that the user must type to confirm it. */
  readonly confirm?: string;
}

export interface Applied {
  readonly summary: string;
  /** A rollback file, and the command that applies it. */
  readonly undo?: { readonly file: string; readonly content: string; readonly command: string };
}

/** A live broker to which replicas can be moved. */
export interface MoveTarget {
  readonly id: number;
  readonly rack: string | null;
}
