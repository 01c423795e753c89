/**
 * DescribeActivity, an API of Kontiki for the console and `kontiki top`: summaries that cost a broker little even with 100,000 partitions, and the last hour. A request names the
 * parts that it wants. It is not listed in ApiVersions, and a broker that does not know it closes the connection.
 */
import { array, bool, defaults, float64, int16, int32, int64, nullable, request, response, string, struct, type Infer } from "../schema.js";

const DESCRIBE_ACTIVITY = { key: 31_032, versions: [0, 0], flexibleSince: null } as const;

export const DescribeActivityRequest = request(DESCRIBE_ACTIVITY, {
  topics: defaults(null, nullable(array(string()))), // for layout, logs and traffic; null: all
  group: defaults(null, nullable(string())), // for groups; null: all
  span: string(), // of traffic and progress: "1h" or "5m"
  wantsLayout: bool(),
  knownPosition: defaults(-1n, int64()), // no layout if the metadata is still there
  wantsDisks: bool(),
  checksDisks: bool(), // also measures them, and looks at each replica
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
  nowMs: float64(), // wall time: the last step of each history runs then
  visited: int32(), // replicas, topics and offsets that the broker has looked at for this answer
  layout: array(struct({ // one, or none
    position: int64(),
    placements: array(struct({ // each only once
      leaderId: int32(),
      replicaNodes: array(int32()),
      isrNodes: array(int32()),
      adding: array(int32()),
      isMoving: bool(),
    })),
    topics: array(struct({
      name: string(),
      isInternal: bool(),
      minIsr: int32(), // 1 without DESCRIBE_CONFIGS
      partitions: array(int32()), // for each the index of its placement
    })),
  })),
  disks: array(struct({
    state: string(), // ample, near, reserve, none, failed
    totalBytes: float64(),
    freeBytes: float64(),
  })),
  hasDiskNotes: bool(), // with checksDisks: DescribeLogDirs would show damage, strays or a failed compaction
  logs: array(struct({ // of the partitions led here; a topic that the request names is listed even without any
    name: string(),
    ledSinceMs: float64(), // wall time since which all of them are
    partitions: array(int32()),
    starts: numbers(),
    ends: numbers(), // high watermarks
    bytes: numbers(),
    ...flows(float64), // per second, lately
  })),
  traffic: array(struct({ // one, or none
    sinceMs: float64(), // wall time since which the broker counts
    rates: array(struct(flows(float64))), // one: per second, lately
    ...flows(numbers), // by step
    markers: numbers(),
  })),
  groups: array(struct({
    name: string(),
    type: string(), // "": only offsets of a share group, which another broker may coordinate
    state: string(),
    members: int32(), // with type "": records that were given up and not dismissed. Older builds send 0 there, and would not read a new field
    topics: array(struct({
      name: string(),
      partitions: array(int32()),
      offsets: numbers(), // -1: assigned, without a committed offset. Of a share group: the start offset, plus the records above it that are done
    })),
    progressSinceMs: float64(),
    progress: numbers(), // of a group that the request names: offsets committed, by step
  })),
});
export type DescribeActivityResponse = Infer<typeof DescribeActivityResponse>;
