/** Checks that a restore's data files are readable, before anything is changed. */
import { UserError } from "../../../client/cluster/errors.js";
import { someNames } from "../../../platform/format/lists.js";
import { forEachConcurrently, Throttle } from "../throttle.js";
import { unreadableFiles } from "../catalog.js";
import { chunkKey, type StoredLog } from "../manifest.js";
import { getWhole, type Store, StoreError } from "../store/store.js";
import { findCorruption } from "../verify.js";
import { chunksToRead } from "./committed-batches.js";
import type { TopicPlan } from "./types.js";

const logsOf = (topics: readonly TopicPlan[]): readonly StoredLog[] =>
  topics.flatMap(({ cuts }) => cuts.map((cut) => ({ ...cut.log, chunks: chunksToRead(cut) })));

function throwIfFaults(faults: readonly string[]): void {
  if (faults.length > 0) throw new UserError(`nothing was restored: ${someNames(faults, 3)}`);
}

/**
 * Also reads one byte of each partition's oldest file, because a listing reveals neither Intelligent-Tiering's archive
 * tiers nor a missing permission or encryption key.
 * @throws UserError
 */
export async function checkFiles(store: Store, topics: readonly TopicPlan[]): Promise<void> {
  const logs = logsOf(topics);
  throwIfFaults(await unreadableFiles(store, logs));
  const oldest = logs.flatMap((log) => log.chunks.slice(0, 1).map((chunk) => chunkKey(log, chunk)));
  await forEachConcurrently(oldest, async (key) => {
    await getWhole(store, key, { start: 0, end: 1 }).catch((error: unknown) => {
      if (!(error instanceof StoreError)) throw error;
      throwIfFaults([error.message]);
    });
  });
}

/**
 * Verifies the files of all topics, because any corrupt file aborts the restore and would leave a replaced topic
 * incomplete.
 * @throws UserError
 */
export async function verifyFiles(
  store: Store,
  topics: readonly TopicPlan[],
  { clock, line }: Throttle,
): Promise<void> {
  throwIfFaults([...(await findCorruption(store, logsOf(topics), new Throttle(clock, line))).faults.values()]);
}
