/**
 * DescribeActivity, a Kontiki-specific API. It summarizes a broker's partitions, groups and last hour of traffic, and
 * is cheap even with 100,000 partitions.
 */
import type { Flows, Span } from "../../protocol/reports/common-view-types.js";
import {
  DescribeActivityRequest,
  DescribeActivityResponse,
} from "../../protocol/wire/internal/describe-cluster-stats-api.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { errorOf } from "../cluster/error-responses.js";

/** Selects the sections of the response. */
export interface ActivityQuery {
  /** The topics to include in the layout, logs and traffic sections. Defaults to all topics. */
  readonly topics?: readonly string[] | null;
  /** The group to include. Defaults to all groups. */
  readonly group?: string;
  /** The time range of the traffic and group progress histories. */
  readonly span?: Span;
  readonly wantsLayout?: boolean;
  /**
   * The metadata position of a cached layout. The broker omits the layout if its metadata is still at this position.
   */
  readonly knownPosition?: bigint;
  readonly wantsDisks?: boolean;
  /** Makes the broker also measure its disks and check each replica. */
  readonly checksDisks?: boolean;
  readonly wantsLogs?: boolean;
  readonly wantsTraffic?: boolean;
  readonly wantsGroups?: boolean;
}

export interface Activity {
  /** The broker's wall-clock time, which falls within the last interval of each history. */
  readonly nowMs: number;
  /** The number of replicas, topics and offsets that the broker examined for this response. */
  readonly visited: number;
  readonly layout: { readonly position: bigint; readonly topics: readonly TopicSummary[] } | null;
  /** `state` is "failed", or the level of free disk space: "ample", "near" (the reserve), "reserve" or "none". */
  readonly disks: readonly { readonly state: string; readonly totalBytes: number; readonly freeBytes: number }[];
  /** Whether DescribeLogDirs would report corruption, stray replicas or a failed compaction. Requires `checksDisks`. */
  readonly hasDiskNotes: boolean;
  /** A topic that the query names is listed even where the broker leads none of its partitions. */
  readonly logs: readonly LedLogs[];
  readonly traffic: BrokerTraffic | null;
  readonly groups: readonly GroupSummary[];
}

export interface TopicSummary {
  readonly name: string;
  readonly isInternal: boolean;
  /** The topic's `min.insync.replicas`, or 1 if the user lacks DESCRIBE_CONFIGS. */
  readonly minIsr: number;
  /** Partitions with the same leader, replicas and ISR share one object. */
  readonly partitions: readonly PartitionSummary[];
}

export interface PartitionSummary {
  readonly leaderId: number;
  readonly replicaNodes: readonly number[];
  readonly isrNodes: readonly number[];
  readonly adding: readonly number[];
  readonly isMoving: boolean;
}

/** The partitions of one topic that the broker leads, as parallel arrays, with their recent rates per second. */
export interface LedLogs extends Flows<number> {
  readonly name: string;
  /** The wall-clock time since which the broker has led all these partitions. */
  readonly ledSinceMs: number;
  readonly partitions: readonly number[];
  readonly starts: readonly number[];
  readonly ends: readonly number[];
  readonly bytes: readonly number[];
}

/** A broker's traffic history, with one total per time interval. */
export interface BrokerTraffic extends Flows<readonly number[]> {
  readonly markers: readonly number[];
  /** The wall-clock time at which the broker started counting. */
  readonly sinceMs: number;
  /** The recent rates per second. */
  readonly rates: Flows<number> | null;
}

export interface GroupSummary {
  readonly name: string;
  /**
   * The group type, or null if the broker only stores share state for the group, which another broker may coordinate.
   */
  readonly type: string | null;
  readonly state: string;
  readonly members: number;
  /** The number of a share group's dead-lettered or dropped records that an operator has not dismissed. */
  readonly givenUp: number;
  /**
   * The committed offsets. For a share group, each is the start offset plus the number of completed records after it.
   */
  readonly topics: readonly {
    readonly name: string;
    readonly partitions: readonly number[];
    readonly offsets: readonly number[];
  }[];
  readonly progressSinceMs: number;
  /** How far the committed offsets advanced in each time interval. Only set for the group named in the query. */
  readonly progress: readonly number[];
}

/** @returns null if the broker does not support the API, in which case it has closed the connection */
export async function describeActivity(broker: KafkaClient, query: ActivityQuery): Promise<Activity | null> {
  const response = await broker.askOwn(DescribeActivityRequest, DescribeActivityResponse, query);
  if (response === null) return null;
  if (response.errorCode !== 0) throw errorOf("cannot describe the broker's activity", response);
  const { nowMs, visited, disks, hasDiskNotes, logs } = response;
  const [[layout], [traffic]] = [response.layout, response.traffic];
  return {
    ...{ nowMs, visited, disks, hasDiskNotes, logs },
    layout: layout === undefined ? null : { position: layout.position, topics: unpack(layout) },
    traffic: traffic === undefined ? null : { ...traffic, rates: traffic.rates[0] ?? null },
    // If `type` is empty, the `members` field carries the count of dead-lettered and dropped records.
    groups: response.groups.map(({ name, type, state, members, topics, progressSinceMs, progress }) =>
      type === ""
        ? { name, type: null, state, members: 0, givenUp: members, topics, progressSinceMs, progress }
        : { name, type, state, members, givenUp: 0, topics, progressSinceMs, progress },
    ),
  };
}

function unpack({ topics, placements }: DescribeActivityResponse["layout"][number]): readonly TopicSummary[] {
  return topics.map(({ name, isInternal, minIsr, partitions }) => ({
    name,
    isInternal,
    minIsr,
    partitions: partitions.map((index) => placements[index] as PartitionSummary), // The broker sends valid indexes.
  }));
}
