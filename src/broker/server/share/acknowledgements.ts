/** Validates the acknowledgements in ShareFetch and ShareAcknowledge, and passes them to the share partitions. */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import { DELAY_MAX_MS } from "../../../protocol/wire/messages/78-share-fetch.js";
import type { ShareAcknowledgeRequest } from "../../../protocol/wire/messages/79-share-acknowledge.js";
import { keyOf } from "../../replication/replica.js";
import { ACKNOWLEDGE_TYPES, type Acknowledgement } from "../../share/in-flight/acknowledge.js";
import { rejection, type Rejection } from "../../share/request-error-type.js";
import type { Member, TopicPartition } from "../../share/sessions.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

type Request = Pick<ShareAcknowledgeRequest, "topics" | "isRenewAck">;
type Batch = Request["topics"][number]["partitions"][number]["acknowledgementBatches"][number];

/** Longer reasons are truncated, because they stay in memory until their dead letters are written. */
const REASON_MAX_CHARACTERS = 1_024;
/**
 * Maximum acknowledged ranges per partition and request. It exceeds the number of in-flight records unless the broker's
 * limits are raised drastically.
 */
const RUNS_MAX = 100_000;

export interface AcknowledgedPartition extends TopicPartition {
  readonly rejection: Rejection | null;
}

export function hasAcknowledgements({ topics }: Request): boolean {
  return topics.some(({ partitions }) => partitions.some((one) => one.acknowledgementBatches.length > 0));
}

/**
 * Applies the acknowledgements synchronously, and resolves to one result per partition. If a partition appears twice,
 * the last entry wins, as in Kafka.
 */
export function acknowledgeAll(
  { share }: BrokerServices,
  member: Member,
  request: Request,
  check: (where: TopicPartition) => Rejection | null,
): Promise<readonly AcknowledgedPartition[]> {
  const listed = new Map<string, { readonly topicId: Uuid; readonly partition: number; batches: readonly Batch[] }>();
  for (const { topicId, partitions } of request.topics)
    for (const { partitionIndex: partition, acknowledgementBatches: batches } of partitions)
      listed.set(keyOf(topicId, partition), { topicId, partition, batches });
  const one = async (where: TopicPartition, batches: readonly Batch[]): Promise<Rejection | null> => {
    const unusable = check(where);
    if (unusable?.error === "UNKNOWN_TOPIC_ID") return unusable;
    const runs = toRuns(batches, request.isRenewAck);
    if (typeof runs === "string") return rejection("INVALID_REQUEST", runs);
    return unusable ?? (runs.length === 0 ? null : await share.acknowledge(member, where, runs));
  };
  return Promise.all(
    Array.from(listed.values(), async ({ batches, ...where }) => ({ ...where, rejection: await one(where, batches) })),
  );
}

/** Groups consecutive offsets with the same acknowledge type, or returns an error message. */
export function toRuns(batches: readonly Batch[], isRenewAck: boolean): readonly Acknowledgement[] | string {
  const runs: Acknowledgement[] = [];
  let previousLast = -1n;
  for (const { firstOffset, lastOffset, acknowledgeTypes: types, reason: given, delayMs } of batches) {
    if (firstOffset > lastOffset || firstOffset < previousLast)
      return "Acknowledged offsets must be in ascending order.";
    if (types.length !== 1 && BigInt(types.length) !== lastOffset - firstOffset + 1n)
      return "An acknowledgement batch must have either one acknowledge type, or one type per offset.";
    previousLast = lastOffset;
    const [first, last] = [Number(firstOffset), Number(lastOffset)];
    const reason = given?.slice(0, REASON_MAX_CHARACTERS) ?? null;
    for (let from = 0, to = 1; from < types.length; from = to++) {
      while (to < types.length && types[to] === types[from]) to++;
      const type = ACKNOWLEDGE_TYPES[types[from] ?? -1];
      if (type === undefined) return `Unknown acknowledge type ${types[from]}.`;
      if (type === "renew" && !isRenewAck)
        return "Renewing locks requires request version 2 or later with IsRenewAck set.";
      if (runs.length === RUNS_MAX) return `More than ${RUNS_MAX} acknowledgements for one partition.`;
      const delay = delayMs > 0 && { delay: { ms: Math.min(delayMs, DELAY_MAX_MS) } };
      runs.push({ first: first + from, last: to === types.length ? last : first + to - 1, type, reason, ...delay });
    }
  }
  return runs;
}
