/** Group epochs, and the topic metadata hash that detects changes to a group's subscribed topics. */
import { crc32c } from "../../../platform/base/crc32c.js";
import { writeUuid } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { murmur2 } from "../../../protocol/wire/partitioning-hashes.js";

/** The epoch of a group without subscribed topics. Epoch 0 is reserved for joining. */
export const FIRST_EPOCH = 1;
const EPOCH_MAX = 0x7fffffff;

/** @param epoch may be out of range, because it can be loaded from the log */
export function nextEpoch(epoch: number): number {
  return epoch < EPOCH_MAX ? Math.max(FIRST_EPOCH, epoch) + 1 : FIRST_EPOCH;
}

/** A sum, so that the order of topics does not matter. Racks are left out, since no assignor here uses them. */
export function hashTopics(names: ReadonlySet<string>, topics: Pick<MetadataImage, "topic">): bigint {
  const bytes = Buffer.alloc(20);
  let high = 0;
  let low = 0;
  for (const name of names) {
    const topic = topics.topic(name);
    if (topic === null) continue;
    writeUuid(topic.id, bytes, 0);
    bytes.writeInt32BE(topic.partitionCount, 16);
    high = (high + murmur2(bytes)) | 0;
    low = (low + crc32c(bytes)) >>> 0;
  }
  return (BigInt(high) << 32n) | BigInt(low);
}
