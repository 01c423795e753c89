/**
 * A process on its own machine that is restarted when it ends: a node of the cluster, or a member of the ZooKeeper
 * ensemble.
 */
import type { Machine } from "../../sim-host/machine.js";

export interface Host {
  readonly machine: Machine;
  readonly isUp: boolean;
  /** Whether the process is restarted when it exits. */
  wanted: boolean;
  /** Starts the process, unless it is already running. */
  start(): void;
}
