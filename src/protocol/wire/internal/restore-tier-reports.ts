/** What a broker reports to `kontiki tier`, by operation. */
export interface TierReports {
  /** A prefix may continue on the next page. */
  readonly list: { readonly prefixes: readonly StoredPrefix[]; readonly next: string | null };
  readonly inspect: StoredPartition;
  readonly repair: null;
  readonly discard: null;
  /** Version 0.5.0 lacks `inherits`, and would write under the stored prefix. */
  readonly create: { readonly inherits?: true; readonly replicas: number; readonly settings: Readonly<Record<string, string>> };
  /** The keys of other clusters' claims. */
  readonly claim: readonly string[];
  /** Claims what one restored topic has inherited. The keys of the claims of its sources. */
  readonly "claim-sources": readonly string[];
  readonly free: DeletionReport;
}

export interface DeletionReport {
  /** The state of the broker's cleaner (broker/tier/cleaner-state.ts). */
  readonly state: "inactive" | "contested" | "claiming" | "confirmed";
  /** Why the cluster cannot write its claim, or null. */
  readonly writeError: string | null;
}

/** A restored topic's prefix repeats this many of the random characters of its source's. */
export const FAMILY_LENGTH = 11;
/** The identifier that a topic's prefix shares with the prefixes of its restores, even under another topic name. */
export const familyOf = (prefix: string): string => prefix.slice(-22).slice(0, FAMILY_LENGTH);

export interface StoredPrefix {
  readonly prefix: string;
  /** The topic that uses or inherits the prefix, or else the name in the prefix. */
  readonly topic: string;
  /** `topic` may be only the start of a long name. */
  readonly isShortened?: boolean;
  /** "deleted": this cluster has a tombstone for it. */
  readonly use: "used" | "unused" | "deleted" | "inherited";
  readonly inheritedBy?: { readonly prefix: string; readonly isClaimed: boolean };
  /** One more than the highest partition that was seen. */
  readonly partitionCount: number;
}

export interface StoredHistory {
  readonly clusterId: string;
  /** Its last manifest. */
  readonly manifest: string;
  readonly end: number;
  readonly writtenMs: number;
}

/** Version 0.5.0 omits the optional fields. */
export interface StoredPartition {
  readonly partition: number;
  /**
   * - absent: the cluster does not have the partition.
   * - current: the cluster has everything that the bucket has.
   * - behind: the cluster can adopt the manifest.
   * - diverged: adopting the manifest would discard or contradict the cluster's records, or there are `choices`.
   */
  readonly state: "absent" | "current" | "behind" | "diverged";
  readonly manifest: string | null;
  readonly start: number;
  readonly end: number;
  /** The end of complete segments beyond `end` that the cluster lacks, and that no usable manifest lists. */
  readonly unlistedEnd?: number;
  readonly bytes: number;
  /** The number of offsets before `start` that the manifest lists, but whose objects are all gone. */
  readonly expired?: number;
  /** The prefixes from which the partition was restored, oldest first, and how far each reached. */
  readonly inherited?: readonly { readonly prefix: string; readonly end: number }[];
  /** If not empty, no manifest is chosen until the request names one of these. */
  readonly choices?: readonly StoredHistory[];
  /** The topic, as of the time at which the manifest was written. */
  readonly described: { readonly name: string; readonly partitionCount: number; readonly writtenMs: number; readonly clusterId?: string; readonly hasClaimedSources?: boolean; } | null;
  /** The number of transactions that continue after `end`. */
  readonly partialTransactions: number;
  /** The first missing or corrupt objects. */
  readonly problems: readonly string[];
}
