/**
 * The share partitions that this broker leads (KIP-932), and the entry point of `share/`. Many members of a share group
 * read one partition. Each record is locked for one member and acknowledged individually.
 *
 *   request ─▶ sessions.ts ─▶ share-fetch.ts ─▶ share-partition.ts ─▶ state-writer.ts ─▶ persister.ts ─▶ state/
 *
 * log-reader.ts reads the records, `in-flight/` has their state machine, `dead-letters/` writes dead letters, and
 * `state/` is the share coordinator.
 *
 * Unlike in Kafka, the incremented delivery count is stored before records are sent. A record therefore never exceeds
 * its delivery limit, however often leaders fail, and a deposed leader delivers nothing. An acknowledgement succeeds
 * only after it is committed.
 */
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import { shareGroupSettings, type BrokerNumbers } from "../../controller/metadata/effective-group-settings.js";
import type { ReplicaManager } from "../replication/replica-manager.js";
import { keyOf, type Replica } from "../replication/replica.js";
import type { Timer } from "../../platform/world/clock.js";
import type { World } from "../../platform/world/world.js";
import { ShareCounts } from "./share-counts.js";
import type { DeadLetters } from "./dead-letters/dead-letters.js";
import type { Acknowledgement } from "./in-flight/acknowledge.js";
import type { ShareInspection, SharePartitionInspection } from "./test-inspection-types.js";
import type { Persister } from "./persister.js";
import { NOT_LEADER, rejection, type Rejection } from "./request-error-type.js";
import { fits, groupAsClient } from "./session-memory.js";
import { rotate, ShareSessions } from "./sessions.js";
import type { Member, SessionPartition, ShareSession, TopicPartition } from "./sessions.js";
import { ShareFetch, type FetchOptions, type FetchOutcome } from "./share-fetch.js";
import { SharePartition, type GroupRules } from "./share-partition.js";

export interface SharePartitionsParts {
  readonly replicas: Pick<ReplicaManager, "fetch" | "listOffset" | "replica" | "watch">;
  readonly coordination: Pick<Coordination, "image">;
  readonly settings: BrokerNumbers;
  readonly persister: Persister;
  readonly deadLetters: DeadLetters;
}

/**
 * A share partition without locks or pending work is evicted after this time without requests, or when its group has no
 * session on this broker.
 */
export const IDLE_MS = 300_000;
const SWEEP_MS = 30_000;

interface Group {
  readonly partitions: Map<string, SharePartition>;
  readonly rules: () => GroupRules;
  /** Whether a member has asked for the defaults of a queue. Members share their records, so it applies to all. */
  isQueue: boolean;
}

export class SharePartitions {
  readonly sessions: ShareSessions;
  readonly counts = new ShareCounts();
  readonly #groups = new Map<string, Group>();
  #waitingFetches = 0;
  /** The timer for evicting idle partitions. It runs only while any partition is in memory. */
  #sweep: Timer | null = null;
  #isClosed = false;

  constructor(
    readonly world: World,
    readonly parts: SharePartitionsParts,
  ) {
    const memory = world.memoryBudget.shares["share-sessions"];
    this.sessions = new ShareSessions({
      memory,
      isConsuming: (groupId) => this.#groups.has(groupId),
      maxSessions: () => parts.settings.number("group.share.max.share.sessions"),
      onMemberGone: (member) => this.#onMemberGone(member),
    });
  }

  get waitingFetches(): number {
    return this.#waitingFetches;
  }

