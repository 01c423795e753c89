import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { offset } from "../../../platform/base/branded-id-types.js";
import type { World } from "../../../platform/world/world.js";
import type { Replica } from "../replica.js";

/** Raises the log start offset past the oldest segment files, which every replica has lost. */
export async function skipMissingFiles(
  { events, logger }: World,
  replica: Replica,
  to: number,
  { replicas }: PartitionImage,
): Promise<void> {
  const { topic, partition, log } = replica;
  const from = log.start;
  if (to <= from) return;
  events.notePartition(replica, { kind: "log-start-moved", from, to, cause: "missing-files" });
  logger.error({ topic, partition, from, to }, "no replica has the oldest segment files: raised the log start offset");
  replica.raiseHighWatermark(to);
  if (replicas.length === 1) log.repair.skipUnsaved(to);
  else await log.raiseStart(offset(to));
}
