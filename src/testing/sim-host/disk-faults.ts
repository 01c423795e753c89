/** Faults of a machine's disk, as plain data. */
import { DiskFault } from "../../platform/world/disk.js";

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

/** Permanent damage to one file. */
export type FileDamage =
  | { readonly is: "removed" }
  | { readonly is: "shortened"; readonly size: number }
  | { readonly is: "unreadable"; readonly from: number; readonly end: number }
  | { readonly is: "flipped"; readonly positions: readonly number[]; readonly bit: number };

/** A failed read on a disk that still accepts writes. Nodes see an ordinary `DiskFault`. */
export class ReadFault extends DiskFault {
  constructor(path: string) {
    super("failed", path, "input/output error");
  }
}

export type DiskFaultEffect =
  | `file-${FileDamage["is"]}`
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
  | "old-copy-restored"
  | "volume-failed"
  | "volume-replaced";
