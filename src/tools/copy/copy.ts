/**
 * `kontiki copy`: copies topics from another cluster, preserving offsets, and then copies their groups' offsets. The
 * source is only read, and the target's logs are the only progress state.
 *
 *   topic-selection.ts ─▶ prepare-target-topics.ts ─▶ size-estimate.ts ─▶ create-topic.ts
 *     ─▶ record-copy-loop.ts ─▶ copy-group-offsets.ts ─▶ format-progress-and-summary.ts
 *
 * record-copy-loop.ts uses tracked-topics.ts, partition-copy.ts, resume.ts, convert-fetched-batches.ts and
 * disk-space-gate.ts.
 */
import { initCodecs } from "../../protocol/records/compression-codecs.js";
import { addressText } from "../../platform/world/host-port-format.js";
import { aimedAt } from "../common/suggested-commands.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { Retriable, UserError } from "../../client/cluster/errors.js";
import type { DiskSpaceResult } from "../disks/copy-restore-space-check.js";
import { noteDuring, type ProgressLine } from "../common/prompts-and-progress.js";
import type { CommandResult } from "../common/command-result.js";
import { someNames } from "../../platform/format/lists.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { pressedTopics } from "./disk-usage.js";
import { partitionsWithStaleKeys } from "./compare-compacted-keys.js";
import { copyGroups } from "./copy-group-offsets.js";
import { RecordCopyLoop } from "./record-copy-loop.js";
import { arrivedText, planResult, progressText, resultOf } from "./format-progress-and-summary.js";
import { ClusterClient, LEADER_REQUEST_MS } from "../../client/cluster/cluster-client.js";
import {
  currentLeaders,
  requireCurrentMetadata,
  requireCurrentTopics,
} from "../../client/cluster/stale-metadata-checks.js";
import { retryFor, type RetryPolicy } from "../../client/cluster/retry.js";
import { permissionFor, permissionOn } from "../../client/cluster/error-responses.js";
import { needsOf, checkDiskSpaceForCopy } from "./size-estimate.js";
import { checkSchemas } from "./check-schema-ids.js";
import { transactionalIdsOf } from "./source-transactional-ids.js";
import { TrackedTopics } from "./tracked-topics.js";
import { TopicSelection } from "./topic-selection.js";
import { planTopics, prepareTopics, type TopicPlan } from "./prepare-target-topics.js";
import { addUsers, planUsers, withUsers } from "./users.js";
import type { StoredUsers } from "../access/import-scram-credentials.js";

const CHECK_INTERVAL_MS = 10_000;
/** Outlasts the session timeouts of Kafka and ZooKeeper, after which a crashed broker is no longer listed. */
const VERIFY_LEADERS: RetryPolicy = { forMs: 30_000, everyMs: 500 };

export interface CopyOptions {
  /** Topic names and patterns, or null for all non-internal topics. */
  readonly topics: readonly string[] | null;
  /** Names and patterns of topics that are left out. */
  readonly exclude?: readonly string[] | undefined;
  /** The groups to copy, or null for all groups with offsets in the copied topics. */
  readonly groups: readonly string[] | null;
  /** Users read from the source's metadata. If `topics` is empty, only the users are copied. */
  readonly users?: StoredUsers | null;
  /** The replication factor of created topics. */
  readonly replicas?: number | undefined;
  /** Keeps copying new records until stopped. */
  readonly follow?: boolean | undefined;
  /** The exit code is 1 unless the copy is complete. */
  readonly final?: boolean | undefined;
  readonly skipMissing?: boolean | undefined;
  /** Copies `_schemas` even if the target's registry cannot serve all of it. */
  readonly acceptUnservedSchemas?: boolean | undefined;
  /** Rewinds groups whose offsets are ahead in the target. */
  readonly rewind?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
  /** False starts the copy even if the source's logs exceed the target's free disk space. */
  readonly sizeCheck?: boolean | undefined;
  /** Bytes per second. */
  readonly throttle?: number | undefined;
  /** The interval for refreshing leaders and discovering new partitions and topics. Defaults to 10 seconds. */
  readonly checkIntervalMs?: number | undefined;
  readonly isStopped: () => boolean;
}

interface Clients {
  readonly source: KafkaClient;
  readonly target: KafkaClient;
}

