/** How a node's memory is divided. What no share covers is left to the runtime, metadata and garbage. */
const MIB = 2 ** 20;

export interface MemoryLimits {
  /** The cgroup limit, or the machine's memory. */
  readonly processBytes: number;
  /** The limit of this thread's old generation. */
  readonly heapBytes: number;
}

interface ShareRule {
  /** Buffers are outside the heap, and count against the process only. */
  readonly of: "process" | "heap";
  readonly fraction: number;
  /** More than this would not make the node faster. */
  readonly maxBytes?: number;
}

const SHARE_RULES = {
  requests: { of: "process", fraction: 1 / 16, maxBytes: 256 * MIB },
  responses: { of: "process", fraction: 1 / 16, maxBytes: 64 * MIB },
  replication: { of: "process", fraction: 1 / 16, maxBytes: 256 * MIB },
  connections: { of: "process", fraction: 1 / 4 },
  "record-cache": { of: "process", fraction: 1 / 32, maxBytes: 96 * MIB },

  "index-cache": { of: "process", fraction: 1 / 64, maxBytes: 16 * MIB },
  compaction: { of: "process", fraction: 1 / 16 },

  "share-sessions": { of: "heap", fraction: 0.03 },
  "fetch-sessions": { of: "heap", fraction: 0.03 },

  producers: { of: "heap", fraction: 0.12 },
  schemas: { of: "heap", fraction: 0.08 },

  groups: { of: "heap", fraction: 0.25 },
  "group-history": { of: "heap", fraction: 0.01 },
  "group-progress": { of: "heap", fraction: 0.01 },
  transactions: { of: "heap", fraction: 0.08 },
  "share-state": { of: "heap", fraction: 0.04 },

  partitions: { of: "heap", fraction: 0.5 },
} as const satisfies Record<string, ShareRule>;

export type ShareName = keyof typeof SHARE_RULES;

export const SHARE_NAMES = Object.keys(SHARE_RULES) as readonly ShareName[];

/** A heap limit above half of the process's memory cannot be used: buffers and other threads need the rest. */
export function usableHeapBytes({ processBytes, heapBytes }: MemoryLimits): number {
  return Math.min(heapBytes, processBytes / 2);
}

export function shareBytes(name: ShareName, limits: MemoryLimits): number {
  const rule: ShareRule = SHARE_RULES[name];
  const totalBytes = rule.of === "heap" ? usableHeapBytes(limits) : limits.processBytes;
  return Math.floor(Math.min(totalBytes * rule.fraction, rule.maxBytes ?? Infinity));
}

const REPLICATED: readonly ShareName[] = ["producers", "schemas", "groups", "transactions", "share-state"];

/** Whether other brokers have to hold this state too, as followers or after a failover. */
export function isReplicated(name: ShareName): boolean {
  return REPLICATED.includes(name);
}

/** The measured heap of an idle replica with its metadata. */
export const REPLICA_BYTES = 10 * 1024;
/** Replicas and replicated state compete for this fraction of the heap: few clusters have much of both. */
const LASTING_FRACTION = 0.7;
const STATE_FRACTION = REPLICATED.reduce((sum, name) => sum + SHARE_RULES[name].fraction, 0);

export function replicasMax(heapBytes: number, stateBytes: number): number {
  const bytes = Math.min(SHARE_RULES.partitions.fraction * heapBytes, LASTING_FRACTION * heapBytes - stateBytes);
  return Math.max(0, Math.floor(bytes / REPLICA_BYTES));
}

/** The heap from which the shares of replicated state are computed: less than all of it if there are many replicas. */
export function stateHeapBytes(heapBytes: number, replicas: number): number {
  const replicaBytes = Math.min(replicas, replicasMax(heapBytes, 0)) * REPLICA_BYTES;
  return Math.min(heapBytes, (LASTING_FRACTION * heapBytes - replicaBytes) / STATE_FRACTION);
}
