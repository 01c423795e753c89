/**
 * `GET api/simulation`: a recorded simulation for `kontiki simulate --watch`. Times are virtual and relative to the
 * start of the run.
 */
import type { Moment } from "./quorum-view-types.js";

export interface Recording {
  readonly title: string;
  /** The command that reproduces the run. */
  readonly command: string;
  /** One or more snapshots in time order. Each is valid until the next. */
  readonly frames: readonly Frame[];
  readonly faults: readonly RecordedFault[];
  readonly violation: { readonly rule: string; readonly atMs: number; readonly text: string } | null;
  readonly endMs: number;
  /** A sentence that describes which parts of a long run were omitted. */
  readonly omitted: string | null;
}

export interface Frame {
  readonly atMs: number;
  readonly moment: Moment;
}

export interface RecordedFault {
  /** The fault's name, as used in simulation plans. */
  readonly kind: string;
  /** The affected nodes, such as "nodes 1, 2". */
  readonly targets: string;
  readonly fromMs: number;
  /** Null if the fault lasted until the end of the run. */
  readonly untilMs: number | null;
}
