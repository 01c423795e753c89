/** Why a share request, or one partition of it, fails. */
import type { ErrorName } from "../../protocol/wire/errors.js";

export interface Rejection {
  readonly error: ErrorName;
  readonly message: string | null;
}

export const rejection = (error: ErrorName, message: string | null = null): Rejection => ({ error, message });

export const NOT_LEADER = rejection("NOT_LEADER_OR_FOLLOWER");
