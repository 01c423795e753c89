/**
 * Encodes the subscriptions and assignments of classic consumer groups, and assigns partitions in ranges, like Kafka's
 * range assignor.
 */
import {
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
} from "../../../protocol/wire/internal/consumer-protocol.js";
import { decodeVersioned, encodeVersioned } from "../../../protocol/wire/internal/version-prefix.js";

type Share = readonly { readonly topic: string; readonly index: number }[];

export function subscription(topics: readonly string[]): Uint8Array {
  return encodeVersioned(ConsumerProtocolSubscription, 0, { topics });
}

export function assignment(share: Share): Uint8Array {
  const assignedPartitions = [...new Set(share.map(({ topic }) => topic))].map((topic) => ({
    topic,
    partitions: share.filter((one) => one.topic === topic).map(({ index }) => index),
  }));
  return encodeVersioned(ConsumerProtocolAssignment, 0, { assignedPartitions });
}

/** Decodes an assignment. Empty bytes mean that nothing is assigned. */
export function assigned(bytes: Uint8Array): Share {
  if (bytes.length === 0) return [];
  const { assignedPartitions } = decodeVersioned(ConsumerProtocolAssignment, bytes, "refuse");
  return assignedPartitions.flatMap(({ topic, partitions }) => partitions.map((index) => ({ topic, index })));
}

/**
 * Divides each topic's partitions into contiguous ranges whose sizes differ by at most one.
 * @param members the member ids, in assignment order
 */
export function deal(
  members: readonly string[],
  topics: readonly { readonly topic: string; readonly partitions: number }[],
): ReadonlyMap<string, Share> {
  const shareOf = (member: number) =>
    topics.flatMap(({ topic, partitions }) =>
      Array.from({ length: partitions }, (_, index) => ({ topic, index })).filter(
        ({ index }) => Math.floor((index * members.length) / partitions) === member,
      ),
    );
  return new Map(members.map((name, i) => [name, shareOf(i)]));
}
