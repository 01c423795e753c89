/** `kontiki topics list|create|describe|delete|alter`, against any Kafka bootstrap address. */
import { counted } from "../../platform/base/plurals.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { table } from "../../platform/base/terminal-table.js";
import { valueWithAmount, withoutUnit } from "../../platform/format/setting-values-with-units.js";
import { listed, named } from "../../platform/format/lists.js";
import { sizeText } from "../../platform/format/sizes.js";
import { totalSizes } from "../../platform/base/tier-report.js";
import { type Config, describeConfigs, incrementalAlterConfigs, valuesOf } from "../../client/admin/configs.js";
import { listKnownOffsets } from "../../client/admin/list-offsets.js";
import type { Result } from "../../client/admin/results.js";
import {
  createPartitions,
  createTopics,
  describeTopic as topicMetadata,
  describeTopics,
  type NewTopic,
  type TopicDescription,
} from "../../client/admin/topics.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { nullOnError, rejectionIn, UserError } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { API_PERMISSIONS, type Rejection, rejectionOf, permissionFor } from "../../client/cluster/error-responses.js";
import { didYouMeanTopic } from "../../client/cluster/similar-names.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { isSameValue } from "../cluster-file/parse-settings.js";
import { adviserFor, commandOn } from "../common/suggested-commands.js";
import { deleteTopicsById } from "../common/delete-topics-by-id.js";
import type { CommandResult } from "../common/command-result.js";
import { type SchemaConsent, schemaLoss } from "../common/schemas-topic-deletion-guard.js";
import { settingChanges, type ConfigOptions } from "../common/parse-setting-values.js";
import { compactionTable, topicOnDisks } from "./topic-compaction-status.js";
import { deletedEarlyNotesFor, deletedEarlyTable, sparedNotes } from "./disk-pressure-deletions.js";
import { topicSizes } from "./disk-usage.js";
import { retentionOf, retentionText } from "./format-topic-retention.js";
import { UNDER_PRESSURE } from "./fetch-broker-configs.js";
import { tierNotes, tiersAt, tierSizesText, tierTable } from "./tier-status.js";

const TIMEOUT_MS = 30_000;
/** How much longer than the others a broker may take to accept a connection. */
const GRACE_MS = 2_000;
/** Settings that are always shown, even if the topic does not override them. */
const SHOWN: readonly string[] = ["kontiki.acks.durable", "min.insync.replicas"];

const LISTED = ["TOPIC", "PARTITIONS", "REPLICAS", "UNHEALTHY"] as const;

export function topicSummary({ name, partitions }: TopicDescription) {
  const unhealthy = partitions.filter(({ leader, isr, replicas }) => leader < 0 || isr.length < replicas.length).length;
  return { name, partitions: partitions.length, replicas: partitions[0]?.replicas.length ?? 0, unhealthy };
}

export async function listTopics(
  client: KafkaClient,
  options: {
    readonly internal: boolean;
    readonly size?: boolean;
    readonly matches?: ((name: string) => boolean) | undefined;
  },
): Promise<CommandResult> {
  const topics = (await describeTopics(client, null))
    .filter(({ isInternal }) => options.internal || !isInternal)
    .filter(({ name }) => options.matches?.(name) ?? true)
    .map(topicSummary)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const cells = (topic: (typeof topics)[number]) => [topic.name, topic.partitions, topic.replicas, topic.unhealthy];
  if (topics.length === 0)
    return {
      text: options.matches ? "no topic's whole name matches the pattern; use * for any text" : "no topics",
      data: topics,
    };
  if (options.size !== true) return { text: table(LISTED, topics.map(cells)), data: topics };
  const { sizes, missing } = await topicSizes(client);
  const sized = topics
    .map((topic) => ({ ...topic, ...(sizes.get(topic.name) ?? { bytes: 0, diskBytes: 0 }) }))
    .sort((a, b) => b.diskBytes - a.diskBytes);
  const hasTiers = sized.some(({ remoteBytes }) => remoteBytes !== undefined);
  const rows = sized.map((topic) => [
    ...cells(topic),
    { figure: sizeText(topic.bytes) },
    { figure: sizeText(topic.diskBytes) },
    ...(hasTiers ? [{ figure: topic.remoteBytes === undefined ? "-" : sizeText(topic.remoteBytes) }] : []),
  ]);
  const notes =
    missing.length === 0 ? [] : [`note: sizes exclude the replicas on ${named("broker", missing)}: no response`];
  return {
    text: [table([...LISTED, "SIZE", "ON ALL DISKS", ...(hasTiers ? ["IN BUCKET"] : [])], rows), ...notes].join("\n"),
    data: sized,
  };
}

