/**
 * DescribeShareGroupOffsets, Kafka protocol key 90. The start offsets of share groups (KIP-932).
 *
 *   v1  the lag (KIP-1226)
 */
import { givenUpField } from "../internal/undeliverable-share-record-counts.js";
import { array, bool, defaults, ignorable, int16, int32, int64, nullable, OWN_TAGS, request, response, since, string, struct, tagged, uuid, type Infer } from "../message.js";

export const DescribeShareGroupOffsetsRequest = request({ key: 90, versions: [0, 1], flexibleSince: 0 }, {
  groups: array(struct({
    groupId: string(),
    topics: nullable(array(struct({
      topicName: string(),
      partitions: array(int32()),
    }))),
  })),
  asksGivenUp: tagged(OWN_TAGS, bool()), // Kontiki extension: requests `givenUp` in the response
});
export type DescribeShareGroupOffsetsRequest = Infer<typeof DescribeShareGroupOffsetsRequest>;

export const DescribeShareGroupOffsetsResponse = response({ key: 90, versions: [0, 1], flexibleSince: 0 }, {
  throttleTimeMs: int32(),
  groups: array(struct({
    groupId: string(),
    topics: array(struct({
      topicName: string(),
      topicId: uuid(),
      partitions: array(struct({
        partitionIndex: int32(),
        startOffset: int64(),
        leaderEpoch: int32(),
        lag: ignorable(since(1, defaults(-1n, int64()))), // -1: unknown
        errorCode: int16(),
        errorMessage: defaults(null, nullable(string())),
        givenUp: givenUpField, // Kontiki extension, if requested
      })),
    })),
    errorCode: int16(),
    errorMessage: defaults(null, nullable(string())),
  })),
});
export type DescribeShareGroupOffsetsResponse = Infer<typeof DescribeShareGroupOffsetsResponse>;
