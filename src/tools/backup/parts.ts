/** What a backup has, by the names of --with and --without. */
import { isDenied, UserError } from "../../client/cluster/errors.js";
export const CLUSTER_PARTS = ["users", "acls", "quotas", "settings"] as const;
export const PARTS = ["topics", "groups", ...CLUSTER_PARTS] as const;
export type Part = (typeof PARTS)[number];
export type ClusterPart = (typeof CLUSTER_PARTS)[number];

export interface WantedParts {
  /** Null: all. */
  readonly topics: readonly string[] | null;
  /** The new name of the one topic. */
  readonly as?: string | undefined;
  readonly with?: readonly Part[] | undefined;
  readonly without?: readonly Part[] | undefined;
  /** Deletes topics that are in the way. */
  readonly replace?: boolean | undefined;
  /** The cluster only follows the backups: it also loses what they have lost. */
  readonly standby?: boolean | undefined;
}

/** Whether a restore brings a part, as far as its options say. */
export function isWanted(part: Part, options: WantedParts): boolean {
  if (options.without?.includes(part) === true) return false;
  if (part === "topics" || options.with?.includes(part) === true) return true;
  if (part === "groups") return options.as === undefined;
  return options.topics === null && (options.replace !== true || options.standby === true);
}

/** No ACL helps, so it has no fault, to which the command line would add that advice. */
export class LoginNeeded extends UserError {}

/** Whether the cluster refuses a part to the backup's user. */
export const isRefusal = (error: unknown): error is UserError => error instanceof LoginNeeded || isDenied(error);
