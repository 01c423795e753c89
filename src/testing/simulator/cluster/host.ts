/** A process on its own machine that is restarted when it ends: a node of the cluster, or a member of the ZooKeeper ensemble. */
import type { Machine } from "../../sim-host/machine.js";

export interface Host {
  readonly machine: Machine;
  readonly isUp: boolean;
  /** Whether it is restarted when it ends. */
  wanted: boolean;
  /** Does nothing if it runs. */
  start(): void;
}
