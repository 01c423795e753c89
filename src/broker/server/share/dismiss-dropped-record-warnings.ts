/**
 * DismissGivenUp, version 0 (Kontiki-specific): stops counting a share group's dropped and dead-lettered records
 * against its health. Any broker serves it, and the group may have members.
 *
 * Needs READ on the group and on each topic.
 */
import { errorFields, type ErrorName } from "../../../protocol/wire/errors.js";
import {
  NONE_GIVEN_UP,
  type DismissGivenUpRequest,
} from "../../../protocol/wire/internal/undeliverable-share-record-counts.js";
import { DENIED } from "../shared-authorization-checks.js";
import { handler } from "../api-handler-wrapper.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

const NO_TOPIC = { error: "UNKNOWN_TOPIC_OR_PARTITION", message: "The topic or partition does not exist." } as const;

export const dismissGivenUp = handler("DismissGivenUp", async (services, { groupId, partitions }, context) => {
  if (!context.may("read", "group", groupId)) return { body: errorFields(DENIED.group) };
  if (partitions.some(({ topic }) => !context.may("read", "topic", topic))) return { body: errorFields(DENIED.topic) };
  // Sequential, because partition leaders need the persister's limited capacity for concurrent calls.
  for (const one of partitions) {
    const failure = await dismiss(services, groupId, one);
    if (failure !== null) return { body: errorFields(failure) };
  }
  return { body: {} };
});

async function dismiss(
  { coordination, persister }: BrokerServices,
  groupId: string,
  { topic, partition, letteredDismissed, droppedDismissed }: DismissGivenUpRequest["partitions"][number],
): Promise<{ readonly error: ErrorName; readonly message: string } | null> {
  const known = coordination.image.topic(topic);
  if (known === null || known.partition(partition) === null) return NO_TOPIC;
  const key = { groupId, topicId: known.id, partition };
  const read = await persister.readSummary(key);
  if (!read.ok) return read;
  const { stateEpoch, leaderEpoch, givenUp: stored } = read.value;
  if (stored === undefined) return null;
  const givenUp = {
    ...NONE_GIVEN_UP,
    letteredDismissed: Math.min(stored.lettered, Number(letteredDismissed)),
    droppedDismissed: Math.min(stored.dropped, Number(droppedDismissed)),
  };
  const unchanged = { stateEpoch, leaderEpoch, startOffset: -1, deliveryCompleteCount: -1, stateBatches: [] };
  const written = await persister.write(key, { ...unchanged, givenUp });
  if (written.ok) return null;
  // A new leader has fenced the write since the summary was read, so return a retriable error.
  return written.error === "FENCED_LEADER_EPOCH" ? { ...written, error: "COORDINATOR_NOT_AVAILABLE" } : written;
}
