/**
 * Manages the benchmark topic: either a temporary topic that is deleted afterward, or an existing topic, which is only
 * read unless `--write-to-existing` is given.
 */
import { toHex } from "../../platform/base/bytes.js";
import type { Uuid } from "../../platform/base/branded-id-types.js";
import { errorName } from "../../protocol/wire/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { nullOnError, isDenied, UsageError, UserError } from "../../client/cluster/errors.js";
import { accepted, createTopic } from "../cluster/topics.js";
import { ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { deleteTopicsById } from "../common/delete-topics-by-id.js";
import { hasFailed } from "../../client/admin/results.js";
import { describeLogDirs, mayDescribeLogDirs } from "../../client/admin/log-dirs.js";
import { errorOf, permissionFor } from "../../client/cluster/error-responses.js";
import type { Leaders } from "./leaders.js";
import type { PerfOptions } from "./options.js";
import { spareBytes } from "./test-durations-and-rates.js";

const PARTITIONS = { perBroker: 2, max: 24 };
const REPLICAS = 3;
/** If this process is killed, retention deletes the records about this long after the tests. */
const RETENTION_MS = 3_600_000;
const ASK_MS = 3_000;
const REMOVE_MS = 15_000;

export interface Topic {
  readonly name: string;
  /** Whether this run creates the topic. */
  readonly isOwn: boolean;
  readonly partitions: number;
  readonly replicas: number;
}

/** Selects the topic without creating it. @throws UsageError, UserError */
export async function chooseTopic(client: KafkaClient, options: PerfOptions): Promise<Topic> {
  const { topic: named, tests } = options;
  const { brokers, topics } = await client.metadata(named === undefined ? [] : [named]);
  const isMissing = errorName(topics[0]?.errorCode ?? 0) === "UNKNOWN_TOPIC_OR_PARTITION";
  const writes = tests.some((one) => one !== "consume");
  if (named === undefined || (isMissing && writes))
    return {
      name: named ?? `kontiki-perf-${toHex(client.connectOptions.random.bytes(4))}`,
      isOwn: true,
      partitions: options.partitions ?? Math.min(PARTITIONS.max, PARTITIONS.perBroker * brokers.length),
      replicas: options.replicas ?? Math.min(REPLICAS, brokers.length),
    };
  const { partitions } = await accepted(client, named, `cannot run the test on topic ${named}`, topics[0], "Metadata");
  if (writes && options.writeToExisting !== true)
    throw new UsageError(
      `topic ${named} exists: its consumers would receive the test records, and retention could delete its existing records sooner; nothing was written\n  omit --topic to use a temporary topic, run "kontiki perf consume --topic ${named}" to only read, or add --write-to-existing`,
    );
  const unused = (["partitions", "replicas", "config"] as const).find((one) => options[one] !== undefined);
  if (unused !== undefined) throw new UsageError(`--${unused} applies only to a new topic, and ${named} exists`);
  return {
    name: named,
    isOwn: false,
    partitions: partitions.length,
    replicas: partitions[0]?.replicaNodes.length ?? 0,
  };
}

/** @returns the topic id @throws UserError; Retriable if the topic may have been created */
export async function create(client: KafkaClient, topic: Topic, options: PerfOptions): Promise<Uuid> {
  const configs = new Map([["cleanup.policy", "delete"]]);
  if (options.keep !== true) configs.set("retention.ms", String(RETENTION_MS + 3 * (options.duration ?? 0)));
  for (const [name, value] of options.config ?? []) configs.set(name, value);
  try {
    const { data } = await createTopic(client, topic.name, { ...topic, configs: [...configs] });
    return (data as { readonly id: Uuid }).id; // `createTopic` includes the id in its data
  } catch (error) {
    if (!(error instanceof UserError) || !isDenied(error) || options.topic !== undefined) throw error;
    throw error.append("\n  use --topic to choose a topic name that this user is authorized to create");
  }
}

/**
 * Deletes the topic. If `id` is given, a recreated topic is left alone.
 * @returns an error message, or null on success
 */
export async function remove(leaders: Leaders, id?: Uuid): Promise<string | null> {
  const { topic } = leaders;
  const deleteOnce = async (broker: KafkaClient) => {
    const [result] = await deleteTopicsById(broker, [{ name: topic, id }]);
    if (result === undefined || result.error === "UNKNOWN_TOPIC_ID") return; // the topic was recreated
    // An unknown topic means that an earlier attempt succeeded.
    if (!hasFailed(result) || result.error === "UNKNOWN_TOPIC_OR_PARTITION") return;
    throw errorOf(`cannot delete topic ${topic}`, result, permissionFor(broker, "DeleteTopics", topic));
  };
  const bootstrap = {
    connectOptions: leaders.connectOptions,
    addresses: [leaders.first.address],
    timeoutMs: REMOVE_MS,
  };
  const cluster = new ClusterClient(bootstrap, { known: [...leaders.cluster.metadata.brokers.values()] });
  try {
    await cluster.anyBroker(deleteOnce, REMOVE_MS).finally(() => cluster.close());
    return null;
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return error.message;
  }
}

/** Returns the usable space on the fullest online disk, or null if no broker reports it. */
export async function freeBytes(client: KafkaClient): Promise<number | null> {
  if (!(await mayDescribeLogDirs(client))) return null;
  const minSpareBytesAt = async (broker: KafkaClient) => {
    const { dirs } = await describeLogDirs(broker, []);
    return Math.min(...dirs.filter(({ error }) => error === "NONE").map(spareBytes));
  };
  const describe = async (cluster: ClusterClient) => {
    await cluster.lookUp([], 0);
    return Promise.all(cluster.brokers.map((id) => nullOnError(cluster.atBroker(id, minSpareBytesAt))));
  };
  const found = await withClusterClient(client, describe, { requestMs: ASK_MS });
  const known = found.filter((one) => one !== null && one >= 0 && one < Infinity).map(Number);
  return known.length === 0 ? null : Math.min(...known);
}
