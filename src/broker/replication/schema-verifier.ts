/** What a leader asks before it appends to a topic that demands registered schemas. */
import type { SchemaUse } from "../../protocol/records/schema-uses.js";
import type { Refused } from "../../protocol/records/validate.js";

export interface SchemaVerifier {
  /** @returns null if all are registered under the topic's subjects. It settles within seconds, and never rejects. */
  verify(topic: string, uses: readonly SchemaUse[]): Promise<Refused | null>;
}

/** Clients of all versions retry NOT_ENOUGH_REPLICAS, with the same sequence and without looking for another leader. */
export function schemasUnchecked(message: string): Refused {
  return { ok: false, error: "NOT_ENOUGH_REPLICAS", message, recordErrors: [] };
}
