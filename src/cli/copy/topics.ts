/** Before any record: checks that the target can take a copy, chooses the topics, and creates those that the target lacks. */
import type { Uuid } from "../../base/ids.js";
import { counted } from "../../base/counted.js";
import { errorName } from "../../protocol/errors.js";
import { CreateTopicsRequest, CreateTopicsResponse } from "../../protocol/messages/19-create-topics.js";
import { DescribeConfigsRequest, DescribeConfigsResponse } from "../../protocol/messages/32-describe-configs.js";
import { allowedBy, errorOf, missingRight } from "../access/missing-right.js";
import { CliError, NO_UUID, Retriable } from "../client/kafka-client.js";
import { didYouMeanTopic } from "../client/similar-names.js";
import { TOPIC } from "../cluster/settings.js";
import { originOf } from "./batches.js";
import { appendCopied, AppendUnanswered } from "./requests.js";
import { differences, type Retention, settingsFor, shorterRetention, type SourceSetting } from "./settings.js";
import type { Side } from "./side.js";

const CREATE_MS = 25_000;
/** The source of a setting that the topic has of its own. */
const OWN = 1;

export interface CopiedTopic {
  readonly name: string;
  readonly partitions: number;
  readonly sourceId: Uuid;
  readonly targetId: Uuid;
  /** What its batches are marked with. */
  readonly origin: number;
  readonly isCreated: boolean;
  /** The target had it already, with another retention or cleanup policy. */
  readonly hasOtherRetention: boolean;
  /** The target's limits, where they are below the source's; else Infinity. */
  readonly shorterRetention: Retention;
}

interface Both {
  readonly source: Side;
  readonly target: Side;
  readonly warn: (text: string) => void;
}

/** Those of coordinators, and of other distributions' own services. */
const isInternal = (name: string) => /^(__|_confluent)/.test(name);

/** @param names null: all but the internal ones. @param replicas null: as in the source, and no fewer than the target's default */
export async function prepareTopics(
  both: Both,
  names: readonly string[] | null,
  replicas: number | null,
): Promise<readonly CopiedTopic[]> {
  const { source, target } = both;
  const chosen = await chooseTopics(source, names);
  const existing = new Set((await target.describe(null)).map(({ name }) => name));
  if (source.clusterId !== null && source.clusterId === target.clusterId)
    throw new CliError(`--from and --bootstrap name the same cluster, ${source.clusterId}`);
  await checkTarget(target);
  const otherRetention = new Map<string, Retention>();
  for (const topic of chosen) {
    const settings = await settingsOf(source, topic.name);
    const isCreated = !existing.has(topic.name) && (await create(both, topic, settings, replicas));
    const shorter = isCreated ? null : await compare(both, topic, settings);
    if (shorter !== null) otherRetention.set(topic.name, shorter);
  }
  const all = chosen.map(({ name }) => name);
  await target.run(() => target.refresh(all));
  return chosen.map(({ name, partitions }) => {
    const sourceId = source.topicId(name);
    const origin = originOf(sourceId === NO_UUID ? `${source.clusterId} ${name}` : sourceId);
    const found = {
      isCreated: !existing.has(name),
      hasOtherRetention: otherRetention.has(name),
      shorterRetention: otherRetention.get(name) ?? { ms: Infinity, bytes: Infinity },
    };
    return { name, partitions, sourceId, targetId: target.topicId(name), origin, ...found };
  });
}

/** After a refresh of both sides. @throws CliError */
export function checkUnchanged({ source, target }: Both, topics: readonly CopiedTopic[]): void {
  for (const { name, partitions, sourceId, targetId } of topics) {
    if (source.topicId(name) !== sourceId) throw new CliError(`source: topic ${name} was deleted during the copy`);
    if (target.topicId(name) !== targetId) throw new CliError(`target: topic ${name} was deleted during the copy`);
    if (source.partitionCount(name) > partitions) throw otherCount(name, source.partitionCount(name), partitions);
  }
}

function otherCount(name: string, source: number, target: number): CliError {
  const advice =
    target < source
      ? `run "kontiki topics alter ${name} --partitions ${source}", and this again`
      : "keys would go to other partitions";
  return new CliError(`${name} has ${counted(source, "partition")} in the source, ${target} in the target: ${advice}`);
}

interface Chosen {
  readonly name: string;
  readonly partitions: number;
  readonly replicas: number;
}