export class TopicExists extends UserError {}

export async function createTopic(
  client: KafkaClient,
  name: string,
  options: Omit<NewTopic, "name">,
): Promise<CommandResult> {
  const what = `cannot create topic ${name}`;
  const configs = Array.from(options.configs ?? [], ([key, value]) => [key, value && withoutUnit(key, value)] as const);
  const [topic] = await createTopics(client, [{ ...options, name, configs }], { timeoutMs: TIMEOUT_MS });
  if (topic.error === "TOPIC_ALREADY_EXISTS")
    throw new TopicExists(
      `${what}: it already exists (TOPIC_ALREADY_EXISTS); "${commandOn("topics describe", name)}" shows the topic, and --if-not-exists suppresses this error`,
      rejectionOf(what, topic).fault,
    );
  await accepted(client, name, what, topic, "CreateTopics");
  const data = { name, id: topic.id, partitions: topic.partitions, replicas: topic.replicas };
  const size = `${counted(topic.partitions, "partition")}, ${counted(topic.replicas, "replica")} each`;
  return { text: topic.partitions >= 0 ? `created ${name}: ${size}` : `created ${name}`, data };
}

/** Leaves an existing topic unchanged, and reports how it differs from the requested topic. */
export async function createUnlessExists(
  client: KafkaClient,
  name: string,
  options: Omit<NewTopic, "name">,
): Promise<CommandResult> {
  try {
    const { text, data } = await createTopic(client, name, options);
    return { text, data: { ...(data as object), created: true } }; // `createTopic` returns an object
  } catch (error) {
    if (!(error instanceof TopicExists)) throw error;
  }
  const topic = await topicMetadata(client, name, "with-rights");
  const { partitions, replicas } = topicSummary(topic);
  const isKnown = partitions > 0;
  const configs = valuesOf(
    isKnown && isAuthorized(topic.rights, "describe-configs") ? await topicConfigs(client, name) : [],
  );
  const other = (has: number, wanted: number | null | undefined, noun: string) =>
    isKnown && (wanted ?? -1) > 0 && wanted !== has ? [counted(has, noun)] : [];
  const differences = [
    ...other(partitions, options.partitions, "partition"),
    ...other(replicas, options.replicas, "replica"),
    ...[...(options.configs ?? [])].flatMap(([key, value]) => {
      const has = configs.get(key) ?? null;
      return has === null || isSameValue("topic", key, has, withoutUnit(key, value ?? has)) ? [] : `${key}=${has}`;
    }),
  ];
  const note =
    differences.length === 0
      ? ""
      : `\nnote: the existing topic differs from the request: it has ${listed(differences)}`;
  const sizes = isKnown ? { id: topic.id, partitions, replicas } : { id: null, partitions: -1, replicas: -1 };
  return { text: `${name} already exists; nothing was changed${note}`, data: { name, ...sizes, created: false } };
}

export async function deleteTopic(
  client: KafkaClient,
  name: string,
  { deleteSchemas, id }: SchemaConsent & { readonly id?: Uuid } = {},
): Promise<CommandResult> {
  const loss = deleteSchemas === true ? null : await schemaLoss(client, name);
  if (loss !== null)
    throw new UserError(
      `${loss}; to proceed, run "kontiki topics delete ${name} --delete-schemas"; nothing was changed`,
    );
  const [result] = await deleteTopicsById(client, [{ name, id }], { timeoutMs: TIMEOUT_MS });
  await accepted(client, name, `cannot delete topic ${name}`, result, "DeleteTopics");
  return { text: `deleted ${name}`, data: { name, deleted: true } };
}

