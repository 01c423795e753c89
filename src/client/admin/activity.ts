/** Summaries that cost a broker little even with 100,000 partitions, and its last hour. Only Kontiki has them. */
import type { Flows, Span } from "../../protocol/reports/live.js";
import { DescribeActivityRequest, DescribeActivityResponse } from "../../protocol/wire/internal/describe-activity.js";
import type { KafkaClient } from "../cluster/kafka-client.js";
import { errorOf } from "../cluster/refusals.js";

/** Names the parts that are wanted. */
export interface ActivityQuery {
  /** The topics of layout, logs and traffic; all unless given. */
  readonly topics?: readonly string[] | null;
  /** All groups unless given. */
  readonly group?: string;
  /** The span of traffic and progress. */
  readonly span?: Span;
  readonly wantsLayout?: boolean;
  /** The position of an earlier layout: none is sent if the metadata is still there. */
  readonly knownPosition?: bigint;
  readonly wantsDisks?: boolean;
  /** The broker also measures its disks, and looks at each replica. */
  readonly checksDisks?: boolean;
  readonly wantsLogs?: boolean;
  readonly wantsTraffic?: boolean;
  readonly wantsGroups?: boolean;
}

export interface Activity {
  /** The broker's wall time, at which the last step of each history runs. */
  readonly nowMs: number;
  /** How many replicas, topics and offsets the broker has looked at. */
  readonly visited: number;
  readonly layout: { readonly position: bigint; readonly topics: readonly TopicSummary[] } | null;
  /** A state is "ample", "near", "reserve", "none" or "failed". */
  readonly disks: readonly { readonly state: string; readonly totalBytes: number; readonly freeBytes: number }[];
  /** With `checksDisks`: DescribeLogDirs would show damage, strays or a failed compaction. */
  readonly hasDiskNotes: boolean;
  /** A topic that the query names is listed even where the broker leads none of its partitions. */
  readonly logs: readonly LedLogs[];
  readonly traffic: BrokerTraffic | null;
  readonly groups: readonly GroupSummary[];
}

export interface TopicSummary {
  readonly name: string;
  readonly isInternal: boolean;
  /** It is 1 without DESCRIBE_CONFIGS. */
  readonly minIsr: number;
  /** Partitions that are placed alike share one object. */
  readonly partitions: readonly PartitionSummary[];
}

export interface PartitionSummary {
  readonly leaderId: number;
  readonly replicaNodes: readonly number[];
  readonly isrNodes: readonly number[];
  readonly adding: readonly number[];
  readonly isMoving: boolean;
}

/** The partitions of one topic that the broker leads, in columns, with their recent rates per second. */
export interface LedLogs extends Flows<number> {
  readonly name: string;
  /** The wall time since which it leads all of them. */
  readonly ledSinceMs: number;
  readonly partitions: readonly number[];
  readonly starts: readonly number[];
  readonly ends: readonly number[];
  readonly bytes: readonly number[];
}

/** Amounts by step. */
export interface BrokerTraffic extends Flows<readonly number[]> {
  readonly markers: readonly number[];
  /** The wall time since which the broker counts. */
  readonly sinceMs: number;
  /** The recent rates per second. */
  readonly rates: Flows<number> | null;
}

export interface GroupSummary {
  readonly name: string;
  /** It is null where the broker only stores offsets of a share group, which another broker may coordinate. */
  readonly type: string | null;
  readonly state: string;
  readonly members: number;
  /** Records of a share group that were given up and not dismissed. */
  readonly givenUp: number;
  /** An offset of a share group is the start offset, plus the records above it that are done. */
  readonly topics: readonly {
    readonly name: string;
    readonly partitions: readonly number[];
    readonly offsets: readonly number[];
  }[];
  readonly progressSinceMs: number;
  /** The offsets that a group which the query names has committed, by step. */
  readonly progress: readonly number[];
}

/** @returns null where the broker does not know the API, and has closed the connection */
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
    // Without a type, the field for members carries the records that were given up.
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
    partitions: partitions.map((index) => placements[index] as PartitionSummary), // the broker has numbered them
  }));
}
