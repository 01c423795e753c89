/**
 * How `kontiki status` detects a restore that is running or was interrupted.
 *
 * A restore has to disable time-based segment rolling anyway. It does so with a value of `segment.ms` that nobody would
 * choose, so the marker is created atomically with the topic, and requires no additional permission or setting.
 */
import { someNames } from "../../platform/format/lists.js";
import { type Adviser, commandOn } from "../common/suggested-commands.js";

export const RESTORE_MARKER = { name: "segment.ms", value: "9007199254737867" } as const;

const UNFINISHED = "a restore has not completed";

export const isUnfinishedRestore = (problem: string): boolean => problem.startsWith(UNFINISHED);

/** @param topics the topics that have the marker */
export const unfinishedRestoreProblem = (topics: readonly string[]): string =>
  `${UNFINISHED} (marked on ${someNames(topics, 3)})`;

export function unfinishedRestoreNote(topic: string, { offer }: Adviser): string {
  const unmark = offer(commandOn("topics alter", topic, "--remove-config", RESTORE_MARKER.name));
  return `records, committed offsets, users or ACLs may be missing until the restore completes. If it is no longer running, repeat it with the options that it printed. To abandon it, delete the marked topics, or check their retention settings and remove each marker, as in ${unmark}`;
}
