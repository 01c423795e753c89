/** The limits of a run, and the ways to observe it. */
import type { SimCluster } from "./cluster/cluster.js";
import type { ActiveFaults } from "./faults/active-faults.js";
import type { Phase, Violation } from "./run.js";

export interface RunOptions {
  /** Keeps text lines. */
  readonly text?: boolean;
  readonly maxEvents?: number;
  readonly maxRealMs?: number;
  /** Called now and then between events. */
  readonly onProgress?: (progress: Progress) => void;
  readonly watcher?: Watcher | undefined;
}

/** Looks at a run, and must not change it. */
export interface Watcher {
  afterEvent(cluster: SimCluster, faults: ActiveFaults): void;
  /** @returns what is called at the fault's end */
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
