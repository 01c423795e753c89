/**
 * Decides whether a restore can resume at the end of a partition, after an interruption or on top of an older backup. A
 * restore appends a batch only directly after a verified batch. If a log's last batch has this topic's origin mark, the
 * log therefore contains no records from other writers.
 */
import { counted } from "../../../platform/base/plurals.js";
import { nullOnError } from "../../../client/cluster/errors.js";
import type { TargetLog } from "../../copy/target-log.js";
import { readCatalog, readManifest } from "../catalog.js";
import { type Batch, loadChunk } from "../data-file.js";
import { type Chunk, type Header, type Manifest, settingOf, type StoredLog, type StoredTopic } from "../manifest.js";
import type { Store } from "../store/store.js";
import type { Cut } from "./committed-batches.js";
import { epochOfMark, lastEpochOf, markOfBackup } from "./batch-origin-marks.js";
import { mayMissTombstone, missedCommit, type Seam, staleKeys } from "./missed-commits-and-tombstones.js";
import { type Older, olderRecords, type Tail, tailOf } from "./read-target-log.js";

export type Continuation =
  /** `older` describes the partition's records below the backup's log start offset. */
  | { readonly do: "continue"; readonly tail: Tail; readonly older: Older | null }
  /** See compare-tiered-topic.ts. A partition is not verified if it has no batch in common with the backup. */
  | { readonly do: "keep"; readonly tail: Tail; readonly isVerified: boolean; readonly displaced: number }
  | { readonly do: "refuse"; readonly tail: Tail; readonly why: string };

export class ResumeCheck {
  #headers: Promise<readonly Header[]> | undefined;
  readonly #manifests = new Map<string, Promise<Manifest | null>>();

  constructor(
    readonly store: Store,
    readonly header: Header,
  ) {}

  async of(target: TargetLog, topic: StoredTopic, cut: Cut): Promise<Continuation> {
    const { log, end } = cut;
    const tail = await target.side.withRetries(target.partitionRef, () => tailOf(target));
    const reject = (why: string): Continuation => ({ do: "refuse", tail, why });
    if (tail.start === tail.end)
      return tail.end <= Math.min(log.start, end)
        ? { do: "continue", tail, older: null }
        : reject(`is empty up to offset ${tail.end}, so the origin of its earlier records cannot be verified`);
    if (tail.mark === null) return reject("ends with records that were not written by a restore");
    const isSameRestore = tail.mark === target.origin && tail.end <= end;
    const why = isSameRestore ? null : await this.#obstacle(target, topic, cut, { ...tail, mark: tail.mark });
    if (why !== null) return reject(why);
    const count = Number(settingOf(topic, "retention.bytes")) > 0 ? "all" : "first";
    return {
      do: "continue",
      tail,
      older: await olderRecords(target, tail.start, Math.min(log.start, tail.end), count),
    };
  }

  async #obstacle(target: TargetLog, topic: StoredTopic, cut: Cut, tail: Tail & { readonly mark: number }) {
    const { log } = cut;
    const epoch = epochOfMark(tail.mark, topic.id, log) ?? (await this.#epochByBackup(tail, topic, log));
    if (epoch === null)
      return (await this.#isOfNamesake(tail.mark, topic, log))
        ? `was restored from a different topic named ${topic.name}: the topic was deleted and recreated between the backups`
        : "was copied, restored with --until, or restored from another topic";
    if (tail.end > cut.end)
      return `ends at offset ${tail.end}, but this restore ends at ${cut.end}: the partition was restored from a newer backup, or the source has lost records`;
    if (cut.untilMs < Infinity)
      return "was restored without --until, and --until cannot be combined with an incremental restore";
    const seam = { log, target, start: tail.start, at: tail.end, load: this.#loader(log) };
    if (!(await hasEpoch(seam, epoch)))
      return "has records that the source has lost, for example in an unclean leader election";
    const missed = await missedCommit(seam);
    if (missed !== null)
      return `lacks offset ${missed}: its transaction was open in the older backup, and is committed in this backup. Use --standby to make restores stop before open transactions`;
    if (!mayMissTombstone(topic, log, tail.end, this.header.pointMs)) return null;
    const stale = await staleKeys(this.store, seam);
    return stale === 0
      ? null
      : `has ${counted(stale, "key")} that the source has deleted, but this backup has no matching tombstone: restore at intervals shorter than delete.retention.ms`;
  }

  /** Caches the last loaded file, because all checks begin with the same file. */
  #loader(log: StoredLog): Seam["load"] {
    let last: { readonly chunk: Chunk; readonly batches: Promise<readonly Batch[]> } | undefined;
    return (chunk) => {
      if (last?.chunk !== chunk) last = { chunk, batches: loadChunk(this.store, log, chunk) };
      return last.batches;
    };
  }

  #catalog(): Promise<readonly Header[]> {
    return (this.#headers ??= nullOnError(readCatalog(this.store)).then((catalog) => catalog?.headers ?? []));
  }

  /** An origin mark from an older Kontiki version identifies a backup, whose manifest provides the leader epoch. */
  async #epochByBackup({ mark, end }: Tail, topic: StoredTopic, { partition }: StoredLog): Promise<number | null> {
    const id = (await this.#catalog()).find((one) => markOfBackup(one.id, topic.id, Infinity) === mark)?.id;
    if (id === undefined) return null;
    const reading = this.#manifests.get(id) ?? nullOnError(readManifest(this.store, id));
    this.#manifests.set(id, reading);
    const log = (await reading)?.logs.find((one) => one.topic === topic.name && one.partition === partition);
    return log === undefined ? null : (log.chunks.find((one) => one.end >= end)?.last.epoch ?? lastEpochOf(log));
  }

  async #isOfNamesake(mark: number, topic: StoredTopic, log: StoredLog): Promise<boolean> {
    return (await this.#catalog()).some((backup) =>
      backup.topics.some(
        ({ name, id }) =>
          name === topic.name &&
          id !== topic.id &&
          (epochOfMark(mark, id, log) !== null || markOfBackup(backup.id, id, Infinity) === mark),
      ),
    );
  }
}

/**
 * Whether the backed-up log has this leader epoch at or after the last restored offset. The manifest is sufficient
 * unless the epoch ends within a data file.
 */
async function hasEpoch({ log, at, load }: Seam, epoch: number): Promise<boolean> {
  const [first, ...later] = log.chunks.filter(({ end }) => end >= at);
  if (at <= log.start || first === undefined) return true; // the backup has no batch that could contradict the epoch
  if ([first, ...later].some(({ last }) => last.epoch === epoch)) return true;
  const headers = (await load(first)).map(({ header }) => header);
  const rest = headers.filter(({ lastOffset }) => lastOffset >= at - 1);
  if (rest.some(({ leaderEpoch }) => leaderEpoch === epoch)) return true;
  // Compaction may have removed the last batches of the epoch.
  const [before, after] = [headers.findLast(({ lastOffset }) => lastOffset < at - 1), rest[0]];
  const isInGap = after !== undefined && (after.baseOffset >= at || after.recordCount === 0);
  return isInGap && (before?.leaderEpoch ?? 0) <= epoch && epoch < after.leaderEpoch;
}
