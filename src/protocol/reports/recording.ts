/** A simulated run as `kontiki simulate --watch` plays it: GET api/simulation. Times are virtual, from the start of the run. */
import type { Moment } from "./quorum.js";

export interface Recording {
  readonly title: string;
  /** Repeats the run. */
  readonly command: string;
  /** At least one, in order; each lasts until the next. */
  readonly frames: readonly Frame[];
  readonly faults: readonly RecordedFault[];
  readonly violation: { readonly rule: string; readonly atMs: number; readonly text: string } | null;
  readonly endMs: number;
  /** What was left out of a long run, in a sentence. */
  readonly omitted: string | null;
}

export interface Frame {
  readonly atMs: number;
  readonly moment: Moment;
}

export interface RecordedFault {
  /** As in plans. */
  readonly kind: string;
  /** Whom it strikes, such as "nodes 1, 2". */
  readonly targets: string;
  readonly fromMs: number;
  /** Null: it lasted until the end. */
  readonly untilMs: number | null;
}
