/** Reads the topics of a ConsumerProtocolSubscription, the only part of a classic consumer's metadata that the broker uses. */
import { ProtocolError, Reader } from "../../../protocol/wire/schema.js";

/** Null if it is not a subscription. Versions differ only in what follows the topics. */
export function subscribedTopics(metadata: Uint8Array): readonly string[] | null {
  try {
    const reader = new Reader(metadata);
    if (reader.int16() < 0) return null;
    const count = reader.int32();
    if (count < 0 || count * 2 > reader.remaining) return null;
    const topics: string[] = [];
    for (let i = 0; i < count; i++) topics.push(reader.text(reader.int16()));
    return topics;
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}
