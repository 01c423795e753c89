/** The epoch of a group, and the hash by which it notices that its topics have changed. */
import { crc32c } from "../../../platform/base/crc32c.js";
import { writeUuid } from "../../../platform/base/ids.js";
import type { MetadataImage } from "../../../controller/metadata/image.js";
import { murmur2 } from "../../../protocol/wire/hashes.js";

/** The epoch of a group without subscribed topics. Above 0, since a heartbeat with epoch 0 joins. */
export const FIRST_EPOCH = 1;
const EPOCH_MAX = 0x7fffffff;

/** @param epoch  any value, since it may come from a log */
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
