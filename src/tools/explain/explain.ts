/**
 * The entry point of `explain/`, which diagnoses a partition or a group for `kontiki explain` and the console.
 *
 * 1. cluster-probe.ts and collect-*.ts query the cluster with short timeouts.
 * 2. diagnosis-input-types.ts holds the results as plain data.
 * 3. diagnose-*.ts and timeline.ts are pure functions, which report only what the facts support.
 * 4. format-diagnosis.ts formats the result, whose type is in protocol/reports/diagnosis-types.ts.
 */
import { counted } from "../../platform/base/plurals.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { Explanation, Finding, LagReason, Subject } from "../../protocol/reports/diagnosis-types.js";
import type { Rebalances } from "../../protocol/reports/rebalance-history-types.js";
import { withCoordinator } from "../../client/cluster/cluster-client.js";
import { nullOnError, UnknownTopic } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { rejectionOf, permissionFor } from "../../client/cluster/error-responses.js";
import { didYouMeanTopic } from "../../client/cluster/similar-names.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import { aimedAt } from "../common/suggested-commands.js";
import { reviveAdvice } from "../common/find-dev-cluster.js";
import { UnknownGroup } from "../groups/read-group-state.js";
import { unknownGroup } from "../groups/list-and-describe.js";
import { describeMetadata } from "../../client/admin/topics.js";
import { diagnoseGroup } from "./diagnose-group.js";
import { lagOf } from "./diagnose-consumer-lag.js";
import { diagnosePartition } from "./diagnose-partition.js";
import type { ExplainOptions } from "./diagnosis-input-types.js";
import { memoryFull } from "./diagnose-memory.js";
import { groupFacts } from "./collect-group-facts.js";
import { inspect, locate } from "./collect-partition-facts.js";
import { rebalancesAt } from "./read-rebalance-history.js";
import { ClusterProbe } from "./cluster-probe.js";
import { eventEntries, rebalanceEntries } from "./timeline.js";

const LAG_REASONS_MAX = 5;
/** The maximum number of a group's partitions whose events appear in the timeline. */
const TIMELINE_PARTITIONS_MAX = 100;

/**
 * Returns an explanation for the terminal or the console, with suggested commands that target this cluster.
 *
 * @throws UnknownTopic, UnknownGroup, UserError
 */
export async function advised(
  client: KafkaClient,
  subject: Subject,
  bootstrap = addressText(client.address),
): Promise<Explanation> {
  const options = { revive: await reviveAdvice(bootstrap), bootstrap };
  const found = await (subject.kind === "group"
    ? explainGroup(client, subject.group, options)
    : explainPartition(client, subject, options));
  const aimed = <Found extends Finding>(finding: Found): Found => ({
    ...finding,
    remedies: finding.remedies.map(({ text, command }) => ({ text, command: command && aimedAt(bootstrap, command) })),
  });
  return { ...aimed(found), also: found.also.map(aimed) };
}

/** @throws UnknownTopic if the topic or the partition does not exist; UserError */
export async function explainPartition(
  client: KafkaClient,
  { topic, partition }: TopicPartition,
  options: ExplainOptions = {},
): Promise<Explanation> {
  const probe = await ClusterProbe.open(client, options);
  const metadata = await probe.ask("metadata", (broker) => describeMetadata(broker, [topic], "with-rights"));
  const [described] = metadata.topics;
  const error = described?.error;
  if (described === undefined || error === "UNKNOWN_TOPIC_OR_PARTITION" || error === "INVALID_TOPIC_EXCEPTION") {
    const near = await didYouMeanTopic(client, topic);
    throw new UnknownTopic(`topic ${topic} does not exist${near || ";"} "kontiki topics list" shows all topics`);
  }
  if (error !== "NONE") throw rejectionOf(topic, described, permissionFor(client, "Metadata", topic));
  const located = await locate(probe, metadata, (one) => one.partition === partition);
  const events = located.map(() => ({ topic, partition }));
  const { cluster, partitions } = await inspect(probe, { metadata, partitions: located, events });
  const [facts] = partitions;
  if (facts === undefined) {
    const { length } = described.partitions;
    throw new UnknownTopic(
      `${topic} has no partition ${partition}: it has ${counted(length, "partition")}, numbered from 0`,
    );
  }
  const [first, ...also] = diagnosePartition(cluster, facts);
  const timeline = eventEntries(cluster.events, partitions);
  const subject = { kind: "partition", topic, partition } as const;
  return { subject, atMs: cluster.nowMs, ...first, also, timeline, unknown: [...probe.unknown] };
}

/** @throws UnknownGroup, UserError */
export async function explainGroup(
  client: KafkaClient,
  group: string,
  options: ExplainOptions = {},
): Promise<Explanation> {
  const probe = await ClusterProbe.open(client, options);
  const facts = await groupFacts(probe, group, { withTimeline: true }).catch(async (error: unknown) => {
    if (!(error instanceof UnknownGroup) || !probe.isWhole) throw error;
    const full = memoryFull("group", group, probe.probes.values());
    const why =
      full === null
        ? []
        : ["the group's creation may have been rejected:", ...full.evidence, ...full.remedies.map((one) => one.text)];
    throw new UnknownGroup([(await unknownGroup(client, group)).message, ...why].join("\n"));
  });
  const { cluster, readings, noCoordinator, history } = facts;
  const [first, ...also] = diagnoseGroup(facts);
  const troubled =
    noCoordinator?.partition == null
      ? readings.filter(
          (one) => one.offsets === null || lagOf(one) > 0 || (one.committed ?? Infinity) < one.offsets.start,
        )
      : [noCoordinator.partition];
  const events = first.cause === "healthy" ? [] : cluster.events;
  const timeline = [
    ...eventEntries(events, troubled.slice(0, TIMELINE_PARTITIONS_MAX), "named"),
    ...rebalanceEntries(history),
  ].sort((a, b) => a.atMs - b.atMs);
  return {
    subject: { kind: "group", group },
    atMs: cluster.nowMs,
    ...first,
    also,
    timeline,
    unknown: [...probe.unknown],
  };
}

/** Returns the cause of lag for the first `LAG_REASONS_MAX` groups, omitting groups that cannot be diagnosed. */
export async function lagReasons(
  client: KafkaClient,
  groups: readonly string[],
): Promise<ReadonlyMap<string, LagReason>> {
  if (groups.length === 0) return new Map();
  const probe = await ClusterProbe.open(client);
  const found = await concurrentFlatMap(groups.slice(0, LAG_REASONS_MAX), async (group) => {
    const facts = await nullOnError(groupFacts(probe, group, { withTimeline: false }));
    if (facts === null) return [];
    const [{ cause, severity, summary, brief }] = diagnoseGroup(facts);
    return [[group, { cause, severity, summary, brief }] as const];
  });
  return new Map(found);
}

/** Returns null if the coordinator does not report rebalances or the group does not exist. @throws UserError */
export function groupRebalances(client: KafkaClient, group: string): Promise<Rebalances | null> {
  return withCoordinator(client, group, (coordinator) => rebalancesAt(coordinator, group));
}
