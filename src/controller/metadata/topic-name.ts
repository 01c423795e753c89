/** Validates topic names with Kafka's rules and error messages. */

/** Reserved, because Kafka's tools and log directories use this name for the KRaft metadata log. */
export const CLUSTER_METADATA_TOPIC = "__cluster_metadata";

type Settings = ReadonlyMap<string, string>;

const COMPACTED: ReadonlyMap<string, string> = new Map([["cleanup.policy", "compact"]]);
/**
 * All updates of a share partition have one key, so compaction would lose some. The coordinator itself deletes what it
 * no longer needs.
 */
const KEPT_WHOLE: ReadonlyMap<string, string> = new Map([
  ["cleanup.policy", "delete"],
  ["retention.bytes", "-1"],
  ["retention.ms", "-1"],
]);

export const SHARE_STATE_TOPIC = "__share_group_state";
/**
 * The schema registry's topic, which is not internal. Duplicated, as the controller does not import protocol/schemas.
 */
export const SCHEMAS_TOPIC = "_schemas";

const INTERNAL: ReadonlyMap<string, Settings> = new Map([
  ["__consumer_offsets", COMPACTED],
  ["__transaction_state", COMPACTED],
  [SHARE_STATE_TOPIC, KEPT_WHOLE],
]);
const NO_SETTINGS: ReadonlyMap<string, string> = new Map();

/** Returns the settings that keep retention from deleting an internal topic's state. Empty for other topics. */
export function internalTopicSettings(name: string): Settings {
  return INTERNAL.get(name) ?? NO_SETTINGS;
}

/** Whether this is a topic that coordinators create to store their state. */
export function isInternalTopic(name: string): boolean {
  return INTERNAL.has(name);
}

const LENGTH_MAX = 249;

/** Returns the reason why the name is invalid, or null if it is valid. */
export function topicNameFault(name: string): string | null {
  if (name === "") return "Topic name is invalid: the empty string is not allowed";
  if (name === "." || name === "..") return `Topic name is invalid: '${name}' is not allowed`;
  if (name.length > LENGTH_MAX)
    return `Topic name is invalid: the length of '${name}' is longer than the max allowed length ${LENGTH_MAX}`;
  if (!/^[a-zA-Z0-9._-]+$/.test(name))
    return `Topic name is invalid: '${name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'`;
  return null;
}

/**
 * Normalizes a topic name to detect collisions. Names that differ only in `.` and `_` would share a metric name. On a
 * case-insensitive file system, names that differ only in case would share a directory.
 */
export function foldedTopicName(name: string, ignoresCase = false): string {
  const folded = name.replaceAll(".", "_");
  return ignoresCase ? folded.toLowerCase() : folded;
}
