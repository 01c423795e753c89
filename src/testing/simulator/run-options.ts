/** The limits of a run, and the ways to observe it. */
import type { SimCluster } from "./cluster/cluster.js";
import type { ActiveFaults } from "./faults/active-faults.js";
import type { Phase, Violation } from "./run-types.js";

export interface RunOptions {
  /** Whether to keep log lines. */
  readonly text?: boolean;
  readonly maxEvents?: number;
  readonly maxRealMs?: number;
  /** Called periodically between events. */
  readonly onProgress?: (progress: Progress) => void;
  readonly watcher?: Watcher | undefined;
}

/** An observer of a run, which must not change the run. */
export interface Watcher {
  afterEvent(cluster: SimCluster, faults: ActiveFaults): void;
  /** @returns a callback for the end of the fault */
  onFault(kind: string, machines: readonly string[], fromMs: number): (untilMs: number) => void;
}

export interface Progress {
  readonly phase: Phase;
  readonly virtualMs: number;
  readonly endMs: number;
  readonly events: number;
  readonly bites: ReadonlyMap<string, number>;
  readonly acknowledged: number;
  readonly violations: readonly Violation[];
}
