/** Processes the groups of one request in time slices, and limits how much group state the response contains. */
import { usableHeapBytes } from "../../../platform/world/memory-budget-split.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

/** Limits the groups that wait for a commit concurrently. Their responses are built in one event loop iteration. */
const WINDOW = { groups: 500, bytes: 512 * 1024 };
/** The state that one response may list, as a fraction of the heap. */
const HEAP_FRACTION = 1 / 16;
const STATE_MIN_BYTES = 4 * 1024 * 1024;
const STEPS_PER_GROUP = 20;

/** The error for a group that does not fit in the response. Admin clients retry these groups. */
export const ASK_AGAIN = "COORDINATOR_LOAD_IN_PROGRESS";

export interface GroupReads<Item, Result> {
  readonly idOf: (item: Item) => string;
  /** @param fits false once the response is full; the first group always fits */
  readonly serve: (item: Item, fits: boolean) => Promise<Result>;
  /** Whether the response lists all offsets of the group. Otherwise only a repeated group counts towards the limit. */
  readonly listsOffsets?: (item: Item) => boolean;
  /** If set, receives the results in order, and the returned array is empty. */
  readonly take?: (result: Result) => void;
}

export async function eachGroup<Item, Result>(
  { groups }: Pick<BrokerServices, "groups">,
  items: readonly Item[],
  reads: GroupReads<Item, Result>,
): Promise<Result[]> {
  if (items.length <= 1 && reads.take === undefined)
    return await Promise.all(items.map((item) => reads.serve(item, true)));
  const isLarge =
    items.length > WINDOW.groups ||
    items.reduce((bytes, item) => bytes + groups.heldBytes(reads.idOf(item)), 0) > WINDOW.bytes;
  const serveAll = () => inSlices(groups, items, reads);
  return await (isLarge ? groups.listings.run(serveAll) : serveAll());
}

async function inSlices<Item, Result>(
  groups: BrokerServices["groups"],
  items: readonly Item[],
  { idOf, serve, listsOffsets, take }: GroupReads<Item, Result>,
): Promise<Result[]> {
  const slice = groups.world.slices.task("requests for many groups");
  const seen = new Set<string>();
  const results: Result[] = [];
  const add = take ?? ((result: Result) => void results.push(result));
  let leftBytes = Math.max(STATE_MIN_BYTES, usableHeapBytes(groups.world.memoryBudget.limits) * HEAP_FRACTION);
  let window: Promise<Result>[] = [];
  let windowBytes = 0;
  for (const item of items) {
    if (slice.isOver(STEPS_PER_GROUP)) await slice.next();
    const groupId = idOf(item);
    const bytes = groups.heldBytes(groupId);
    const counts = seen.has(groupId) || listsOffsets?.(item) === true;
    const served = serve(item, !counts || leftBytes > 0);
    served.catch(() => undefined); // it is awaited with its window, possibly some slices later
    window.push(served);
    seen.add(groupId);
    if (counts) leftBytes -= bytes;
    windowBytes += bytes;
    if (window.length < WINDOW.groups && windowBytes < WINDOW.bytes) continue;
    for (const result of await Promise.all(window)) add(result);
    [window, windowBytes] = [[], 0];
  }
  for (const result of await Promise.all(window)) add(result);
  return results;
}

export async function eachGroupId<Result>(
  services: Pick<BrokerServices, "groups">,
  groupIds: Iterable<string>,
  serve: (groupId: string, fits: boolean) => Promise<Result>,
): Promise<Result[]> {
  return await eachGroup(services, [...groupIds], { idOf: (groupId) => groupId, serve });
}
