/** Topics that were deleted before the chosen backup, and that an earlier one still has: a user who is refused may have come for these. */
import { answered } from "../../../client/cluster/errors.js";
import { readCatalog } from "../catalog.js";
import type { Header } from "../manifest.js";
import type { Store } from "../store/store.js";
import type { RestoreOptions } from "./types.js";

export interface DeletedTopic {
  readonly name: string;
  /** The last backup that has a topic of this name other than the chosen backup's. */
  readonly last: Header;
  /** No backup of the cluster lies between that one and the chosen one. */
  readonly isRecent: boolean;
}

/** The latest deletion first. None for a user who has said which backup or time is meant. */
export async function deletedBefore(store: Store, chosen: Header, options: RestoreOptions) {
  if (options.backup !== undefined || options.untilMs !== undefined) return [];
  const catalog = await answered(readCatalog(store)); // it is only for advice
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