  /** Returns the group's effective settings. */
  rules(groupId: string): GroupRules {
    return (this.#groups.get(groupId)?.rules ?? this.#rulesOf(groupId))();
  }

  /** Applies the acknowledgements synchronously, and resolves once they are committed. */
  async acknowledge(member: Member, where: TopicPartition, acknowledgements: readonly Acknowledgement[]) {
    const partition = this.#groups.get(member.groupId)?.partitions.get(keyOf(where.topicId, where.partition));
    const failure =
      partition === undefined
        ? this.#whyMissing(where)
        : await partition.acknowledge(member.memberId, acknowledgements);
    this.counts.requests.acknowledges++;
    if (failure === null) this.counts.onAcknowledged(acknowledgements);
    else this.counts.requests.failedAcknowledges++;
    return failure;
  }

  /** @param partitions the session's partitions that exist and that the client may read */
  async fetch(
    session: ShareSession,
    partitions: readonly SessionPartition[],
    options: FetchOptions,
  ): Promise<FetchOutcome> {
    const open = (of: SessionPartition) => this.#open(session.groupId, of, options.isQueue);
    const parts = { replicas: this.parts.replicas, open };
    this.#waitingFetches++;
    const outcome = await new ShareFetch(this.world, parts, partitions, options).run();
    this.#waitingFetches--;
    for (const { of, acquired, rejection } of outcome.partitions) {
      if (acquired.length > 0) rotate(session, of);
      this.counts.requests.fetches++;
      if (rejection !== null) this.counts.requests.failedFetches++;
    }
    return outcome;
  }

  /** Returns the share partitions in memory, for one group or for all groups. */
  partitions(groupId?: string): readonly SharePartition[] {
    const groups = groupId === undefined ? [...this.#groups.values()] : [this.#groups.get(groupId)];
    return groups.flatMap((group) => [...(group?.partitions.values() ?? [])]);
  }

  inspect(): ShareInspection {
    const partitions = this.partitions().flatMap(inspectPartition);
    return { partitions, sessions: this.sessions.count, waitingFetches: this.#waitingFetches };
  }

  close(): void {
    this.#isClosed = true;
    for (const partition of this.partitions()) partition.close(NOT_LEADER);
  }

  #open(
    groupId: string,
    { topicId, partition, reported }: SessionPartition,
    isQueue: boolean,
  ): SharePartition | Rejection {
    const key = keyOf(topicId, partition);
    const group: Group = this.#groups.get(groupId) ?? {
      partitions: new Map(),
      rules: this.#rulesOf(groupId, () => group.isQueue),
      isQueue,
    };
    group.isQueue ||= isQueue;
    const known = group.partitions.get(key);
    if (known !== undefined) {
      // The partition is new in this session, and its offsets may have been altered while the group was empty.
      if (reported === null) known.validate();
      return known;
    }
    const replica = this.#leaderOf({ topicId, partition });
    if (replica === null) return NOT_LEADER;
    const { memory } = this.sessions.parts;
    if (!fits(memory, "upkeep", null)) {
      memory.noteRejection(groupAsClient(groupId));
      return rejection("NOT_LEADER_OR_FOLLOWER", "This broker has reached its memory limit for share partitions.");
    }
    const onClosed = () => {
      group.partitions.delete(key);
      if (group.partitions.size === 0) this.#groups.delete(groupId);
      this.#planSweep();
    };
    const parts = { ...this.parts, counts: this.counts, rules: group.rules, onClosed };
    const opened = new SharePartition(this.world, { groupId, topicId, partition }, replica, parts);
    group.partitions.set(key, opened);
    this.#groups.set(groupId, group);
    this.#planSweep();
    return opened;
  }

  #leaderOf({ topicId, partition }: TopicPartition): Replica | null {
    const replica = this.parts.replicas.replica(topicId, partition);
    return !this.#isClosed && replica?.role.name === "leader" && !replica.log.isClosed ? replica : null;
  }

  #whyMissing(where: TopicPartition): Rejection {
    if (this.#leaderOf(where) === null) return NOT_LEADER;
    // Kafka returns the same error code.
    return rejection("UNKNOWN_TOPIC_OR_PARTITION", "The group has no acquired records in this partition.");
  }

  /** Returns a getter for the group's settings, which caches them until the metadata image changes. */
  #rulesOf(groupId: string, asksQueue = () => false): () => GroupRules {
    const { coordination, settings, deadLetters } = this.parts;
    let known: { readonly image: unknown; readonly isQueue: boolean; readonly rules: GroupRules } | null = null;
    return () => {
      const { image } = coordination;
      const isQueue = asksQueue();
      if (known?.image === image && known.isQueue === isQueue) return known.rules;
      const rules = {
        ...shareGroupSettings(image, groupId, settings, isQueue),
        hasDeadLetters: deadLetters.isEnabled(groupId),
      };
      known = { image, isQueue, rules };
      return rules;
    };
  }

  #onMemberGone({ groupId, memberId }: Member): void {
    for (const partition of this.partitions(groupId)) {
      partition.release(memberId);
      if (!this.sessions.hasAny(groupId)) partition.distrust();
    }
  }

  #closeIfIdle(partition: SharePartition): void {
    const isWanted = this.sessions.hasAny(partition.key.groupId) || partition.hasUndone;
    const isUsed = isWanted && this.world.clock.nowMs() - partition.usedMs < IDLE_MS;
    if (!isUsed && partition.isIdle) partition.close({ ...NOT_LEADER, isStale: true });
  }

  #planSweep(): void {
    if (this.#groups.size === 0) {
      this.#sweep?.cancel();
      this.#sweep = null;
      return;
    }
    this.#sweep ??= this.world.clock.after(SWEEP_MS, () => {
      this.#sweep = null;
      const name = "closing idle share partitions";
      this.world.own(
        this.world.slices.forEach(name, this.partitions(), (one) => this.#closeIfIdle(one)),
        name,
      );
      this.#planSweep();
    });
  }
}

function inspectPartition(partition: SharePartition): readonly SharePartitionInspection[] {
  const { key, replica, state, leaderEpoch, stateEpoch, isWriting } = partition;
  if (state === null) return [];
  const ranges = state.ranges.map(({ first, last, state, deliveryCount, lock }) => ({
    first,
    last,
    state,
    deliveryCount,
    memberId: lock?.holder.memberId ?? null,
    lockLeftMs: partition.lockLeftMs(lock),
  }));
  const { start: startOffset, end: endOffset } = state;
  return [{ ...key, topic: replica.topic, leaderEpoch, stateEpoch, startOffset, endOffset, isWriting, ranges }];
}
