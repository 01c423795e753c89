/** Shared by the handlers of admin requests. */
import type { AdminReply, AdminResult } from "../../controller/coordination/admin-command-types.js";

const ADMIN_TIMEOUT_MAX_MS = 300_000;
/** Time reserved for the response, so that a controller that times out can still report partial results. */
export const RESPONSE_MS = 1_000;

/** Clamps a client's timeout, so that the controller gets some time even if it is 0 or less. */
export function adminDeadline(timeoutMs: number): number {
  return Math.min(Math.max(timeoutMs, 1_000), ADMIN_TIMEOUT_MAX_MS);
}

/** The result for one item of a request: a local rejection, or the controller's more detailed result. */
export type Outcome = Pick<AdminResult, "error" | "message"> & Partial<AdminResult>;

export const DONE: Outcome = { error: "NONE", message: null };
export const TOPIC_NAMED_TWICE: Outcome = {
  error: "INVALID_REQUEST",
  message: "the request contains this topic more than once",
};
const NO_RESULT: Outcome = { error: "UNKNOWN_SERVER_ERROR", message: null };

/** The controller's result for the item at `index`. @param missing the fallback if there is no result */
export function resultAt(reply: AdminReply, index: number, missing = NO_RESULT): Outcome {
  return reply.error === null ? (reply.results[index] ?? missing) : { error: reply.error, message: reply.message };
}

/** A change for the controller, or the error that rejects the item. */
export type ValidatedChange<Change> = { readonly change: Change } | Outcome;

/** Sends the valid changes together. @returns each item with its outcome, in order */
export async function alterEach<Item, Change>(
  validated: readonly (readonly [item: Item, result: ValidatedChange<Change>])[],
  send: (changes: readonly Change[]) => Promise<readonly Outcome[]>,
): Promise<readonly (readonly [item: Item, outcome: Outcome])[]> {
  const sent = await send(validated.flatMap(([, result]) => ("change" in result ? [result.change] : [])));
  const outcomes = sent.values(); // one per change, in order
  return validated.map(([item, result]) => [item, "change" in result ? (outcomes.next().value ?? NO_RESULT) : result]);
}

/** Separates items with unique names from duplicate names, which the caller rejects. */
export function splitDuplicates<Item>(
  items: readonly Item[],
  nameOf: (item: Item) => string,
): { readonly unique: readonly Item[]; readonly duplicates: readonly string[] } {
  const counts = new Map<string, number>();
  for (const item of items) counts.set(nameOf(item), (counts.get(nameOf(item)) ?? 0) + 1);
  return {
    unique: items.filter((item) => counts.get(nameOf(item)) === 1),
    duplicates: [...counts].filter(([, count]) => count > 1).map(([name]) => name),
  };
}
