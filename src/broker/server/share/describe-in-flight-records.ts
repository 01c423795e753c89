/**
 * DescribeHeld, version 0 (Kontiki-specific): a share group's in-flight records in the partitions that this broker
 * leads, with their holders, lock ages and delivery counts.
 *
 * Needs DESCRIBE on the group. Topics are omitted without DESCRIBE on them.
 */
import { errorFields } from "../../../protocol/wire/errors.js";
import { isDone, type InFlight, type Range } from "../../share/in-flight/ranges.js";
import type { SharePartition } from "../../share/share-partition.js";
import { DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";

const INT32_MAX = 0x7fffffff;

export const describeHeld = handler("DescribeHeld", ({ share }, { groupId }, context) => {
  if (!context.may("describe", "group", groupId)) return { body: errorFields(DENIED.group) };
  const partitions = share
    .partitions(groupId)
    .filter(({ replica }) => context.could("describe", "topic", replica.topic))
    .flatMap((partition) => (partition.state === null ? [] : [describe(partition, partition.state)]));
  return { body: { partitions } };
});

function describe(partition: SharePartition, state: InFlight) {
  const { key, replica, parts } = partition;
  return {
    topic: replica.topic,
    topicId: key.topicId,
    partition: key.partition,
    startOffset: BigInt(state.start),
    endOffset: BigInt(state.end),
    lag: BigInt(partition.lag),
    deliveryLimit: parts.rules().deliveryCountLimit,
    deadLetterObstacle: parts.deadLetters.obstacle(key),
    ranges: state.ranges
      .filter((range) => !isDone(range) && range.deliveryCount > 0)
      .map((range) => describeRange(partition, range)),
  };
}

function describeRange(partition: SharePartition, { first, last, state, deliveryCount, lock }: Range) {
  const offsets = { firstOffset: BigInt(first), lastOffset: BigInt(last), deliveryCount };
  if (lock === null) return { ...offsets, state: state === "archiving" ? state : "waiting" };
  const { sinceMs, ...member } = lock.holder;
  const heldMs = Math.min(INT32_MAX, Math.round(partition.nowMs - sinceMs));
  return { ...offsets, state: "held", ...member, heldMs, lockLeftMs: Math.round(partition.lockLeftMs(lock)) };
}
