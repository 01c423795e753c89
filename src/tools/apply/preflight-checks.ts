/**
 * Detects errors that `validateOnly` misses: it checks each change in isolation against the current cluster state, and
 * DeleteTopics does not support it.
 */
import { describeTopics } from "../../client/admin/topics.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { grantAdvice, permissionOn } from "../../client/cluster/error-responses.js";
import type { Problem } from "../cluster-file/cluster-file.js";
import type { Change } from "../cluster-file/plan-cluster-changes.js";
import { brokerSettings } from "../cluster/fetch-broker-configs.js";
import { leansOnDefault } from "./order-and-batch-changes.js";

/** Topic settings that constrain each other. Their cluster-wide defaults have the prefix `log.cleaner.`. */
const LAGS = ["min.compaction.lag.ms", "max.compaction.lag.ms"] as const;
const DELETION = "delete.topic.enable";

/**
 * Returns the changes to validate. If a topic is changed after the cluster defaults, the new defaults are added as
 * overrides, so that the topic is validated against them.
 */
export function withNewDefaults(changes: readonly Change[], hasOwn: (topic: string, setting: string) => boolean) {
  const defaults = changes.flatMap((one) => (one.kind === "configure-cluster" ? one.config : []));
  const lags = LAGS.flatMap((name) => {
    const to = defaults.find((one) => one.name === `log.cleaner.${name}`)?.to ?? null;
    return to === null ? [] : [{ name, from: null, to }];
  });
  return changes.map((change): Change => {
    if (change.kind !== "create-topic" && change.kind !== "configure-topic") return change;
    const isLater = change.kind === "create-topic" ? change.config.length > 0 : change.config.some(leansOnDefault);
    const given = new Map(change.config.map(({ name, to }) => [name, to !== null]));
    const inherited = isLater ? lags.filter(({ name }) => !(given.get(name) ?? hasOwn(change.name, name))) : [];
    const rest = change.config.filter(({ name }) => !inherited.some((one) => one.name === name));
    return inherited.length === 0 ? change : { ...change, config: [...rest, ...inherited] };
  });
}

export async function deletionProblems(client: KafkaClient, changes: readonly Change[]): Promise<readonly Problem[]> {
  const names = changes.filter(({ kind }) => kind === "delete-topic").map(({ name }) => name);
  if (names.length === 0) return [];
  const { topics, brokers } = await client.metadata(names, "with-rights");
  const { host, port } = client.address;
  const broker = brokers.find((one) => one.host === host && one.port === port) ?? brokers[0];
  if (broker !== undefined && (await brokerSettings(client, broker.nodeId, [DELETION])).get(DELETION) === "false")
    return [{ line: null, message: `topic deletion is disabled in this cluster: its nodes have ${DELETION}=false` }];
  return topics
    .filter((topic) => !isAuthorized(topic.topicAuthorizedOperations, "delete"))
    .map(({ name }) => ({
      line: null,
      message: `topic ${name}: this user is not authorized to delete the topic${grantAdvice(permissionOn(client, { topic: name ?? "" }, "delete"))}`,
    }));
}

/** Checks the permissions for `--throttle`, which alters the configs of the brokers and of each reassigned topic. */
export async function throttleProblems(client: KafkaClient, changes: readonly Change[]): Promise<readonly Problem[]> {
  const moved = changes.filter(({ kind }) => kind === "add-replicas");
  if (moved.length === 0) return [];
  const lack = (topic: string | null): Problem => {
    const right = permissionOn(client, topic === null ? "cluster" : { topic }, "alter-configs");
    const line = moved.find(({ name }) => name === topic)?.line ?? null;
    return {
      line,
      message: `--throttle changes settings, which this user is not authorized to do${grantAdvice(right)}`,
    };
  };
  const names = moved.map(({ name }) => name);
  const topics = await describeTopics(client, names, "with-rights");
  return [
    ...((await client.may("alter-configs")) ? [] : [lack(null)]),
    ...topics.filter(({ rights }) => !isAuthorized(rights, "alter-configs")).map(({ name }) => lack(name)),
  ];
}
