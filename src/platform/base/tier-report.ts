/** The sizes and problems of tiered storage, as brokers, commands and the console report them. */

/** These codes are a stable interface for scripts and alerts. The gravest comes first. */
export const TIER_PROBLEMS = ["object-lost", "no-bucket", "upload-failing", "bucket-failing", "foreign-claim"] as const;
export type TierProblemCode = (typeof TIER_PROBLEMS)[number];

/** Uploaded segments that are still on the disk count in both `localBytes` and `remoteBytes`. */
export interface TierSizes {
  readonly localBytes: number;
  readonly remoteBytes: number;
  /** The closed segments whose upload is due, and the time since the last append to the oldest. */
  readonly lagBytes: number;
  readonly lagMs: number;
}

export function totalSizes(parts: readonly TierSizes[]): TierSizes {
  const sum = (field: keyof TierSizes) => parts.reduce((total, part) => total + part[field], 0);
  const lagMs = parts.reduce((max, part) => Math.max(max, part.lagMs), 0);
  return { localBytes: sum("localBytes"), remoteBytes: sum("remoteBytes"), lagBytes: sum("lagBytes"), lagMs };
}
