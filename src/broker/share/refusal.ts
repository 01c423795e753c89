/** Why a share request, or one partition of it, fails. */
import type { ErrorName } from "../../protocol/wire/errors.js";

export interface Refusal {
  readonly error: ErrorName;
  readonly message: string | null;
}

export const refusal = (error: ErrorName, message: string | null = null): Refusal => ({ error, message });

export const NOT_LEADER = refusal("NOT_LEADER_OR_FOLLOWER");
