/**
 * The admin library: one file for each noun, and one function for each of Kafka's requests, under Kafka's name.
 *
 *     const [created] = await createTopics(client, [{ name: "orders", partitions: 6 }]);
 *     if (created.error !== "NONE") throw refusalOf("cannot create orders", created);
 *
 * Functions take and return plain values, whichever version the broker speaks, and send to the connection that they
 * are given: ClusterClient chooses the broker and retries. A function for several items returns one `Result` for each,
 * in the order of the items, and throws only if the connection fails. A function that reads one thing throws a
 * UserError if that is refused. Kontiki's own requests return null from a broker that does not know them, which has
 * closed the connection then.
 */
import { groupBy } from "../../platform/base/group-by.js";
import { errorName, type ErrorName } from "../../protocol/wire/errors.js";

/** What a broker says about a request, or about one of its items. */
export interface Result {
  /** "NONE" for success. */
  readonly error: ErrorName;
  readonly message: string | null;
}

/** One value for each item. For a literal list it is a tuple, so `const [result] = …` is never undefined. */
export type PerItem<Items extends readonly unknown[], Value> = { readonly [index in keyof Items]: Value };

export interface ChangeOptions {
  /** The cluster checks the change, and does not make it. */
  readonly validateOnly?: boolean;
}

/** @param part of a response; undefined for an item that the response lacks */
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
  return items.map(valueOf) as PerItem<Items, Value>; // map keeps the length, which its type does not say
}

/** Brokers need not answer in the order of the request. */
export function indexBy<Part>(parts: readonly Part[], keyOf: (part: Part) => string | null) {
  return new Map(parts.map((part) => [keyOf(part), part]));
}

/** Nests partitions under their topics, as most requests have them. */
export function byTopic<Item extends { readonly topic: string }, Entry>(
  items: readonly Item[],
  entryOf: (item: Item) => Entry,
): { readonly name: string; readonly partitions: readonly Entry[] }[] {
  return Array.from(
    groupBy(items, ({ topic }) => topic),
    ([name, ofTopic]) => ({ name, partitions: ofTopic.map(entryOf) }),
  );
}
