/** The list of groups, and one group. */
import type { ListQuery, Live, Paged, Series, Span } from "./live.js";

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
  /** Kafka's: Stable, Empty, PreparingRebalance, … */
  readonly state: string;
  readonly coordinator: number;
  readonly members: number;
  /** The first three of those that it is assigned or has offsets in. */
  readonly topics: readonly string[];
  readonly topicCount: number;
  /** Over the partitions whose leader answers; null if there is none. */
  readonly lag: number | null;
  /** Of a share group, if there are any: records that it has given up on, and that were neither put back nor dismissed. */
  readonly givenUp?: number;
}

/** The default is `lag`. */
export type GroupPartitionSort = "lag" | "partition" | "member";

/** The list is that of its partitions; `search` is for their topic or member. */
export interface GroupQuery extends ListQuery<GroupPartitionSort> {
  readonly span?: Span;
}

/** `GET api/group?name=&search=&sort=&reverse=&offset=&limit=&span=`. */
export interface GroupView extends Live {
  readonly group: GroupRow;
  /** At the end of each step; the last value is the lag now. */
  readonly lagHistory: Series;
  /** Those that lag most come first; 200 at most. */
  readonly members: readonly MemberRow[];
  readonly partitions: Paged<GroupPartitionRow>;
  /** Of a share group. */
  readonly share: ShareDeliveries | null;
}

export interface MemberRow {
  readonly id: string;
  /** Client id and address. */
  readonly name: string;
  readonly partitionCount: number;
  /** Its first 100 partitions. */
  readonly holds: readonly { readonly topic: string; readonly partitions: readonly number[] }[];
  readonly lag: number | null;
  /** In a streams group. */
  readonly tasks: { readonly active: readonly string[]; readonly standby: readonly string[] } | null;
}

export interface GroupPartitionRow {
  readonly topic: string;
  readonly partition: number;
  /** Of a share group, its start offset. */
  readonly committed: number | null;
  readonly start: number | null;
  readonly end: number | null;
  readonly lag: number | null;
  /** The log no longer has the committed offset. */
  readonly outOfRange: boolean;
  /** Their names, five at most. Only in a share group can there be several. */
  readonly members: readonly string[];
}

export interface ShareDeliveries {
  /** Records that members hold now. */
  readonly held: number;
  /** Records that have failed, and wait for another delivery or for their dead letter. */
  readonly failed: number;
  /** What has failed most, then what is held longest; 50 at most. */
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
