/**
 * `kontiki backup`: reads a running cluster as a client, and adds the new data to a store. See docs/operate/backup.md.
 *
 *   compacted logs ──▶ consistent-offset-snapshot.ts ──▶ tails of compacted logs
 *                  ──▶ other logs (log-backup.ts) ──▶ manifest.ts
 *
 * Compaction may remove a record in favor of a newer one that lies beyond the backup's consistent point. Compacted logs
 * are therefore read before the point is taken. If the short remaining tail has a gap, or a log was truncated, the
 * backup takes a new point and keeps the data that it has already stored.
 */
import { toHex } from "../../platform/base/bytes.js";
import { counted } from "../../platform/base/plurals.js";
import { initCodecs } from "../../protocol/records/compression-codecs.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { ClusterClient, LEADER_REQUEST_MS } from "../../client/cluster/cluster-client.js";
import { someNames } from "../../platform/format/lists.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import { VERSION } from "../../client/connection/version.js";
import { forEachConcurrently, type Line, Throttle } from "./throttle.js";
import { isReadable, readCatalog, readManifest, unreadableFiles } from "./catalog.js";
import { groupSettings, readCluster, topicSettings } from "./read-cluster-metadata.js";
import { positionOf, positions } from "./partition-offsets.js";
import { LONG, retryFor } from "../../client/cluster/retry.js";
import { rejectionIn, TopicGone, UserError } from "../../client/cluster/errors.js";
import { requireVisibleTopics } from "../copy/hidden-topics.js";
import { clusterState } from "../reassign/cluster-state.js";
import { SCHEMAS_LEFT_OUT } from "../schemas/schema-id-warnings.js";
import { type Job, LogBackup } from "./log-backup.js";
import {
  bytesOf,
  CorruptBackupError,
  DATA,
  encodeManifest,
  FORMAT,
  idFor,
  isCompacted,
  isInternal,
  type Manifest,
  manifestKey,
  OFFSETS_TOPIC,
  recordBytesOf,
  type DeniedPart,
  settingOf,
  type StoredLog,
  type StoredTopic,
  sum,
} from "./manifest.js";
import {
  partitionsOf,
  type Point,
  type Scope,
  readEndOffsets,
  type TopicEndOffsets,
  takePoint,
  within,
} from "./consistent-offset-snapshot.js";
import { predecessors } from "./previous-backups.js";
import { CLUSTER_PARTS, isAccessError, type Part, PARTS } from "./include-exclude-options.js";
import { backupResult } from "./format-backup-summary.js";
import { type Running, whileRunning } from "./lock-files.js";
import { seriesIn } from "./retention-policy.js";
import type { Store } from "./store/store.js";

const CHUNK_BYTES = 16 * 1024 * 1024;
const POINTS_MAX = 5;
const PRUNE_POLL_MS = 2_000;
/** A compacted log is backed up from scratch once its data files exceed twice its size by this many chunks. */
const SLACK_CHUNKS = 4;

export interface BackupOptions {
  /** The topics to back up, or null for all. */
  readonly topics: readonly string[] | null;
  readonly without?: readonly Part[] | undefined;
  /** Parts to omit if the cluster denies access to them. */
  readonly ifAllowed?: readonly Part[] | undefined;
  readonly allowOtherClusters?: boolean | undefined;
  /** Whether to upload everything again instead of reusing stored data files. */
  readonly full?: boolean | undefined;
  /** Bytes per second. */
  readonly throttle?: number | undefined;
  readonly chunkBytes?: number;
}

export async function backup(client: KafkaClient, store: Store, options: BackupOptions, line: Line) {
  const { clock } = client.connectOptions;
  const side = new ClusterClient(client, { requestMs: LEADER_REQUEST_MS });
  const pace = new Throttle(clock, line, options.throttle);
  try {
    await initCodecs();
    return await whileRunning(store, client.connectOptions, "backup", async (running) => {
      while (await running.sees("prune"))
        await pace.during(clock.sleep(PRUNE_POLL_MS), "waiting for a prune to finish");
      if (await leavesOutSchemas(side, options)) line.warn(SCHEMAS_LEFT_OUT);
      const files = await reusableFiles(store, options, line);
      const job = {
        side,
        store,
        pace,
        files,
        chunkBytes: options.chunkBytes ?? CHUNK_BYTES,
        sent: { files: 0, bytes: 0 },
      };
      const { manifest, point, logs } = await readAll(job, options);
      const [fault] = await unreadableFiles(store, manifest.logs);
      if (fault !== undefined)
        throw new UserError(`no backup was made: the final check found that ${fault}; run the backup again`);
      await publish(store, manifest, running);
      const outrun = namesOf(logs.filter((one) => one.isOutrun));
      if (outrun !== "") line.warn(`records of ${outrun} were deleted before any backup had read them`);
      return backupResult(manifest, job, point.heldMs);
    });
  } finally {
    side.close();
  }
}

