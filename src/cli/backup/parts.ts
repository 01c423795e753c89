/** What a backup has, by the names of --with and --without. */
export const CLUSTER_PARTS = ["users", "acls", "quotas", "settings"] as const;
export const PARTS = ["topics", "groups", ...CLUSTER_PARTS] as const;
export type Part = (typeof PARTS)[number];
export type ClusterPart = (typeof CLUSTER_PARTS)[number];
