/** Creates a topic in the target, after the target has checked its settings, or adds partitions to one. */
import { counted } from "../../platform/base/plurals.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";
import { canTier } from "../backup/restore/topic-admin-requests.js";
import { commandOn } from "../common/suggested-commands.js";
import { isRejectedWith, Retriable } from "../../client/cluster/errors.js";
import type { Settings } from "../cluster/fetch-broker-configs.js";
import {
  ABOUT_RECORDS,
  ABOUT_TIERING,
  enablesTiering,
  settingsFor,
  type SourceSetting,
} from "./target-topic-settings.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { errorOf, permissionOn, permissionFor } from "../../client/cluster/error-responses.js";
import { createPartitions, createTopics } from "../../client/admin/topics.js";
import { hasFailed } from "../../client/admin/results.js";

export interface NewTopic {
  readonly name: string;
  readonly partitions: number;
  readonly replicas: number;
  readonly settings: readonly SourceSetting[];
}

/**
 * Validates a topic in the target without creating it.
 *
 * @param topic the topic as it is in the source
 * @param given the replication factor; null uses the source's, but at least the target's default
 * @returns the topic as the target accepts it, with all effective settings, or null if it already exists
 */
export async function shapeTopic(
  { target, warn }: { readonly target: ClusterClient; readonly warn: (text: string) => void },
  topic: NewTopic,
  given: number | null,
): Promise<(NewTopic & { readonly inForce: Settings }) | null> {
  const { name } = topic;
  const usual = await ask(target, { ...topic, replicas: given ?? -1, settings: [] }, "validate");
  if (usual === null) return null;
  const defaults = usual.configs;
  const isTiered = topic.settings.some(enablesTiering) && (await canTier(target, name));
  const { kept, leftOut, raised } = settingsFor(topic.settings, defaults, isTiered);
  const replicas = given ?? Math.max(usual.replicas, Math.min(topic.replicas, target.brokers.length));
  const { settings, rejected } = await accepted(target, { ...topic, replicas, settings: kept });
  if (leftOut.length > 0) warn(`${name} is created without ${leftOut.map((one) => one.name).join(", ")}`);
  for (const one of raised)
    warn(`${name} is created with ${one.name}=${one.value}, the target's minimum; the source has ${one.was}`);
  for (const one of rejected) warn(`${name} is created without ${one.name}=${one.value}, which the target rejects`);
  for (const one of settings.filter(demandsSchemas))
    warn(
      `${name} is created with ${one.name}=true: the target rejects produced records unless their schemas are in its topic ${SCHEMAS_TOPIC}`,
    );
  if (given === null && replicas < topic.replicas)
    warn(
      `${name} is created with ${counted(replicas, "replica")}, not ${topic.replicas}: the target has too few brokers`,
    );
  const inForce = new Map([...defaults, ...settings.map((one) => [one.name, one.value] as const)]);
  return { ...topic, replicas, settings, inForce };
}

const demandsSchemas = ({ name, value }: SourceSetting) => name.endsWith(".schema.validation") && value === "true";

/** @returns false if the topic already exists */
export async function createTopic(target: ClusterClient, topic: NewTopic): Promise<boolean> {
  return (await ask(target, topic, "create")) !== null;
}

/** Makes one attempt. @throws Retriable even if the partitions already exist because an earlier response was lost */
export function addPartitions(target: ClusterClient, name: string, partitions: number): Promise<void> {
  return target.anyBroker(async (client) => {
    const [added] = await createPartitions(client, [{ name, partitions }]);
    if (!hasFailed(added)) return;
    const error = errorOf(`cannot add partitions to ${name}`, added, permissionOn(client, { topic: name }, "alter"));
    throw added.error === "INVALID_PARTITIONS" ? new Retriable(error.message, error.fault) : error;
  }, 0);
}

/**
 * Finds the settings that the target accepts.
 * @throws UserError if a setting in `ABOUT_RECORDS` is rejected, because the default might delete records
 */
async function accepted(target: ClusterClient, topic: NewTopic) {
  const tryWith = (settings: readonly SourceSetting[]) =>
    ask(target, { ...topic, settings }, "validate").then(
      () => null,
      (error: unknown) => (isRejectedWith(error, "INVALID_CONFIG") ? error : Promise.reject(error as Error)),
    );
  if ((await tryWith(topic.settings)) === null) return { settings: topic.settings, rejected: [] };
  const [settings, rejected]: [SourceSetting[], SourceSetting[]] = [[], []];
  // The settings of tiered storage are validated against the retention, so they come last.
  const rank = ({ name }: SourceSetting) => Number(ABOUT_TIERING.test(name));
  for (const one of topic.settings.toSorted((a, b) => rank(a) - rank(b))) {
    const rejection = await tryWith([...settings, one]);
    if (rejection !== null && ABOUT_RECORDS.includes(one.name)) {
      const command = target.aim(commandOn("topics create", topic.name, `--partitions ${topic.partitions}`));
      throw rejection.append(
        `; create the topic with "${command}" and the settings that you want, and run this command again`,
      );
    }
    (rejection === null ? settings : rejected).push(one);
  }
  return { settings, rejected };
}

/** Sends CreateTopics. @returns null if the topic exists, possibly from an attempt whose response was lost */
function ask(target: ClusterClient, { name, partitions, replicas, settings }: NewTopic, mode: "validate" | "create") {
  return target.anyBroker(async (client) => {
    const configs = settings.map(({ name, value }) => [name, value] as const);
    const options = { validateOnly: mode === "validate" };
    const [created] = await createTopics(client, [{ name, partitions, replicas, configs }], options);
    if (created.error === "TOPIC_ALREADY_EXISTS") return null;
    if (hasFailed(created))
      throw errorOf(`cannot create ${name}`, created, permissionFor(client, "CreateTopics", name));
    if (created.configsError === "NONE") return created;
    throw errorOf(name, { error: created.configsError }, permissionFor(client, "DescribeTopicConfigs", name));
  });
}
