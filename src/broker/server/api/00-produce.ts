/**
 * Produce, versions 3-13: appends record batches to partitions.
 *
 *   v4  KAFKA_STORAGE_ERROR
 *   v5  the response has the log start offset
 *   v7  zstd (KIP-110)
 *   v8  per-record errors (KIP-467)
 *   v10 the new leader, with NOT_LEADER_OR_FOLLOWER (KIP-951)
 *   v11 TRANSACTION_ABORTABLE (KIP-890)
 *   v12 partitions are added to the producer's transaction as they are written (KIP-890)
 *   v13 topics by id (KIP-516)
 *
 * Requires WRITE on each topic, and on the transactional id if there is one. The next request of the connection begins
 * as soon as these batches have their offsets. Versions 0-2 are advertised, and close the connection (KAFKA-18659).
 */
import { NO_UUID, type Uuid } from "../../../platform/base/branded-id-types.js";
import { andThen } from "../../../platform/base/sync-promise.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import type { ProduceRequest, ProduceResponse } from "../../../protocol/wire/messages/00-produce.js";
import type { Input } from "../../../protocol/wire/message.js";
import { failed } from "../../replication/leader/leader-appender.js";
import type { ProduceItem, ProduceOutcome } from "../../replication/request-types.js";
import { leaderEndpoints } from "../metadata-response-fields.js";
import { handler } from "../api-handler-wrapper.js";
import { isDeadLetterWrite } from "../peers/dead-letter-producer.js";
import type { RequestContext } from "../request-context.js";
import type { HandlerResult } from "../reply.js";

const STORAGE_ERROR_SINCE = 4;
const ZSTD_SINCE = 7;
/** The newest versions that KafkaJS uses. */
const KAFKAJS = { produce: 7, apiVersions: 2 };
const ABORTABLE_SINCE = 11;
const ADDS_PARTITIONS_SINCE = 12;
const TOPIC_IDS_SINCE = 13;
/** The client id of Kafka's admin client. Only this client id may write to internal topics. */
const ADMIN_CLIENT = "__admin_client";

export const produce = handler("Produce", (services, request, context) => {
  const { acks, topicData, transactionalId } = request;
  // The metadata is read when the response is built, so that the response names the current leaders.
  const respond = (outcomes: readonly ProduceOutcome[]) =>
    responseOf(request, outcomes, services.coordination.image, context);
  const rejectAll = (error: ErrorName) =>
    respond(topicData.flatMap(({ partitionData }) => partitionData.map(() => failed(error))));
  if (transactionalId !== null && !context.may("write", "transactional-id", transactionalId))
    return rejectAll("TRANSACTIONAL_ID_AUTHORIZATION_FAILED");
  if (acks !== 0 && acks !== 1 && acks !== -1) return rejectAll("INVALID_REQUIRED_ACKS");

  const allowed: boolean[] = [];
  const items: ProduceItem[] = [];
  for (const topic of topicData) {
    const { name, topicId, partitionData } = topic;
    const isAllowed =
      isDeadLetterWrite(services, context, topicId) || context.mayUseTopic("write", topic, services.coordination.image);
    allowed.push(isAllowed);
    if (!isAllowed) continue;
    for (const { index: partition, records } of partitionData) {
      const ref = context.version >= TOPIC_IDS_SINCE ? { topicId, partition } : { topic: name, partition };
      items.push({ ref, records });
    }
  }
  const { admitted, done, written } = services.replicas.produce(items, {
    acks,
    timeoutMs: request.timeoutMs,
    zstd: context.version >= ZSTD_SINCE,
    transactionalId,
    retriesInOrder: retriesInOrder(context),
    connectedMs: context.connection.sinceMs,
    knowsAbortable: context.version >= ABORTABLE_SINCE,
    addsPartitions: context.version >= ADDS_PARTITIONS_SINCE,
    internalTopics: context.clientId === ADMIN_CLIENT,
    sender: context,
    trace: context.trace?.append ?? null,
  });
  context.holdRecords(() => {
    if (!written()) return false;
    items.forEach(dropRecords);
    for (const { partitionData } of topicData) partitionData.forEach(dropRecords);
    return true;
  });
  const respondWhenDone = () => {
    context.admit();
    return andThen(done, (outcomes) => respond(withDenied(topicData, allowed, outcomes)));
  };
  return admitted === null ? respondWhenDone() : Promise.resolve(admitted).then(respondWhenDone);
});