async function chooseTopics(source: Side, names: readonly string[] | null): Promise<readonly Chosen[]> {
  const internal = names?.find((name) => /^__(consumer_offsets|transaction_state|share_group_state)$/.test(name));
  if (internal !== undefined)
    throw new CliError(`${internal} is an internal topic: the offsets of groups come with the topics that they read`);
  const chosen: Chosen[] = [];
  for (const { name: given, errorCode, partitions } of await source.describe(names && [...new Set(names)])) {
    const name = given ?? "";
    if (names === null && isInternal(name)) continue;
    if (errorName(errorCode) === "UNKNOWN_TOPIC_OR_PARTITION")
      throw new CliError(
        `source: topic ${name} does not exist${await source.run((one) => didYouMeanTopic(one, name))}`,
      );
    if (errorCode !== 0) throw errorOf(`source: ${name}`, { errorCode }, missingRight("Metadata", errorCode, name));
    chosen.push({ name, partitions: partitions.length, replicas: partitions[0]?.replicaNodes.length ?? 1 });
  }
  if (chosen.length === 0) throw new CliError("source: there are no topics that this user may describe");
  return chosen.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** A broker that answers the handshake and closes the connection at our request, twice in a row, does not know it. */
export async function checkTarget(target: Side): Promise<void> {
  await target.run(async (client) => {
    if (client.broker.greeting.state === null)
      throw new CliError(
        "only Kontiki takes records at their own offsets, and its earlier builds do not: upgrade them; MirrorMaker copies to Apache Kafka",
      );
    await target.describe([], 0);
    for (const broker of target.brokers) {
      const isKnown = () =>
        target
          .atBroker(broker, (one) => appendCopied(one, []))
          .then(
            () => true,
            (error: unknown) => (error instanceof AppendUnanswered ? false : Promise.reject(error as Error)),
          );
      if (!(await isKnown()) && !(await isKnown()))
        throw new CliError(`broker ${broker} runs a build that cannot take a copy: upgrade it first`);
    }
  });
}

function settingsOf(side: Side, name: string): Promise<readonly SourceSetting[]> {
  return side.run(async (client) => {
    const { results } = await client.ask(DescribeConfigsRequest, DescribeConfigsResponse, {
      resources: [{ resourceType: TOPIC, resourceName: name, configurationKeys: null }],
    });
    const [result] = results;
    if (result === undefined) throw new Retriable(`no settings of ${name}`);
    if (result.errorCode !== 0) throw errorOf(`settings of ${name}`, result, describeAdvice(result.errorCode, name));
    return result.configs.map(({ name, value, configSource }) => ({ name, value, isOwn: configSource === OWN }));
  });
}

const describeAdvice = (errorCode: number, topic: string) =>
  errorName(errorCode) === "TOPIC_AUTHORIZATION_FAILED"
    ? allowedBy(`--topic ${topic} --operation describe-configs`)
    : "";

/** @returns null if both keep records alike */
async function compare({ target, warn }: Both, { name, partitions }: Chosen, source: readonly SourceSetting[]) {
  if (target.partitionCount(name) !== partitions) throw otherCount(name, partitions, target.partitionCount(name));
  const own = new Map((await settingsOf(target, name)).map((one) => [one.name, one.value]));
  const differing = differences(source, own);
  for (const one of differing)
    warn(`${name} keeps its ${one.name}=${own.get(one.name)} in the target; the source has ${one.value}`);
  const isOther = differing.some((one) => /^(retention\.|cleanup\.policy)/.test(one.name));
  return isOther ? shorterRetention(new Map(source.map((one) => [one.name, one.value])), own) : null;
}

/** @returns false if it exists */
async function create(both: Both, topic: Chosen, source: readonly SourceSetting[], given: number | null) {
  const { target, warn } = both;
  const { name, partitions: numPartitions } = topic;
  const ask = (replicationFactor: number, settings: readonly SourceSetting[] | "try") =>
    target.run(async (client) => {
      const configs = settings === "try" ? [] : settings.map((one) => ({ name: one.name, value: one.value }));
      const { topics } = await client.ask(CreateTopicsRequest, CreateTopicsResponse, {
        topics: [{ name, numPartitions, replicationFactor, configs }],
        timeoutMs: CREATE_MS,
        validateOnly: settings === "try",
      });
      const [result] = topics;
      if (result === undefined) throw new Retriable(`no response for ${name}`);
      const { errorCode, topicConfigErrorCode } = result;
      if (errorName(errorCode) === "TOPIC_ALREADY_EXISTS") return null; // by an attempt whose response was lost
      if (errorCode !== 0)
        throw errorOf(`cannot create ${name}`, result, missingRight("CreateTopics", errorCode, name));
      if (topicConfigErrorCode === 0) return result;
      throw errorOf(name, { errorCode: topicConfigErrorCode }, describeAdvice(topicConfigErrorCode, name));
    });
  const usual = await ask(given ?? -1, "try");
  if (usual !== null) {
    const { kept, leftOut } = settingsFor(source, new Map(usual.configs?.map((one) => [one.name, one.value])));
    if (leftOut.length > 0) warn(`${name} is created without ${leftOut.map((one) => one.name).join(", ")}`);
    const replicas = given ?? Math.max(usual.replicationFactor, Math.min(topic.replicas, target.brokers.length));
    if (given === null && replicas < topic.replicas)
      warn(`${name} gets ${counted(replicas, "replica")}, not ${topic.replicas}: the target has no more brokers`);
    if ((await ask(replicas, kept)) !== null) return true;
  }
  await target.run(() => target.refresh([name]));
  return false;
}
