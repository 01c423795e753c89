/**
 * Converts the subscriptions and assignments that classic consumers embed in JoinGroup and SyncGroup. These use topic
 * names, whereas the consumer protocol uses topic ids.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import {
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
} from "../../../protocol/wire/internal/consumer-protocol.js";
import { decodeVersioned, encodeVersioned, prefixOf } from "../../../protocol/wire/internal/version-prefix.js";
import { ProtocolError } from "../../../protocol/wire/message.js";
import { partitionsOf, type Partitions } from "./partition-sets.js";

type Topics = Pick<MetadataImage, "topic" | "topicById">;

export interface TopicPartitions {
  readonly topic: string;
  readonly partitions: readonly number[];
}

export interface EmbeddedSubscription {
  readonly topicNames: readonly string[];
  readonly owned: Partitions;
  readonly rackId: string | null;
}

/** Null for an unknown format. */
export function readSubscription(metadata: Uint8Array, topics: Topics): EmbeddedSubscription | null {
  return read(() => {
    const decoded = decodeVersioned(ConsumerProtocolSubscription, metadata, "read-last");
    return { topicNames: [...decoded.topics], owned: byId(decoded.ownedPartitions, topics), rackId: decoded.rackId };
  });
}

/** Returns null for an unknown format, or if the assignment has a custom assignor's user data, which would be lost. */
export function readAssignment(assignment: Uint8Array, topics: Topics): Partitions | null {
  if (assignment.length === 0) return new Map();
  return read(() => {
    const decoded = decodeVersioned(ConsumerProtocolAssignment, assignment, "read-last");
    return (decoded.userData?.length ?? 0) > 0 ? null : byId(decoded.assignedPartitions, topics);
  });
}

/** Empty during a rebalance, and for an unknown format. */
export function assignedTopics(assignment: Uint8Array): readonly TopicPartitions[] {
  if (assignment.length === 0) return [];
  return read(() => decodeVersioned(ConsumerProtocolAssignment, assignment, "read-last").assignedPartitions) ?? [];
}

/** @param metadata the member's subscription, whose version determines the assignment's version */
export function writeAssignment(partitions: Partitions, metadata: Uint8Array, topics: Topics): Uint8Array {
  const [first, last] = ConsumerProtocolAssignment.versions;
  const version = read(() => Math.min(Math.max(prefixOf(metadata), first), last)) ?? first;
  return encodeVersioned(ConsumerProtocolAssignment, version, {
    assignedPartitions: [...partitions].flatMap(([topicId, some]) => {
      const topic = topics.topicById(topicId)?.name;
      return topic === undefined ? [] : [{ topic, partitions: some }];
    }),
  });
}

function byId(named: readonly TopicPartitions[], topics: Topics): Partitions {
  return partitionsOf(
    named.flatMap(({ topic, partitions }) => {
      const topicId: Uuid | undefined = topics.topic(topic)?.id;
      return topicId === undefined ? [] : [{ topicId, partitions }];
    }),
  );
}

function read<Value>(decode: () => Value): Value | null {
  try {
    return decode();
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}