export async function copy(
  clients: Clients,
  options: CopyOptions,
  line: Pick<ProgressLine, "everyMs" | "note" | "warn">,
): Promise<CommandResult> {
  const { follow = false, final = false, skipMissing = false, throttle = null, isStopped } = options;
  const { replicas = null, checkIntervalMs = CHECK_INTERVAL_MS } = options;
  const selection = new TopicSelection(options.topics, options.exclude);
  const { clock } = clients.target.connectOptions;
  const [source, target] = [clusterOf(clients.source, "source"), clusterOf(clients.target, "target")];
  const { warn } = line;
  const sides = { source, target, skipMissing, warn };
  const beganMs = clock.nowMs();
  const spentMs = () => clock.nowMs() - beganMs;
  const during = <T>(work: Promise<T>, text: () => string) =>
    noteDuring(work, clock, line, () => (spentMs() < line.everyMs ? null : text()));
  try {
    const users = options.users == null ? null : await planUsers(sides, options.users);
    if (users !== null && options.topics?.length === 0) {
      if (options.dryRun !== true) await addUsers(sides, users);
      return withUsers({ text: "", data: {} }, users, options.dryRun === true ? "would add" : "added");
    }
    await initCodecs();
    // Switches away from an isolated broker, which lacks new topics and records.
    await during(currentLeaders(source, []), () => "checking the source's brokers");
    const plans = await during(planTopics(sides, selection, { replicas, mayGrow: follow }), () => "checking topics");
    const chosen = {
      topics: new Set(plans.map(({ name }) => name)),
      acceptsUnserved: options.acceptUnservedSchemas === true,
    };
    const unservedSchemas = await during(checkSchemas(sides, selection, chosen), () => "checking schemas");
    const isChecked = options.sizeCheck !== false;
    const needs =
      isChecked || options.dryRun === true ? await during(needsOf(sides, plans), () => "checking disk space") : null;
    const diskSpace = needs !== null && isChecked ? withWayOut(await checkDiskSpaceForCopy(sides, needs)) : UNCHECKED;
    if (diskSpace.is === "short" && options.dryRun !== true)
      throw new UserError(`nothing was copied: ${diskSpace.text}`);
    if (diskSpace.is !== "enough" && isChecked) warn(diskSpace.text);
    const wanted = { names: options.groups, rewind: options.rewind === true };
    const listIds = () => during(transactionalIdsOf(source), () => "listing transactional ids");
    if (needs !== null && options.dryRun === true) {
      const planned = wanted.rewind
        ? await copyGroups(sides, { ...wanted, ends: openEnds(plans), dryRun: true })
        : null;
      return withUsers(planResult(plans, needs, diskSpace, planned?.rewind ?? [], await listIds()), users, "would add");
    }
    const prepared = await during(prepareTopics(sides, plans), () => "creating topics");
    if (users !== null) await addUsers(sides, users);
    const scope = new TrackedTopics(sides, prepared, { selection, follow, replicas, checkIntervalMs, isStopped });
    let unverifiedLeaders: string | null = null;
    const checkLeaders = async () => {
      if (final) unverifiedLeaders = await verifyLeaders(source, scope);
    };
    const records = new RecordCopyLoop(sides, scope, {
      follow,
      throttle,
      roundMs: checkIntervalMs,
      isStopped,
      checkLeaders,
    });
    await during(records.run(), () => progressText(scope.partitions, spentMs(), follow));
    const { topics, partitions } = scope;
    const staleKeys = final
      ? await during(partitionsWithStaleKeys(sides, partitions), () => "comparing the keys of compacted topics")
      : [];
    const ends = new Map(partitions.map(({ key, end }) => [key, end]));
    const copying = copyGroups(sides, { ...wanted, ends }).catch((error: unknown) => {
      if (error instanceof UserError) error.append(`\n  ${arrivedText(partitions)}`);
      throw error;
    });
    const { groups, rewind, hidden } = await during(copying, () => "copying group offsets");
    if (hidden[0] !== undefined)
      warn(
        `source: this user is not authorized to describe group ${someNames(hidden)}, whose offsets are therefore not copied; if ${hidden[0]} reads these topics, an administrator can grant access with "${permissionFor(source, "DescribeGroups", hidden[0]).command}"`,
      );
    const shared = groups.filter(({ type }) => type === "share").map(({ group }) => group);
    if (shared.length > 0)
      line.warn(
        `only the start offsets of share group ${someNames(shared)} are copied: later records are redelivered. Copy the group settings with "${source.aim("kontiki export")}" and "${target.aim("kontiki apply")}"`,
      );
    const mayListGroups = options.groups !== null || (await source.anyBroker((client) => client.may("describe")));
    const found = {
      staleKeys,
      hiddenGroups: hidden,
      groupListingRight: mayListGroups ? null : permissionOn(source, "cluster", "describe"),
      unservedSchemas,
      unverifiedLeaders,
      transactionalIds: await listIds(),
      newTopics: (await scope.newTopics()).map(({ name }) => name),
      outgrown: scope.outgrown.map(({ name }) => name),
      pressed: await pressedTopics(
        target,
        topics.map(({ name }) => name),
      ),
    };
    const outcome = { topics, partitions, groups, rewind, ...found, skipMissing, spentMs: spentMs() };
    return withUsers(resultOf(outcome, final || (isStopped() && !follow)), users, "added");
  } finally {
    source.close();
    target.close();
  }
}

/** Returns null if the cached leaders have all records that were acknowledged so far, or why that is uncertain. */
async function verifyLeaders(source: ClusterClient, { topics, options }: TrackedTopics): Promise<string | null> {
  const names = topics.map(({ name }) => name);
  try {
    await retryFor(source.clock, VERIFY_LEADERS, async () => {
      await source.lookUp(names, 0);
      await requireCurrentMetadata(source, names);
      if (options.selection.isOpen) await requireCurrentTopics(source, null);
    });
    return null;
  } catch (error) {
    if (error instanceof Retriable) return error.message;
    throw error;
  }
}

/** A dry run assumes that the copy will reach every committed offset. */
function openEnds(plans: readonly TopicPlan[]): ReadonlyMap<string, number> {
  const keys = plans.flatMap(({ name: topic, partitions }) =>
    Array.from({ length: partitions }, (_, partition) => partitionKey({ topic, partition })),
  );
  return new Map(keys.map((key) => [key, Infinity]));
}

const UNCHECKED: DiskSpaceResult = { is: "unknown", text: "--no-size-check" };

function withWayOut(diskSpace: DiskSpaceResult): DiskSpaceResult {
  const wayOut =
    "The estimate is the size of the source's logs, including aborted records: use --no-size-check to copy as much as fits";
  return diskSpace.is === "short" ? { ...diskSpace, text: `${diskSpace.text}. ${wayOut}` } : diskSpace;
}

/** Labels the client, so that errors and suggested commands identify which of the two clusters they refer to. */
function clusterOf(client: KafkaClient, name: "source" | "target"): ClusterClient {
  const aim = (command: string) => aimedAt(addressText(client.address), command);
  return new ClusterClient(client.aiming(aim), { name, requestMs: LEADER_REQUEST_MS });
}
