/** What the views keep between two polls of one user. It holds no connection. */
import type { LagReason } from "../../../protocol/reports/explanation.js";
import type { GroupRow } from "../../../protocol/reports/groups.js";
import type { Flows } from "../../../protocol/reports/live.js";
import type { Trouble } from "../../../protocol/reports/overview.js";
import type { PartitionHealth } from "../../../protocol/reports/topics.js";
import type { Assessment, DiskFindings, SettingFindings } from "../../cluster/diagnosis.js";
import type { Layout } from "../../cluster/layout.js";
import { LagSamples } from "../group-lag-history.js";
import { CostCache } from "./cache.js";

/** The health of all partitions. */
export interface Census {
  readonly assessment: Assessment;
  /** The worst come first. */
  readonly troubles: readonly Trouble[];
  /** The topics with partitions that are not healthy. */
  readonly topics: ReadonlyMap<string, { readonly health: PartitionHealth; readonly unhealthy: number }>;
  /** How many partitions each broker leads. */
  readonly leaders: ReadonlyMap<number, number>;
}

export interface KnownLayout {
  readonly position: bigint;
  readonly topics: Layout;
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

export class ViewMemory {
  /** A failure changes the metadata several times in a row. */
  readonly layout = new CostCache<KnownLayout>({ burst: 2 });
  /** Brokers whose disks have something to tell. */
  readonly diskNotes = new CostCache<readonly number[]>({ minMs: 10_000 });
  readonly disks = new CostCache<DiskFindings>();
  readonly settings = new CostCache<SettingFindings>({ minMs: 60_000 });
  readonly totals = new CostCache<ReadonlyMap<string, TopicTotals>>();
  readonly lags = new CostCache<readonly GroupLag[]>();
  /** Why the groups that lag most do, by group. */
  readonly reasons = new CostCache<ReadonlyMap<string, LagReason>>({ minMs: 10_000 });
  readonly lagSamples = new LagSamples();
  census: { readonly key: string; readonly value: Census } | null = null;
  /** Until when a broker is taken for an older build, by its id. */
  readonly olderUntilMs = new Map<number, number>();
  /** The last group whose members this user may not see: each attempt would be in the audit log. */
  hidden: { readonly group: string; readonly untilMs: number } | null = null;
}
