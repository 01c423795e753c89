/**
 * DescribeLogDirs, Kafka protocol key 35. Describes log directories and the replicas in them.
 *
 *   v1  throttling after the response (the oldest that is supported)
 *   v2  flexible
 *   v3  an error for the whole response
 *   v4  the volume's size (KIP-827)
 *   v5  whether a directory takes no new partitions (KIP-1066)
 *
 * Kontiki adds tagged fields, which other clients skip: the state of a log's compaction, corrupt records, a failed move, and a disk's reserve, failure and early deletions.
 */
import { array, bool, defaults, ignorable, int16, int32, int64, nullable, OWN_TAGS, request, response, since, string, struct, tagged, type Infer } from "../schema.js";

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
        offsetLag: int64(), // behind the high watermark, or behind the replica that it will replace
        isFutureKey: bool(), // it will replace the replica in another directory
        compaction: since(2, tagged(OWN_TAGS, array(struct({ // one, if the topic is compacted
          cleanBytes: int64(), // already compacted
          dirtyBytes: int64(), // to be compacted
          heldBytes: int64(), // not eligible yet
          heldBy: string(),
          failed: defaults(null, nullable(string())), // why the last compaction failed
        })))),
        damagedFrom: since(2, tagged(OWN_TAGS + 1, defaults(-1n, int64()))), // the first offset with a corrupt record; -1: none known
        moveFailure: since(2, tagged(OWN_TAGS + 2, defaults(null, nullable(string())))), // why its last move to another directory failed
      })),
    })),
    totalBytes: ignorable(since(4, defaults(-1n, int64()))), // -1: unknown
    usableBytes: ignorable(since(4, defaults(-1n, int64()))),
    isCordoned: ignorable(since(5, bool())),
    level: since(2, tagged(OWN_TAGS, string())), // of room: ample, near, reserve or none; "": unknown
    reserveBytes: since(2, tagged(OWN_TAGS + 1, defaults(-1n, int64()))),
    failure: since(2, tagged(OWN_TAGS + 2, defaults(null, nullable(string())))), // why it is offline
    deletedEarly: since(2, tagged(OWN_TAGS + 3, array(struct({ // partitions that have lost records under pressure within a day
      topic: string(),
      partition: int32(),
      from: int64(),
      to: int64(), // exclusive
      records: int64(),
      bytes: int64(),
      firstAgeMs: int64(),
      lastAgeMs: int64(),
    })))),
    keepsKafkaFiles: since(2, tagged(OWN_TAGS + 4, bool())), // it was taken over, and that is not finished
  })),
});
export type DescribeLogDirsResponse = Infer<typeof DescribeLogDirsResponse>;
