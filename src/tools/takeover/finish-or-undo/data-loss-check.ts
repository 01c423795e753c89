/**
 * Finds records that may exist only in Kafka's files. Each of Kafka's logs is matched by topic id:
 *
 * - If this node has the replica, the offsets are compared. A later start offset and compaction gaps are normal.
 * - If the partition is on other nodes, it was reassigned.
 * - If the cluster lacks the topic id, the topic was deleted after the takeover, or was never migrated and would be
 *   lost.
 */
import { decodeCheckpoint, LOG_STARTS, type OffsetCheckpoint } from "../../../broker/log/directory/checkpoint-file.js";
import { decodePartitionMetadata, partitionDirName, PARTITION_METADATA } from "../../../broker/log/files/file-names.js";
import { ClusterImage } from "../../../controller/metadata/image-implementation.js";
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { topicSetting, topicSettingValues } from "../../../controller/metadata/topic-settings.js";
import { nodeId, type Uuid } from "../../../platform/base/branded-id-types.js";
import { parentDirectory } from "../../../platform/world/atomic-file.js";
import type { World } from "../../../platform/world/world.js";
import { readingOf, type Reading } from "../logs/read-batches.js";
import { scanDirectory } from "../logs/scan-directory.js";
import { verifyDirectory } from "../logs/verify-skipped-batches.js";
import { lostRecords } from "../data-loss-acceptance.js";
import { FindingsBuilder } from "../plan/findings-builder.js";
import { lastCheckMs, overdueEnd } from "../plan/predict-retention.js";
import { hasRecords } from "../plan/match-logs.js";
import { derivedTopicId } from "../plan/derive-missing-topic-id.js";
import { hasRunOn } from "../state-file.js";
import { imageOf } from "../steps/running-node-detector.js";
import type { LogEnd } from "../plan-files.js";
import type { LogInventory } from "../types.js";
import { compareLog, hasOtherBatch } from "./compare-log-with-replica.js";
import { METADATA_TIMEOUT_MS, type EndingOptions, type TakenNode } from "./lock-takeover-state-file.js";

export async function findDataLoss(world: World, node: TakenNode, options: EndingOptions): Promise<FindingsBuilder> {
  const check = new LogCheck(world, node, options);
  for (const directory of new Map(node.record.folders.map((one) => [one.from, one])).values()) {
    const { from } = directory;
    const hasRun = await hasRunOn(world.disk, directory);
    if (hasRun)
      check.findings.note(
        `Kafka has run on ${from} since the takeover: all records written to Kafka since then will be lost`,
      );
    for (const { topic, problems } of await verifyDirectory(world, from, options.onProgress))
      for (const detail of problems) check.findings.lose({ cause: "corrupt-log", subject: topic, detail });
    const { inventory } = await scanDirectory(world, from, options.onProgress, { depth: "quick" });
    const stoppedMs = Math.min(node.record.atMs, inventory.activeMs ?? Infinity);
    for (const [done, log] of inventory.logs.entries()) {
      options.onProgress?.({ step: `comparing ${from}`, done, all: inventory.logs.length });
      if (hasRecords(log)) await check.run(log, { from, stoppedMs, hasRun });
    }
  }
  return check.findings;
}

interface KafkaDirectory {
  readonly from: string;
  readonly stoppedMs: number;
  /** Whether Kafka has run on this directory since the takeover. */
  readonly hasRun: boolean;
}

class LogCheck {
  readonly findings = new FindingsBuilder();
  readonly #reading: Reading;
  readonly #ends: ReadonlyMap<string, LogEnd>;
  /** The log start offset checkpoints, by Kontiki log directory. */
  readonly #starts = new Map<string, OffsetCheckpoint | null>();
  #fetched: Promise<MetadataImage | null> | null = null;

  constructor(
    private readonly world: World,
    private readonly node: TakenNode,
    private readonly options: EndingOptions,
  ) {
    this.#reading = readingOf(world.disk);
    this.#ends = new Map(node.ends.map((end) => [partitionDirName(end.topic, end.partition), end]));
  }

