/** Describes where an incremental restore deletes records, or differs from a restore into an empty cluster. */
import { someNames } from "../../../platform/format/lists.js";
import { restoreAgain } from "./suggested-commands.js";
import type { LocatedRestoreOptions, PlannedCut, TopicPlan } from "./types.js";

interface Context {
  readonly options: LocatedRestoreOptions;
  readonly backup: string;
  /** The topics of the cluster. */
  readonly there: ReadonlySet<string | null>;
}

/** The offsets [from, to) that were restored from an older backup and are no longer in this backup. */
const expiredIn = ({ hasExpired, tail, log }: PlannedCut) =>
  hasExpired && tail !== null ? { from: tail.start, to: Math.min(log.start, tail.end) } : null;

export function incrementalNotes(topics: readonly TopicPlan[], { options, backup, there }: Context): readonly string[] {
  const ranges = (of: (cut: PlannedCut) => { readonly from: number; readonly to: number } | null) =>
    topics.flatMap(({ name, cuts }) =>
      cuts.flatMap((cut) => {
        const range = of(cut);
        return range === null ? [] : `${name}-${cut.log.partition} (offsets ${range.from} to ${range.to - 1})`;
      }),
    );
  const said = (names: readonly string[], text: (some: string) => string) =>
    names.length === 0 ? [] : [text(someNames(names))];
  const expired = ranges(expiredIn);
  if (options.standby !== true) {
    const command = restoreAgain(options, { backup, standby: true, dryRun: true });
    const holes = ranges(({ hasExpired, tail, log }) =>
      hasExpired && tail !== null && tail.end < log.start ? { from: tail.end, to: log.start } : null,
    );
    return [
      ...said(
        expired,
        (some) =>
          `records that the source has deleted remain in this cluster: ${some}; --standby deletes them, see ${command}`,
      ),
      ...said(holes, (some) => `neither this backup nor the previously restored backup contains ${some}`),
    ];
  }
  const isWhole = options.topics === null && topics.length > 0;
  const others = [...there].flatMap((name) => (isWhole && !topics.some((one) => one.name === name) && name) || []);
  return [
    ...said(expired, (some) => `--standby deletes the records that the source has deleted: ${some}`),
    ...said(others, (some) => `topics that are not in the backup are kept: ${some}`),
  ];
}
