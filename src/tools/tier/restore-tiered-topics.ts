/** `kontiki tier restore`: creates or repairs each topic independently, and verifies it by reading. */
import { listTopicOffsets } from "../../client/admin/list-offsets.js";
import { askTier, type StoredPartition, type StoredPrefix } from "../../client/admin/tier-restore.js";
import { Retriable, UsageError, UserError } from "../../client/cluster/errors.js";
import { retryFor } from "../../client/cluster/retry.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { named } from "../../platform/format/lists.js";
import { withoutUnit } from "../../platform/format/setting-values-with-units.js";
import { initCodecs } from "../../protocol/records/compression-codecs.js";
import type { CommandResult } from "../common/command-result.js";
import type { ConfigOptions } from "../common/parse-setting-values.js";
import { fetchRecords } from "../records/fetch-records.js";
import { choicesText, endedHistories, historyText, partitionsAhead, partitionsUnlisted } from "./describe-histories.js";
import { repairObstacles, type RestoredTopic, restoreText, unlistedWarning } from "./format-restore-report.js";
import { eachPartition, inspectTopic, storedPrefixes, type TierSession, withLeader } from "./inspect-bucket.js";
import { rivalPrefixes, selectPrefixes } from "./select-prefixes.js";

const READING = { forMs: 30_000, everyMs: 200 };
const ADVICE: { readonly [error: string]: string } = {
  TOPIC_ALREADY_EXISTS: "It is never overwritten: choose another name with --as",
  INVALID_REPLICATION_FACTOR: "Start more brokers, or specify --replicas",
  INVALID_CONFIG: "To override a stored setting, use --config",
};

export interface TierRestoreOptions extends Pick<ConfigOptions, "config"> {
  readonly from?: string;
  readonly as?: string;
  readonly replicas?: number;
  readonly allowMissing?: boolean;
  readonly dryRun?: boolean;
}

export async function restoreTieredTopics(
  session: TierSession,
  names: readonly string[],
  options: TierRestoreOptions,
): Promise<CommandResult> {
  const [from, choice = ""] = options.from?.split("@") ?? [];
  const all = await storedPrefixes(session);
  const rivals = new Map<string, readonly StoredPartition[]>();
  for (const rival of rivalPrefixes(all, names, from)) rivals.set(rival.prefix, await inspectTopic(session, rival));
  const histories = new Map(Array.from(rivals, ([prefix, its]) => [prefix, historyText(its) ?? "no manifest"]));
  const ended = endedHistories(rivals);
  const chosen = selectPrefixes(
    all.filter(({ prefix }) => !ended.includes(prefix)),
    names,
    from,
    histories,
  );
  if (options.as !== undefined && chosen.length > 1) throw new UsageError("--as requires a single topic");
  if (options.config?.some(([name]) => name === "remote.storage.enable") === true)
    throw new UsageError("--config cannot change remote.storage.enable: a restored topic stays tiered");
  await initCodecs();
  const topics: RestoredTopic[] = [];
  for (const stored of chosen) {
    const report: RestoredTopic = {
      topic: stored.topic,
      prefix: stored.prefix,
      action: "none",
      partitions: [],
      errors: [],
      warnings: [],
    };
    const sources = all.filter(({ inheritedBy }) => inheritedBy?.prefix === stored.prefix && !inheritedBy.isClaimed);
    await restoreOne(session, stored, { ...options, choice }, report)
      .then(() => compareWithSources(session, sources, report))
      .catch((error: unknown) => report.errors.push(messageOf(error)));
    topics.push(report);
  }
  const dryRun = options.dryRun === true;
  const isIntact = topics.every(
    ({ errors, warnings, partitions }) => errors.length + warnings.length === 0 && !partitions.some(hasProblems),
  );
  return {
    text: restoreText(topics, dryRun),
    data: { dryRun, isVerified: isIntact && !dryRun, topics },
    exitCode: isIntact ? 0 : 1,
  };
}

const hasProblems = ({ problems }: StoredPartition) => problems.length > 0;

function messageOf(error: unknown): string {
  if (!(error instanceof UserError)) throw error;
  const advice = error.fault?.code === "refused" ? ADVICE[error.fault.error] : undefined;
  return advice === undefined ? error.message : `${error.message.replace(/\.$/, "")}. ${advice}`;
}

async function compareWithSources(session: TierSession, sources: readonly StoredPrefix[], report: RestoredTopic) {
  for (const source of sources) {
    const its = await inspectTopic(session, source);
    for (const one of partitionsUnlisted(source.prefix, its, report.partitions))
      report.warnings.push(unlistedWarning(source.prefix, one));
    const ahead = partitionsAhead(source.prefix, its, report.partitions);
    if (ahead.length > 0)
      report.errors.push(
        `${source.prefix} has records of ${named("partition", ahead)} that were not restored. To get them, restore it into another cluster, or delete the topic with all records written here, and restore it again`,
      );
  }
}

