/**
 * The admin library has one file per resource type, and one function per Kafka request, named after the request.
 *
 *     const [created] = await createTopics(client, [{ name: "orders", partitions: 6 }]);
 *     if (created.error !== "NONE") throw refusalOf("cannot create orders", created);
 *
 * Functions take and return plain values, independent of the API version. They use the connection that they are given,
 * and ClusterClient chooses the broker and retries. A function for several items returns one `Result` per item, in
 * order, and throws only if the connection fails. A function that reads a single resource throws a UserError for an
 * error response. Kontiki-specific requests return null if the broker does not support them, in which case it has
 * closed the connection.
 */
import { groupBy } from "../../platform/base/group-by.js";
import { errorName, type ErrorName } from "../../protocol/wire/errors.js";

/** The error code and message for a request, or for one of its items. */
export interface Result {
  /** "NONE" for success. */
  readonly error: ErrorName;
  readonly message: string | null;
}

/** One value for each item. For a literal list it is a tuple, so `const [result] = …` is never undefined. */
export type PerItem<Items extends readonly unknown[], Value> = { readonly [index in keyof Items]: Value };

export interface ChangeOptions {
  /** Validates the change without applying it. */
  readonly validateOnly?: boolean;
}

/** @param part a response or one of its items, or undefined if the item is missing from the response */
export function resultOf(
  part: { readonly errorCode: number; readonly errorMessage?: string | null } | undefined,
): Result {
  if (part === undefined) return { error: "UNKNOWN_SERVER_ERROR", message: "missing from the broker's response" };
  return { error: errorName(part.errorCode), message: part.errorMessage ?? null };
}

export const hasFailed = ({ error }: Result): boolean => error !== "NONE";

export function perItem<Items extends readonly unknown[], Value>(
  items: Items,
  valueOf: (item: Items[number], index: number) => Value,
): PerItem<Items, Value> {
  return items.map(valueOf) as PerItem<Items, Value>; // `map` preserves the length, but its type does not.
}

/** Indexes a response's items by key, because brokers may return them in any order. */
export function indexBy<Part>(parts: readonly Part[], keyOf: (part: Part) => string | null) {
  return new Map(parts.map((part) => [keyOf(part), part]));
}

/** Groups partitions by topic, which is the format of most requests. */
export function byTopic<Item extends { readonly topic: string }, Entry>(
  items: readonly Item[],
  entryOf: (item: Item) => Entry,
): { readonly name: string; readonly partitions: readonly Entry[] }[] {
  return Array.from(
    groupBy(items, ({ topic }) => topic),
    ([name, ofTopic]) => ({ name, partitions: ofTopic.map(entryOf) }),
  );
}
