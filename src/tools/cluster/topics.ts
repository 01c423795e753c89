/** `kontiki topics list|create|describe|delete|alter`, against any Kafka bootstrap address. */
import { errorName } from "../../protocol/wire/errors.js";
import {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from "../../protocol/wire/messages/37-create-partitions.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../protocol/wire/messages/19-create-topics.js";
import { DeleteTopicsRequest, DeleteTopicsResponse } from "../../protocol/wire/messages/20-delete-topics.js";
import {
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from "../../protocol/wire/messages/44-incremental-alter-configs.js";
import { counted } from "../../platform/base/counted.js";
import { configChanges, describeConfigs, TOPIC, UNDER_PRESSURE } from "./settings.js";
import { compactionTable, topicOnDisks } from "./compaction.js";
import { deletedEarlyNotesFor, deletedEarlyTable, sparedNotes } from "./deleted-early.js";
import { topicSizes } from "./topic-sizes.js";
import { didYouMeanTopic } from "../../client/cluster/similar-names.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { NO_UUID } from "../../platform/base/ids.js";
import { answered, UserError } from "../../client/cluster/errors.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import type { CommandResult } from "../common/result.js";
import { named } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { table } from "../../platform/base/table.js";
import { refusalOf } from "../../client/cluster/missing-right.js";
import type { Refusal } from "../../client/cluster/refusals.js";

const TIMEOUT_MS = 30_000;
/** The source of a setting that the topic has of its own. */
const OWN = 1;
/** Settings that are shown in any case. */
const SHOWN: readonly string[] = ["kontiki.acks.durable", "min.insync.replicas"];

const LISTED = ["TOPIC", "PARTITIONS", "REPLICAS", "UNHEALTHY"] as const;

export async function listTopics(
  client: KafkaClient,
  options: { readonly internal: boolean; readonly size?: boolean },
): Promise<CommandResult> {
  const topics = (await client.metadata(null)).topics
    .filter(({ isInternal }) => options.internal || !isInternal)
    .map(({ name, partitions }) => {
      const unhealthy = partitions.filter((one) => one.leaderId < 0 || one.isrNodes.length < one.replicaNodes.length);
      const replicas = partitions[0]?.replicaNodes.length ?? 0;
      return { name: name ?? "", partitions: partitions.length, replicas, unhealthy: unhealthy.length };
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const cells = (one: (typeof topics)[number]) => [one.name, one.partitions, one.replicas, one.unhealthy];
  if (topics.length === 0) return { text: "no topics", data: topics };
  if (options.size !== true) return { text: table(LISTED, topics.map(cells)), data: topics };
  const { sizes, missing } = await topicSizes(client);
  const sized = topics
    .map((one) => ({ ...one, ...(sizes.get(one.name) ?? { bytes: 0, diskBytes: 0 }) }))
    .sort((a, b) => b.diskBytes - a.diskBytes);
  const rows = sized.map((one) => [
    ...cells(one),
    { figure: sizeText(one.bytes) },
    { figure: sizeText(one.diskBytes) },
  ]);
  const notes = missing.length === 0 ? [] : [`note: without the replicas on ${named("broker", missing)}: no answer`];
  return { text: [table([...LISTED, "SIZE", "ON ALL DISKS"], rows), ...notes].join("\n"), data: sized };
}

export class TopicExists extends UserError {}

export async function createTopic(
  client: KafkaClient,
  name: string,
  options: {
    readonly partitions: number;
    readonly replicas: number;
    readonly configs: readonly (readonly [string, string])[];
  },
): Promise<CommandResult> {
  const answer = await client.ask(CreateTopicsRequest, CreateTopicsResponse, {
    topics: [
      {
        name,
        numPartitions: options.partitions,
        replicationFactor: options.replicas,
        configs: options.configs.map(([key, value]) => ({ name: key, value })),
      },
    ],
    timeoutMs: TIMEOUT_MS,
  });
  if (errorName(answer.topics[0]?.errorCode ?? 0) === "TOPIC_ALREADY_EXISTS")
    throw new TopicExists(
      `cannot create topic ${name}: TOPIC_ALREADY_EXISTS; a client may have created it by using it (auto.create.topics.enable)`,
    );
  const result = await accepted(client, name, `cannot create topic ${name}`, answer.topics[0], "CreateTopics");
  const data = { name, id: result.topicId, partitions: result.numPartitions, replicas: result.replicationFactor };
  const isKnown = result.numPartitions >= 0; // the answer has it only for users who may describe the topic's settings
  const size = `${counted(result.numPartitions, "partition")}, ${counted(result.replicationFactor, "replica")} each`;
  return { text: isKnown ? `created ${name}: ${size}` : `created ${name}`, data };
}

export async function deleteTopic(client: KafkaClient, name: string): Promise<CommandResult> {
  const answer = await client.ask(DeleteTopicsRequest, DeleteTopicsResponse, (version) =>
    version >= 6
      ? { topics: [{ name, topicId: NO_UUID }], timeoutMs: TIMEOUT_MS }
      : { topicNames: [name], timeoutMs: TIMEOUT_MS },
  );
  await accepted(client, name, `cannot delete topic ${name}`, answer.responses[0], "DeleteTopics");
  return { text: `deleted ${name}`, data: { name, deleted: true } };
}

export async function describeTopic(client: KafkaClient, name: string): Promise<CommandResult> {
  const metadata = await client.metadata([name], "with-rights");
  const topic = await accepted(client, name, `cannot describe topic ${name}`, metadata.topics[0], "Metadata");
  const isReadable = isAuthorized(topic.topicAuthorizedOperations, "describe-configs");
  const configs = isReadable ? await describeConfigs(client, TOPIC, name, null) : [];
  const own = configs.filter((config) => config.configSource === OWN || SHOWN.includes(config.name));
  const partitions = [...topic.partitions]
    .sort((a, b) => a.partitionIndex - b.partitionIndex)
    .map((one) => ({
      partition: one.partitionIndex,
      leader: one.leaderId,
      epoch: one.leaderEpoch,
      replicas: one.replicaNodes,
      isr: one.isrNodes,
      offline: one.offlineReplicas,
    }));
  const rows = partitions.map((one) => [
    one.partition,
    one.leader < 0 ? "none" : String(one.leader),
    one.epoch,
    one.replicas.join(","),
    one.isr.join(","),
    one.offline.join(","),
  ]);
  const { compaction, deletedEarly } = (await client.may("describe"))
    ? await topicOnDisks(client, name, partitions)
    : { compaction: [], deletedEarly: [] };
  const inForce = new Map(configs.map((config) => [config.name, config.value]));
  const spared = own.some((config) => config.name === UNDER_PRESSURE) ? sparedNotes(name, inForce) : [];
  const text = [
    `${name}  id ${topic.topicId}`,
    ...own.map((config) => `  ${config.name}=${config.value ?? ""}`),
    table(["PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "OFFLINE"], rows),
    ...(compaction.length === 0 ? [] : ["", compactionTable(compaction)]),
    ...(deletedEarly.length === 0 ? [] : ["", deletedEarlyTable(deletedEarly)]),
    ...[...deletedEarlyNotesFor(client, deletedEarly), ...spared].map((note) => `note: ${note}`),
  ].join("\n");
  const shown = Object.fromEntries(own.map((config) => [config.name, config.value]));
  return { text, data: { name, id: topic.topicId, configs: shown, partitions, compaction, deletedEarly } };
}

/** As `kontiki topics alter` takes them. */
export interface AlterOptions {
  readonly partitions?: number;
  readonly config?: readonly (readonly [name: string, value: string])[];
  readonly removeConfig?: readonly string[];
}

export async function alterTopic(
  client: KafkaClient,
  name: string,
  { partitions, config = [], removeConfig = [] }: AlterOptions,
): Promise<CommandResult> {
  const done: string[] = [];
  if (config.length + removeConfig.length > 0) {
    const configs = configChanges([...config, ...removeConfig.map((key) => [key, null] as const)]);
    const answer = await client.ask(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, {
      resources: [{ resourceType: TOPIC, resourceName: name, configs }],
    });
    const what = `cannot change the settings of topic ${name}`;
    await accepted(client, name, what, answer.responses[0], "IncrementalAlterConfigs");
    for (const [key, value] of config) done.push(`${key}=${value}`);
    for (const key of removeConfig) done.push(`${key} reset to its default`);
  }
  if (partitions !== undefined) {
    const answer = await client.ask(CreatePartitionsRequest, CreatePartitionsResponse, {
      topics: [{ name, count: partitions, assignments: null }],
      timeoutMs: TIMEOUT_MS,
    });
    await accepted(client, name, `cannot add partitions to topic ${name}`, answer.results[0], "CreatePartitions");
    done.push(counted(partitions, "partition"));
  }
  if (done.length === 0)
    throw new UserError("nothing to change: give --partitions, --config name=value or --remove-config name");
  const isAsked = removeConfig.length === 0 && config.some(([key]) => key === UNDER_PRESSURE);
  const notes = isAsked ? await sparedAfter(client, name, config) : [];
  const text = [`${name}: ${done.join(", ")}`, ...notes.map((note) => `note: ${note}`)].join("\n");
  return { text, data: { name, changed: done } };
}

/** The broker may not have heard of the change yet, and the user may lack the right to read settings. */
async function sparedAfter(client: KafkaClient, name: string, changed: readonly (readonly [string, string])[]) {
  const configs = (await answered(describeConfigs(client, TOPIC, name, null))) ?? [];
  if (configs.length === 0) return [];
  return sparedNotes(name, new Map([...configs.map((one) => [one.name, one.value] as const), ...changed]));
}

/** What a broker answers about a topic, unless it is an error. @throws UserError, with the topic that was probably meant where there is none of that name */
export async function accepted<T extends Refusal>(
  client: KafkaClient,
  name: string,
  what: string,
  answer: T | undefined,
  api: Parameters<typeof refusalOf>[2],
): Promise<T> {
  if (answer?.errorCode === 0) return answer;
  if (answer === undefined) throw new UserError(`${what}: no answer`);
  if (errorName(answer.errorCode) !== "UNKNOWN_TOPIC_OR_PARTITION") throw refusalOf(what, answer, api, name);
  const near = await didYouMeanTopic(client, name);
  throw new UserError(`${what}: it does not exist${near || '; "kontiki topics list" shows all topics'}`);
}
