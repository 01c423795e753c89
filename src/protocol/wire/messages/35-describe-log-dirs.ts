/**
 * DescribeLogDirs, Kafka protocol key 35. Describes log directories and the replicas in them.
 *
 *   v1  throttling after the response (the oldest supported version)
 *   v2  flexible
 *   v3  an error for the whole response
 *   v4  the volume's size (KIP-827)
 *   v5  cordoned directories, which get no new partitions (KIP-1066)
 *
 * Kontiki adds tagged fields, which other clients skip. For a replica: its compaction state, corrupt records and a
 * failed move. For a directory: its reserved space, its failure, and records deleted early to free disk space.
 * For the broker: its background scrub and its repairs.
 */
import { array, bool, defaults, ignorable, int16, int32, int64, nullable, OWN_TAGS, request, response, since, string, struct, tagged, type Infer } from "../message.js";

export const DescribeLogDirsRequest = request({ key: 35, versions: [1, 5], flexibleSince: 2 }, {
  topics: nullable(array(struct({ // null: all
    topic: string(),
    partitions: array(int32()),
  }))),
});

export const DescribeLogDirsResponse = response({ key: 35, versions: [1, 5], flexibleSince: 2 }, {
  throttleTimeMs: int32(),
  errorCode: ignorable(since(3, int16())),
  results: array(struct({
    errorCode: int16(),
    logDir: string(),
    topics: array(struct({
      name: string(),
      partitions: array(struct({
        partitionIndex: int32(),
        partitionSize: int64(),
        offsetLag: int64(), // relative to the high watermark or, for a future replica, to the current replica
        isFutureKey: bool(), // a future replica, which will replace the replica in another directory
        compaction: since(2, tagged(OWN_TAGS, array(struct({ // one element if the topic is compacted
          cleanBytes: int64(), // already compacted
          dirtyBytes: int64(), // to be compacted
          heldBytes: int64(), // not yet eligible for compaction
          heldBy: string(),
          failed: defaults(null, nullable(string())), // why the last compaction failed
        })))),
        // The first offset with a corrupt record; -1: none known.
        damagedFrom: since(2, tagged(OWN_TAGS + 1, defaults(-1n, int64()))),
        // Why the replica's last move to another directory failed.
        moveFailure: since(2, tagged(OWN_TAGS + 2, defaults(null, nullable(string())))),
        remoteBytes: since(2, tagged(OWN_TAGS + 3, defaults(-1n, int64()))), // in the bucket; -1: not tiered
        uploadedBytes: since(2, tagged(OWN_TAGS + 4, int64())), // the part of partitionSize that is also in the bucket
        // The brokers whose producer state this replica waits for; -1: the bucket.
        awaitsProducersFrom: since(2, tagged(OWN_TAGS + 5, array(int32()))),
      })),
    })),
    totalBytes: ignorable(since(4, defaults(-1n, int64()))), // -1: unknown
    usableBytes: ignorable(since(4, defaults(-1n, int64()))),
    isCordoned: ignorable(since(5, bool())),
    level: since(2, tagged(OWN_TAGS, string())), // free disk space: ample, near, reserve or none; "": unknown
    reserveBytes: since(2, tagged(OWN_TAGS + 1, defaults(-1n, int64()))),
    failure: since(2, tagged(OWN_TAGS + 2, defaults(null, nullable(string())))), // why the directory is offline
    deletedEarly: since(2, tagged(OWN_TAGS + 3, array(struct({ // records deleted in the last day to free disk space
      topic: string(),
      partition: int32(),
      from: int64(),
      to: int64(), // exclusive
      records: int64(),
      bytes: int64(),
      firstAgeMs: int64(),
      lastAgeMs: int64(),
    })))),
    keepsKafkaFiles: since(2, tagged(OWN_TAGS + 4, bool())), // an in-place migration from Kafka is not yet finalized
  })),
  scrub: since(2, tagged(OWN_TAGS, array(struct({ // one element
    isEnabled: bool(),
    percent: int32(), // of the current pass; -1: between passes
    lastAgeMs: int64(), // since the last pass ended; -1: none has
    lastBytes: int64(),
    lastTookMs: int64(),
    repairs: int64(), // since startup, regardless of what found the corruption
    failedRepairs: int64(),
  })))),
});
export type DescribeLogDirsResponse = Infer<typeof DescribeLogDirsResponse>;
