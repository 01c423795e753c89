/** How a node's memory is divided into shares. The remainder is for the runtime, metadata and garbage. */
const MIB = 2 ** 20;

export interface MemoryLimits {
  /** The cgroup limit, or the machine's memory. */
  readonly processBytes: number;
  /** The limit of this thread's old generation. */
  readonly heapBytes: number;
}

/** The kinds of state that other brokers have to hold too, as followers or after a failover. */
const REPLICATED = ["producers", "schemas", "groups", "transactions", "share-state"] as const;
/** The shares that use the common limit for state. Replicas count against it too. */
export const STATE_NAMES = [...REPLICATED, "share-sessions"] as const;
const STATE_FRACTION = 0.7;
/** Nothing is rejected until this fraction of the limit for state is in use. */
export const OPEN_FILL = 0.75;

interface ShareRule {
  /** Buffers are outside the heap, and count against the process only. */
  readonly of: "process" | "heap";
  readonly fraction: number;
  /** More than this would not make the node faster. */
  readonly maxBytes?: number;
  /** The share may grow to this fraction while state leaves memory unused. */
  readonly borrowsTo?: number;
}

/** The shares that have a limit of their own. */
const OWN_RULES = {
  requests: { of: "process", fraction: 1 / 16, borrowsTo: 1 / 4 },
  responses: { of: "process", fraction: 1 / 16, borrowsTo: 1 / 4 },
  connections: { of: "process", fraction: 1 / 4, borrowsTo: 3 / 8 },
  replication: { of: "process", fraction: 1 / 16, maxBytes: 256 * MIB },
  "record-cache": { of: "process", fraction: 1 / 32, borrowsTo: 3 / 32, maxBytes: 96 * MIB },
  "index-cache": { of: "process", fraction: 1 / 64, maxBytes: 16 * MIB },
  compaction: { of: "process", fraction: 1 / 16 },
  "tiered-storage": { of: "process", fraction: 1 / 16, maxBytes: 128 * MIB },
  // Replicas leave a quarter of the limit for state to the producers and groups that use them.
  partitions: { of: "heap", fraction: OPEN_FILL * STATE_FRACTION },
  "fetch-sessions": { of: "heap", fraction: 0.03 },
  "group-history": { of: "heap", fraction: 0.01 },
  "group-progress": { of: "heap", fraction: 0.01 },
} as const satisfies Record<string, ShareRule>;

export type OwnName = keyof typeof OWN_RULES;
export type ShareName = OwnName | (typeof STATE_NAMES)[number];

export const OWN_NAMES = Object.keys(OWN_RULES) as readonly OwnName[];
export const SHARE_NAMES: readonly ShareName[] = [...OWN_NAMES, ...STATE_NAMES];

export const isReplicated = (name: ShareName): boolean => (REPLICATED as readonly string[]).includes(name);

/** A heap limit above half of the process's memory cannot be used: buffers and other threads need the rest. */
export function usableHeapBytes({ processBytes, heapBytes }: MemoryLimits): number {
  return Math.min(heapBytes, processBytes / 2);
}

export const stateLimitBytes = (heapBytes: number): number => Math.floor(STATE_FRACTION * heapBytes);

/** @param unusedBytes the memory that this share may borrow */
export function ownLimitBytes(name: OwnName, limits: MemoryLimits, unusedBytes = 0): number {
  const { of, fraction, maxBytes = Infinity, borrowsTo = fraction }: ShareRule = OWN_RULES[name];
  const totalBytes = of === "heap" ? usableHeapBytes(limits) : limits.processBytes;
  return Math.floor(Math.min(totalBytes * fraction + Math.max(0, unusedBytes), totalBytes * borrowsTo, maxBytes));
}

/** The measured heap of an idle replica with its metadata. */
export const REPLICA_BYTES = 10 * 1024;

/** Together with other state, replicas stay below the level at which new producers and groups are rejected. */
export function replicasMax(heapBytes: number, stateBytes: number): number {
  const bytes = Math.min(OWN_RULES.partitions.fraction * heapBytes, 0.85 * stateLimitBytes(heapBytes) - stateBytes);
  return Math.max(0, Math.floor(bytes / REPLICA_BYTES));
}
