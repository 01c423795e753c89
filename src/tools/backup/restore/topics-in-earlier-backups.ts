/**
 * Finds topics that were deleted before the chosen backup but exist in an earlier one. If a restore is rejected, these
 * may be the topics that the user wanted.
 */
import { nullOnError } from "../../../client/cluster/errors.js";
import { readCatalog } from "../catalog.js";
import type { Header } from "../manifest.js";
import type { Store } from "../store/store.js";
import type { RestoreOptions } from "./types.js";

export interface DeletedTopic {
  readonly name: string;
  /** The last backup with a topic that has this name and an id that is not in the chosen backup. */
  readonly last: Header;
  /** Whether `last` immediately precedes the chosen backup. */
  readonly isRecent: boolean;
}

/** Lists the most recent deletion first. Returns nothing if the user specified --backup or --until. */
export async function deletedBefore(store: Store, chosen: Header, options: RestoreOptions) {
  if (options.backup !== undefined || options.untilMs !== undefined) return [];
  const catalog = await nullOnError(readCatalog(store)); // errors are ignored: the result is only a hint
  const earlier = (catalog?.headers ?? []).filter((one) => one.id < chosen.id && one.clusterId === chosen.clusterId);
  const ids = new Set(chosen.topics.map(({ id }) => id));
  const isMeant = (name: string) => [options.topics, chosen.scope].every((names) => names?.includes(name) !== false);
  const deleted = new Map<string, DeletedTopic>();
  for (const last of earlier.toReversed())
    for (const { name, id } of last.topics)
      if (!ids.has(id) && isMeant(name) && !deleted.has(name))
        deleted.set(name, { name, last, isRecent: last === earlier.at(-1) });
  return [...deleted.values()];
}
