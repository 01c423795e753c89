/** Chooses the replication factor and settings of restored topics, and has the cluster validate them. */
import { counted } from "../../../platform/base/plurals.js";
import { UNDER_PRESSURE } from "../../cluster/fetch-broker-configs.js";
import type { ClusterClient } from "../../../client/cluster/cluster-client.js";
import { someNames } from "../../../platform/format/lists.js";
import { enablesTiering } from "../../copy/target-topic-settings.js";
import { topicSettings } from "../read-cluster-metadata.js";
import { alterTopic, restoreAgain } from "./suggested-commands.js";
import type { LocatedRestoreOptions, TopicPlan } from "./types.js";
import type { Plan } from "./plan-restore.js";
import { KEPT_SETTINGS, settingsOf, type TopicSettings } from "./restored-topic-settings.js";
import { addPartitions, canTier, checkTopic, defaultReplicasOf, defaultsOf } from "./topic-admin-requests.js";

export type TopicSpec = TopicPlan & { readonly replicas: number; readonly settings: TopicSettings };

export const newTopic = ({ name, stored, replicas, settings }: TopicSpec) => ({
  name,
  partitions: stored.partitions,
  replicas,
  settings: settings.during,
});

const isNew = ({ action }: TopicPlan) => action === "create" || action === "replace";

/** Whether the backup has more partitions than the existing topic. */
export const isGrowing = (topic: TopicPlan): boolean => !isNew(topic) && topic.cuts.some(({ tail }) => tail === null);

export async function planTopicSpecs(side: ClusterClient, plan: Plan, options: LocatedRestoreOptions) {
  const notes: string[] = [];
  const [first] = plan.topics;
  if (first === undefined) return { topics: [], notes };
  const filled = plan.topics.filter((one) => !isNew(one));
  const existing = filled.length === 0 ? null : await topicSettings(side, filled);
  const ownOf = (topic: string) => existing?.get(topic)?.filter(({ isOwn }) => isOwn) ?? [];
  const coming = [...plan.addedSettings].filter(([name]) => name === UNDER_PRESSURE); // a dry run never applies it
  const defaults = new Map([...(await defaultsOf(side, first.name)), ...coming]);
  const target = {
    defaults,
    nowMs: side.clock.wallMs(),
    sameRetention: options.sameRetention === true,
    isStandby: options.standby === true,
    canTier:
      plan.topics.some(({ stored }) => stored.settings.some(enablesTiering)) && (await canTier(side, first.name)),
  };
  // The default replication factor also counts the brokers that are down, which catch up when they return.
  const up = side.brokers.length;
  const isShort = options.replicas === undefined && plan.topics.some((one) => isNew(one) && one.stored.replicas > up);
  const maxReplicas = isShort ? Math.max(up, await defaultReplicasOf(side, first.name)) : up;
  const shaped: readonly TopicSpec[] = plan.topics.map((topic) => ({
    ...topic,
    replicas: options.replicas ?? Math.min(topic.stored.replicas, maxReplicas),
    settings: topic.action === "keep" ? KEPT_SETTINGS : settingsOf(topic.stored, topic.cuts, target, ownOf(topic.name)),
  }));
  for (const one of shaped.filter(isGrowing)) await addPartitions(side, newTopic(one), { validateOnly: true });
  for (const one of shaped.filter(isNew)) await checkTopic(side, newTopic(one));
  const fewer = shaped.filter((one) => isNew(one) && one.replicas < one.stored.replicas).map(({ name }) => name);
  if (fewer.length > 0 && options.replicas === undefined)
    notes.push(`${someNames(fewer)}: only ${counted(maxReplicas, "replica")}, because too few brokers are up`);
  const unlimited = shaped.filter(({ settings }) => settings.isRetentionOff).map(({ name }) => name);
  if (unlimited.length > 0)
    notes.push(
      `--standby disables retention in ${someNames(unlimited)}; before clients use this cluster, run ${restoreAgain(options, { standby: false, replace: false, dryRun: false })} to enable retention`,
    );
  for (const { name, settings } of shaped) {
    if (settings.leftOut.length > 0) notes.push(`${name} is restored without ${settings.leftOut.join(", ")}`);
    if (settings.removed.length > 0)
      notes.push(`${name} loses its override of ${settings.removed.join(", ")}, which is not set in the backup`);
    for (const { name: key, was, why } of settings.tooShort)
      notes.push(
        target.sameRetention
          ? `${name} has ${why}, and its ${key}=${was} will delete some of the restored records`
          : `${name} has ${why}, so its ${key} is raised to ${settings.after.get(key)}; run ${alterTopic(options.locationArguments, name, "--config", `${key}=${was}`)} to revert the setting`,
      );
  }
  return { topics: shaped, notes };
}
