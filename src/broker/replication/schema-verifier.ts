/** The check that a leader runs before appending to a topic that requires registered schemas. */
import type { SchemaUse } from "../../protocol/records/batch-schema-ids.js";
import type { Rejected } from "../../protocol/records/validate-produced-batch.js";

export interface SchemaVerifier {
  /**
   * @returns null if all schemas are registered under the topic's subjects. Resolves within seconds and never rejects.
   */
  verify(topic: string, uses: readonly SchemaUse[]): Promise<Rejected | null>;
}

/** Clients of all versions retry NOT_ENOUGH_REPLICAS, with the same sequence and without looking for another leader. */
export function schemasUnchecked(message: string): Rejected {
  return { ok: false, error: "NOT_ENOUGH_REPLICAS", message, recordErrors: [] };
}
