/** The schema of `<offset>.snapshot` in a partition directory, after the int16 version (see version-prefix.ts). */
import { array, data, int16, int32, int64, struct, uint32 } from "../message.js";

export const ProducerSnapshot = data({ versions: [1, 1], flexibleSince: null }, {
  crc: uint32(), // CRC-32C of the rest
  producerEntries: array(struct({
    producerId: int64(),
    epoch: int16(),
    lastSequence: int32(),
    lastOffset: int64(), // the last offset of the producer's last batch; -1: none
    offsetDelta: int32(), // last offset of that batch minus its first
    timestamp: int64(),
    coordinatorEpoch: int32(),
    currentTxnFirstOffset: int64(), // -1: no open transaction
  })),
});
