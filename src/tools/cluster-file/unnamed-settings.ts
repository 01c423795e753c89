/** Settings that a cluster has and its file does not. A cluster does not know where a setting came from: one that was removed from the file looks like one that was set by hand. */
import { someNames } from "../../platform/format/lists.js";
import type { ClusterFile, ClusterState, WantedSetting } from "./cluster-file.js";
import { amountText } from "../../platform/format/amounts.js";

/** A move sets and removes these. */
const THROTTLE = /\.throttled\./;
/** Kafka 4 makes this a default of all brokers by itself. */
const MIN_ISR = "min.insync.replicas";

type Own = readonly (readonly [name: string, value: string | null])[];

function unnamed(own: Own, config: readonly WantedSetting[]): Own {
  return own.filter(([name]) => !THROTTLE.test(name) && !config.some((one) => one.name === name));
}

const ofTopic = ({ topics }: ClusterState, topic: string): Own =>
  [...(topics.get(topic)?.config ?? [])].flatMap(([name, { value, isOwn }]) => (isOwn ? [[name, value] as const] : []));

const ofGroup = ({ groups }: ClusterState, group: string): Own => [...(groups.get(group) ?? [])];

/** As if the file said `default` for each setting that it leaves out of its topics and groups. */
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

export function unnamedSettingsNotes(file: ClusterFile, state: ClusterState): readonly string[] {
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
