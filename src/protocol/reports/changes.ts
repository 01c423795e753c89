/** Changes that the console makes. Each is previewed first, and applied with the preview's `plan`. Values are as people type them; empty: not given. */

export interface CreateTopic {
  readonly name: string;
  readonly partitions: string;
  readonly replicas: string;
  /** `name=value`, one on each line. */
  readonly settings: string;
}

export interface MoveReplicas {
  readonly topic: string;
  /** Empty: all. */
  readonly partition: string;
  /** Ids of brokers: `1,2,3`. */
  readonly to: string;
  readonly replicas: string;
  readonly throttle: string;
}

export interface ResetOffsets {
  readonly group: string;
  /** `orders` or `orders:0,2-5`. Empty: all that the group has committed. */
  readonly topic: string;
  /** As `kontiki groups reset --to` takes it; or else `shiftBy`. */
  readonly to: string;
  readonly shiftBy: string;
}

export interface ConfigureTopic {
  readonly topic: string;
  /** Of the setting. */
  readonly name: string;
  /** Null: the topic follows the default again. */
  readonly value: string | null;
}

export interface AddPartitions {
  readonly topic: string;
  /** How many it has afterwards. */
  readonly partitions: string;
}

export interface EmptyTopic {
  readonly topic: string;
  /** `0,3-5`. Empty: all. */
  readonly partitions: string;
  /** As `kontiki topics empty --before` takes it. Empty: the end. */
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
  /** The topic that gets all records. Empty: each goes where it came from. */
  readonly to: string;
  readonly max: string;
}

/** A key, a value, or the value of a header. `same`: as in the form's `source`. A key of empty text is null. */
export interface TypedBytes {
  /** `schema`: the text is JSON to encode. A header cannot have a schema. */
  readonly as: "text" | "hex" | "null" | "same" | "schema";
  readonly text: string;
  /** `SUBJECT` or `SUBJECT:VERSION`. Empty: the schema of `source`, or else the latest of TOPIC-key or TOPIC-value. */
  readonly subject?: string;
  /** The Protobuf message. Empty: the first. */
  readonly message?: string;
}

export interface ProduceRecord {
  readonly topic: string;
  /** Empty: by the key, or any one. */
  readonly partition: string;
  readonly key: TypedBytes;
  readonly value: TypedBytes;
  /** Null: those of `source`. */
  readonly headers: readonly { readonly name: string; readonly value: TypedBytes }[] | null;
  /** The record that the form was filled from. */
  readonly source: { readonly topic: string; readonly partition: number; readonly offset: number } | null;
}

/** By the names of their routes. */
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
  /** What is going to happen, in a sentence. */
  readonly summary: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** Rows that are left out. */
  readonly moreRows: number;
  readonly notes: readonly string[];
  /** The command that does the same. */
  readonly command: string;
  /** Applies exactly this, or nothing if the cluster has changed meanwhile. Null: there is nothing to change. */
  readonly plan: string | null;
  /** The change cannot be undone: the page asks its user to type this name first. */
  readonly confirm?: string;
}

export interface Applied {
  readonly summary: string;
  /** A file that undoes the change, and the command that takes it. */
  readonly undo?: { readonly file: string; readonly content: string; readonly command: string };
}

/** A broker that is up. */
export interface MoveTarget {
  readonly id: number;
  readonly rack: string | null;
}
