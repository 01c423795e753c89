/**
 * WriteTxnMarkers, Kafka protocol key 27. Ends transactions in the partitions that a broker leads.
 *
 *   v1  flexible
 *   v2  the version of the transaction (KIP-1228)
 */
import { array, bool, defaults, ignorable, int16, int32, int64, int8, OWN_TAGS, request, response, since, string, struct, tagged, type Infer } from "../message.js";

export const WriteTxnMarkersRequest = request({ key: 27, versions: [1, 2], flexibleSince: 1 }, {
  markers: array(struct({
    producerId: int64(),
    producerEpoch: int16(),
    transactionResult: bool(),
    topics: array(struct({
      name: string(),
      partitionIndexes: array(int32()),
    })),
    coordinatorEpoch: int32(),
    transactionVersion: ignorable(since(2, int8())),
    // Kontiki extension: the markers' timestamp, or -1 to use the leader's clock.
    decidedMs: tagged(OWN_TAGS, defaults(-1n, int64())),
  })),
});

export const WriteTxnMarkersResponse = response({ key: 27, versions: [1, 2], flexibleSince: 1 }, {
  markers: array(struct({
    producerId: int64(),
    topics: array(struct({
      name: string(),
      partitions: array(struct({
        partitionIndex: int32(),
        errorCode: int16(),
      })),
    })),
  })),
});
export type WriteTxnMarkersResponse = Infer<typeof WriteTxnMarkersResponse>;
