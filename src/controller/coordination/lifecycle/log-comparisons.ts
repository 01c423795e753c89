/**
 * Collects the log end offsets of leaderless partitions that have an unchecked replica, and commits their elections in
 * blocks (decide/compare-logs.ts). Nothing here is stored: brokers repeat their reports to a new controller, which
 * begins each wait again.
 */
import type { Epoch, NodeId, Uuid } from "../../../platform/base/branded-id-types.js";
import { groupBy } from "../../../platform/base/group-by.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { ClusterImage } from "../../metadata/image-implementation.js";
import type { PartitionImage } from "../../metadata/image-interfaces.js";
import type { MetadataRecord, PartitionChange } from "../../metadata/records.js";
import type { LeaderlessEnd, LeaderlessQuestion, TopicIdPartition } from "../broker-facing-interface.js";
import { compareLogs, comparisonWaitMs, type Question } from "../decide/compare-logs.js";
import type { ReportedEnd } from "../decide/elections.js";
import { topicRules, type TopicRules } from "../decide/partition-change.js";
import { formerlyEligible } from "../decide/unchecked-replicas.js";
import type { WalkParts } from "./batched-partition-updates.js";

/** How often waits are checked for timeouts, and for metadata changes that end them. */
const CHECK_MS = 250;
/** How often a question is repeated. A replica that cannot save its log start offset answers in vain. */
const ASK_MS = 500;

interface Wait extends TopicIdPartition {
  readonly key: string;
  readonly leaderEpoch: Epoch;
  readonly reports: Map<NodeId, ReportedEnd>;
  /** When a replica became available to lead; null while none is. */
  sinceMs: number | null;
  /** Since when only running replicas are awaited, and none has reported for the first time. */
  pendingSinceMs?: number | undefined;
  askedMs?: number;
}

interface Election {
  readonly topicId: Uuid;
  readonly topic: string;
  readonly before: PartitionImage;
  readonly row: PartitionChange;
  readonly isTimedOut: boolean;
  readonly waitedMs: number;
  readonly missing?: readonly NodeId[];
}

export class LogComparisons {
  /** By partition and leader epoch. Each check removes those that have ended. */
  readonly #waits = new Map<string, Wait>();
  readonly #due = new Set<Wait>();
  /** Until the image changes or this time passes, no wait can end without a report. */
  #quiet: { readonly image: ClusterImage | null; untilMs: number } = { image: null, untilMs: 0 };
  #timer: Timer | null = null;
  #isRunning = false;

  constructor(
    readonly parts: WalkParts,
    readonly ask: (id: NodeId, questions: readonly LeaderlessQuestion[]) => void,
  ) {}

  get size(): number {
    return this.#waits.size;
  }

  /** Called when this controller is no longer active. */
  end(): void {
    this.#waits.clear();
    this.#due.clear();
    this.#timer?.cancel();
    this.#timer = null;
  }