async function leavesOutSchemas(side: ClusterClient, { topics }: BackupOptions): Promise<boolean> {
  if (topics === null || topics.includes(SCHEMAS_TOPIC)) return false;
  return (await side.lookUp(null)).some(({ name }) => name === SCHEMAS_TOPIC);
}

/** @returns the size of each reusable data file, by key */
async function reusableFiles(store: Store, { full }: BackupOptions, line: Line): Promise<Map<string, number>> {
  const all = full === true ? [] : await store.list(DATA);
  const readable = all.filter(isReadable);
  if (readable.length < all.length)
    line.warn(
      `cannot read ${counted(all.length - readable.length, "archived data file")} in ${store.location}: this backup uploads the required records again. Exempt the prefix from the bucket's lifecycle rule`,
    );
  return new Map(readable.map(({ key, bytes }) => [key, bytes]));
}

/**
 * Groups cannot be backed up without access to __consumer_offsets. Any step may be denied that access, so the error is
 * handled here.
 */
async function readAll(job: Job, options: BackupOptions) {
  try {
    return await new Backup(job, options, []).run();
  } catch (error) {
    if (!isAccessError(error) || rejectionIn(error)?.right?.name !== OFFSETS_TOPIC) throw error;
    if (options.ifAllowed?.includes("groups") !== true)
      throw error.append("; use --without groups to exclude the groups");
    return new Backup(job, options, [{ part: "groups", text: `without groups: ${error.message}` }]).run();
  }
}

const namesOf = (logs: readonly LogBackup[]) => someNames(logs.map((one) => partitionKey(one.partitionRef)));

/** Writes the manifest, unless a prune may have considered this process dead and removed the backup's data files. */
async function publish(store: Store, manifest: Manifest, running: Running): Promise<void> {
  const [key, bytes] = [manifestKey(manifest.header.id), encodeManifest(manifest)];
  running.check();
  await store.put(key, bytes);
  try {
    running.check();
  } catch (error) {
    await store.remove(key).catch(() => undefined); // the credentials may not permit deletion
    throw error;
  }
}

interface Shortfall {
  readonly warnings: readonly string[];
  /** Parts to which the cluster denied all access. */
  readonly wholly: readonly DeniedPart[];
  readonly partly: readonly DeniedPart[];
}

const deniedGroupsText = (groups: readonly string[]): readonly string[] =>
  groups.length === 0 ? [] : [`without the groups that its user may not describe: ${someNames(groups)}`];

class Backup {
  readonly #scope: Scope;
  /** Keyed by topic id and partition, so that a recreated topic inherits no data from the deleted topic. */
  readonly #logs = new Map<string, LogBackup>();
  readonly #earlier = new Map<string, { log: StoredLog; pointMs: number; topic: StoredTopic }>();
  readonly #gone = new Set<string>();

