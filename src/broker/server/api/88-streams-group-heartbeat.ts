/**
 * StreamsGroupHeartbeat, versions 0-1: a Kafka Streams thread joins its group with the topology (epoch 0), keeps its
 * session alive, reports its tasks, and leaves (epoch -1, or -2 for a static member that will return). The response has
 * its tasks, the group's statuses, and the endpoints for interactive queries (KIP-1071).
 *
 *   v1  members report task offsets
 *
 * Needs READ on the group, and DESCRIBE on all topics of the topology. Internal topics are created if the client has
 * CREATE on the cluster or on each of them.
 * Rejected, as in Kafka: regular expressions for source topics, and a changed topology.
 * Not supported: required client tags and topology descriptions (v1), and task offsets, which are ignored.
 */
import { reject, type Rejection } from "../../groups/member.js";
import { AWAY } from "../../groups/streams/group.js";
import { WAITING_INTERVAL_MS, type Heartbeat } from "../../groups/streams/heartbeat.js";
import { listed, STATUS_CODES } from "../../groups/streams/heartbeat-status-codes.js";
import { fromLists, toLists } from "../../groups/streams/task-sets.js";
import {
  byText,
  topicsOf,
  topologyOf,
  whyInvalid,
  type InternalTopic,
  type Topology,
} from "../../groups/streams/topology.js";
import { CLUSTER_METADATA_TOPIC, isInternalTopic } from "../../../controller/metadata/topic-name.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import type { StreamsGroupHeartbeatRequest } from "../../../protocol/wire/messages/88-streams-group-heartbeat.js";
import { DENIED } from "../shared-authorization-checks.js";
import { isTopicName } from "../metadata-response-fields.js";
import { handler } from "../api-handler-wrapper.js";
import { chargePartitions } from "../quotas/partition-mutation-quota.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

/** Kafka's default. Without an interval, members would report their task offsets in every heartbeat. */
const TASK_OFFSET_INTERVAL_MS = 60_000;
const CLIENT_TAGS_MAX = 100;
/**
 * Messages quote client input, so they are truncated. A string that is too long to encode would disconnect every member
 * of the group.
 */
const TEXT_MAX_LENGTH = 2_000;
const cut = (text: string) => text.slice(0, TEXT_MAX_LENGTH);

export const streamsGroupHeartbeat = handler("StreamsGroupHeartbeat", async (services, request, context) => {
  const outcome =
    checkRequest(request, context) ??
    (await services.groups.streams.heartbeat(request.groupId, asHeartbeat(request, context)));
  if (!outcome.ok)
    return { body: { errorCode: errorCode(outcome.error), errorMessage: cut(outcome.message), status: [] } };
  const { epoch, heartbeatIntervalMs, assignment, statuses, missingTopics, endpoints } = outcome;
  const obstacle = missingTopics.length === 0 ? null : createMissing(services, context, missingTopics);
  const isCreating = missingTopics.length > 0 && obstacle === null;
  return {
    body: {
      memberId: request.memberId,
      memberEpoch: epoch,
      heartbeatIntervalMs: isCreating ? Math.min(heartbeatIntervalMs, WAITING_INTERVAL_MS) : heartbeatIntervalMs,
      status: statuses.map(({ code, detail }) => ({
        statusCode: STATUS_CODES[code],
        statusDetail: cut(
          code === "MISSING_INTERNAL_TOPICS" ? `${detail} ${obstacle ?? "They are being created."}` : detail,
        ),
      })),
      ...(assignment && toLists(assignment)),
      ...(epoch >= 0 && {
        taskOffsetIntervalMs: TASK_OFFSET_INTERVAL_MS,
        endpointInformationEpoch: endpoints.epoch,
        partitionsByUserEndpoint: endpoints.epoch === request.endpointInformationEpoch ? null : endpoints.list,
      }),
    },
  };
});

/** Starts creating the topics, subject to the client's permissions and quota. @returns an error message, or null */
function createMissing(services: BrokerServices, context: RequestContext, topics: readonly InternalTopic[]) {
  const names = topics.map(({ name }) => name);
  const denied = context.could("create", "cluster")
    ? []
    : names.filter((name) => !context.may("create", "topic", name));
  const audit = services.audit.autoCreation(context);
  for (const name of denied) audit(name, "TOPIC_AUTHORIZATION_FAILED");
  if (denied.length > 0) return `The client is not authorized to create ${listed(denied)}.`;
  const { internalTopics } = services.groups.streams;
  const paid = chargePartitions(services.quotas, context, internalTopics.due(topics), {
    strictSince: 0,
    partitions: (topic) => topic.partitions,
  });
  internalTopics.create(paid.within, (errors) => {
    paid.settle(errors);
    paid.within.forEach(({ name }, i) => audit(name, errors[i] ?? "UNKNOWN_SERVER_ERROR"));
  });
  if (paid.beyond.length > 0) return "Topic creation is throttled by the client's controller_mutation_rate quota.";
  const failures = internalTopics.failures(topics);
  return failures.length === 0 ? null : `Topic creation failed: ${listed(failures)}.`;
}

