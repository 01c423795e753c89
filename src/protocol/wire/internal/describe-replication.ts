/**
 * DescribeReplication, a Kontiki API: stalled partitions, and the progress of followers that are catching up. It is not
 * listed in ApiVersions. Clients send it only if the broker's ApiVersions response sets `hasReplicationReport`.
 */
import { array, float64, int32, request, response, string, struct, type Infer } from "../message.js";

const DESCRIBE_REPLICATION = { key: 31_033, versions: [0, 0], flexibleSince: null } as const;

export const DescribeReplicationRequest = request(DESCRIBE_REPLICATION, {});

export const DescribeReplicationResponse = response(DESCRIBE_REPLICATION, {
  throttleTimeMs: int32(),
  stalled: array(struct({ // only partitions that this broker leads
    topic: string(),
    partition: int32(),
    stalledMs: float64(), // for how long records have waited without the high watermark advancing
    records: float64(), // the number of records above the high watermark
    waitsFor: array(int32()), // the ISR members that lack the first uncommitted record
  })),
  catchUps: array(struct({ // per follower, totals over the partitions that this broker leads and it is out of sync in
    follower: int32(),
    partitions: int32(),
    lagBytes: float64(), // an estimate, without partitions that the follower has not fetched yet
    bytesPerSecond: float64(),
    remainingMs: float64(), // -1: the lag is not shrinking
    idleMs: float64(), // the time since the follower's fetch offset last advanced in any of these partitions
  })),
  incoming: array(struct({ // leaders' responses that this broker has been receiving for seconds
    leader: int32(),
    receivingMs: float64(),
  })),
});
export type DescribeReplicationResponse = Infer<typeof DescribeReplicationResponse>;
export type StalledPartition = DescribeReplicationResponse["stalled"][number];
export type CatchUp = DescribeReplicationResponse["catchUps"][number];
export type IncomingResponse = DescribeReplicationResponse["incoming"][number];
