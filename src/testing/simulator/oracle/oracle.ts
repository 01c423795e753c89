/**
 * The oracle checks the cluster's client-visible behavior, using only what clients have sent and received. Each history
 * entry updates the observed logs, and is then checked by every rule. The first violation is reported with its rule's
 * name.
 */
import type { CoveragePoint } from "../coverage/rare-scenario-list.js";
import {
  abortedRead,
  booksBalance,
  copiedOnce,
  fencedProducer,
  lastStable,
  tornTransaction,
} from "./transaction-rules.js";
import {
  badBytes,
  deletedData,
  inconsistentOffsets,
  lastValue,
  nonmonotonicPoll,
  pollSkip,
  unseen,
  visibleThenGone,
} from "./read-rules.js";
import { committedOffset, generationBack, groupOwner, oldGenerationCommit, oneHolder } from "./group-rules.js";
import { duplicate, lostWrite, rejectedWritePresent, reordered, sequenceForgotten } from "./write-rules.js";
import { endGoesBack, followerInRange, foundByTime, logStart } from "./log-offset-rules.js";
import type { Entry } from "./client-operation-history.js";
import { ExportedHistory } from "./exported-history.js";
import { metadataBack, topicGone, topicIdReused } from "./metadata-rules.js";
import type { RuleContext, Rule, Allowances } from "./rule-interface.js";
import { ObservedLogs } from "./observed-logs.js";
import { ObservedShares } from "./observed-shares.js";
import { schemaIdOnce, schemaKept } from "./schema-rules.js";
import { shareAcknowledged, shareDeadLetters, shareDeliveryCount, shareLost, shareRecords } from "./share-rules.js";

/** More specific rules first, since one bug may violate several. */
export const RULES: readonly Rule[] = [
  badBytes,
  deletedData,
  duplicate,
  reordered,
  rejectedWritePresent,
  abortedRead,
  tornTransaction,
  booksBalance,
  fencedProducer,
  lastStable,
  copiedOnce,
  lastValue,
  inconsistentOffsets,
  pollSkip,
  nonmonotonicPoll,
  lostWrite,
  visibleThenGone,
  followerInRange,
  logStart,
  endGoesBack,
  sequenceForgotten,
  foundByTime,
  unseen,
  groupOwner,
  oneHolder,
  generationBack,
  oldGenerationCommit,
  committedOffset,
  shareRecords,
  shareAcknowledged,
  shareDeliveryCount,
  shareLost,
  shareDeadLetters,
  topicGone,
  topicIdReused,
  metadataBack,
  schemaIdOnce,
  schemaKept,
];

export interface OracleOptions {
  readonly allowances: Allowances;
  readonly violate: (rule: string, text: string) => void;
  readonly cover?: (point: CoveragePoint) => void;
  /** Whether to keep entries for export. Defaults to true. */
  readonly keep?: boolean;
  /** An existing instance, for callers that create the entries' partitions before the oracle. */
  readonly observed?: ObservedLogs;
}

export class Oracle {
  readonly history = new ExportedHistory();
  readonly observed: ObservedLogs;
  entries = 0;
  readonly #readers: readonly ((entry: Entry) => void)[];
  readonly #shares = new ObservedShares();
  readonly #keep: boolean;

  constructor(options: OracleOptions) {
    this.observed = options.observed ?? new ObservedLogs();
    const context: RuleContext = {
      allowances: options.allowances,
      observed: this.observed,
      shares: this.#shares,
      cover: options.cover ?? (() => undefined),
    };
    this.#readers = RULES.map((rule) => rule.watch(context, (text) => options.violate(rule.name, text)));
    this.#keep = options.keep ?? true;
  }

  add(entry: Entry): void {
    this.entries++;
    if (this.#keep) this.history.entries.push(entry);
    this.observed.note(entry);
    for (const read of this.#readers) read(entry);
    this.#shares.note(entry);
  }
}
