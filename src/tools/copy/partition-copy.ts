/** Tracks one partition's copy progress, and recovers the position at startup and after any error. */
import { UserError, Retriable } from "../../client/cluster/errors.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/schemas-topic-name.js";
import { encodeAgain, OTHER_IDS } from "../schemas/schema-id-warnings.js";
import type { Extent, PartitionRef } from "./fetch-and-append-requests.js";
import { resumeAt } from "./resume.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { listTopicOffsets } from "../../client/admin/list-offsets.js";
import { sizesAt } from "./size-estimate.js";
import { TargetLog } from "./target-log.js";
import type { CopiedTopic } from "./prepare-target-topics.js";

export interface Sides {
  readonly source: ClusterClient;
  readonly target: ClusterClient;
  readonly skipMissing: boolean;
  readonly warn: (text: string) => void;
}

export class PartitionCopy {
  readonly topic: string;
  readonly key: string;
  /** The target has all records below this offset. */
  end = 0;
  /** False if the target's end offset must be looked up, because an append may or may not have succeeded. */
  isLocated = false;
  /** The offset at which this run started, or null until it is known. */
  from: number | null = null;
  /** The source's last stable offset when this run began. */
  goal = Infinity;
  sourceStable = 0;
  sourceEnd = 0;
  records = 0;
  bytes = 0;
  /** The log start offsets in the target and the source. */
  start = 0;
  sourceStart = 0;
  /** The number of offsets that the source had deleted and --skip-missing skipped. */
  missing = 0;
  /**
   * Whether the target has deleted records that the source still has. "expired" means that they are also beyond the
   * source's retention, and "expiring" that the target's retention is about to delete some.
   */
  loss: "none" | "expired" | "deleted" | "expiring" = "none";
  /** The size in bytes of an append that is waiting for disk space, or 0. */
  waitsFor = 0;
  /**
   * An append whose outcome is unknown. Its records and bytes are counted once the log is confirmed to end at `end`.
   */
  unconfirmed: { readonly end: number; readonly records: number; readonly bytes: number } | null = null;

  constructor(
    readonly of: CopiedTopic,
    readonly partition: number,
  ) {
    this.topic = of.name;
    this.key = partitionKey(this);
  }

  get inSource(): PartitionRef {
    return { topic: this.topic, partition: this.partition, topicId: this.of.sourceId };
  }

  get inTarget(): PartitionRef {
    return { topic: this.topic, partition: this.partition, topicId: this.of.targetId };
  }

  /** Records that the target has committed all offsets below `end`. */
  confirm(end: number): void {
    if (this.unconfirmed?.end === end) {
      this.records += this.unconfirmed.records;
      this.bytes += this.unconfirmed.bytes;
    }
    this.unconfirmed = null;
    this.end = end;
  }

  /**
   * Finds the next offset to copy, and advances the target's log to it.
   * @throws UserError if the copy cannot continue, Retriable
   */
  async locate(sides: Sides): Promise<void> {
    const log = new TargetLog(sides.target, this.inTarget, this.of.origin);
    const target = await log.append(null); // read the target first, so that it cannot appear ahead of the source
    const { stable, ...source } = await this.#sourceOffsets(sides);
    const isCopiedAt = (offset: number) => log.isCopiedAt(offset, target);
    const step = resumeAt({
      source,
      target,
      endsCopied: (this.from !== null && this.end === target.end) || (await isCopiedAt(target.end - 1)),
      meetsCopied: target.end > source.end && (await isCopiedAt(source.end - 1)),
      hasRecords: target.end > source.start || (await log.hasRecords(target)),
    });
    if (step.do === "refuse") throw new UserError(`${this.key}: ${step.why}${wayOut(this.topic)}`);
    if (step.do === "skip" && !sides.skipMissing)
      throw new UserError(`${this.key}: ${step.why}; use --skip-missing to continue without those records`);
    await log.skip({ from: target.end, to: step.from });
    if (step.do === "begin" && target.start < step.from)
      await log.raiseStart(step.from, this.from === null ? sides.warn : () => undefined);
    if (step.do === "skip" && (this.from === null || this.end < step.from)) {
      sides.warn(`${this.key}: ${step.why}`);
      // Otherwise, the loss is counted from the log start offsets.
      if (step.lostFrom < source.start) this.missing += step.from - step.lostFrom;
    }
    this.confirm(step.from);
    [this.start, this.sourceStart] = [target.start, source.start];
    this.loss = await this.#loss(sides, log, target);
    if (this.from === null) [this.from, this.goal] = [step.from, stable];
    [this.sourceStable, this.sourceEnd, this.isLocated] = [stable, source.end, true];
  }

  async #loss(sides: Sides, log: TargetLog, target: Extent): Promise<PartitionCopy["loss"]> {
    const { shorterRetention } = this.of;
    if (target.start > this.sourceStart) return (await this.#hasExpired(sides, target)) ? "expired" : "deleted";
    if (this.bytes > shorterRetention.bytes) return "expiring";
    if (shorterRetention.ms === Infinity) return "none";
    const oldestMs = (await log.firstRecords(target))?.maxTimestamp ?? -1;
    return oldestMs >= 0 && log.side.clock.wallMs() - oldestMs > shorterRetention.ms ? "expiring" : "none";
  }

  /**
   * Whether the records that the target deleted are also beyond the source's retention. The two logs have different
   * segment boundaries, so with equal limits either may delete a record first.
   */
  async #hasExpired({ source, target }: Sides, { start }: Extent): Promise<boolean> {
    const { sourceRetention, shorterRetention } = this.of;
    if (shorterRetention.ms < Infinity || shorterRetention.bytes < Infinity) return false;
    if (sourceRetention.bytes < Infinity) {
      const bytes = (await target.atLeader(this, (leader) => sizesAt(leader, this)))?.get(this.key) ?? -1;
      if (bytes >= sourceRetention.bytes) return true;
    }
    if (sourceRetention.ms === Infinity) return false;
    return source.atLeader(this, async (leader) => {
      const firstSince = async (ms: number) =>
        (await listTopicOffsets(leader, this.topic, [this.partition], ms)).get(this.partition);
      const [dated = -1, kept = 0] = [
        await firstSince(0),
        await firstSince(leader.connectOptions.clock.wallMs() - sourceRetention.ms),
      ];
      // ListOffsets never finds records without a timestamp.
      return dated >= 0 && dated < start && (kept < 0 || kept >= start);
    });
  }

  #sourceOffsets({ source }: Sides): Promise<Extent & { readonly stable: number }> {
    return source.atLeader(this, async (leader) => {
      const offset = async (which: "earliest" | "latest", committed = false) => {
        const found = (await listTopicOffsets(leader, this.topic, [this.partition], which, { committed })).get(
          this.partition,
        );
        if (found === undefined || found < 0) throw new Retriable(`${this.key} has no ${which} offset`);
        return found;
      };
      const [start, stable, end] = await Promise.all([offset("earliest"), offset("latest", true), offset("latest")]);
      return { start, stable, end };
    });
  }
}

export function wayOut(topic: string): string {
  if (topic !== SCHEMAS_TOPIC) return "; copy into a newly created topic with this name";
  return [
    "",
    `${SCHEMAS_TOPIC} stores the schema registry's data: ${OTHER_IDS}`,
    "copy into a cluster that has no schemas yet",
    encodeAgain("the source"),
    `--exclude ${SCHEMAS_TOPIC} copies the other topics, which is safe if their records contain no schema ids`,
  ].join("\n  ");
}
