/** The copy of one partition: how far it is, and how that is found out at the start and after any error. */
import { UserError, Retriable } from "../../client/cluster/errors.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { SCHEMAS_TOPIC } from "../../protocol/schemas/topic.js";
import { encodeAgain, OTHER_IDS } from "../schemas/other-ids.js";
import type { Extent, Place } from "./requests.js";
import { resumeAt } from "./resume.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { listTopicOffsets } from "../../client/admin/offsets.js";
import { sizesAt } from "./sizes.js";
import { TargetLog } from "./target-log.js";
import type { CopiedTopic } from "./topics.js";

export interface Sides {
  readonly source: ClusterClient;
  readonly target: ClusterClient;
  readonly skipMissing: boolean;
  readonly warn: (text: string) => void;
}

export class PartitionCopy {
  readonly topic: string;
  readonly key: string;
  /** The target has all below it. */
  end = 0;
  /** False: the target has to be asked for its end, since an append may or may not have happened. */
  isLocated = false;
  /** Where this run began; null until that is known. */
  from: number | null = null;
  /** The source's last stable offset when this run began. */
  goal = Infinity;
  sourceStable = 0;
  sourceEnd = 0;
  records = 0;
  bytes = 0;
  /** Where the two logs begin. */
  start = 0;
  sourceStart = 0;
  /** Offsets that the source had deleted, and --skip-missing has passed over. */
  missing = 0;
  /** Records that the source has and the target does not keep. expired: they are beyond the source's retention too. expiring: the target's is about to delete some. */
  loss: "none" | "expired" | "deleted" | "expiring" = "none";
  /** The bytes of an append that a disk had no room for. */
  waitsFor = 0;
  /** Records and bytes of an append whose outcome is unknown, if it reaches this end. */
  unconfirmed: { readonly end: number; readonly records: number; readonly bytes: number } | null = null;

  constructor(
    readonly of: CopiedTopic,
    readonly partition: number,
  ) {
    this.topic = of.name;
    this.key = partitionKey(this);
  }

  get inSource(): Place {
    return { topic: this.topic, partition: this.partition, topicId: this.of.sourceId };
  }

  get inTarget(): Place {
    return { topic: this.topic, partition: this.partition, topicId: this.of.targetId };
  }

  /** The target has committed all below `end`. */
  confirm(end: number): void {
    if (this.unconfirmed?.end === end) {
      this.records += this.unconfirmed.records;
      this.bytes += this.unconfirmed.bytes;
    }
    this.unconfirmed = null;
    this.end = end;
  }

  /** Finds the next offset to copy, and makes the target end there. @throws UserError if the copy cannot go on, Retriable */
  async locate(sides: Sides): Promise<void> {
    const log = new TargetLog(sides.target, this.inTarget, this.of.origin);
    const target = await log.append(null); // first: whatever the target has, the source had before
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
      if (step.lostFrom < source.start) this.missing += step.from - step.lostFrom; // else the starts show it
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

  /** Retention deletes whole segments, and the two logs have different ones: with the same limits, either may be first. */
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
        await firstSince(leader.reach.clock.wallMs() - sourceRetention.ms),
      ];
      return dated >= 0 && dated < start && (kept < 0 || kept >= start); // records without a time are never found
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
