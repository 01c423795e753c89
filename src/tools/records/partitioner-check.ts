/** Compares the saved partitions of keys with those that producers would choose in the target topic. Pure. */
import { partitionOfKey } from "../../protocol/wire/partitioning-hashes.js";

const CRC_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  return crc;
});

function crc32(key: Uint8Array): number {
  let crc = -1;
  for (const byte of key) crc = (crc >>> 8) ^ (CRC_TABLE[(crc ^ byte) & 0xff] ?? 0);
  return ~crc >>> 0;
}

function fnv1a(key: Uint8Array): number {
  let hash = 0x811c9dc5 | 0;
  for (const byte of key) hash = Math.imul(hash ^ byte, 0x01000193);
  return hash;
}

/** The default partitioners of the Java client, librdkafka and Sarama. */
const PARTITIONERS: readonly (typeof partitionOfKey)[] = [
  partitionOfKey,
  (key, count) => crc32(key) % count,
  (key, count) => Math.abs(fnv1a(key) % count),
];

export class PartitionerCheck {
  readonly #partitioners = PARTITIONERS.map((partitioner) => ({ partitioner, misplaced: 0 }));
  #highestSaved = -1;
  #hasChangedKeys = false;

  constructor(private readonly partitionCount: number) {}

  add(key: Uint8Array | null, savedPartition: number, isKeyChanged: boolean): void {
    const count = this.partitionCount;
    this.#highestSaved = Math.max(this.#highestSaved, savedPartition);
    if (key === null) return;
    this.#hasChangedKeys ||= isKeyChanged;
    const partition = savedPartition < count ? savedPartition : partitionOfKey(key, count);
    for (const one of this.#partitioners) if (one.partitioner(key, count) !== partition) one.misplaced++;
  }

  /**
   * The number of records that are not in their key's partition, according to the best-matching partitioner. Returns 0
   * if the keys and the partition count are unchanged, because the application may have a custom partitioner.
   */
  get misplaced(): number {
    if (this.#highestSaved + 1 === this.partitionCount && !this.#hasChangedKeys) return 0;
    return Math.min(...this.#partitioners.map(({ misplaced }) => misplaced));
  }

  get exceedsTarget(): boolean {
    return this.#highestSaved >= this.partitionCount;
  }
}
