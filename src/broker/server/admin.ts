/** Shared by the handlers of admin requests. */
import type { AdminReply, AdminResult } from "../../controller/coordination/admin.js";

const ADMIN_TIMEOUT_MAX_MS = 300_000;
/** Left for the response: a controller that uses all of its time still has to report how far it came. */
export const RESPONSE_MS = 1_000;

/** A client's timeout, within bounds: with 0 or less the controller still gets some time. */
export function adminDeadline(timeoutMs: number): number {
  return Math.min(Math.max(timeoutMs, 1_000), ADMIN_TIMEOUT_MAX_MS);
}

/** What became of one item of a request: refused here, or decided by the controller, which adds some facts. */
export type Outcome = Pick<AdminResult, "error" | "message"> & Partial<AdminResult>;

export const DONE: Outcome = { error: "NONE", message: null };
export const TOPIC_NAMED_TWICE: Outcome = {
  error: "INVALID_REQUEST",
  message: "the request contains this topic more than once",
};
const NO_RESULT: Outcome = { error: "UNKNOWN_SERVER_ERROR", message: null };

/** The controller's result for the item at `index` of a command. @param missing  for a controller that returns none */
export function resultAt(reply: AdminReply, index: number, missing = NO_RESULT): Outcome {
  return reply.error === null ? (reply.results[index] ?? missing) : { error: reply.error, message: reply.message };
}

/** A change for the controller, or why the item is refused. */
export type Verdict<Change> = { readonly change: Change } | Outcome;

/** Sends the valid changes together. @returns each item with its outcome, in order */
export async function alterEach<Item, Change>(
  verdicts: readonly (readonly [item: Item, verdict: Verdict<Change>])[],
  send: (changes: readonly Change[]) => Promise<readonly Outcome[]>,
): Promise<readonly (readonly [item: Item, outcome: Outcome])[]> {
  const sent = await send(verdicts.flatMap(([, verdict]) => ("change" in verdict ? [verdict.change] : [])));
  const outcomes = sent.values(); // one for each change, in their order
  return verdicts.map(([item, verdict]) => [
    item,
    "change" in verdict ? (outcomes.next().value ?? NO_RESULT) : verdict,
  ]);
}

/** Separates items whose names are unique from the names that a request repeats, which are refused. */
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
