/** The outcome of a produced batch, before and after its wait for replication. */
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { Replica, Role } from "../replica.js";
import type { ProduceOutcome } from "../request-types.js";

export type Pending = {
  readonly outcome: ProduceOutcome;
  /** The end offset that must be written or replicated before the response. Null if the batch was rejected. */
  readonly wait: { readonly replica: Replica; readonly epoch: number; readonly end: number } | null;
  /** Set if the batch conflicts with its producer's state: the replica, and its role at the time of the check. */
  readonly conflict?: { readonly replica: Replica; readonly role: Role };
};

export function failed(error: ErrorName): ProduceOutcome {
  return {
    error,
    message: null,
    recordErrors: [],
    baseOffset: -1,
    appendTimeMs: -1,
    logStart: -1,
    currentLeader: null,
  };
}

export function rejected(
  error: ErrorName,
  message: string | null,
  recordErrors: ProduceOutcome["recordErrors"] = [],
  currentLeader: ProduceOutcome["currentLeader"] = null,
): Pending {
  return { outcome: { ...failed(error), message, recordErrors, currentLeader }, wait: null };
}
