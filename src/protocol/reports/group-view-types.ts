/** The console's API responses for the group list and for group details. */
import type { ListQuery, Live, Paged, Series, Span } from "./common-view-types.js";

export type GroupType = "classic" | "consumer" | "share" | "streams";

/** The default is `lag`. */
export type GroupSort = "lag" | "name" | "members" | "state";

/** `GET api/groups?search=&sort=&reverse=&offset=&limit=`. */
export interface GroupsView extends Live {
  readonly groups: Paged<GroupRow>;
}

export interface GroupRow {
  readonly name: string;
  readonly type: GroupType;
  /** Kafka's group state: Stable, Empty, PreparingRebalance, … */
  readonly state: string;
  readonly coordinator: number;
  readonly members: number;
  /** The first three topics in which the group has assignments or committed offsets. */
  readonly topics: readonly string[];
  readonly topicCount: number;
  /** The total lag of the partitions whose leader responds, or null if no leader responds. */
  readonly lag: number | null;
  /**
   * For a share group, the number of undeliverable records that were neither redriven nor dismissed. Absent if zero.
   */
  readonly givenUp?: number;
}

/** The default is `lag`. */
export type GroupPartitionSort = "lag" | "partition" | "member";

/** The list options apply to the group's partitions. `search` matches the topic or member. */
export interface GroupQuery extends ListQuery<GroupPartitionSort> {
  readonly span?: Span;
}

/** `GET api/group?name=&search=&sort=&reverse=&offset=&limit=&span=`. */
export interface GroupView extends Live {
  readonly group: GroupRow;
  /** The lag at the end of each interval. The last value is the current lag. */
  readonly lagHistory: Series;
  /** At most 200 members, highest lag first. */
  readonly members: readonly MemberRow[];
  readonly partitions: Paged<GroupPartitionRow>;
  /** Null unless this is a share group. */
  readonly share: ShareDeliveries | null;
}

export interface MemberRow {
  readonly id: string;
  /** Client id and address. */
  readonly name: string;
  readonly partitionCount: number;
  /** The first 100 partitions assigned to the member. */
  readonly holds: readonly { readonly topic: string; readonly partitions: readonly number[] }[];
  readonly lag: number | null;
  /** Null unless the member belongs to a streams group. */
  readonly tasks: { readonly active: readonly string[]; readonly standby: readonly string[] } | null;
}

export interface GroupPartitionRow {
  readonly topic: string;
  readonly partition: number;
  /** The committed offset or, for a share group, the start offset. */
  readonly committed: number | null;
  readonly start: number | null;
  readonly end: number | null;
  readonly lag: number | null;
  /** Whether the committed offset is outside the log's offset range. */
  readonly outOfRange: boolean;
  /** The names of up to five assigned members. Only a share group can assign a partition to several. */
  readonly members: readonly string[];
}

export interface ShareDeliveries {
  /** The number of records that members have currently acquired. */
  readonly held: number;
  /** The number of failed records that are waiting to be redelivered or dead-lettered. */
  readonly failed: number;
  /** At most 50 offset ranges, ordered by failure count and then by time held, both descending. */
  readonly ranges: readonly DeliveryRange[];
}

export interface DeliveryRange {
  readonly topic: string;
  readonly partition: number;
  readonly first: number;
  readonly last: number;
  /** `held`, `waiting` or `archiving`. */
  readonly state: string;
  readonly failures: number;
  readonly deliveryLimit: number;
  readonly member: string | null;
  readonly heldMs: number | null;
  readonly lockLeftMs: number | null;
}