export async function describeTopic(client: KafkaClient, name: string): Promise<CommandResult> {
  const topic = await existingTopic(client, name, `cannot describe topic ${name}`, "with-rights");
  const configs = isAuthorized(topic.rights, "describe-configs") ? await topicConfigs(client, name) : [];
  const own = configs.filter((config) => config.source === "topic" || SHOWN.includes(config.name));
  const { starts, ends, sizes, compaction, deletedEarly, tiers } = await logsOf(client, topic);
  const tier = tiers?.topics[0];
  const partitions = topic.partitions.map((one) => {
    const { partition, leader, epoch, replicas, isr, offline } = one;
    const [start = null, end = null] = [starts.get(partitionKey(one)), ends.get(partitionKey(one))];
    return { partition, leader, epoch, replicas, isr, offline, start, end, bytes: sizes.get(partition) ?? null };
  });
  const rows = partitions.map(({ partition, leader, epoch, replicas, isr, offline, start, end, bytes }) => [
    ...[partition, leader < 0 ? "none" : String(leader), epoch],
    ...[replicas, isr, offline].map((brokers) => brokers.join(",")),
    ...[start ?? "-", end ?? "-", { figure: bytes === null ? "-" : sizeText(bytes) }],
  ]);
  const retention = retentionOf(configs);
  const bytes = sizes.size < partitions.length ? null : [...sizes.values()].reduce((sum, size) => sum + size, 0);
  const summary = [
    ...(bytes === null || tier !== undefined ? [] : [`${sizeText(bytes)} before replication`]),
    ...(retention === null ? [] : [retentionText(retention, configs)]),
  ];
  const spared = own.some((config) => config.name === UNDER_PRESSURE) ? sparedNotes(name, valuesOf(configs)) : [];
  const text = [
    `${name}  id ${topic.id}`,
    ...(summary.length === 0 ? [] : [`  ${summary.join("; ")}`]),
    ...(tier === undefined ? [] : [`  ${tierSizesText(tier)}`]),
    ...own.map((config) => `  ${config.name}=${config.value ?? ""}`),
    table(
      ["PARTITION", "LEADER", "EPOCH", "REPLICAS", "ISR", "OFFLINE", "START", "END", tier ? "LOCAL" : "SIZE"],
      rows,
    ),
    ...(tier === undefined ? [] : ["", tierTable(tier)]),
    ...(compaction.length === 0 ? [] : ["", compactionTable(compaction)]),
    ...(deletedEarly.length === 0 ? [] : ["", deletedEarlyTable(deletedEarly)]),
    ...[...deletedEarlyNotesFor(client, deletedEarly), ...spared, ...tierNotes(tiers, adviserFor(null))].map(
      (note) => `note: ${note}`,
    ),
  ].join("\n");
  const shown = Object.fromEntries(own.map((config) => [config.name, config.value]));
  const data = { name, id: topic.id, configs: shown, partitions, compaction, deletedEarly, bytes, retention };
  return {
    text,
    data: {
      ...data,
      ...(tier && { tier: { ...totalSizes([tier]), partitions: tier.partitions, problems: tiers?.problems } }),
    },
  };
}

