/**
 * Message text that is part of the wire protocol. Released builds search a broker's messages for these phrases, because
 * the error code does not identify the case. Changing one breaks older commands, clients and rolling upgrades.
 *
 * The text around a phrase may change. For a new case, add an error code or a field instead of a phrase.
 */

// Why the metadata quorum has no leader, in DescribeQuorum and in the broker state of ApiVersions.

/** Commands print a reason that starts with one of these two prefixes unchanged, and add a subject to any other. */
export const QUORUM_PREFIX = "the metadata quorum ";
export const NO_CLUSTER_PREFIX = "there is no cluster ";
/** The cluster has not been bootstrapped, and this node is allowed to bootstrap it. `kontiki scale` matches it. */
export const NO_CLUSTER_YET = `${NO_CLUSTER_PREFIX}yet`;
/** Precedes the list of unreachable voters, each as "node ID". It must not appear during an ordinary election. */
export const WAITING_FOR = "waiting for";

// Other problems in the broker state of ApiVersions. `kontiki explain` matches them.

export const DISK_UNRESPONSIVE = "its disk has not responded";
/** Appears in every problem that concerns the broker's ZooKeeper session. */
export const ZOOKEEPER = "ZooKeeper";

// Configuration errors. A rejected change also contains the setting's name as a separate word.

/** Precedes the broker's own id if DescribeConfigs names another broker. The check of advertised listeners reads it. */
export const THIS_IS_BROKER = "this is broker";
/** Kafka's wording. `kontiki brokers alter` replaces these two errors with advice. */
export const NOT_DYNAMIC = "Cannot update these configs dynamically";
export const PER_BROKER_ONLY = "at default cluster level";
/** `kontiki apply` treats a matching error as an unknown setting name. An error about a value must not match. */
export const UNKNOWN_SETTING = /unknown|no such|dropped/i;

// Other errors.

/** Exporting credentials requires authentication. `kontiki backup` distinguishes this case from a missing ACL. */
export const LOGGED_IN = "logged in";
/** Follows "the key" or "the value" in a Produce error. `kontiki produce` adds advice. */
export const NO_SCHEMA_ID = "does not start with a schema id";
/** The queue client stops renewing locks after an acknowledgement error that names this setting. */
export const RENEW_SETTING = "share.renew.acknowledge.enable";
/** A whole message. The partition leader that receives it fails the request instead of retrying. */
export const SHARE_COORDINATOR_FULL =
  "The share coordinator has no memory for more share partitions: delete unused share groups.";
/** `kontiki consume` does not repeat a schema lookup without the subject after a registry error that matches. */
export const SCHEMA_CONTEXT = /\bcontexts?\b/i;

/** The `contents` of `__consumer_offsets` in `topicNotCreated`. */
export const COMMITTED_OFFSETS = "committed offsets";
/** A whole FindCoordinator message. `kontiki copy` extracts the cause with `OFFSETS_TOPIC_NOT_CREATED`. */
export function topicNotCreated(contents: string, cause: string): string {
  return `The topic of ${contents} cannot be created: ${cause}.`;
}
export const OFFSETS_TOPIC_NOT_CREATED = /^The topic of committed offsets cannot be created: (.*)\.$/;
