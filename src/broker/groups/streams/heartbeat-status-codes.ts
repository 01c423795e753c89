/** The group status codes in a StreamsGroupHeartbeat response. */
import { someNames } from "../../../platform/format/lists.js";

export const STATUS_CODES = {
  STALE_TOPOLOGY: 0,
  MISSING_SOURCE_TOPICS: 1,
  INCORRECTLY_PARTITIONED_TOPICS: 2,
  MISSING_INTERNAL_TOPICS: 3,
  SHUTDOWN_APPLICATION: 4,
  ASSIGNMENT_DELAYED: 5,
} as const;

export interface Status {
  readonly code: keyof typeof STATUS_CODES;
  readonly detail: string;
}

const LISTED_MAX = 3;

/** For a message: "a, b, c and 2 more". */
export function listed(items: readonly string[]): string {
  return someNames(items, LISTED_MAX);
}
