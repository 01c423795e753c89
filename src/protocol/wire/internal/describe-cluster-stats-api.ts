/**
 * DescribeActivity, a Kontiki API for the console and `kontiki top`: returns the requested summaries, which are cheap
 * to compute even with 100,000 partitions, and one hour of history. It is not listed in ApiVersions, and a broker that
 * does not support it closes the connection.
 */
import { array, bool, defaults, float64, int16, int32, int64, nullable, request, response, string, struct, type Infer } from "../message.js";

const DESCRIBE_ACTIVITY = { key: 31_032, versions: [0, 0], flexibleSince: null } as const;

export const DescribeActivityRequest = request(DESCRIBE_ACTIVITY, {
  topics: defaults(null, nullable(array(string()))), // filters `layout`, `logs` and `traffic`; null for all topics
  group: defaults(null, nullable(string())), // filters `groups`; null for all groups
  span: string(), // the history length for `traffic` and `progress`: "1h" or "5m"
  wantsLayout: bool(),
  knownPosition: defaults(-1n, int64()), // `layout` is omitted if the metadata is still at this position
  wantsDisks: bool(),
  checksDisks: bool(), // also measure the disks and check each replica
  wantsLogs: bool(),
  wantsTraffic: bool(),
  wantsGroups: bool(),
});
export type DescribeActivityRequest = Infer<typeof DescribeActivityRequest>;

const flows = <T>(type: () => T) => ({ bytesIn: type(), bytesOut: type(), recordsIn: type(), recordsOut: type() });
const numbers = () => array(float64()); // offsets and amounts, exact up to 2^53

export const DescribeActivityResponse = response(DESCRIBE_ACTIVITY, {
  throttleTimeMs: int32(),
  errorCode: int16(),
  nowMs: float64(), // the wall-clock time, which falls in the last interval of each history
  visited: int32(), // the number of replicas, topics and offsets scanned for this response
  layout: array(struct({ // at most one element
    position: int64(),
    placements: array(struct({ // the distinct combinations of leader, replicas and ISR
      leaderId: int32(),
      replicaNodes: array(int32()),
      isrNodes: array(int32()),
      adding: array(int32()),
      isMoving: bool(),
    })),
    topics: array(struct({
      name: string(),
      isInternal: bool(),
      minIsr: int32(), // 1 if the client lacks the DESCRIBE_CONFIGS permission
      partitions: array(int32()), // each partition's index into `placements`
    })),
  })),
  disks: array(struct({
    state: string(), // ample, near, reserve, none, failed
    totalBytes: float64(),
    freeBytes: float64(),
  })),
  // Whether DescribeLogDirs would report corruption, stray replicas or a failed compaction. Requires `checksDisks`.
  hasDiskNotes: bool(),
  logs: array(struct({ // the partitions that this broker leads, by topic; requested topics are always listed
    name: string(),
    ledSinceMs: float64(), // the wall-clock time since which this broker has led all these partitions
    partitions: array(int32()),
    starts: numbers(),
    ends: numbers(), // high watermarks
    bytes: numbers(),
    ...flows(float64), // recent rates per second
  })),
  traffic: array(struct({ // at most one element
    sinceMs: float64(), // the wall-clock time at which the broker started counting
    rates: array(struct(flows(float64))), // one element with the recent rates per second
    ...flows(numbers), // one value per interval
    markers: numbers(),
  })),
  groups: array(struct({
    name: string(),
    type: string(), // empty if the entry has only a share group's offsets; its coordinator may be another broker
    state: string(),
    // If `type` is empty, this is instead the number of undeliverable records that were not dismissed. The field is
    // reused because older versions, which send 0, could not read a new field.
    members: int32(),
    topics: array(struct({
      name: string(),
      partitions: array(int32()),
      // -1 if the partition is assigned but has no committed offset. For a share group, the start offset plus the
      // number of completed records above it.
      offsets: numbers(),
    })),
    progressSinceMs: float64(),
    progress: numbers(), // how far the committed offsets advanced per interval; only if the request names the group
  })),
});
export type DescribeActivityResponse = Infer<typeof DescribeActivityResponse>;
