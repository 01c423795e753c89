/** What the views keep between two polls of one user. It holds no connection. */
import type { LagReason } from "../../../protocol/reports/explanation.js";
import type { DiskFindings, SettingFindings } from "../../cluster/diagnosis.js";
import type { Layout } from "../../cluster/layout.js";
import { Kept } from "./kept.js";
import { LagSamples } from "./lag-history.js";
import type { GroupLag } from "./lags.js";
import type { TopicTotals } from "./logs.js";
import type { Census } from "./survey.js";

export class ViewMemory {
  /** A failure changes the metadata several times in a row. */
  readonly layout = new Kept<{ readonly position: bigint; readonly topics: Layout }>({ burst: 2 });
  /** Brokers whose disks have something to tell. */
  readonly diskNotes = new Kept<readonly number[]>({ minMs: 10_000 });
  readonly disks = new Kept<DiskFindings>();
  readonly settings = new Kept<SettingFindings>({ minMs: 60_000 });
  readonly totals = new Kept<ReadonlyMap<string, TopicTotals>>();
  readonly lags = new Kept<readonly GroupLag[]>();
  /** By group, of those that lag most. */
  readonly reasons = new Kept<ReadonlyMap<string, LagReason>>({ minMs: 10_000 });
  readonly lagSamples = new LagSamples();
  census: { readonly key: string; readonly value: Census } | null = null;
  /** Until when a broker is taken for an older build, by its id. */
  readonly olderUntilMs = new Map<number, number>();
  /** The last group whose members this user may not see: each attempt would be in the audit log. */
  hidden: { readonly group: string; readonly untilMs: number } | null = null;
}