  async run(log: LogInventory, { from, stoppedMs, hasRun }: KafkaDirectory): Promise<void> {
    const { record } = this.node;
    const name = partitionDirName(log.topic, log.partition);
    const stored = this.#ends.get(name);
    const id = log.topicId ?? stored?.topicId ?? derivedTopicId(record.clusterId, log.topic);
    const taken = stored?.topicId === id ? stored : null;
    const written = log.end - (taken?.end ?? (hasRun ? log.start : log.end));
    if (written > 0) this.findings.lose(lostRecords("kafka-ran", log, written));

    const directory = await this.#replica(name, id);
    if (directory === null) return this.#explainAbsence(log, id, taken !== null);
    // A replica that could not lead may have an uncommitted tail, which Kafka would have truncated too.
    const committed = (taken?.isInSync ?? record.isAlone) === true ? log.end : (log.highWatermark ?? log.end);
    const served = {
      ...log,
      start: Math.max(log.start, taken?.start ?? 0),
      end: Math.min(committed, log.end - written),
    };
    const visible = {
      ...served,
      start: Math.max(served.start, await this.#logStart(parentDirectory(directory), name)),
    };
    const { start, missing } = await compareLog(this.#reading, visible, directory);
    if (missing > 0) this.findings.lose(lostRecords("records-missing", log, missing));
    else if (
      taken === null &&
      start < served.end &&
      (await hasOtherBatch(this.#reading, `${from}/${name}`, directory, served.end - 1))
    )
      this.findings.lose(lostRecords("records-missing", log, served.end - start));
    if (start === served.start) return;
    const early = Math.min(start, await this.#overdueEnd(served, stoppedMs)) - served.start;
    if (early > 0) this.findings.lose(lostRecords("deleted-early", log, early));
    else this.findings.noteFor(name, (names) => `retention or DeleteRecords has since removed records of ${names}`);
  }

  async #explainAbsence(log: LogInventory, id: Uuid, wasTaken: boolean): Promise<void> {
    const { findings } = this;
    const offsets = log.end - log.start;
    const image = await this.#image();
    if (image === null) return findings.lose(lostRecords("not-verified", log, offsets));
    const replicas = image.topicById(id)?.partition(log.partition)?.replicas;
    if (replicas === undefined && !wasTaken) return findings.lose(lostRecords("not-taken-over", log, offsets));
    if (replicas?.includes(nodeId(this.node.record.nodeId)) === true)
      return findings.lose(lostRecords("records-missing", log, offsets));
    const what = replicas === undefined ? "deleted since the takeover" : "assigned to other brokers";
    findings.noteFor(partitionDirName(log.topic, log.partition), (names) => `${what}: ${names}`);
  }

  /** Considers only static retention settings, because a dynamic one came from Kafka or was changed deliberately. */
  async #overdueEnd(log: LogInventory, stoppedMs: number): Promise<number> {
    const settings = this.options.config?.settings;
    if (settings === undefined) return log.start;
    const image = (await this.#image()) ?? ClusterImage.empty;
    const given = (name: string) => settings.explicit(name);
    const defaults = { brokerId: nodeId(this.node.record.nodeId), given };
    const inForce = (name: string) => {
      const setting = topicSetting(name);
      return setting === null ? undefined : topicSettingValues(image, log.topic, setting, defaults)[0];
    };
    if (inForce("cleanup.policy")?.value.includes("delete") !== true) return log.start;
    const limit = (name: string) => {
      const { source, value } = inForce(name) ?? {};
      return (source === "static" || source === "default") && Number(value) >= 0 ? Number(value) : Infinity;
    };
    const rule = { ms: limit("retention.ms"), bytes: limit("retention.bytes") };
    return overdueEnd(log, rule, lastCheckMs(stoppedMs, settings.number("log.retention.check.interval.ms")), false);
  }

  /** Reads the checkpoint, because segments below the log start offset stay on disk for a while. */
  async #logStart(directory: string, name: string): Promise<number> {
    if (!this.#starts.has(directory))
      this.#starts.set(directory, decodeCheckpoint(await this.world.disk.readFile(`${directory}/${LOG_STARTS}`)));
    return this.#starts.get(directory)?.get(name) ?? 0;
  }

  async #replica(name: string, id: Uuid): Promise<string | null> {
    for (const directory of [...this.node.record.folders.map(({ into }) => into), ...this.node.added]) {
      const bytes = await this.world.disk.readFile(`${directory}/${name}/${PARTITION_METADATA}`);
      if (bytes !== null && decodePartitionMetadata(bytes) === id) return `${directory}/${name}`;
    }
    return null;
  }

  /** Fetches the metadata once, and only if needed, because `finish` must also work with the cluster stopped. */
  async #image(): Promise<MetadataImage | null> {
    const voters = this.options.config?.voters ?? [];
    const image =
      voters.length === 0 ? null : await (this.#fetched ??= imageOf(this.world, voters, METADATA_TIMEOUT_MS));
    return image?.clusterId === this.node.record.clusterId ? image : null;
  }
}
