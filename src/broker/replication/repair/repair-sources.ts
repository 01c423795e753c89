/** Asks a partition's other replicas for the batches of corrupt ranges, and notes what none of them supplies. */
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { conditionOf } from "../../../controller/metadata/replica-disk-condition.js";
import { offset as toOffset, type NodeId } from "../../../platform/base/branded-id-types.js";
import type { World } from "../../../platform/world/world.js";
import { readBatchHeader } from "../../../protocol/records/batch.js";
import type { CorruptRange } from "../../log/recover/corrupt-range.js";
import type { ProducerHolder } from "../../log/repair/corruption-state.js";
import type { CorruptSegment } from "../../log/repair/log-repair.js";
import { decodeResumePoint, type ResumePoint } from "../../log/resume-point.js";
import type { Replica } from "../replica.js";
import { assessReply, type Answer, type Wanted } from "./assess-reply.js";
import type { BucketProducers } from "./bucket-producers.js";
import type { Gap } from "./decide-repair.js";
import type { RepairClient, RepairReply } from "./repair-messages.js";

type Answers = ReadonlyMap<NodeId, Answer>;

export interface RepairSourcesParts {
  readonly self: NodeId;
  readonly image: Coordination["image"];
  readonly partition: PartitionImage;
  readonly client: RepairClient;
  readonly bucket: BucketProducers;
  /** Whether an elected replica need not wait for this one while it is down, to settle a hole at this offset. */
  isDispensable(id: NodeId, offset: number): boolean;
  readonly logger: World["logger"];
}

/** Whether there is anyone to ask. The bucket supplies only producer state. */
export const hasSource = ({ log, tier }: Replica, replicas: readonly NodeId[]): boolean =>
  replicas.length > 1 || (tier !== null && log.repair.lacksProducers);

export class RepairSources {
  readonly gaps: Gap[] = [];
  /** The replicas that have supplied batches. */
  readonly used = new Set<NodeId>();
  /** Those that may have producer state that was asked for, and have not answered. */
  readonly awaited = new Set<ProducerHolder>();
  /** In the order in which they are asked. */
  #peers: readonly NodeId[];
  /** A replica that has timed out is not asked for every further range. */
  readonly #silent = new Set<NodeId>();
  /** The lowest offset at which a query found no written batch to compare the logs by. */
  #missingAnchor = Infinity;

  constructor(
    readonly replica: Replica,
    readonly parts: RepairSourcesParts,
  ) {
    const { leader, isr, replicas } = parts.partition;
    const all = new Set([...(leader === null ? [] : [leader]), ...isr, ...replicas]);
    this.#peers = [...all].filter((id) => id !== parts.self);
  }

  /** Whether a batch now follows a range that ended the log. Its epoch may prove rejected batches to be ours. */
  get isStale(): boolean {
    return this.replica.log.end > this.#missingAnchor;
  }

  /** Whether a rewrite of the segment would repair anything. If not, all its ranges are added to `gaps`. */
  async canImprove({ ranges, isMissingOldest, hasBadSector }: CorruptSegment): Promise<boolean> {
    const { gaps } = this;
    const { log } = this.replica;
    const known = gaps.length;
    let isAwaited = false;
    for (const range of ranges) {
      if (range.base < log.start && !isMissingOldest) {
        isAwaited = !(await log.repair.prepareToFill(range, (at) => this.producers(at)));
        if (!isAwaited && !hasBadSector) return true;
      }
      for await (const _ of this.batches(range, isMissingOldest))
        // The log start offset can only move past missing files as long as nothing replaces them.
        if (!hasBadSector) return !isMissingOldest || gaps.length === known;
    }
    return hasBadSector && gaps.length === known && (!isAwaited || ranges.some(({ next }) => next > log.start));
  }

