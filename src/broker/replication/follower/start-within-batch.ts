/**
 * DeleteRecords may move a log's start into the middle of a batch, and batches are sent whole. So a replica that starts again there receives a batch that begins below its
 * log start: it appends the batch, and then raises its start again (KAFKA-6975).
 */
import { offset, type Epoch } from "../../../platform/base/ids.js";
import { LogError, type PartitionLog } from "../../log/partition-log.js";
import { baseOffsetAt, isIntact, lastOffsetAt, splitBatches } from "../../../protocol/records/batch.js";
import type { World } from "../../../platform/world/world.js";

/** If the batches are invalid, the log stays as it is, or empty, and the next fetch decides again where to start. */
export async function startWithinBatch(
  { clock, logger }: World,
  log: PartitionLog,
  batches: Uint8Array,
  fetchEpoch: Epoch,
): Promise<void> {
  const { start } = log;
  const where = { topic: log.topic, partition: log.partition };
  if (!reaches(batches, start))
    return logger.error({ ...where, start }, "fetched records do not include the fetch offset: fetching them again");
  const kept = new Uint8Array(batches); // the fetcher reuses its buffer after the first await
  await log.resetTo(offset(baseOffsetAt(kept)));
  try {
    log.appendAsFollower(kept, { fetchEpoch, nowMs: clock.wallMs() });
    log.requestSync();
    await log.raiseStart(start);
  } catch (error) {
    if (!(error instanceof LogError)) throw error;
    logger.error({ ...where, detail: error.message }, "fetched records could not start the log: fetching them again");
  }
}

/** Is the first one an intact batch that includes this offset? Its base offset is not covered by the checksum. */
function reaches(batches: Uint8Array, start: number): boolean {
  const [first] = splitBatches(batches).spans;
  return (
    first !== undefined &&
    isIntact(batches, 0, first.bytes) &&
    baseOffsetAt(batches) >= 0 &&
    lastOffsetAt(batches) >= start
  );
}
