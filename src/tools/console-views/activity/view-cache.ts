/** The per-user state that console views cache between polls. It holds no connections. */
import type { LagReason } from "../../../protocol/reports/diagnosis-types.js";
import type { GroupRow } from "../../../protocol/reports/group-view-types.js";
import type { Flows } from "../../../protocol/reports/common-view-types.js";
import type { Trouble } from "../../../protocol/reports/cluster-overview-types.js";
import type { PartitionHealth } from "../../../protocol/reports/topic-view-types.js";
import type { Elections } from "../../../client/admin/elections.js";
import type { TopicPartition } from "../../../client/cluster/topic-partition.js";
import type { Assessment, DiskFindings, SettingFindings } from "../../cluster/diagnosis.js";
import type { Layout } from "../../cluster/partition-layout.js";
import { LagSamples } from "../lag-samples.js";
import { CostCache } from "./cost-cache.js";
import type { TopicView } from "../../../protocol/reports/topic-view-types.js";

/** The health of all partitions. */
export interface Census {
  readonly assessment: Assessment;
  /** Sorted by descending severity. */
  readonly troubles: readonly Trouble[];
  /** The topics with partitions that are not healthy. */
  readonly topics: ReadonlyMap<string, { readonly health: PartitionHealth; readonly unhealthy: number }>;
  /** How many partitions each broker leads. */
  readonly leaders: ReadonlyMap<number, number>;
}

export interface KnownLayout {
  readonly position: bigint;
  readonly topics: Layout;
  readonly leaderless: readonly TopicPartition[];
}

export interface TopicTotals {
  readonly records: number | null;
  readonly bytes: number | null;
  readonly rates: Flows<number> | null;
}

export interface GroupLag {
  readonly row: GroupRow;
  readonly partitions: number;
  readonly topics: readonly { readonly name: string; readonly lag: number | null }[];
}

export class ViewCache {
  /** Allows a burst of reloads, because one failure causes several consecutive metadata changes. */
  readonly layout = new CostCache<KnownLayout>({ burst: 2 });
  readonly elections = new CostCache<Elections>({ burst: 2 });
  /** The ids of brokers that report disk warnings. */
  readonly diskNotes = new CostCache<readonly number[]>({ minMs: 10_000 });
  readonly disks = new CostCache<DiskFindings>();
  readonly settings = new CostCache<SettingFindings>({ minMs: 60_000 });
  readonly totals = new CostCache<ReadonlyMap<string, TopicTotals>>();
  readonly lags = new CostCache<readonly GroupLag[]>();
  /** The cause of lag for the groups with the highest lag, by group. */
  readonly reasons = new CostCache<ReadonlyMap<string, LagReason>>({ minMs: 10_000 });
  readonly lastChange = new CostCache<TopicView["lastChange"]>({ minMs: 10_000 });
  readonly lagSamples = new LagSamples();
  census: { readonly key: string; readonly elections: Elections; readonly value: Census } | null = null;
  /** By broker id, the time until which the broker is assumed not to support DescribeActivity. */
  readonly olderUntilMs = new Map<number, number>();
  /**
   * The last group whose members this user was not authorized to see. Cached because each retry would be logged in the
   * audit log.
   */
  hidden: { readonly group: string; readonly untilMs: number } | null = null;
}