  async *batches(range: CorruptRange, isMissingOldest: boolean): AsyncGenerator<Uint8Array> {
    const { log } = this.replica;
    const anchor = log.repair.intactFrom(range.next);
    const anchorOffset = anchor < log.writtenEnd ? anchor : -1;
    if (anchorOffset < 0) this.#missingAnchor = Math.min(this.#missingAnchor, anchor);
    const ours = {
      next: range.next,
      anchorEpoch: anchorOffset < 0 || log.epochAt(toOffset(anchor)) < 0 ? null : log.epochAt(toOffset(anchor)),
      compactedTo: log.compactedTo,
      isCompacted: this.replica.rules.compacted,
      epochAt: (at: number) => log.epochAt(toOffset(Math.max(at, log.start))),
    };
    let floor = isMissingOldest && log.segments[0]?.base === range.base ? 0 : range.base;
    for (let offset = range.base; (offset = Math.max(offset, log.start)) < range.next;) {
      const own = await log.repair.readDoubted(offset);
      const wanted = { ...ours, offset, floor, crc: own === null ? undefined : readBatchHeader(own).crc };
      let answers = await this.#ask(wanted, anchorOffset);
      if (own !== null && this.#takesOwn(answers)) {
        this.used.add(this.parts.self);
        yield own;
        return; // a doubted batch is a range of its own
      }
      if (this.#isLastResort(answers) && [...answers.values()].some((one) => "hasDoubted" in one))
        answers = await this.#ask({ ...wanted, takesDoubted: true }, anchorOffset);
      const all = [...answers.values()];
      const supplied = all.find((answer) => answer.is === "batches");
      const base = offset;
      offset = Math.min(range.next, ...all.map((one) => ("next" in one && one.next > base ? one.next : Infinity)));
      if (supplied === undefined) {
        this.gaps.push({ base, next: offset, answers, isMissingOldest: isMissingOldest && base === log.start });
        continue;
      }
      floor = offset = supplied.next;
      yield supplied.batches;
    }
  }

  /**
   * Has the leader read everything that this replica would discard to fetch it again.
   * @returns whether the leader's copy is intact
   */
  async verify(leader: NodeId, from: number): Promise<boolean> {
    return await this.#verifyOn(leader, from, () => true);
  }

  /**
   * The same for an elected replica. No other replica is known to have all committed records, so one must have this
   * very log up to its end.
   * @returns whether a replica has verified its copy
   */
  async findCopy(from: number): Promise<boolean> {
    const { log } = this.replica;
    const epoch = log.epochAt(toOffset(log.end - 1));
    const isSameLog = ({ anchorEpoch }: RepairReply) => epoch >= 0 && anchorEpoch === epoch;
    for (const id of this.#peers)
      if (this.#obstacle(id) === null && (await this.#verifyOn(id, from, isSameLog))) return true;
    return false;
  }

  async #verifyOn(id: NodeId, from: number, isComplete: (reply: RepairReply) => boolean): Promise<boolean> {
    const { topicId, partition, log } = this.replica;
    const upTo = log.end;
    for (let offset = from; offset < upTo;) {
      const query = { topicId, partition, offset, upTo, verifiesOnly: true, anchorOffset: upTo - 1 };
      const reply = await this.parts.client.ask(id, query);
      if (reply === null || reply.isCorrupt || reply.corruptEnd > from || !isComplete(reply)) return false;
      if (offset >= reply.end) break;
      offset = Math.max(reply.next, reply.localStart, offset + 1);
    }
    return true;
  }

  /** Asks for the state of the producers that wrote below `offset`. No timeout ends the wait for it. */
  async producers(offset: number): Promise<ResumePoint | "awaited" | "absent"> {
    this.replica.awaitedProducersAt = offset;
    const answer = await this.#askForProducers(offset);
    if (answer !== "awaited") this.replica.awaitedProducersAt = -1;
    return answer;
  }

  async #askForProducers(offset: number): Promise<ResumePoint | "awaited" | "absent"> {
    const { topicId, partition, log } = this.replica;
    const query = { topicId, partition, offset, upTo: offset, verifiesOnly: false, anchorOffset: -1 };
    const awaited: ProducerHolder[] = [];
    for (const id of this.#peers) {
      const obstacle = this.#obstacle(id);
      if (obstacle !== null && obstacle.is !== "silent") continue;
      const reply = obstacle === null ? await this.parts.client.ask(id, { ...query, wantsProducers: true }) : null;
      const point = reply?.records == null ? null : decodeResumePoint(reply.records);
      if (point?.offset === offset) return point;
      const mayCommit = reply != null && reply.highWatermark < offset && reply.end >= offset;
      if (reply == null || (mayCommit && !log.repair.restarting.has(id))) awaited.push(id);
    }
    const uploaded = this.parts.bucket.atOrAfter(offset);
    if (typeof uploaded !== "string") return uploaded;
    if (uploaded === "awaited") awaited.push("bucket");
    for (const holder of awaited) this.awaited.add(holder);
    if (awaited.length > 0) return "awaited";
    this.parts.logger.warn({ topic: log.topic, partition, offset }, "no replica has the missing producer snapshot");
    return "absent";
  }

  async #ask(wanted: Wanted, anchorOffset: number): Promise<Answers> {
    const answers = await this.#askAll(wanted, anchorOffset);
    return this.#isLastResort(answers) ? await this.#askUnproven(wanted, anchorOffset, answers) : answers;
  }