function asHeartbeat(request: StreamsGroupHeartbeatRequest, context: RequestContext): Heartbeat {
  const { activeTasks, standbyTasks, warmupTasks } = request;
  return {
    memberId: request.memberId,
    epoch: request.memberEpoch,
    clientId: context.clientId ?? "",
    clientHost: `/${context.connection.remoteHost}`,
    sender: context.memoryClient,
    instanceId: request.instanceId,
    rackId: request.rackId,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs < 0 ? null : request.rebalanceTimeoutMs,
    topology: request.topology && topologyOf(request.topology),
    processId: request.processId,
    endpoint: request.userEndpoint,
    clientTags: request.clientTags?.toSorted((a, b) => byText(a.key, b.key)) ?? null,
    owned: activeTasks && standbyTasks && warmupTasks && fromLists({ activeTasks, standbyTasks, warmupTasks }),
    shutdown: request.shutdownApplication,
    connection: context.connection.number,
  };
}

/** Validates the request, in the same order as Kafka. */
function checkRequest(request: StreamsGroupHeartbeatRequest, context: RequestContext): Rejection | null {
  const { topology } = request;
  if (!context.may("read", "group", request.groupId)) return reject(DENIED.group.error, DENIED.group.message);
  const ofTopics = topology && checkTopics(topology, context);
  if (ofTopics !== null) return ofTopics;
  const wrong = whatIsUnsupported(request) ?? whatIsWrong(request);
  if (wrong !== null) return reject("INVALID_REQUEST", wrong);
  const invalid = topology && whyInvalid(topology);
  return invalid === null ? null : reject("STREAMS_INVALID_TOPOLOGY", invalid);
}

function checkTopics(topology: Topology, context: RequestContext): Rejection | null {
  const names = [...new Set(topicsOf(topology))];
  const reserved = names.filter((name) => isInternalTopic(name) || name === CLUSTER_METADATA_TOPIC);
  if (reserved.length > 0)
    return reject(
      "STREAMS_INVALID_TOPOLOGY",
      `A topology cannot use the cluster's internal topics: ${listed(reserved)}.`,
    );
  const invalid = names.filter((name) => !isTopicName(name)).map((name) => JSON.stringify(name));
  if (invalid.length > 0) return reject("STREAMS_INVALID_TOPOLOGY", `Invalid topic names: ${listed(invalid)}.`);
  const isHidden = names.some((name) => !context.may("describe", "topic", name));
  return isHidden ? reject(DENIED.topic.error, DENIED.topic.message) : null;
}

function whatIsUnsupported(request: StreamsGroupHeartbeatRequest): string | null {
  if (request.topology?.subtopologies.some(({ sourceTopicRegex }) => sourceTopicRegex.length > 0) === true)
    return "Streams groups do not support subscribing by regular expression: list the topics, or use group.protocol=classic.";
  return null;
}

function whatIsWrong(request: StreamsGroupHeartbeatRequest): string | null {
  const { memberEpoch: epoch, topology } = request;
  const lists = [request.activeTasks, request.standbyTasks, request.warmupTasks];
  if (request.memberId.trim() === "") return "A member id cannot be empty.";
  if (request.groupId.trim() === "") return "A group id cannot be empty.";
  if (request.instanceId?.trim() === "") return "An instance id cannot be empty.";
  if (request.rackId?.trim() === "") return "A rack id cannot be empty.";
  if (epoch < AWAY) return `Invalid member epoch ${epoch}.`;
  if (epoch === AWAY && request.instanceId === null) return "Only a static member can leave temporarily.";
  if ((request.clientTags?.length ?? 0) > CLIENT_TAGS_MAX)
    return `A member can have at most ${CLIENT_TAGS_MAX} client tags.`;
  if (lists.includes(null) && lists.some((list) => list !== null))
    return "Active, standby and warm-up tasks must be reported together, or all omitted.";
  if (epoch !== 0) return topology === null ? null : "Only a joining member can send a topology.";
  if (request.rebalanceTimeoutMs < 0) return "A joining member must specify a rebalance timeout.";
  if (lists.some((list) => list?.length !== 0)) return "A joining member must send empty task lists.";
  return topology === null ? "A joining member must specify a topology." : null;
}
