/** Verifies a restore by comparing each partition's start and end offsets with the backup. */
import type { Extent } from "../../copy/fetch-and-append-requests.js";
import type { TargetLog } from "../../copy/target-log.js";
import { someNames } from "../../../platform/format/lists.js";
import { TopicGone } from "../../../client/cluster/errors.js";

export interface Compared {
  readonly key: string;
  readonly wanted: Extent;
  /** The partition's offsets in the cluster, or null if the topic was deleted. */
  readonly found: Extent | null;
  /** Whether retention is expected to delete restored records, because of --same-retention. */
  readonly mayBeShortened: boolean;
  /** Whether --standby had to delete the records below `wanted.start`. */
  readonly isTrimmed?: boolean;
}

export function extentOf(target: TargetLog): Promise<Extent | null> {
  return target.side
    .withRetries(target.partitionRef, () => target.append(null))
    .catch((error: unknown) => {
      if (error instanceof TopicGone) return null;
      throw error;
    });
}

/** Reports mismatches. A log may start earlier than in the backup, because the extra offsets contain no records. */
export function differences(partitions: readonly Compared[]) {
  const gone = partitions.filter(({ found }) => found === null).map(({ key }) => key);
  const there = partitions.flatMap(({ found, ...one }) => (found === null ? [] : [{ ...one, found }]));
  const shortened = (mayBe: boolean) =>
    there
      .filter(
        ({ wanted, found, mayBeShortened }) =>
          mayBeShortened === mayBe && wanted.start < Math.min(found.start, wanted.end),
      )
      .map(({ key, wanted, found }) => `${key} (offsets ${wanted.start} to ${Math.min(found.start, wanted.end) - 1})`);
  const endsEarly = there
    .filter(({ wanted, found }) => found.end < wanted.end)
    .map(({ key, wanted, found }) => `${key} ends at offset ${found.end}, not ${wanted.end}`);
  const untrimmed = there
    .filter((one) => one.isTrimmed === true && one.found.start < one.wanted.start)
    .map(({ key }) => key);
  const longer = there.filter(({ wanted, found }) => found.end > wanted.end).map(({ key }) => key);
  const said = (names: readonly string[], text: (some: string) => string) =>
    names.length === 0 ? [] : [text(someNames(names))];
  return {
    problems: [
      ...said(gone, (some) => `the topics of ${some} were deleted during the restore`),
      ...said(shortened(false), (some) => `restored records of ${some} were deleted during the restore`),
      ...said(untrimmed, (some) => `the records that the source has deleted are still in ${some}`),
      ...said(endsEarly, (some) => `${some}: run this command again`),
    ],
    notes: [
      ...said(shortened(true), (some) => `retention has deleted restored records of ${some}`),
      ...said(longer, (some) => `producers have written to ${some} after the restored records`),
    ],
  };
}
