/** The controller's reason why a partition has no leader. */
export interface ElectionWait {
  /**
   * - down: no eligible replica can lead, and `awaited` are down or stopping.
   * - crashed: one eligible replica runs, but is unchecked, so its log must be compared with an awaited one's.
   * - discarded: several run, but recovery discarded data that only an awaited replica may have.
   * - lost: the replicas that had all records are unregistered, on a failed disk, or without their log.
   * - reports: running brokers have yet to report their logs or save the log start offset.
   */
  readonly why: "down" | "crashed" | "discarded" | "lost" | "reports";
  /** May include a running broker whose copy has no topic id. The metadata lists that replica as offline. */
  readonly awaited: readonly number[];
  /** The running eligible replicas that may lack records. */
  readonly unchecked: readonly number[];
}
