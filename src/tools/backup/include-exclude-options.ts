/** The parts of a backup, as named in --with and --without. */
import { isDenied, UserError } from "../../client/cluster/errors.js";
export const CLUSTER_PARTS = ["users", "acls", "quotas", "settings"] as const;
export const PARTS = ["topics", "groups", ...CLUSTER_PARTS] as const;
export type Part = (typeof PARTS)[number];
export type ClusterPart = (typeof CLUSTER_PARTS)[number];

export interface WantedParts {
  /** The topics to restore, or null for all. */
  readonly topics: readonly string[] | null;
  /** The new name when restoring a single topic. */
  readonly as?: string | undefined;
  readonly with?: readonly Part[] | undefined;
  readonly without?: readonly Part[] | undefined;
  /** Whether to delete existing topics that have the same names. */
  readonly replace?: boolean | undefined;
  /** Whether the cluster is a standby that mirrors the backups, including their deletions. */
  readonly standby?: boolean | undefined;
}

/** Whether the options select this part for the restore. */
export function isWanted(part: Part, options: WantedParts): boolean {
  if (options.without?.includes(part) === true) return false;
  if (part === "topics" || options.with?.includes(part) === true) return true;
  if (part === "groups") return options.as === undefined;
  return options.topics === null && (options.replace !== true || options.standby === true);
}

/** Authentication is required. The error has no `fault`, so that the CLI does not suggest a useless ACL. */
export class LoginNeeded extends UserError {}

/** Whether the error means that the backup's user was denied access. */
export const isAccessError = (error: unknown): error is UserError => error instanceof LoginNeeded || isDenied(error);