async function restoreOne(
  session: TierSession,
  stored: StoredPrefix,
  options: TierRestoreOptions & { readonly choice: string },
  report: RestoredTopic,
) {
  const partitions = (report.partitions = await inspectTopic(session, stored, options.choice));
  for (const one of partitionsUnlisted(stored.prefix, partitions))
    report.warnings.push(unlistedWarning(stored.prefix, one));
  const choices = choicesText(stored.prefix, options.choice, partitions);
  if (choices !== null)
    throw new UserError(
      stored.use === "used"
        ? `${choices}\nTo keep only the topic's own records, run "kontiki tier claim --discard"`
        : choices,
    );
  if (
    options.allowMissing !== true &&
    partitions.some((one) => hasProblems(one) && ["absent", "behind"].includes(one.state))
  )
    throw new UserError("objects are missing or corrupt: put them back, or restore the rest with --allow-missing");
  await (stored.use === "used" ? repair : create)(session, options, report);
  if (options.dryRun === true) return;
  await eachPartition(
    () => partitions.length,
    async (i, connection) => {
      const one = partitions[i] as StoredPartition;
      if (hasProblems(one) || (stored.use === "used" && ["absent", "diverged"].includes(one.state))) return;
      session.show(() => `${report.topic}: reading partition ${i + 1} of ${partitions.length}`);
      await verify(session, report.topic, one, connection).catch((error: unknown) =>
        report.errors.push(`not verified: ${messageOf(error)}`),
      );
    },
  );
}

async function create({ cluster }: TierSession, options: TierRestoreOptions, report: RestoredTopic): Promise<void> {
  const { prefix, partitions } = report;
  const [newest] = partitions.flatMap(({ described }) => described ?? []).sort((a, b) => b.writtenMs - a.writtenMs);
  if (newest === undefined) throw new UserError("no partition has a manifest, so nothing can be restored");
  report.topic = options.as ?? newest.name;
  const fields = {
    prefix,
    topic: report.topic,
    manifests: partitions.map(({ manifest }) => manifest ?? ""),
    replicationFactor: options.replicas ?? -1,
    configs: (options.config ?? []).map(([name, value]) => ({ name, value: withoutUnit(name, value) })),
  };
  // Validating first keeps a rejected restore from writing to the bucket.
  for (const validateOnly of options.dryRun === true ? [true] : [true, false]) {
    report.created = await cluster.anyBroker((broker) => askTier(broker, "create", { ...fields, validateOnly }), 0);
    if (report.created.inherits !== true)
      throw new UserError("a broker runs an older version: upgrade all nodes first");
  }
  report.action = "create";
}

async function repair({ cluster }: TierSession, options: TierRestoreOptions, report: RestoredTopic): Promise<void> {
  const { prefix, topic, partitions } = report;
  if ((options.as ?? topic) !== topic)
    throw new UserError(`${topic} already uses these objects, and two topics cannot share them`);
  report.errors.push(...repairObstacles(report));
  const behind = partitions.filter(({ state }) => state === "behind");
  await eachPartition(
    () => behind.length,
    async (i, connection) => {
      const { partition, manifest } = behind[i] as StoredPartition;
      const fields = { prefix, topic, partition, manifests: [manifest ?? ""] };
      if (options.dryRun !== true)
        await withLeader(cluster, fields, connection, (leader) => askTier(leader, "repair", fields));
      report.action = "repair";
    },
  );
}

/** Reads the first and the last restored batch as a read_committed consumer. */
function verify({ cluster }: TierSession, topic: string, stored: StoredPartition, connection: number): Promise<void> {
  const { partition, start, end, state } = stored;
  const read = async (leader: KafkaClient) => {
    const first = (await listTopicOffsets(leader, topic, [partition], "earliest")).get(partition) ?? start;
    if (state !== "current" && start < end && first >= end)
      throw new UserError(`the topic's retention has already deleted all restored records of partition ${partition}`);
    for (const from of first < end ? [first, end - 1] : []) {
      const [fetched] = await fetchRecords(
        leader,
        [{ topic, partition, topicId: cluster.topicId(topic), from, end }],
        true,
      );
      if (fetched?.error instanceof UserError) throw fetched.error;
      const [batch] = fetched?.batches ?? [];
      if (batch === undefined) throw new Retriable(`partition ${partition} returns no records at offset ${from}`);
    }
  };
  return retryFor(cluster.clock, READING, async () => {
    if (cluster.leaderOf({ topic, partition }) < 0) await cluster.refresh([topic]);
    await cluster.atLeader({ topic, partition }, read, connection).catch(async (error: unknown) => {
      await cluster.refresh([topic]);
      throw error;
    });
  });
}
