/** The topic that `kontiki perf` measures on: its own, which it removes again, or one that exists, which it only reads unless told otherwise. */
import { toHex } from "../../platform/base/bytes.js";
import { errorName } from "../../protocol/wire/errors.js";
import { DescribeLogDirsRequest, DescribeLogDirsResponse } from "../../protocol/wire/messages/35-describe-log-dirs.js";
import { KafkaClient } from "../../client/cluster/kafka-client.js";
import { answered, UserError, Retriable, UsageError } from "../../client/cluster/errors.js";
import { accepted, createTopic, deleteTopic } from "../cluster/topics.js";
import { ClusterClient } from "../../client/cluster/cluster-client.js";
import type { Leaders } from "./leaders.js";
import type { PerfOptions } from "./options.js";
import { spareBytes } from "./plan.js";

const PARTITIONS = { perBroker: 2, most: 24 };
const REPLICAS = 3;
/** If this process is killed, the records outlive its tests by this much. */
const RETENTION_MS = 3_600_000;
const ASK_MS = 3_000;
const REMOVE = { forMs: 15_000, everyMs: 200 };

export interface Topic {
  readonly name: string;
  /** This run creates it. */
  readonly isOwn: boolean;
  readonly partitions: number;
  readonly replicas: number;
}

/** Changes nothing. @throws UsageError, UserError */
export async function chooseTopic(client: KafkaClient, options: PerfOptions): Promise<Topic> {
  const { topic: named, tests } = options;
  const { brokers, topics } = await client.metadata(named === undefined ? [] : [named]);
  const isMissing = errorName(topics[0]?.errorCode ?? 0) === "UNKNOWN_TOPIC_OR_PARTITION";
  const writes = tests.some((one) => one !== "consume");
  if (named === undefined || (isMissing && writes))
    return {
      name: named ?? `kontiki-perf-${toHex(client.reach.random.bytes(4))}`,
      isOwn: true,
      partitions: options.partitions ?? Math.min(PARTITIONS.most, PARTITIONS.perBroker * brokers.length),
      replicas: options.replicas ?? Math.min(REPLICAS, brokers.length),
    };
  const { partitions } = await accepted(client, named, `cannot measure on topic ${named}`, topics[0], "Metadata");
  if (writes && options.writeToExisting !== true)
    throw new UsageError(
      `topic ${named} exists, its consumers would get the test's records, and these may push out its own: nothing was written\n  leave out --topic for a temporary topic, run "kontiki perf consume --topic ${named}" to only read, or add --write-to-existing`,
    );
  const unused = (["partitions", "replicas", "config"] as const).find((one) => options[one] !== undefined);
  if (unused !== undefined) throw new UsageError(`--${unused} is for a new topic, and ${named} exists`);
  return {
    name: named,
    isOwn: false,
    partitions: partitions.length,
    replicas: partitions[0]?.replicaNodes.length ?? 0,
  };
}

/** @throws UserError; Retriable if it may have been created */
export async function create(client: KafkaClient, topic: Topic, options: PerfOptions): Promise<void> {
  const configs = new Map([["cleanup.policy", "delete"]]);
  if (options.keep !== true) configs.set("retention.ms", String(RETENTION_MS + 3 * (options.duration ?? 0)));
  for (const [name, value] of options.config ?? []) configs.set(name, value);
  try {
    await createTopic(client, topic.name, { ...topic, configs: [...configs] });
  } catch (error) {
    const isDenied = error instanceof UserError && error.message.includes("_AUTHORIZATION_FAILED");
    if (!isDenied || options.topic !== undefined) throw error;
    throw new UserError(`${error.message}\n  --topic gives the temporary topic a name that this user may create`);
  }
}

/** @returns why it is still there; null if it is gone */
export async function remove(leaders: Leaders): Promise<string | null> {
  const deleteOnce = (broker: KafkaClient) =>
    deleteTopic(broker, leaders.topic).catch((error: unknown) => {
      if (!(error instanceof UserError)) throw error;
      if (error.message.includes("it does not exist")) return; // an earlier attempt has worked
      throw /NOT_CONTROLLER|REQUEST_TIMED_OUT/.test(error.message) ? new Retriable(error.message) : error;
    });
  const bootstrap = { reach: leaders.reach, addresses: [leaders.first.address], timeoutMs: REMOVE.forMs };
  const cluster = new ClusterClient(bootstrap, { known: [...leaders.cluster.metadata.brokers.values()] });
  try {
    await cluster.anyBroker(deleteOnce, REMOVE.forMs).finally(() => cluster.close());
    return null;
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    return error.message;
  }
}

/** On the fullest disk that takes writes; null if no broker says. */
export async function freeBytes(client: KafkaClient): Promise<number | null> {
  if (!client.speaks(DescribeLogDirsRequest) || !(await client.may("describe"))) return null;
  const at = async (address: KafkaClient["address"]) => {
    const broker = await KafkaClient.connect(client.reach, [address], ASK_MS);
    const { results } = await broker
      .ask(DescribeLogDirsRequest, DescribeLogDirsResponse, { topics: [] })
      .finally(() => broker.close());
    return Math.min(...results.filter((one) => one.errorCode === 0).map(spareBytes));
  };
  const found = await Promise.all((await client.metadata([])).brokers.map((one) => answered(at(one))));
  const known = found.filter((one) => one !== null && one >= 0 && one < Infinity).map(Number);
  return known.length === 0 ? null : Math.min(...known);
}
