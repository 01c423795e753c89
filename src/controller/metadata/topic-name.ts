/** Which names a topic may have: Kafka's rules, in Kafka's words. */

/** Belongs to the quorum of a Kafka: its tools and its disks take the name for that. */
export const CLUSTER_METADATA_TOPIC = "__cluster_metadata";

type Settings = ReadonlyMap<string, string>;

const COMPACTED: ReadonlyMap<string, string> = new Map([["cleanup.policy", "compact"]]);
/** All updates of a share partition have one key, so compaction would lose some. The coordinator itself deletes what it no longer needs. */
const KEPT_WHOLE: ReadonlyMap<string, string> = new Map([
  ["cleanup.policy", "delete"],
  ["retention.bytes", "-1"],
  ["retention.ms", "-1"],
]);

export const SHARE_STATE_TOPIC = "__share_group_state";
/** The schema registry's, as in protocol/schemas, which the controller does not import. It is not internal. */
export const SCHEMAS_TOPIC = "_schemas";

const INTERNAL: ReadonlyMap<string, Settings> = new Map([
  ["__consumer_offsets", COMPACTED],
  ["__transaction_state", COMPACTED],
  [SHARE_STATE_TOPIC, KEPT_WHOLE],
]);
const NO_SETTINGS: ReadonlyMap<string, string> = new Map();

/** What keeps the brokers' defaults from deleting the state of coordinators; empty for other topics. */
export function internalTopicSettings(name: string): Settings {
  return INTERNAL.get(name) ?? NO_SETTINGS;
}

/** Belongs to coordinators: they keep their state in it, and make it with the settings that this needs. */
export function isInternalTopic(name: string): boolean {
  return INTERNAL.has(name);
}

const LENGTH_MAX = 249;

/** What is wrong with the name; null for a good one. */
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
 * Names that differ in `.` and `_` alone would share the name of a metric: they fold into one. So do those that differ in letter case alone where a disk ignores
 * that: their records would share a folder.
 */
export function foldedTopicName(name: string, ignoresCase = false): string {
  const folded = name.replaceAll(".", "_");
  return ignoresCase ? folded.toLowerCase() : folded;
}
