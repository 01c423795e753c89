/**
 * Finds settings in a file that this build does not know. They may be valid on other clusters: Kafka 3 has settings
 * that Kafka 4 removed, and vendors add their own.
 */
import { droppedText } from "../../controller/metadata/removed-kafka-settings.js";
import type { ClusterFile, Problem, WantedSetting } from "./cluster-file.js";
import { ruleOf, type Scope } from "./parse-settings.js";

export interface UnknownSetting extends WantedSetting {
  readonly scope: Scope;
  /** The topic or group name. Empty for cluster-wide broker defaults. */
  readonly owner: string;
}

export function unknownIn({ topics, groups, settings }: ClusterFile): readonly UnknownSetting[] {
  const among = (scope: Scope, owner: string, config: readonly WantedSetting[]) =>
    config.flatMap((one) => (one.value !== null && ruleOf(scope, one.name) === null ? { ...one, scope, owner } : []));
  return [
    ...topics.flatMap(({ name, config }) => among("topic", name, config)),
    ...groups.flatMap(({ name, config }) => among("group", name, config)),
    ...among("broker", "", settings),
  ];
}

export function unknownProblem({ line, scope, owner, name }: UnknownSetting): Problem {
  const why = droppedText(name) ?? `no such ${scope} setting: remove it`;
  return { line, message: `${scope === "broker" ? "settings" : `${scope} ${owner}`}: ${name}: ${why}`, setting: name };
}

export const unknownSettings = (file: ClusterFile): readonly Problem[] => unknownIn(file).map(unknownProblem);
