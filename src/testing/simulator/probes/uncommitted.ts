/** Whether the coordinator may have committed metadata that it has not announced yet. */
export interface Uncommitted {
  readonly mayBeBehind: boolean;
  /** Committed position while more is written but not committed; null otherwise. */
  readonly waitsAt: number | null;
}
