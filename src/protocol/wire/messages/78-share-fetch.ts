/**
 * ShareFetch, Kafka protocol key 78. A member of a share group acknowledges records and acquires more (KIP-932).
 *
 *   v1  the first stable version
 *   v2  a strict limit of records (KIP-1206); renewed locks (KIP-1222)
 *
 * Kontiki adds tagged fields, which other brokers skip: a rejection reason, a redelivery delay for releases, and the
 * defaults of a queue.
 */
import { array, bool, defaults, ignorable, int16, int32, int64, int8, nullable, OWN_TAGS, records, request, response, since, string, struct, tagged, uuid, type Infer } from "../message.js";

/** The maximum redelivery delay of a release. Longer delays are clamped. */
export const DELAY_MAX_MS = 3_600_000;

export const acknowledgementBatch = struct({
  firstOffset: int64(),
  lastOffset: int64(), // inclusive
  // One for all offsets, or one for each: 0 gap, 1 accept, 2 release, 3 reject, 4 renew.
  acknowledgeTypes: array(int8()),
  // Kontiki extension: the rejection reason for dead letters.
  reason: tagged(OWN_TAGS, defaults(null, nullable(string()))),
  delayMs: tagged(OWN_TAGS + 1, int32()), // Kontiki extension: the delay before released records are redelivered
});

export const leaderIdAndEpoch = struct({
  leaderId: int32(),
  leaderEpoch: int32(),
});

export const nodeEndpoint = struct({
  nodeId: int32(),
  host: string(),
  port: int32(),
  rack: defaults(null, nullable(string())),
});

export const ShareFetchRequest = request({ key: 78, versions: [1, 2], flexibleSince: 0 }, {
  groupId: defaults(null, nullable(string())),
  memberId: nullable(string()),
  shareSessionEpoch: int32(), // 0 opens the session, -1 closes it
  maxWaitMs: int32(),
  minBytes: int32(),
  maxBytes: defaults(2147483647, int32()),
  maxRecords: int32(),
  batchSize: int32(),
  shareAcquireMode: ignorable(since(2, int8())), // 0 whole batches, 1 at most maxRecords
  isRenewAck: since(2, bool()),
  topics: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partitionIndex: int32(),
      acknowledgementBatches: array(acknowledgementBatch),
    })),
  })),
  forgottenTopicsData: array(struct({
    topicId: uuid(),
    partitions: array(int32()),
  })),
  asksDelays: tagged(OWN_TAGS, bool()), // Kontiki extension: requests `hasDelays` in the response
  // Kontiki extension: selects the defaults in queue-defaults.ts
  isQueue: tagged(OWN_TAGS + 1, bool()),
});
export type ShareFetchRequest = Infer<typeof ShareFetchRequest>;

export const ShareFetchResponse = response({ key: 78, versions: [1, 2], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  errorMessage: defaults(null, nullable(string())),
  acquisitionLockTimeoutMs: int32(),
  responses: array(struct({
    topicId: uuid(),
    partitions: array(struct({
      partitionIndex: int32(),
      errorCode: int16(),
      errorMessage: defaults(null, nullable(string())),
      acknowledgeErrorCode: int16(),
      acknowledgeErrorMessage: defaults(null, nullable(string())),
      currentLeader: leaderIdAndEpoch,
      records: records(),
      acquiredRecords: array(struct({
        firstOffset: int64(),
        lastOffset: int64(), // inclusive
        deliveryCount: int16(),
      })),
    })),
  })),
  nodeEndpoints: array(nodeEndpoint),
  hasDelays: tagged(OWN_TAGS, bool()), // Kontiki extension, if requested: this broker supports `delayMs`
});
export type ShareFetchResponse = Infer<typeof ShareFetchResponse>;