  /** @param refused parts to which access was already denied, and which are not requested again */
  constructor(
    readonly job: Job,
    readonly options: BackupOptions,
    readonly denied: readonly DeniedPart[],
  ) {
    const topics = options.topics && [...new Set(options.topics)].sort();
    const internal = topics?.find(isInternal);
    if (internal !== undefined)
      throw new UserError(
        `${internal} is an internal topic: committed offsets are backed up with the topics that they refer to`,
      );
    this.#scope = {
      topics,
      groups: options.without?.includes("groups") !== true && !denied.some(({ part }) => part === "groups"),
      skipsDeniedGroups: options.ifAllowed?.includes("groups") === true,
    };
  }

  async run(): Promise<{ manifest: Manifest; point: Point; logs: readonly LogBackup[] }> {
    const { side, pace } = this.job;
    const { ifAllowed = [] } = this.options;
    const parts =
      this.#scope.topics === null ? CLUSTER_PARTS.filter((one) => !this.options.without?.includes(one)) : [];
    const check = () =>
      pace.during(
        retryFor(pace.clock, LONG, () => readEndOffsets(side, this.#scope)),
        "looking up offsets",
      );
    await this.#requireAllTopics();
    const first = await check();
    await this.#inherit(first);
    for (let points = 1; ; points++) {
      const seen = points === 1 ? first : await check();
      const compacted = (await this.#describe(seen)).filter(isCompacted);
      if (points === 1) await this.#forgetBloated(compacted);
      await this.#extend(compacted, seen, 0, "reading compacted topics");
      const point = await pace.during(takePoint(side, this.#scope), "finding a consistent point");
      const described = await this.#describe(point);
      await this.#requireAllTopics(); // an ACL may have changed while the compacted topics were read
      const tails = await this.#extend(described.filter(isCompacted), point, point.pointMs, "reading compacted topics");
      const gaps = tails.logs.filter((one) => one.hasGaps).map((one) => partitionKey(one.partitionRef));
      if (points < POINTS_MAX && (gaps.length > 0 || tails.changed.length > 0)) continue;
      const { cluster, hidden, refused: denied } = await readCluster(side, parts, ifAllowed);
      const others = described.filter((one) => !isCompacted(one));
      const rest = await this.#extend(others, point, point.pointMs, "reading");
      const changed = [...tails.changed, ...rest.changed];
      if (changed.length > 0 && points < POINTS_MAX) continue;
      if (changed.length > 0)
        throw new UserError(`${someNames(changed)} lost records during each of ${points} attempts`);
      if (hidden.length > 0)
        pace.line.warn(`the cluster does not return the value of ${someNames(hidden)}: not in the backup`);
      const topics = described.filter(({ id }) => !this.#gone.has(id));
      const deleted = point.topics.filter(({ id }) => !topics.some((one) => one.id === id)).map(({ name }) => name);
      const logs = topics.flatMap((topic) => this.#logsOf(topic));
      const truncated = namesOf(logs.filter((one) => one.isTruncated));
      const stored = logs.map((one) => one.stored);
      const groups = within(point.groups, new Map(stored.map((log) => [partitionKey(log), { offset: log.end }])));
      const ofGroups = this.#scope.groups ? await groupSettings(side, groups, this.#scope.topics === null) : null;
      const [unread, areGroupsOptional] = [ofGroups?.warnings ?? [], ifAllowed.includes("groups")];
      const lacking = [...deniedGroupsText(point.deniedGroups), ...(areGroupsOptional ? unread : [])];
      const warnings = [
        ...(areGroupsOptional ? [] : unread),
        ...(truncated === "" ? [] : [`${truncated} lost records that were backed up: only earlier backups have them`]),
        ...(gaps.length === 0
          ? []
          : [`compaction passed the backup's end offset in ${someNames(gaps)}: keys may be missing`]),
        ...(deleted.length === 0 ? [] : [`deleted during the backup, and not in it: ${someNames(deleted)}`]),
      ];
      const contents = { topics, cluster, logs: stored, groups, groupSettings: ofGroups?.found ?? [] };
      const shortfall = {
        warnings,
        wholly: [...this.denied, ...denied],
        partly: lacking.map((text): DeniedPart => ({ part: "groups", text })),
      };
      return { manifest: this.#manifest(point, contents, shortfall), point, logs };
    }
  }

  async #requireAllTopics(): Promise<void> {
    if (this.#scope.topics !== null) return;
    await requireVisibleTopics(this.job.side, { includes: (name) => !isInternal(name), mayIncludePrefix: () => true });
  }

  #manifest(point: Point, parts: Omit<Manifest, "header">, { warnings, wholly, partly }: Shortfall): Manifest {
    const { side } = this.job;
    const possible: readonly Part[] = this.#scope.topics === null ? PARTS : ["groups"];
    const header = {
      format: FORMAT,
      id: idFor(point.pointMs, toHex(side.first.connectOptions.random.bytes(2))),
      pointMs: point.pointMs,
      clusterId: side.clusterId,
      version: VERSION,
      scope: this.#scope.topics,
      without: possible.filter(
        (part) => this.options.without?.includes(part) === true || wholly.some((one) => one.part === part),
      ),
      refused: [...wholly, ...partly],
      topics: parts.topics.filter(({ name }) => name !== OFFSETS_TOPIC).map(({ name, id }) => ({ name, id })),
      bytes: sum(parts.logs, bytesOf),
      recordBytes: recordBytesOf(parts.logs),
      warnings,
    };
    return { header, ...parts };
  }

  /** Loads the stored logs of the newest backup in each of this cluster's series, as the base for this backup. */
  async #inherit({ topics }: TopicEndOffsets): Promise<void> {
    const { store, side, pace } = this.job;
    const headers = predecessors((await readCatalog(store)).headers, {
      location: store.location,
      clusterId: side.clusterId,
      hasTopics: topics.some(({ name }) => name !== OFFSETS_TOPIC),
      nowMs: pace.clock.wallMs(),
      allowOtherClusters: this.options.allowOtherClusters === true,
    });
    const aheadMs = (headers.at(-1)?.pointMs ?? 0) - pace.clock.wallMs();
    if (aheadMs > 0)
      await pace.during(pace.clock.sleep(aheadMs + 1), "waiting for the clock to pass the time of the last backup");
    if (this.options.full === true) return;
    const latest = new Set(seriesIn(headers).map((series) => series.at(-1)));
    for (const { id, pointMs } of headers.filter((one) => latest.has(one))) {
      const manifest = await readManifest(store, id).catch((error: unknown) => {
        if (!(error instanceof CorruptBackupError)) throw error;
        pace.line.warn(`${error.message}: the records of that backup are read from the cluster again`);
      });
      const byName = new Map(manifest?.topics.map((one) => [one.name, one]));
      for (const log of manifest?.logs ?? []) {
        const topic = byName.get(log.topic);
        if (topic !== undefined) this.#earlier.set(`${topic.id} ${log.partition}`, { log, pointMs, topic });
      }
    }
  }

  async #describe({ topics }: TopicEndOffsets): Promise<readonly StoredTopic[]> {
    const all = await topicSettings(this.job.side, topics);
    return topics.flatMap((topic) => {
      const settings = all.get(topic.name);
      return settings === undefined ? [] : [{ ...topic, settings }];
    });
  }

  #logsOf(topic: StoredTopic): readonly LogBackup[] {
    return partitionsOf([topic]).map((where) => {
      const key = `${topic.id} ${where.partition}`;
      const log =
        this.#logs.get(key) ?? new LogBackup(this.job, { ...where, topicId: topic.id }, this.#earlier.get(key) ?? null);
      this.#logs.set(key, log);
      return log;
    });
  }

  /** Discards a compacted log's data files if they are much larger than the log, so that they cannot grow forever. */
  async #forgetBloated(topics: readonly StoredTopic[]): Promise<void> {
    const { side, chunkBytes } = this.job;
    const slack = SLACK_CHUNKS * chunkBytes;
    const large = topics.flatMap((one) => this.#logsOf(one)).filter((log) => bytesOf(log.stored) > slack);
    if (large.length === 0) return;
    const { partitions } = await clusterState(side);
    const sizes = new Map(partitions.map((one) => [partitionKey(one), one.bytes]));
    for (const log of large) {
      const size = sizes.get(partitionKey(log.partitionRef)) ?? 0;
      if (size > 0 && bytesOf(log.stored) > 2 * size + slack) log.forget();
    }
  }

  /** Backs up the topics as far as `ends`. @param atMs when `ends` was read, or 0 for the current time */
  async #extend(topics: readonly StoredTopic[], { ends }: TopicEndOffsets, atMs: number, doing: string) {
    const { side, pace } = this.job;
    const seenMs = atMs || pace.clock.wallMs();
    const work = topics.flatMap((topic) => this.#logsOf(topic).map((log) => ({ topic, log })));
    const endOf = (where: TopicPartition) => positionOf(ends, where);
    // On failure, each log looks up its own start offset.
    const starts = await positions(side, partitionsOf(topics), "start").catch(() => null);
    const startOf = (log: LogBackup) => starts?.get(partitionKey(log.partitionRef))?.offset ?? null;
    const from = new Map(work.map(({ log }) => [log, Math.max(log.end, startOf(log) ?? 0)]));
    const left = (at: (log: LogBackup) => number) =>
      sum(work, ({ log }) => Math.max(0, endOf(log.partitionRef).offset - Math.max(from.get(log) ?? 0, at(log))));
    const total = left(() => 0);
    const changed: string[] = [];
    const reading = forEachConcurrently(work, async ({ topic, log }, workerIndex) => {
      if (this.#gone.has(topic.id)) return;
      const earlier = this.#earlier.get(`${topic.id} ${log.partitionRef.partition}`)?.topic;
      const compacting = [topic, ...(earlier === undefined ? [] : [earlier])].filter(isCompacted);
      const kept = compacting.map((one) => Number(settingOf(one, "delete.retention.ms")));
      try {
        const start = startOf(log) ?? (await log.lookUpStart());
        const goal = {
          start,
          end: endOf(log.partitionRef),
          atMs: seenMs,
          deleteRetentionMs: kept.length === 0 ? null : Math.min(...kept),
        };
        if ((await log.extend(goal, workerIndex)) === "changed") changed.push(partitionKey(log.partitionRef));
      } catch (error) {
        if (!(error instanceof TopicGone)) throw error;
        this.#gone.add(topic.id);
      }
    });
    await pace.during(reading, doing, () => 1 - left((log) => log.position) / total);
    return { logs: work.map(({ log }) => log), changed };
  }
}
