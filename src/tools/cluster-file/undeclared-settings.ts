/**
 * Finds settings that are set in the cluster but absent from the file. A cluster does not record a setting's origin, so
 * one that was removed from the file is indistinguishable from one that was set manually.
 */
import { someNames } from "../../platform/format/lists.js";
import type { ClusterFile, ClusterState, WantedSetting } from "./cluster-file.js";
import { amountText } from "../../platform/format/setting-values-with-units.js";

/** Throttle settings, which reassignments set and remove. */
const THROTTLE = /\.throttled\./;
/** Kafka 4 automatically sets this as a cluster-wide default. */
const MIN_ISR = "min.insync.replicas";

type Own = readonly (readonly [name: string, value: string | null])[];

function unnamed(own: Own, config: readonly WantedSetting[]): Own {
  return own.filter(([name]) => !THROTTLE.test(name) && !config.some((one) => one.name === name));
}

const ofTopic = ({ topics }: ClusterState, topic: string): Own =>
  [...(topics.get(topic)?.config ?? [])].flatMap(([name, { value, isOwn }]) => (isOwn ? [[name, value] as const] : []));

const ofGroup = ({ groups }: ClusterState, group: string): Own => [...(groups.get(group) ?? [])];

/** Returns the file with a reset to the default for every override that it omits from its topics and groups. */
export function withSettingsReset(file: ClusterFile, state: ClusterState): ClusterFile {
  const reset = <T extends ClusterFile["groups"][number]>(one: T, own: Own): T => {
    const removals = unnamed(own, one.config).map(([name]) => ({ line: one.line, name, value: null }));
    return { ...one, config: [...one.config, ...removals] };
  };
  return {
    ...file,
    topics: file.topics.map((one) => reset(one, ofTopic(state, one.name))),
    groups: file.groups.map((one) => reset(one, ofGroup(state, one.name))),
  };
}

export function undeclaredSettingsNotes(file: ClusterFile, state: ClusterState): readonly string[] {
  const texts = (own: Own, config: readonly WantedSetting[], owner: string) =>
    unnamed(own, config).map(([name, value]) => `${name}=${amountText(name, value ?? "?")}${owner}`);
  const about = (all: readonly string[], more: string) =>
    all.length === 0
      ? []
      : `settings that are not in the file are left unchanged: ${someNames(all)}. To remove a setting, set it to default${more}`;
  const owned = [
    ...file.topics.flatMap(({ name, config }) => texts(ofTopic(state, name), config, ` of topic ${name}`)),
    ...file.groups.flatMap(({ name, config }) => texts(ofGroup(state, name), config, ` of group ${name}`)),
  ];
  const defaults = [...state.settings].filter(([name]) => name !== MIN_ISR);
  return [
    about(owned, "; to remove all of these, use --reset-settings"),
    about(texts(defaults, file.settings, " of all brokers"), ""),
  ].flat();
}
