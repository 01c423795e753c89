/**
 * Metadata, versions 0-13: the brokers, and topics with their leaders.
 *
 *   v1  null means all topics; in v0 an empty list does
 *   v4  the client can turn off auto-creation of topics
 *   v7  leader epochs (KIP-320)
 *   v8  the client's authorized operations (KIP-430); v11 moves cluster operations to DescribeCluster (KIP-700)
 *   v10 topic ids in the response; from v12 on also in the request, with a null name (KIP-516)
 *   v13 an error for the whole response (KIP-1102), which is not used here
 *
 * A topic that is being auto-created returns LEADER_NOT_AVAILABLE, as in Kafka with ZooKeeper, because that is the only
 * error that a kafkajs consumer retries.
 *
 * Needs DESCRIBE on each topic. Auto-creation needs CREATE on the topic or the cluster. Without DESCRIBE a topic is
 * omitted from a list of all topics, and denied if the request names it, whether it exists or not.
 */
import { NO_UUID } from "../../../platform/base/branded-id-types.js";
import type { MetadataImage, TopicImage } from "../../../controller/metadata/image-interfaces.js";
import { CLUSTER_METADATA_TOPIC, isInternalTopic } from "../../../controller/metadata/topic-name.js";
import { errorCode, type ErrorName } from "../../../protocol/wire/errors.js";
import type { MetadataRequest, MetadataResponse } from "../../../protocol/wire/messages/03-metadata.js";
import type { Input } from "../../../protocol/wire/message.js";
import { authorizedOnCluster, authorizedOperations } from "../shared-authorization-checks.js";
import { brokersOn, controllerOf, isTopicName, partitionFields } from "../metadata-response-fields.js";
import { AUDIT_LIMITS } from "../audit/audit-trail.js";
import { handler } from "../api-handler-wrapper.js";
import type { RequestContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";

type Body = Input<typeof MetadataResponse>;
type Topic = NonNullable<Body["topics"]>[number];
type TopicRequest = NonNullable<MetadataRequest["topics"]>[number];

export const metadata = handler("Metadata", (services, request, context) => {
  const { image } = services.coordination;
  const all = request.topics === null || (context.version === 0 && request.topics.length === 0);
  const topics = all ? everyTopic(image, request, context) : namedTopics(services, request, context);
  const brokers = brokersOn(image, context.connection, { fenced: false });
  return {
    body: {
      brokers: brokers.map((broker) => ({
        nodeId: broker.id,
        host: broker.host,
        port: broker.port,
        rack: broker.rack,
      })),
      clusterId: image.clusterId === "" ? null : image.clusterId,
      controllerId: controllerOf(services, brokers),
      topics,
      clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
        ? authorizedOnCluster(context)
        : undefined,
    },
  };
});

function everyTopic(image: MetadataImage, request: MetadataRequest, context: RequestContext): readonly Topic[] {
  const topics: Topic[] = [];
  for (const topic of image.topics())
    if (context.could("describe", "topic", topic.name)) topics.push(describe(image, topic, request, context));
  return topics;
}

function namedTopics(services: BrokerServices, request: MetadataRequest, context: RequestContext): readonly Topic[] {
  const requested = withoutRepeats(request.topics ?? []);
  const hasIds = context.version === 10 || context.version === 11; // these versions allow ids only in the response
  if (hasIds && requested.some((one) => one.name === null || one.topicId !== NO_UUID))
    return requested.map(({ name, topicId }) => ({
      name: name ?? "",
      topicId,
      errorCode: errorCode("INVALID_REQUEST"),
    }));
  const [missing, denied]: [string[], string[]] = [[], []];
  const topics = requested.map((one) => namedTopic(services, one, request, context, { missing, denied }));
  // This handler cannot yield, and further denials would exceed the client's limit anyway.
  for (const name of denied.slice(0, AUDIT_LIMITS.clientLines))
    services.audit.autoCreation(context)(name, "TOPIC_AUTHORIZATION_FAILED");
  if (missing.length > 0) services.autoCreation.create(missing, services.audit.autoCreation(context));
  return topics;
}

/** Removes duplicate topics, as Kafka does. This bounds the size of the response. */
function withoutRepeats(requested: readonly TopicRequest[]): readonly TopicRequest[] {
  return [...new Map(requested.map((one) => [`${one.topicId} ${one.name ?? ""}`, one])).values()];
}

/** Adds the name to `missing` if the topic has to be auto-created, or to `denied` if the client may not create it. */
function namedTopic(
  services: BrokerServices,
  { name, topicId }: TopicRequest,
  request: MetadataRequest,
  context: RequestContext,
  { missing, denied }: { readonly missing: string[]; readonly denied: string[] },
): Topic {
  const { image } = services.coordination;
  const reject = (error: ErrorName): Topic => ({ name, topicId, errorCode: errorCode(error) });
  if (topicId !== NO_UUID) {
    const topic = image.topicById(topicId);
    if (topic === null) return { ...reject("UNKNOWN_TOPIC_ID"), name: null };
    if (context.may("describe", "topic", topic.name)) return describe(image, topic, request, context);
    return { ...reject("TOPIC_AUTHORIZATION_FAILED"), name: null };
  }
  if (name === null) return { ...reject("INVALID_REQUEST"), name: context.version >= 12 ? null : "" };
  if (!context.may("describe", "topic", name)) return reject("TOPIC_AUTHORIZATION_FAILED");
  const topic = image.topic(name);
  if (topic !== null) return describe(image, topic, request, context);

  const isCreated = request.allowAutoTopicCreation && services.autoCreation.isEnabled;
  if (isCreated && !context.could("create", "cluster") && !context.may("create", "topic", name)) {
    denied.push(name);
    return reject("TOPIC_AUTHORIZATION_FAILED");
  }
  const isWanted = isCreated && isAutoCreated(name);
  if (isWanted) missing.push(name);
  const absent = isTopicName(name) ? "UNKNOWN_TOPIC_OR_PARTITION" : "INVALID_TOPIC_EXCEPTION";
  return {
    ...reject(isWanted && services.autoCreation.isExpected(name) ? "LEADER_NOT_AVAILABLE" : absent),
    topicAuthorizedOperations: operationsOn(name, request, context),
  };
}

function describe(image: MetadataImage, topic: TopicImage, request: MetadataRequest, context: RequestContext): Topic {
  const unreachable = context.version < 6 ? "LEADER_NOT_AVAILABLE" : "LISTENER_NOT_FOUND";
  const partitions = [];
  for (let index = 0; index < topic.partitionCount; index++) {
    const partition = topic.partition(index);
    if (partition !== null)
      partitions.push(partitionFields(image, partition, index, context.connection.listener, unreachable));
  }
  return {
    name: topic.name,
    topicId: topic.id,
    isInternal: isInternalTopic(topic.name),
    partitions,
    topicAuthorizedOperations: operationsOn(topic.name, request, context),
  };
}

function operationsOn(name: string, request: MetadataRequest, context: RequestContext): number | undefined {
  return request.includeTopicAuthorizedOperations ? authorizedOperations(context, "topic", name) : undefined;
}

/**
 * Internal topics are not auto-created: they would lack the coordinators' settings, and retention would delete
 * committed offsets.
 */
function isAutoCreated(name: string): boolean {
  return isTopicName(name) && !isInternalTopic(name) && name !== CLUSTER_METADATA_TOPIC;
}