  /** A compacted replica supplies nothing. A leader can hand over to it, but a torn write may be truncated. */
  #takesOwn(answers: Answers): boolean {
    const isTorn = this.replica.log.repair.tornFrom !== null;
    return this.#isLastResort(new Map([...answers].filter(([, { is }]) => !isTorn || is !== "compacted")));
  }

  /** Whether a leader has heard from every replica, and none has supplied batches or could take over. */
  #isLastResort(answers: Answers): boolean {
    const { self, partition } = this.parts;
    // An in-sync replica learns the high watermark or takes over, but only once this one has begun to lead.
    const isAwaited = (id: NodeId) => partition.isr.includes(id) && this.replica.role.name === "leader";
    const lacks = ([id, { is }]: readonly [NodeId, Answer]) =>
      is === "absent" || is === "corrupt" || is === "deleted" || (is === "uncommitted" && !isAwaited(id));
    return partition.leader === self && [...answers].every(lacks);
  }

  /**
   * Asks for batches that nothing proves to be ours: those of the expected epoch, and those of an epoch that the range
   * may hide. If both exist, either may have replaced the other, so neither is taken unless it is committed.
   */
  async #askUnproven(wanted: Wanted, anchorOffset: number, answers: Answers): Promise<Answers> {
    const supplied = (of: Answers) => [...of.values()].find((answer) => answer.is === "batches");
    const newer = this.replica.log.repair.mayHideEpoch(wanted.next)
      ? await this.#askAll({ ...wanted, takesUnknownEpoch: true }, anchorOffset)
      : answers;
    const rival = supplied(newer);
    const isSettled = rival === undefined ? !this.#isLastResort(newer) : rival.isCommitted;
    if (isSettled || ![...answers.values()].some(({ is }) => is === "uncommitted")) return newer;
    const expected = await this.#askAll({ ...wanted, takesUncommitted: true }, anchorOffset);
    if (rival === undefined) return expected;
    return this.#isLastResort(expected) ? newer : answers;
  }

  /** Asks one replica after the other, until one supplies batches. */
  async #askAll(wanted: Wanted, anchorOffset: number): Promise<Answers> {
    const { topicId, partition } = this.replica;
    const { offset, next: upTo } = wanted;
    const query = { topicId, partition, offset, upTo, verifiesOnly: offset < wanted.compactedTo, anchorOffset };
    const answers = new Map<NodeId, Answer>();
    for (const id of this.#peers) {
      let answer = this.#obstacle(id) ?? assessReply(wanted, await this.parts.client.ask(id, query));
      if (answer.is === "silent") this.#silent.add(id);
      if (answer.is === "silent" && this.#isDown(id))
        answer = this.parts.isDispensable(id, offset)
          ? { is: "absent", isBehind: true }
          : { is: "silent", isDown: true };
      if (wanted.takesUnknownEpoch === true || wanted.takesUncommitted === true)
        answer = await this.#withoutRetried(answer, upTo);
      answers.set(id, answer);
      if (answer.is !== "batches") continue;
      this.used.add(id);
      this.#peers = [id, ...this.#peers.filter((other) => other !== id)];
      break;
    }
    return answers;
  }

  /** Nothing proves that the batches of a last resort are ours. From one that we have again later, they are not. */
  async #withoutRetried(answer: Answer, from: number): Promise<Answer> {
    if (answer.is !== "batches") return answer;
    const { batches } = answer;
    const position = await this.replica.log.repair.findRetried(batches, from);
    if (position === batches.length) return answer;
    if (position === 0) return { is: "absent" };
    return { ...answer, batches: batches.subarray(0, position), next: readBatchHeader(batches, position).baseOffset };
  }

  #obstacle(id: NodeId): Answer | null {
    const broker = this.parts.image.broker(id);
    if (broker === null || broker.unregistered === true) return { is: "absent" };
    return broker.fenced || this.#silent.has(id) ? { is: "silent" } : null;
  }

  /** Whether a replica that has not answered is not about to. A full disk may have been unable to create the log. */
  #isDown(id: NodeId): boolean {
    const condition = conditionOf(this.parts.partition, id);
    return this.parts.image.broker(id)?.fenced === true || condition === "offline" || condition === "full";
  }
}
