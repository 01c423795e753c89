/**
 * Checks what clients see. Every entry of the history updates `observed`, with what readers have seen of each log, and is then checked by each rule. The
 * first violation is reported with its rule's name. The oracle uses only what clients have sent and received.
 */
import type { CoveragePoint } from "../coverage/points.js";
import { abortedRead } from "./aborted-read.js";
import { badBytes } from "./bad-bytes.js";
import { booksBalance } from "./books-balance.js";
import { committedOffset } from "./committed-offset.js";
import { copiedOnce } from "./copied-once.js";
import { deletedData } from "./deleted-data.js";
import { duplicate } from "./duplicate.js";
import { endGoesBack } from "./end-goes-back.js";
import { fencedProducer } from "./fenced-producer.js";
import { followerInRange } from "./follower-in-range.js";
import { foundByTime } from "./found-by-time.js";
import { generationBack } from "./generation-back.js";
import { groupOwner } from "./group-owner.js";
import type { Entry } from "./history.js";
import { History } from "./history-lines.js";
import { inconsistentOffsets } from "./inconsistent-offsets.js";
import { lastStable } from "./last-stable.js";
import { lastValue } from "./last-value.js";
import { logStart } from "./log-start.js";
import { lostWrite } from "./lost-write.js";
import { metadataBack } from "./metadata-back.js";
import { nonmonotonicPoll } from "./nonmonotonic-poll.js";
import { oldGenerationCommit } from "./old-generation-commit.js";
import { oneHolder } from "./one-holder.js";
import { pollSkip } from "./poll-skip.js";
import { refusedWritePresent } from "./refused-write-present.js";
import { reordered } from "./reordered.js";
import type { RuleContext, Rule, Allowances } from "./rule.js";
import { ObservedLogs } from "./observed-logs.js";
import { ObservedShares } from "./observed-shares.js";
import { sequenceForgotten } from "./sequence-forgotten.js";
import { shareAcknowledged } from "./share-acknowledged.js";
import { shareDeadLetters } from "./share-dead-letters.js";
import { shareDeliveryCount } from "./share-delivery-count.js";
import { shareLost } from "./share-lost.js";
import { shareRecords } from "./share-records.js";
import { tornTransaction } from "./torn-transaction.js";
import { topicGone } from "./topic-gone.js";
import { topicIdReused } from "./topic-id-reused.js";
import { unseen } from "./unseen.js";
import { visibleThenGone } from "./visible-then-gone.js";

/** More specific rules first, since one bug may violate several. */
export const RULES: readonly Rule[] = [
  badBytes,
  deletedData,
  duplicate,
  reordered,
  refusedWritePresent,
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
];

export interface OracleOptions {
  readonly allowances: Allowances;
  readonly violate: (rule: string, text: string) => void;
  readonly cover?: (point: CoveragePoint) => void;
  /** Whether to keep entries for export; true if left out. */
  readonly keep?: boolean;
  /** If the partitions of the entries were made before the oracle. */
  readonly observed?: ObservedLogs;
}

export class Oracle {
  readonly history = new History();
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
