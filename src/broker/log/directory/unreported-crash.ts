/**
 * What the controller has yet to learn about a crash of this log directory. Recovery cannot prove that a log still has
 * all acknowledged records, so the controller compares it with another replica's before it may lead. Once the broker
 * has registered, the metadata has these facts. Until then, they must survive further restarts: the clean-shutdown file
 * records the crash, and a marker file lists the logs from which recovery discarded data.
 */
import { uuid, type Uuid } from "../../../platform/base/branded-id-types.js";
import { CoalescedTask } from "../../../platform/base/coalesced-task.js";
import { unlinkDurably, writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { Disk } from "../../../platform/world/disk.js";
import { unlessExhausted } from "../../../platform/world/full-disk.js";
import { DISCARDED, parsePartitionDirName, partitionDirName } from "../files/file-names.js";
import { decodeNames, encodeNames } from "../files/name-list.js";
import { readSmallFile, writeMarkerFile } from "../files/small-files.js";
import { isReadError } from "../files/unreadable-sectors.js";
import { readTopicId } from "./partition-directory.js";

type LogId = { readonly topicId: Uuid; readonly partition: number };

/** The marker is rewritten for each addition, so it stands for all logs beyond this many. */
const NAMES_MAX = 1_000;

export class UnreportedCrash {
  #exists: boolean;
  #discarded: LogId[] | "all";
  /** What `clear` has removed from `#discarded`. */
  #reported: readonly LogId[] | "all" = [];
  /** The partition directories that the marker has yet to list. */
  readonly #unmarked: string[] = [];
  readonly #marking = new CoalescedTask(() => markDiscarded(this.disk, this.path, this.#unmarked.splice(0)));

  /** @param isMarked the marker file exists */
  constructor(
    readonly disk: Disk,
    readonly path: string,
    { exists, isMarked }: { readonly exists: boolean; readonly isMarked: boolean },
  ) {
    this.#exists = exists;
    this.#discarded = isMarked ? markedLogs(disk, path) : [];
  }

  get exists(): boolean {
    return this.#exists;
  }

  /** The logs from which recovery discarded data that may have been acknowledged. */
  get discarded(): readonly LogId[] | "all" {
    return this.#discarded;
  }

  /** Whether this process has discarded data of the log, even if the metadata has the crash by now. */
  hasDiscarded({ topicId, partition }: LogId): boolean {
    const isLog = (one: LogId) => one.topicId === topicId && one.partition === partition;
    return [this.#discarded, this.#reported].some((logs) => logs === "all" || logs.some(isLog));
  }

  /** Must resolve before the data is discarded, because the next recovery would find an intact log. */
  async noteDiscard({ topic, topicId, partition }: LogId & { readonly topic: string }): Promise<void> {
    if (!this.#exists || this.hasDiscarded({ topicId, partition }) || this.#discarded === "all") return;
    this.#discarded.push({ topicId, partition });
    this.#unmarked.push(partitionDirName(topic, partition));
    await this.#marking.run();
  }

  /** Called when the metadata has the crash. A marker that outlived it would be reported with the next crash. */
  async clear(): Promise<void> {
    this.#exists = false;
    if (this.#discarded === "all" || this.#discarded.length > 0) this.#reported = this.#discarded;
    this.#discarded = [];
    const marker = `${this.path}/${DISCARDED}`;
    if (await this.disk.exists(marker)) await unlinkDurably(this.disk, marker);
  }
}

/**
 * Adds partition directories to the marker. If the disk is too full even for an empty marker, nothing is recorded,
 * because recovery must proceed so that retention can free space.
 */
export async function markDiscarded(disk: Disk, path: string, keys: readonly string[] | "all"): Promise<void> {
  if (keys !== "all" && keys.length === 0) return;
  const marker = `${path}/${DISCARDED}`;
  const before = (await disk.exists(marker)) ? readMarker(disk, path) : [];
  const names = keys === "all" || before === null ? null : [...new Set([...before, ...keys])];
  const isListed =
    names !== null &&
    names.length <= NAMES_MAX &&
    (await unlessExhausted(() => writeFileAtomically(disk, marker, encodeNames(names))));
  if (!isListed) await unlessExhausted(() => writeMarkerFile(disk, path, DISCARDED));
}

function readMarker(disk: Disk, path: string): readonly string[] | null {
  return decodeNames(readSmallFile(disk, `${path}/${DISCARDED}`, isReadError));
}

function markedLogs(disk: Disk, path: string): LogId[] | "all" {
  const keys = readMarker(disk, path);
  const logs = (keys ?? []).flatMap((key) => {
    const [name, id] = [parsePartitionDirName(key), readTopicId(disk, `${path}/${key}`)];
    return name === null || id === null ? [] : { topicId: uuid(id), partition: name.partition };
  });
  return logs.length === keys?.length ? logs : "all";
}
