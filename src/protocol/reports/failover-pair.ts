/** The data of the page that `kontiki compare --watch` opens. Times are relative to the fault. */
import type { Recording } from "./simulation-recording.js";

export type FailoverFault = "freeze" | "isolate" | "kill";

/** One fault of the active controller's node, recorded in both modes. */
export interface FailoverPair {
  readonly fault: FailoverFault;
  readonly raft: RecordedFailover;
  readonly zookeeper: RecordedFailover;
}

export interface RecordedFailover {
  readonly recording: Recording;
  /** The ends of detection, election, loading and the wait for the first acknowledgement. */
  readonly stageEndsMs: readonly number[];
  /** When the producer received acknowledgements for the partition that the failed node led. */
  readonly acknowledgedMs: readonly number[];
}