/** Reads the partitions' offsets and disk usage. Omits data that a broker does not return or this user may not see. */
function logsOf(client: KafkaClient, { name, partitions }: TopicDescription) {
  const describe = async (cluster: ClusterClient) => {
    const { clients } = await cluster.everyBroker(undefined, GRACE_MS);
    const offsets = async (spec: "earliest" | "latest") => {
      const found = await concurrentFlatMap(clients, async ([id, leader]) => {
        const led = partitions.filter((partition) => partition.leader === id);
        return led.length === 0 ? [] : [...((await nullOnError(listKnownOffsets(leader, led, spec))) ?? [])];
      });
      return new Map(found);
    };
    const [starts, ends] = [await offsets("earliest"), await offsets("latest")];
    const tiers = await tiersAt(clients, [name]);
    return {
      starts,
      ends,
      tiers,
      ...(await topicOnDisks((await client.may("describe")) ? clients : new Map(), partitions)),
    };
  };
  return withClusterClient(client, describe);
}

/** The options of `kontiki topics alter`. */
export interface AlterOptions extends ConfigOptions {
  readonly partitions?: number;
}

export async function alterTopic(
  client: KafkaClient,
  name: string,
  { partitions, config = [], removeConfig = [] }: AlterOptions,
): Promise<CommandResult> {
  const done: string[] = [];
  const shown: string[] = [];
  const configs = settingChanges({ config, removeConfig });
  if (configs.length > 0) {
    const [result] = await incrementalAlterConfigs(client, [{ type: "topic", name, configs }]);
    await accepted(client, name, `cannot change the settings of topic ${name}`, result, "IncrementalAlterConfigs");
    for (const [key, value] of configs) {
      done.push(value === null ? `${key} reset to its default` : `${key}=${value}`);
      shown.push(value === null ? `${key} reset to its default` : `${key}=${valueWithAmount(key, value)}`);
    }
  }
  if (partitions !== undefined) {
    const [result] = await createPartitions(client, [{ name, partitions }], { timeoutMs: TIMEOUT_MS });
    await accepted(client, name, `cannot add partitions to topic ${name}`, result, "CreatePartitions");
    for (const list of [done, shown]) list.push(counted(partitions, "partition"));
  }
  if (done.length === 0)
    throw new UserError("nothing to change: specify --partitions, --config name=value or --remove-config name");
  const isAsked = removeConfig.length === 0 && config.some(([key]) => key === UNDER_PRESSURE);
  const notes = isAsked ? await sparedAfter(client, name, config) : [];
  const text = [`${name}: ${shown.join(", ")}`, ...notes.map((note) => `note: ${note}`)].join("\n");
  return { text, data: { name, changed: done } };
}

/**
 * Returns `sparedNotes` after a config change. `changed` is merged in because the broker may not have applied it yet.
 * Empty if the user may not describe configs.
 */
async function sparedAfter(client: KafkaClient, name: string, changed: readonly (readonly [string, string])[]) {
  const configs = (await nullOnError(topicConfigs(client, name))) ?? [];
  return configs.length === 0 ? [] : sparedNotes(name, new Map([...valuesOf(configs), ...changed]));
}

async function topicConfigs(client: KafkaClient, name: string): Promise<readonly Config[]> {
  return (await describeConfigs(client, "topic", [name]))[0].configs;
}

/** @param what the prefix of the error message @throws UserError as `accepted` does */
export async function existingTopic(client: KafkaClient, name: string, what: string, rights?: "with-rights") {
  return accepted(client, name, what, await topicMetadata(client, name, rights), "Metadata");
}

/**
 * Returns a broker's result for a topic if it is successful.
 *
 * @throws UserError, which suggests a similar name if the topic does not exist
 */
export async function accepted<T extends Result | Rejection>(
  client: KafkaClient,
  name: string,
  what: string,
  result: T | undefined,
  api: keyof typeof API_PERMISSIONS,
): Promise<T> {
  if (result === undefined) throw new UserError(`${what}: no response`);
  const rejection = rejectionOf(what, result, permissionFor(client, api, name));
  if (rejectionIn(rejection)?.error === "NONE") return result;
  if (rejectionIn(rejection)?.error !== "UNKNOWN_TOPIC_OR_PARTITION") throw rejection;
  const near = await didYouMeanTopic(client, name);
  throw new UserError(
    `${what}: it does not exist${near || '; "kontiki topics list" shows all topics'}`,
    rejection.fault,
  );
}