  note(from: { readonly id: NodeId; readonly epoch: bigint }, ends: readonly LeaderlessEnd[]): void {
    for (const { topicId, partition, leaderEpoch, ...log } of ends) {
      // A broker reports again after each change of the partition, including one that adds a mark.
      const p = awaiting(this.parts.log.newest, { topicId, partition, leaderEpoch });
      if (p?.replicas.includes(from.id) !== true) continue;
      const key = `${topicId}/${partition}/${leaderEpoch}`;
      const wait: Wait = this.#waits.get(key) ?? {
        key,
        topicId,
        partition,
        leaderEpoch,
        reports: new Map(),
        sinceMs: null,
      };
      // A first report can raise a question, which needs its own time for an answer.
      if (wait.reports.get(from.id)?.brokerEpoch !== from.epoch) wait.pendingSinceMs = undefined;
      wait.reports.set(from.id, { brokerEpoch: from.epoch, leaderEpoch, ...log });
      this.#waits.set(key, wait);
      this.#due.add(wait);
    }
    this.#start();
  }

  /** Checks every wait now, for example because a broker was unfenced. */
  reconsider(): void {
    this.#quiet = { image: this.parts.log.newest, untilMs: Infinity };
    for (const wait of this.#waits.values()) this.#due.add(wait);
    this.#start();
  }

  #start(): void {
    const { world, log } = this.parts;
    if (this.#waits.size === 0) return;
    this.#timer ??= world.clock.after(CHECK_MS, () => {
      this.#timer = null;
      if (log.newest !== this.#quiet.image || world.clock.nowMs() >= this.#quiet.untilMs) this.reconsider();
      else this.#start();
    });
    if (this.#isRunning || this.#due.size === 0) return;
    this.#isRunning = true;
    world.own(this.#run(), "comparing the logs of unchecked replicas");
  }

  async #run(): Promise<void> {
    const { world, log } = this.parts;
    for (let image = log.newest; image !== null && this.#due.size > 0; image = log.newest) {
      const elections = this.#decideBlock(image);
      if (elections.length === 0) {
        await world.clock.yield();
        continue;
      }
      // Runs on the image from which the elections were computed.
      const outcome = await log.decide(() => ({ records: recordsOf(elections), reply: null }));
      if (outcome.ok) this.#reportTimeouts(elections.filter(({ isTimedOut }) => isTimedOut));
      else this.#quiet.untilMs = 0; // the next check retries
    }
    this.#isRunning = false;
  }

  /** An elected partition's wait is removed by the next check, so that an election that fails to commit is retried. */
  #decideBlock(image: ClusterImage): readonly Election[] {
    const { world, context, blockPartitions } = this.parts;
    const nowMs = world.clock.nowMs();
    const elections: Election[] = [];
    const asked: (Question & LeaderlessQuestion)[] = [];
    let last: { readonly topic: string; readonly rules: TopicRules } | null = null;
    let left = blockPartitions;
    for (const wait of this.#due) {
      if (left-- === 0) break;
      this.#due.delete(wait);
      const { topicId, reports } = wait;
      const [topic, p] = [image.topicById(topicId)?.name, awaiting(image, wait)];
      if (topic === undefined || p === null) {
        this.#waits.delete(wait.key);
        continue;
      }
      const rules: TopicRules = last?.topic === topic ? last.rules : topicRules(image, topic, context);
      last = { topic, rules };
      const sinceMs = wait.sinceMs ?? nowMs;
      const waitedMs = Math.floor((nowMs - sinceMs) / 1_000) * 1_000; // whole seconds, for the event
      const pendingSinceMs = wait.pendingSinceMs ?? nowMs;
      const decision = compareLogs(image, p, {
        reports,
        waitedMs,
        pendingMs: nowMs - pendingSinceMs,
        minIsr: rules.minIsr(p),
      });
      wait.sinceMs = decision.is === "no-candidate" ? null : sinceMs;
      if (decision.is === "elected") elections.push({ ...decision, topicId, topic, before: p, waitedMs });
      if (decision.is === "no-candidate") wait.pendingSinceMs = undefined;
      if (decision.is !== "waiting") continue;
      const { questions } = decision;
      wait.pendingSinceMs = questions && pendingSinceMs;
      this.#quiet.untilMs = Math.min(this.#quiet.untilMs, questions ? nowMs + ASK_MS : sinceMs + comparisonWaitMs(p));
      if (!questions?.length || nowMs < (wait.askedMs ?? -Infinity) + ASK_MS) continue;
      wait.askedMs = nowMs;
      asked.push(...questions.map((one) => ({ ...one, topicId, partition: p.index, leaderEpoch: p.leaderEpoch })));
    }
    for (const [id, questions] of groupBy(asked, (one) => one.id)) this.ask(id, questions);
    return elections;
  }

  #reportTimeouts(elections: readonly Election[]): void {
    const { events, logger } = this.parts.world;
    for (const { topic, before, row, missing = [], waitedMs } of elections) {
      const peers = [...before.isr, ...before.elr, ...formerlyEligible(before)];
      const awaited = (missing.length > 0 ? missing : peers).filter((id) => id !== row.leader);
      const facts = { leader: row.leader ?? -1, awaited, waitedMs };
      events.notePartition({ topic, partition: row.index }, { kind: "elected-unchecked", ...facts });
    }
    const [first] = elections;
    if (first !== undefined)
      logger.warn(
        { partitions: elections.length, topic: first.topic, partition: first.row.index, leader: first.row.leader },
        "elected a replica that had crashed, because no other eligible replica returned in time: if its disk is damaged, its newest records may be lost",
      );
  }
}

/** Returns the partition if it has no leader in this epoch, and an unchecked replica. */
function awaiting(
  image: ClusterImage | null,
  { topicId, partition, leaderEpoch }: Pick<Wait, "topicId" | "partition" | "leaderEpoch">,
): PartitionImage | null {
  const p = image?.topicById(topicId)?.partition(partition) ?? null;
  return p?.leader === null && p.leaderEpoch === leaderEpoch && p.unchecked !== undefined ? p : null;
}

function recordsOf(elections: readonly Election[]): readonly MetadataRecord[] {
  return [...groupBy(elections, ({ topicId }) => topicId)].map(([topicId, own]) => ({
    kind: "partitions-changed",
    topicId,
    rows: own.map(({ row }) => row),
  }));
}
