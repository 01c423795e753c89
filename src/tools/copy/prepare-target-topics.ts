/** Prepares a copy: checks that the target supports it, selects the topics, and creates the missing ones. */
import { counted } from "../../platform/base/plurals.js";
import { errorName } from "../../protocol/wire/errors.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";
import { commandOn } from "../common/suggested-commands.js";
import { NO_UUID, type Uuid } from "../../platform/base/branded-id-types.js";
import { UserError } from "../../client/cluster/errors.js";
import { didYouMeanTopic } from "../../client/cluster/similar-names.js";
import type { Settings } from "../cluster/fetch-broker-configs.js";
import { isDeletedEarly, isUploaded } from "../disks/copy-restore-space-check.js";
import { OTHER_IDS, SCHEMAS_LEFT_OUT } from "../schemas/schema-id-warnings.js";
import { originOf } from "./convert-fetched-batches.js";
import { createTopic, shapeTopic } from "./create-topic.js";
import { isOfCoordinator } from "./disk-usage.js";
import { appendCopied, AppendDisconnected } from "./fetch-and-append-requests.js";
import { requireVisibleTopics } from "./hidden-topics.js";
import type { TopicSelection } from "./topic-selection.js";
import {
  differences,
  type Retention,
  retentionOf,
  shorterRetention,
  type SourceSetting,
} from "./target-topic-settings.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { errorOf, permissionFor } from "../../client/cluster/error-responses.js";
import { describeConfigs } from "../../client/admin/configs.js";
import { hasFailed } from "../../client/admin/results.js";

export interface TopicPlan {
  readonly name: string;
  readonly partitions: number;
  readonly replicas: number;
  /** The settings to create the topic with, or null if it already exists in the target. */
  readonly settings: readonly SourceSetting[] | null;
  /** Whether the target deletes the topic's records under disk pressure. */
  readonly isAtRisk: boolean;
  readonly isUploaded: boolean;
  readonly sourceRetention: Retention;
  /** The target's limits, where they are below the source's; else Infinity. */
  readonly shorterRetention: Retention;
  /** Whether the topic is compacted in the source. */
  readonly isCompacted: boolean;
  /** Whether the topic is compacted in the target but not in the source. */
  readonly isCompactedOnlyThere: boolean;
}

export interface CopiedTopic extends TopicPlan {
  readonly sourceId: Uuid;
  readonly targetId: Uuid;
  /** The origin mark that identifies the topic's copied batches. */
  readonly origin: number;
  readonly isCreated: boolean;
}

interface Both {
  readonly source: ClusterClient;
  readonly target: ClusterClient;
  readonly warn: (text: string) => void;
}

export interface Chosen {
  readonly name: string;
  readonly partitions: number;
  readonly replicas: number;
}

interface PlanOptions {
  /** The replication factor. Null uses the source's, but at least the target's default. */
  readonly replicas: number | null;
  /** Set with --follow, where the target may still have fewer partitions and a pattern may not match any topic yet. */
  readonly mayGrow: boolean;
}

/** Plans all selected topics without changing either cluster. */
export async function planTopics(
  both: Both,
  selection: TopicSelection,
  options: PlanOptions,
): Promise<readonly TopicPlan[]> {
  const { source, target } = both;
  if (selection.isOpen) await requireVisibleTopics(source, selection);
  const inSource = (await source.lookUp(null)).map(({ name }) => name ?? "");
  const chosen = await chooseTopics(both, selection, inSource, options);
  const existing = new Set((await target.lookUp(null)).map(({ name }) => name));
  if (source.clusterId !== null && source.clusterId === target.clusterId)
    throw new UserError(`--from and --bootstrap point to the same cluster, ${source.clusterId}`);
  await checkTarget(target);
  if (inSource.includes(SCHEMAS_TOPIC) && selection.omits(SCHEMAS_TOPIC))
    both.warn(
      existing.has(SCHEMAS_TOPIC) ? `the source's ${SCHEMAS_TOPIC} is not included: ${OTHER_IDS}` : SCHEMAS_LEFT_OUT,
    );
  const plans: TopicPlan[] = [];
  for (const topic of chosen)
    plans.push(await planTopic(both, topic, { ...options, exists: existing.has(topic.name) }));
  return plans;
}

/** Plans one topic without changing it. @param options.exists whether the target had the topic at the last lookup */
export async function planTopic(
  both: Both,
  topic: Chosen,
  { replicas, mayGrow, exists }: PlanOptions & { readonly exists: boolean },
): Promise<TopicPlan> {
  const { source, target } = both;
  const settings = await settingsOf(source, topic.name);
  const shaped = exists ? null : await shapeTopic(both, { ...topic, settings }, replicas);
  if (shaped !== null)
    return { ...topic, replicas: shaped.replicas, settings: shaped.settings, ...keeping(settings, shaped.inForce) };
  if (!exists) await target.anyBroker(() => target.refresh([topic.name]));
  const partitions = mayGrow ? Math.min(topic.partitions, target.partitionCount(topic.name)) : topic.partitions;
  return planExisting(both, { ...topic, partitions }, settings);
}

/** Creates the topics that the target lacks. */
export async function prepareTopics(both: Both, plans: readonly TopicPlan[]): Promise<readonly CopiedTopic[]> {
  const { source, target } = both;
  const ready: TopicPlan[] = [];
  for (const plan of plans) {
    const { name, settings } = plan;
    const isAsPlanned = settings === null || (await createTopic(target, { ...plan, settings }));
    if (!isAsPlanned) await target.anyBroker(() => target.refresh([name]));
    ready.push(isAsPlanned ? plan : await planExisting(both, plan, await settingsOf(source, name)));
  }
  await target.anyBroker(() => target.refresh(plans.map(({ name }) => name)));
  return ready.map((plan, i) => {
    const sourceId = source.topicId(plan.name);
    const origin = originOf(sourceId === NO_UUID ? `${source.clusterId} ${plan.name}` : sourceId);
    return { ...plan, sourceId, targetId: target.topicId(plan.name), origin, isCreated: plans[i]?.settings !== null };
  });
}