/**
 * False if the client may be KafkaJS, which reuses the sequences of all partitions in a request if one of them fails.
 * Older releases of librdkafka use the same Produce version, but start each connection with ApiVersions 0 or 3.
 */
export function retriesInOrder({ version, connection }: RequestContext): boolean {
  const { apiVersionsVersion = KAFKAJS.apiVersions } = connection;
  return version > KAFKAJS.produce || apiVersionsVersion !== KAFKAJS.apiVersions;
}

/** A request that waits for followers must not keep its frame alive. */
function dropRecords(holder: { records: unknown }): void {
  holder.records = null;
}

/** Adds the outcomes of denied partitions, so that there is one for each partition of the request, in its order. */
function withDenied(
  topicData: ProduceRequest["topicData"],
  allowed: readonly boolean[],
  outcomes: readonly ProduceOutcome[],
): readonly ProduceOutcome[] {
  if (!allowed.includes(false)) return outcomes;
  let at = 0;
  return topicData.flatMap(({ partitionData }, i) => {
    if (allowed[i] === false) return partitionData.map(() => failed("TOPIC_AUTHORIZATION_FAILED"));
    return outcomes.slice(at, (at += partitionData.length));
  });
}

interface TopicResponse {
  readonly name: string;
  readonly topicId: Uuid;
  readonly partitionResponses: ReturnType<typeof partitionResponse>[];
}

function responseOf(
  { acks, topicData }: ProduceRequest,
  outcomes: readonly ProduceOutcome[],
  image: MetadataImage,
  context: RequestContext,
): HandlerResult<Input<typeof ProduceResponse>> {
  // With acks=0 no response is sent, so an error is signalled by closing the connection.
  if (acks === 0) return { body: null, drop: outcomes.some(({ error }) => error !== "NONE") };
  // The response has one entry per topic, even if the request lists a topic several times.
  const byTopic = new Map<string, TopicResponse>();
  let at = 0;
  for (const { name, topicId, partitionData } of topicData) {
    const key = topicId === NO_UUID ? name : topicId;
    let entry = byTopic.get(key);
    if (entry === undefined) byTopic.set(key, (entry = { name, topicId, partitionResponses: [] }));
    for (const { index } of partitionData)
      entry.partitionResponses.push(
        partitionResponse(index, outcomes[at++] ?? failed("UNKNOWN_SERVER_ERROR"), context.version),
      );
  }
  const leaders: number[] = [];
  for (const { currentLeader } of outcomes) if (currentLeader !== null) leaders.push(currentLeader.id);
  const responses = [...byTopic.values()];
  if (leaders.length === 0) return { body: { responses } };
  return { body: { responses, nodeEndpoints: leaderEndpoints(image, leaders, context.connection) } };
}

function partitionResponse(index: number, outcome: ProduceOutcome, version: number) {
  const { currentLeader } = outcome;
  // Older clients do not recognise KAFKA_STORAGE_ERROR and would not retry it.
  const isUnknown = outcome.error === "KAFKA_STORAGE_ERROR" && version < STORAGE_ERROR_SINCE;
  return {
    index,
    errorCode: errorCode(isUnknown ? "NOT_LEADER_OR_FOLLOWER" : outcome.error),
    baseOffset: BigInt(outcome.baseOffset),
    logAppendTimeMs: BigInt(outcome.appendTimeMs),
    logStartOffset: BigInt(outcome.logStart),
    recordErrors: outcome.recordErrors.map(({ index, message }) => ({
      batchIndex: index,
      batchIndexErrorMessage: message,
    })),
    errorMessage: outcome.message,
    ...(currentLeader === null
      ? {}
      : { currentLeader: { leaderId: currentLeader.id, leaderEpoch: currentLeader.epoch } }),
  };
}
