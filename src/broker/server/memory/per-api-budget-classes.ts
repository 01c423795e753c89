/** How the memory budget treats each API. */
import { APIS, type ApiName, messagesOf } from "../../../protocol/wire/supported-apis.js";
import { AppendCopiedRequest } from "../../../protocol/wire/internal/append-mirrored-batches-api.js";

export type ApiClass = "produce" | "fetch" | "heartbeat" | "listing" | "other";

const ofClass = (name: ApiClass, ...apis: ApiName[]) => apis.map((api) => [messagesOf(api).request.key, name] as const);

const CLASSES: ReadonlyMap<number, ApiClass> = new Map([
  [AppendCopiedRequest.key, "produce"],
  ...ofClass("produce", "Produce"),
  ...ofClass("fetch", "Fetch", "ShareFetch"),
  ...ofClass("heartbeat", "Heartbeat", "ConsumerGroupHeartbeat", "ShareGroupHeartbeat", "StreamsGroupHeartbeat"),
  ...ofClass("listing", "ListGroups", "ListTransactions"),
]);

const REPEATABLE: ReadonlySet<number> = new Set(
  APIS.filter(({ name }) => /^(Metadata$|OffsetFetch$|List)|Describe/.test(name)).map(({ request }) => request.key),
);

/** @param frame the frame or a prefix of it, without the length field */
export const apiKeyOf = (frame: Uint8Array): number => ((frame[0] ?? 0xff) << 8) | (frame[1] ?? 0xff);

export const classOf = (apiKey: number): ApiClass => CLASSES.get(apiKey) ?? "other";

/** Whether the request only reads, so that its response may be discarded and built again. */
export const isRepeatable = (apiKey: number): boolean => REPEATABLE.has(apiKey);
