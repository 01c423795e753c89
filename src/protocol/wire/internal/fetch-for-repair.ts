/**
 * FetchForRepair, a Kontiki API between brokers: reads from any replica, whatever its role, to repair another one. It
 * is not listed in ApiVersions, and is sent only to brokers that support feature level 8.
 */
import { bool, int16, int32, int64, nullable, records, request, response, uuid, type Infer } from "../message.js";

const FETCH_FOR_REPAIR = { key: 31_060, versions: [0, 0], flexibleSince: null } as const;

export const FetchForRepairRequest = request(FETCH_FOR_REPAIR, {
  topicId: uuid(),
  partition: int32(),
  offset: int64(),
  upTo: int64(), // batches that begin at or after this offset are not read
  verifiesOnly: bool(), // the batches are read and verified, but not returned
  wantsProducers: bool(), // `records` holds the resume point at `offset` instead of batches
  anchorOffset: int64(), // a later offset of the asking replica; -1 if there is none
});
export type FetchForRepairRequest = Infer<typeof FetchForRepairRequest>;

export const FetchForRepairResponse = response(FETCH_FOR_REPAIR, {
  errorCode: int16(), // REPLICA_NOT_AVAILABLE: ask again later
  logStartOffset: int64(),
  localLogStartOffset: int64(),
  logEndOffset: int64(),
  highWatermark: int64(),
  compactedTo: int64(), // compaction may have removed records below this offset
  corruptEnd: int64(), // the end of the last known corrupt range; 0 if there is none
  anchorEpoch: int32(), // the leader epoch at `anchorOffset`; -1 if the log lacks that offset
  isCorrupt: bool(), // the offsets from `offset` to `nextOffset` are corrupt
  nextOffset: int64(), // the offset after the batches that were read
  records: nullable(records()), // with `isCorrupt`: the batch, if only its leader epoch is in doubt
});
export type FetchForRepairResponse = Infer<typeof FetchForRepairResponse>;
