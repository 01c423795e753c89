/** The list of topics, and one topic. */
import type { GroupRow } from "./groups.js";
import type { Flows, ListQuery, Live, Paged, Span, Traffic } from "./live.js";

/** `degraded`: clients are served, but a replica is missing. `impaired`: writes fail or wait, or records are damaged. `offline`: no leader answers. */
export type PartitionHealth = "healthy" | "degraded" | "impaired" | "offline";

export type TopicSort = "name" | "health" | "partitions" | "records" | "bytes" | "bytesIn" | "bytesOut";

export interface TopicsQuery extends ListQuery<TopicSort> {
  /** Only topics with a partition that is not healthy, internal ones too. */
  readonly unhealthy?: boolean;
  /** Also `__consumer_offsets` and its kind. */
  readonly internal?: boolean;
}

/** `GET api/topics?search=&sort=&reverse=&offset=&limit=&unhealthy=&internal=`. */
export interface TopicsView extends Live {
  readonly topics: Paged<TopicRow>;
}

export interface TopicRow {
  readonly name: string;
  readonly isInternal: boolean;
  readonly partitions: number;
  readonly replicationFactor: number;
  /** Of its worst partition. */
  readonly health: PartitionHealth;
  /** Partitions that are not healthy. */
  readonly unhealthy: number;
  /** Offsets from start to end: with compaction or transactions there are fewer records. */
  readonly records: number | null;
  /** On the leaders. */
  readonly bytes: number | null;
  /** Per second. */
  readonly rates: Flows<number> | null;
}

/** The default is `health`: unhealthy partitions first, then by number. */
export type PartitionSort = "health" | "partition" | "leader" | "records" | "bytes";

export interface TopicQuery extends Omit<ListQuery<PartitionSort>, "search"> {
  readonly unhealthy?: boolean;
  readonly span?: Span;
}

/** `GET api/topic?name=&sort=&reverse=&offset=&limit=&unhealthy=&span=`. */
export interface TopicView extends Live {
  readonly topic: TopicRow;
  /** Sentences about records that were deleted before their time within the last day. */
  readonly notes: readonly string[];
  readonly partitions: Paged<PartitionRow>;
  readonly traffic: Traffic | null;
  /** Those that are set anywhere come first. */
  readonly settings: readonly SettingRow[] | null;
  /** The groups with offsets in it, by their lag in this topic; 50 at most. */
  readonly groups: readonly GroupRow[];
  /** What this user may do with it. */
  readonly may: { readonly [operation in "read" | "write" | "alter" | "alterConfigs" | "delete"]: boolean };
}

export interface PartitionRow {
  readonly partition: number;
  readonly leader: number | null;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly health: PartitionHealth;
  /** As `kontiki status --all` has it; null if it is healthy. */
  readonly reason: string | null;
  readonly start: number | null;
  readonly end: number | null;
  readonly bytes: number | null;
}

export interface SettingRow {
  readonly name: string;
  readonly value: string | null;
  /** `broker` and `cluster`: set while it runs, for one broker or all. `file`: the node's file or environment. */
  readonly source: "topic" | "broker" | "cluster" | "file" | "default";
  /** The broker's setting that gives the value, where it has another name. */
  readonly from: string | null;
}
