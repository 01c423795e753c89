/**
 * The int16 prefix that selects the schema of an internal topic's record: the record type for a key, and the version
 * for a value. Consumer subscriptions and assignments also have a version prefix.
 */
import { joined, ProtocolError, Reader, Writer, type Message } from "../message.js";

/** Key types of `__consumer_offsets`. */
export const OFFSET_COMMIT_KEY = 1;
export const LEGACY_OFFSET_COMMIT_KEY = 0;
export const GROUP_METADATA_KEY = 2;
/** Key types of the consumer protocol. */
export const CONSUMER_GROUP_KEYS = {
  group: 3,
  partitionMetadata: 4,
  member: 5,
  targetEpoch: 6,
  target: 7,
  current: 8,
  regularExpression: 16,
} as const;
/** Key types of share groups. */
export const SHARE_GROUP_KEYS = { member: 10, group: 11, targetEpoch: 12, target: 13, current: 14, statePartitions: 15 } as const;
/** Key types of streams groups. */
export const STREAMS_GROUP_KEYS = { group: 17, member: 19, targetEpoch: 20, target: 21, current: 22, topology: 23 } as const;
/** Key types of `__share_group_state`. */
export const SHARE_STATE_KEYS = { snapshot: 0, update: 1 } as const;
/** Key type of `__transaction_state`. */
export const TRANSACTION_LOG_KEY = 0;

/** @throws ProtocolError for fewer than two bytes */
export function prefixOf(bytes: Uint8Array): number {
  return new Reader(bytes).int16();
}

/** Decodes a key, skipping its type prefix. Keys always have version 0. @throws ProtocolError */
export function decodeKey<T, In>(message: Message<T, In>, bytes: Uint8Array): T {
  const reader = new Reader(bytes);
  reader.int16();
  return message.read(reader, 0);
}

export function encodeKey<T, In>(message: Message<T, In>, type: number, value: In): Uint8Array {
  return encodePrefixed(message, type, 0, value);
}

/**
 * Decodes a value that is prefixed with its version.
 * @param above how to treat an unknown newer version. In internal topics it indicates corruption, while newer consumers
 *   only append fields.
 * @throws ProtocolError
 */
export function decodeVersioned<T, In>(message: Message<T, In>, bytes: Uint8Array, above: "refuse" | "read-last"): T {
  const reader = new Reader(bytes);
  const version = reader.int16();
  const [, last] = message.versions;
  const known = above === "read-last" ? Math.min(version, last) : version;
  if (!message.speaks(known)) throw new ProtocolError(`unsupported record version ${version}: the highest supported version is ${last}`);
  return message.read(reader, known);
}

export function encodeVersioned<T, In>(message: Message<T, In>, version: number, value: In): Uint8Array {
  return encodePrefixed(message, version, version, value);
}

function encodePrefixed<T, In>(message: Message<T, In>, prefix: number, version: number, value: In): Uint8Array {
  const writer = new Writer();
  writer.int16(prefix);
  message.write(writer, value, version);
  return joined(writer.finish());
}
