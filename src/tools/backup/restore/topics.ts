/** The requests that create, change and delete the topics of a restore. */
import { toHex } from "../../../platform/base/bytes.js";
import type { Uuid } from "../../../platform/base/ids.js";
import { errorName } from "../../../protocol/wire/errors.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../../protocol/wire/messages/19-create-topics.js";
import { DeleteTopicsRequest, DeleteTopicsResponse } from "../../../protocol/wire/messages/20-delete-topics.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../../protocol/wire/messages/44-incremental-alter-configs.js";
import { allowedBy, errorOf, missingRight } from "../../../client/cluster/missing-right.js";
import { Retriable } from "../../../client/cluster/errors.js";
import { BROKER, configChanges, TOPIC } from "../../cluster/settings.js";
import type { ClusterClient } from "../../../client/cluster/cluster-client.js";
import type { Values } from "./settings.js";

/** Below the time for which the client waits. */
const TIMEOUT_MS = 25_000;
const NO_ANSWER = { errorCode: -1 };

interface NewTopic {
  readonly name: string;
  readonly partitions: number;
  readonly replicas: number;
  readonly settings: Values;
}

/** @returns null if it exists */
function create(side: ClusterClient, { name, partitions, replicas, settings }: NewTopic, validateOnly: boolean) {
  const configs = [...settings].map(([key, value]) => ({ name: key, value }));
  const topics = [{ name, numPartitions: partitions, replicationFactor: replicas, configs }];
  return side.anyBroker(async (client) => {
    const answer = await client.ask(CreateTopicsRequest, CreateTopicsResponse, {
      topics,
      timeoutMs: TIMEOUT_MS,
      validateOnly,
    });
    const [result] = answer.topics;
    if (result === undefined) throw new Retriable(`no response for ${name}`);
    if (errorName(result.errorCode) === "TOPIC_ALREADY_EXISTS") return null;
    if (result.errorCode === 0) return result;
    throw errorOf(`cannot create ${name}`, result, missingRight("CreateTopics", result.errorCode, name));
  });
}

/** Whether the cluster would create it. One that exists is tried under a similar name. */
export async function checkTopic(side: ClusterClient, topic: NewTopic): Promise<void> {
  if ((await create(side, topic, true)) === null) await create(side, { ...topic, name: like(side, topic.name) }, true);
}

const like = (side: ClusterClient, name: string) => `${name.slice(0, 240)}-${toHex(side.first.reach.random.bytes(4))}`;

/** All settings of a new topic. @param name of one that this user may create */
export async function defaultsOf(side: ClusterClient, name: string): Promise<Values> {
  const topic = { name, partitions: 1, replicas: 1, settings: new Map() };
  const result = (await create(side, topic, true)) ?? (await create(side, { ...topic, name: like(side, name) }, true));
  const errorCode = result?.topicConfigErrorCode ?? 0;
  if (errorCode !== 0) throw errorOf(name, { errorCode }, allowedBy(`--topic ${name} --operation describe-configs`));
  return new Map(result?.configs?.map((one) => [one.name, one.value]));
}

/** One that exists, such as from an attempt whose response was lost, gets the settings. */
export async function createTopic(side: ClusterClient, topic: NewTopic): Promise<void> {
  if ((await create(side, topic, false)) === null) await configure(side, topic.name, topic.settings);
}

/** @param topic null: the defaults of all brokers */
export function configure(side: ClusterClient, topic: string | null, values: Values): Promise<void> {
  const configs = configChanges([...values]);
  const resources = [{ resourceType: topic === null ? BROKER : TOPIC, resourceName: topic ?? "", configs }];
  return side.anyBroker(async (client) => {
    const answer = await client.ask(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, { resources });
    const result = answer.responses[0] ?? NO_ANSWER;
    const advice = missingRight("IncrementalAlterConfigs", result.errorCode, topic ?? "");
    if (result.errorCode !== 0)
      throw errorOf(`cannot change the settings of ${topic ?? "the cluster"}`, result, advice);
  });
}

/** By its id, so that a retry cannot delete its successor. */
export function deleteTopic(side: ClusterClient, name: string, topicId: Uuid): Promise<void> {
  return side.anyBroker(async (client) => {
    const request = { topics: [{ name: null, topicId }], timeoutMs: TIMEOUT_MS };
    const result = (await client.ask(DeleteTopicsRequest, DeleteTopicsResponse, request)).responses[0] ?? NO_ANSWER;
    if (result.errorCode !== 0 && errorName(result.errorCode) !== "UNKNOWN_TOPIC_ID")
      throw errorOf(`cannot delete ${name}`, result, missingRight("DeleteTopics", result.errorCode, name));
  });
}