export function otherCount({ aim }: ClusterClient, name: string, source: number, target: number): UserError {
  const advice =
    target < source
      ? `run "${aim(commandOn("topics alter", name, `--partitions ${source}`))}", and then run this command again`
      : "keys would map to different partitions";
  return new UserError(`${name} has ${counted(source, "partition")} in the source, ${target} in the target: ${advice}`);
}

/** Lists the source's current topics that match the selection. @param forMs 0 disables retries */
export async function listChosen(
  source: ClusterClient,
  selection: TopicSelection,
  forMs?: number,
): Promise<readonly Chosen[]> {
  return (await source.lookUp(null, forMs)).map(chosenOf).filter(({ name }) => selection.includes(name));
}

function chosenOf({ name, partitions }: Awaited<ReturnType<ClusterClient["lookUp"]>>[number]): Chosen {
  return { name: name ?? "", partitions: partitions.length, replicas: partitions[0]?.replicaNodes.length ?? 1 };
}

async function chooseTopics(
  { source, warn }: Both,
  selection: TopicSelection,
  existing: readonly string[],
  { mayGrow }: PlanOptions,
): Promise<readonly Chosen[]> {
  const internal = selection.names.find(isOfCoordinator);
  if (internal !== undefined)
    throw new UserError(
      `${internal} is an internal topic: committed offsets are copied with the topics that they refer to`,
    );
  const unmatched = selection.unmatched(existing);
  if (unmatched.length > 0 && !mayGrow) throw new UserError(unmatched.join("\n  ")).inCluster("source");
  for (const text of [...unmatched, ...selection.doubts(existing)]) warn(`source: ${text}`);
  const names = new Set([...selection.names, ...existing.filter((name) => selection.includes(name))]);
  const chosen: Chosen[] = [];
  for (const topic of await source.lookUp([...names])) {
    const name = topic.name ?? "";
    if (errorName(topic.errorCode) === "UNKNOWN_TOPIC_OR_PARTITION")
      throw new UserError(
        `topic ${name} does not exist${await source.anyBroker((one) => didYouMeanTopic(one, name))}`,
      ).inCluster("source");
    if (topic.errorCode !== 0) throw errorOf(name, topic, permissionFor(source, "Metadata", name)).inCluster("source");
    chosen.push(chosenOf(topic));
  }
  if (chosen.length > 0) return chosen.sort((a, b) => (a.name < b.name ? -1 : 1));
  if (unmatched.length === 0)
    throw new UserError(
      selection.excludesAny(existing) ? "--exclude leaves no topic to copy" : "found no topics",
    ).inCluster("source");
  warn("nothing to copy yet: waiting for a matching topic");
  return [];
}

/**
 * Checks that all brokers support AppendCopied. A broker without support completes the handshake and then closes the
 * connection, which must happen twice in a row to count.
 */
export async function checkTarget(target: ClusterClient): Promise<void> {
  await target.anyBroker(async (client) => {
    if (client.broker.greeting.state === null)
      throw new UserError(
        "only a recent version of Kontiki can store records at their original offsets: upgrade the cluster, or use MirrorMaker to copy to Apache Kafka",
      );
    await target.lookUp([], 0);
    for (const broker of target.brokers) {
      const isKnown = () =>
        target
          .atBroker(broker, (one) => appendCopied(one, []))
          .then(
            () => true,
            (error: unknown) => (error instanceof AppendDisconnected ? false : Promise.reject(error as Error)),
          );
      if (!(await isKnown()) && !(await isKnown()))
        throw new UserError(
          `broker ${broker} runs a version that cannot be the target of a copy or restore: upgrade it first`,
        );
    }
  });
}

export function settingsOf(side: ClusterClient, name: string, retryMs?: number): Promise<readonly SourceSetting[]> {
  return side.anyBroker(async (client) => {
    const [topic] = await describeConfigs(client, "topic", [name]);
    if (hasFailed(topic))
      throw errorOf(`settings of ${name}`, topic, permissionFor(client, "DescribeTopicConfigs", name));
    return topic.configs.map(({ name, value, source }) => ({ name, value, isOwn: source === "topic" }));
  }, retryMs);
}

async function planExisting(
  { target, warn }: Both,
  { name, partitions, replicas }: Chosen,
  source: readonly SourceSetting[],
): Promise<TopicPlan> {
  if (target.partitionCount(name) !== partitions)
    throw otherCount(target, name, partitions, target.partitionCount(name));
  const own = new Map((await settingsOf(target, name)).map((one) => [one.name, one.value]));
  for (const one of differences(source, own))
    warn(`${name} keeps its ${one.name}=${own.get(one.name)} in the target; the source has ${one.value}`);
  return { name, partitions, replicas, settings: null, ...keeping(source, own) };
}

/** Compares a topic's retention and compaction settings in the two clusters. */
function keeping(settings: readonly SourceSetting[], target: Settings) {
  const source = new Map(settings.map((one) => [one.name, one.value]));
  const compacts = (values: Settings) => values.get("cleanup.policy")?.includes("compact") === true;
  return {
    isAtRisk: isDeletedEarly(target),
    isUploaded: isUploaded(target),
    sourceRetention: retentionOf(source),
    shorterRetention: shorterRetention(source, target),
    isCompacted: compacts(source),
    isCompactedOnlyThere: compacts(target) && !compacts(source),
  };
}
