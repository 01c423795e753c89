export interface ElectionWait {
  readonly why: "down" | "crashed" | "discarded" | "lost" | "reports";
  readonly awaited: readonly number[];
  readonly unchecked: readonly number[];
}
