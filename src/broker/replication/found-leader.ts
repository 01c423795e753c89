import type { Uuid } from "../../platform/base/branded-id-types.js";
import type { ErrorName } from "../../protocol/wire/errors.js";
import type { Replica } from "./replica.js";

/** The local leader replica of a partition, or an error with the current leader. */
export type FoundLeader =
  | { readonly ok: true; readonly replica: Replica }
  | {
      readonly ok: false;
      readonly error: ErrorName;
      readonly currentLeader: { readonly id: number; readonly epoch: number } | null;
      /** Null if the metadata has no topic of this name. */
      readonly topicId: Uuid | null;
    };

export function noLeader(
  error: ErrorName,
  topicId: Uuid | null,
  currentLeader: { readonly id: number; readonly epoch: number } | null = null,
): FoundLeader {
  return { ok: false, error, currentLeader, topicId };
}
