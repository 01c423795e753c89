/** The console's API responses for the topic list and for topic details. */
import type { GroupRow } from "./group-view-types.js";
import type { Flows, ListQuery, Live, Paged, Span, Traffic } from "./common-view-types.js";
import type { TierSizes } from "../../platform/base/tier-report.js";

/**
 * `degraded`: clients are served, but a replica is missing. `impaired`: writes fail or block, or records are corrupt.
 * `offline`: no leader responds.
 */
export type PartitionHealth = "healthy" | "degraded" | "impaired" | "offline";

export type TopicSort = "name" | "health" | "partitions" | "records" | "bytes" | "bytesIn" | "bytesOut";

export interface TopicsQuery extends ListQuery<TopicSort> {
  /** List only topics with an unhealthy partition, including internal topics. */
  readonly unhealthy?: boolean;
  /** Include internal topics such as `__consumer_offsets`. */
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
  /** The health of the topic's worst partition. */
  readonly health: PartitionHealth;
  /** The number of unhealthy partitions. */
  readonly unhealthy: number;
  /** End offsets minus start offsets. With compaction or transactions, the actual record count is lower. */
  readonly records: number | null;
  /** The total size of the leader replicas. */
  readonly bytes: number | null;
  /** Present only for a tiered topic. */
  readonly tier?: TierSizes;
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
  /** Messages about records that were deleted early in the last day, and about problems of tiered storage. */
  readonly notes: readonly string[];
  /** Who last changed the topic. Null if no broker remembers, or without DESCRIBE on the cluster. */
  readonly lastChange: { readonly atMs: number; readonly text: string } | null;
  readonly partitions: Paged<PartitionRow>;
  readonly traffic: Traffic | null;
  /** Explicitly configured settings come first. */
  readonly settings: readonly SettingRow[] | null;
  /** Up to 50 groups with committed offsets in this topic, ordered by their lag in it. */
  readonly groups: readonly GroupRow[];
  /** The user's permissions on the topic. */
  readonly may: { readonly [operation in "read" | "write" | "alter" | "alterConfigs" | "delete"]: boolean };
}

export interface PartitionRow {
  readonly partition: number;
  readonly leader: number | null;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly health: PartitionHealth;
  /** Why the partition is unhealthy, as `kontiki status --all` prints it. Null if it is healthy. */
  readonly reason: string | null;
  readonly start: number | null;
  readonly end: number | null;
  readonly bytes: number | null;
  /** Present only for a tiered topic. */
  readonly tier?: TierSizes;
}

export interface SettingRow {
  readonly name: string;
  readonly value: string | null;
  /** `broker` and `cluster`: a dynamic setting for one or all brokers. `file`: the config file or environment. */
  readonly source: "topic" | "broker" | "cluster" | "file" | "default";
  /** The broker setting that supplies the value, if its name differs from the topic setting's. */
  readonly from: string | null;
}
