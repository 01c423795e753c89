/**
 * DescribeReplication, an API of Kontiki: stalled partitions and the progress of followers that are catching up. It is
 * not listed in ApiVersions. Clients send it only to brokers whose state there has `hasReplicationReport`.
 */
import { array, float64, int32, request, response, string, struct, type Infer } from "../schema.js";

const DESCRIBE_REPLICATION = { key: 31_033, versions: [0, 0], flexibleSince: null } as const;

export const DescribeReplicationRequest = request(DESCRIBE_REPLICATION, {});

export const DescribeReplicationResponse = response(DESCRIBE_REPLICATION, {
  throttleTimeMs: int32(),
  stalled: array(struct({ // partitions led here
    topic: string(),
    partition: int32(),
    stalledMs: float64(), // for how long records have waited without the high watermark advancing
    records: float64(), // above the high watermark
    waitsFor: array(int32()), // ISR members that have not stored the first of them
  })),
  catchUps: array(struct({ // summed over the partitions led here in which the follower is outside the ISR
    follower: int32(),
    partitions: int32(),
    lagBytes: float64(), // an estimate, without partitions that the follower has not fetched yet
    bytesPerSecond: float64(),
    remainingMs: float64(), // -1: the lag is not shrinking
    idleMs: float64(), // since its fetch offset last advanced in any of them
  })),
  incoming: array(struct({ // responses of leaders that have been arriving here for seconds
    leader: int32(),
    receivingMs: float64(),
  })),
});
export type DescribeReplicationResponse = Infer<typeof DescribeReplicationResponse>;
export type StalledPartition = DescribeReplicationResponse["stalled"][number];
export type CatchUp = DescribeReplicationResponse["catchUps"][number];
export type IncomingResponse = DescribeReplicationResponse["incoming"][number];
