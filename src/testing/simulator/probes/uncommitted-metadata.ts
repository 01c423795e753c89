/** Indicates whether the controller may have committed metadata that it has not announced yet. */
export interface Uncommitted {
  readonly mayBeBehind: boolean;
  /** The committed position while there are uncommitted entries, or else null. */
  readonly waitsAt: number | null;
}
