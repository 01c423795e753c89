/** Faults of a machine's disk, as plain data. */
export interface DiskFaults {
  /**
   * "fail-once": the next sync fails and drops its dirty pages, and later ones succeed. "lie": reports success and
   * persists nothing.
   */
  readonly syncs: "ok" | "fail-once" | "fail" | "lie";
  readonly writes: "ok" | "fail";
  readonly reads: "ok" | "fail";
  /** Every volume is full, even after files are deleted. */
  readonly full: boolean;
  /** Asynchronous calls wait until the fault ends. */
  readonly stalled: boolean;
  /** A multiplier for all latencies. */
  readonly slowness: number;
  /** Extra latency for each fsync. */
  readonly syncMs: number;
  /** How long each synchronous read and write blocks its thread. */
  readonly callMs: number;
}

export const NO_DISK_FAULTS: DiskFaults = {
  syncs: "ok",
  writes: "ok",
  reads: "ok",
  full: false,
  stalled: false,
  slowness: 1,
  syncMs: 0,
  callMs: 0,
};

export type DiskFaultEffect =
  | "sync-failed"
  | "sync-lied"
  | "write-failed"
  | "read-failed"
  | "disk-full"
  | "disk-stalled"
  | "disk-slow"
  | "call-slow"
  | "page-lost"
  | "name-lost"
  | "bit-flipped"
  | "disk-wiped"
  | "volume-failed"
  | "volume-replaced";
