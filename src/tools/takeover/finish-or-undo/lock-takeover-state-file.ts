/** Shared by `undo` and `finish`: finds and locks the node's takeover record. The settings need not be valid. */
import type { NodeConfig } from "../../../node/config.js";
import type { SettingsSource } from "../../../node/load-settings.js";
import {
  directoriesIn,
  ourDirectoryIn,
  parseTakenOver,
  relocated,
  TAKEOVER_FILE,
  type TakenOver,
} from "../../../node/kafka-migration-marker-file.js";
import type { Disk, DiskLock } from "../../../platform/world/disk.js";
import type { Ask } from "../../common/prompts-and-progress.js";
import { readText } from "../state-file.js";
import { rejectTakeover } from "../steps/shared-takeover-errors.js";
import { readEnds, type LogEnd } from "../plan-files.js";
import type { OnProgress } from "../types.js";

export type Source = Pick<SettingsSource, "read" | "environment">;

export interface EndingOptions {
  /** The confirmation prompt, or null for a dry run. */
  readonly ask: Ask | null;
  readonly onProgress?: OnProgress;
  /** Absent if the node's settings are invalid, in which case the controllers cannot be queried. */
  readonly config?: Pick<NodeConfig, "voters" | "roles" | "settings"> | undefined;
  /** The data losses that the user accepts with --accept-loss. */
  readonly acceptLoss?: readonly string[] | undefined;
}

/** The idle timeout for fetching the metadata from the controllers. */
export const METADATA_TIMEOUT_MS = 5_000;

export interface TakenNode {
  /** The takeover record, updated with the directories' current paths. */
  readonly record: TakenOver;
  /** The offsets of the migrated logs. Empty if the node has not built its directories. */
  readonly ends: readonly LogEnd[];
  /** Configured directories that were added after the takeover. */
  readonly added: readonly string[];
}

/** @returns null if no takeover record exists @throws TakeoverRejected if the settings omit a migrated directory */
async function findNode(disk: Disk, source: Source): Promise<TakenNode | null> {
  const { data, metadata } = directoriesIn(source.read().values, source.environment);
  const paths = [...new Set(metadata === null ? data : [...data, metadata])];
  const present = new Set<string>();
  for (const path of paths.flatMap((one) => [one, ourDirectoryIn(one)])) if (await disk.exists(path)) present.add(path);
  for (const directory of present) {
    const text = await readText(disk, `${directory}/${TAKEOVER_FILE}`);
    if (text === null) continue;
    const stored = parseTakenOver(text, `${directory}/${TAKEOVER_FILE}`);
    const record = relocated(stored, paths, (path) => present.has(path));
    if (record.folders.length === 0 || (record.folders.length < stored.folders.length && stored.state !== "undoing")) {
      const all = stored.folders.map(({ from, into }) => (into === ourDirectoryIn(from) ? from : into)).join(", ");
      rejectTakeover(
        "folder-missing",
        `the settings do not include all directories of the takeover: list ${all} in log.dirs again`,
      );
    }
    const added = paths.filter((path) => !record.folders.some(({ from, into }) => path === from || path === into));
    let ends = null;
    for (const { into } of record.folders) ends ??= await readEnds(disk, into);
    return { record, ends: ends ?? [], added };
  }
  return null;
}

/** Prevents a concurrent undo and finish, which would delete both copies. A running node does not take this lock. */
const ENDING_LOCK = ".lock.takeover";

/** Locks the directories and rereads the takeover record. @param work receives null if there is no record */
export async function withNode<T>(
  disk: Disk,
  source: Source,
  work: (node: TakenNode | null) => Promise<T>,
): Promise<T> {
  const before = await findNode(disk, source);
  if (before === null) return work(null);
  const locks: DiskLock[] = [];
  try {
    for (const into of new Set(before.record.folders.map((directory) => directory.into))) {
      if (!(await disk.exists(into))) continue;
      const lock = await disk.lock(`${into}/${ENDING_LOCK}`);
      locks.push(
        lock ??
          rejectTakeover(
            "in-use",
            `another "takeover undo" or "takeover finish" is running on ${into}: wait for it to complete`,
          ),
      );
    }
    return await work(await findNode(disk, source));
  } finally {
    for (const lock of locks) await lock.release();
  }
}

export async function confirm(ask: Ask, lines: readonly string[]): Promise<void> {
  if (!(await ask(lines.join("\n")))) rejectTakeover("declined", "nothing was changed");
}
