/**
 * The follower's side of its fetch session with one leader (KIP-227). The first request lists every partition, later
 * ones only those that have changed, so the cost of a fetch does not grow with the number of partitions.
 */
import { boundedDelayMs } from "../../../platform/base/clamp-timer-delay.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import type { World } from "../../../platform/world/world.js";
import type { Replica } from "../replica.js";
import type { Tier } from "../tier-interface.js";
import { takesRecords } from "./replica-electability-checks.js";
import type { FollowerFetch, Listed } from "./fetch-messages.js";
import type { FollowedPartition } from "./followed-partition.js";
import type { FollowerThrottle } from "../throttle.js";
import type { SettingsReader } from "../../../controller/metadata/broker-settings.js";
import { catchUpBytes } from "./adaptive-fetch-size-timeouts.js";
import { nextFetch, UNCOUNTED, UNREADY_WAIT_MS, type FetchPosition } from "./partition-fetch-readiness.js";
import type { Tail } from "./tail.js";

export interface FetchSessionParts {
  readonly world: World;
  readonly coordination: Coordination;
  readonly nodeId: NodeId;
  readonly settings: SettingsReader<"number">;
  readonly throttle: FollowerThrottle;
  readonly tier?: Pick<Tier, "skippableEnd">;
}

export class FetchSessionHandler {
  #id = 0;
  #epoch = 0;
  /** The most recently sent position of each partition in the session, by `topic id/partition`. */
  readonly #sent = new Map<string, FetchPosition>();
  /** The partitions that the next request removes from the session. */
  readonly #forgotten = new Set<string>();
  /** Partitions that may have a new position. */
  readonly #changed = new Set<FollowedPartition>();

  /** @param partitions the followed partitions, by key */
  constructor(
    readonly parts: FetchSessionParts,
    readonly partitions: ReadonlyMap<string, FollowedPartition>,
  ) {}

  /** Marks the partition to be checked before the next request. Called whenever its offsets or role change. */
  readonly mark = (one: FollowedPartition): void => void this.#changed.add(one);

  /** Lists the partition last in the next request, because the first partitions may fill the response. */
  markLast(one: FollowedPartition): void {
    this.#changed.delete(one);
    this.#changed.add(one);
  }

  sentPosition(key: string): FetchPosition | undefined {
    return this.#sent.get(key);
  }

  /**
   * Lists the partition in the next request even if its position is the same: the records of the last response were not
   * appended.
   */
  listAgain(key: string): void {
    this.#sent.delete(key);
  }

  /** Removes the partition from the session until it is listed again. */
  forget(key: string): void {
    this.#sent.delete(key);
    this.#forgotten.add(key);
  }

  /** Removes a partition that is no longer followed from this leader. */
  remove(one: FollowedPartition): void {
    this.#changed.delete(one);
    if (this.#sent.has(one.replica.key)) this.#forgotten.add(one.replica.key);
  }

  /** Discards the session after the connection has closed. */
  reset(): void {
    this.#id = 0;
    this.#epoch = 0;
    this.#forgotten.clear();
    this.#listAll();
  }

  /**
   * Adopts the session id from a response. An id of 0 means that the leader has no capacity for a session, so each
   * request lists every partition.
   */
  onReply(sessionId: number): void {
    this.#id = sessionId;
    this.#epoch = sessionId === 0 ? 0 : this.#epoch + 1;
  }

  /** Called once the response is processed. */
  onProcessed(): void {
    if (this.#id === 0) this.#listAll();
  }

  #listAll(): void {
    this.#sent.clear();
    for (const one of this.partitions.values()) this.#changed.add(one);
  }

  /**
   * Builds the next request, or returns null if no partition can be fetched yet.
   * @param tail takes over in-sync partitions; an empty fetch then serves as a liveness check for both brokers
   */
  nextRequest(tail: Pick<Tail, "attach" | "size"> | null = null): FollowerFetch | null {
    const { world, settings, coordination, throttle, nodeId } = this.parts;
    const nowMs = world.clock.nowMs();
    const partitionMaxBytes = settings.number("replica.fetch.max.bytes");
    const responseMaxBytes = settings.number("replica.fetch.response.max.bytes");
    // Without a minimum wait, the follower would busy-poll an idle leader.
    let maxWaitMs = boundedDelayMs(settings.number("replica.fetch.wait.max.ms"), UNREADY_WAIT_MS);
    for (const key of this.#forgotten) this.#sent.delete(key);
    let throttledLeft = throttle.left();
    if (throttledLeft <= 0) this.#markSent();
    const listed: Listed[] = [];
    for (const one of this.#changed) {
      if (one.slot !== null) {
        this.#changed.delete(one);
        continue;
      }
      const next = this.#next(one, nowMs, throttledLeft);
      if (next.do === "sit-out" || next.do === "leave") {
        maxWaitMs = Math.min(maxWaitMs, next.forMs);
        if (next.do === "leave") this.forget(one.replica.key);
        continue;
      }
      this.#changed.delete(one);
      const { key, log } = one.replica;
      const at = next.do === "list" ? next.at : this.#sent.get(key);
      if (
        this.#id !== 0 &&
        at !== undefined &&
        tail?.attach(one, at, Math.min(partitionMaxBytes, responseMaxBytes)) === true
      ) {
        this.forget(key);
        continue;
      }
      if (next.do === "nothing") continue;
      const isUnthrottledCatchUp = one.replica.lacksCommitted && next.maxBytes === Infinity;
      const limitBytes = isUnthrottledCatchUp ? catchUpBytes(partitionMaxBytes, responseMaxBytes) : partitionMaxBytes;
      // A replica without disk space still fetches, to learn the leader's log start offset.
      const maxBytes = takesRecords(coordination, nodeId, log) ? Math.min(next.maxBytes, limitBytes) : 0;
      if (next.maxBytes < Infinity) throttledLeft -= maxBytes;
      this.#sent.set(key, next.at);
      if (next.at.isUnsynced !== true) one.reportedStart = next.at.logStart;
      listed.push({ topicId: log.topicId, partition: log.partition, at: next.at, maxBytes });
    }
    if (this.#sent.size === 0 && this.#forgotten.size === 0 && (tail?.size ?? 0) === 0) return null;
    const request: FollowerFetch = {
      replica: { id: nodeId, epoch: coordination.brokerEpoch ?? -1n },
      session: { id: this.#id, epoch: this.#epoch },
      listed,
      forgotten: [...this.#forgotten],
      maxWaitMs,
      maxBytes: responseMaxBytes,
    };
    this.#forgotten.clear();
    return request;
  }

  #next(one: FollowedPartition, nowMs: number, throttledLeft: number): ReturnType<typeof nextFetch> {
    const { replica } = one;
    const { throttle } = this.parts;
    const position = positionOf(replica) ?? one.fetchAhead();
    one.unreadySinceMs = position === null ? (one.unreadySinceMs ?? nowMs) : null;
    const isThrottled = throttledLeft < Infinity && throttle.slowsReplica(replica);
    const throttledBytes = isThrottled ? Math.max(0, Math.ceil(throttledLeft)) : Infinity;
    return nextFetch({
      nowMs,
      delayedUntilMs: one.delayedUntilMs,
      position,
      unreadySinceMs: one.unreadySinceMs ?? nowMs,
      sent: this.#sent.get(replica.key) ?? null,
      throttledBytes,
      throttledForMs: throttledBytes > 0 ? 0 : throttle.waitMs(),
    });
  }

  /** Marks all partitions in the session for a recheck. Throttled partitions must leave it when the quota runs out. */
  #markSent(): void {
    for (const key of this.#sent.keys()) {
      const one = this.partitions.get(key);
      if (one !== undefined) this.#changed.add(one);
    }
  }
}

/** The replica's fetch position, or null while its log is not fully synced or is being truncated. */
function positionOf(replica: Replica): FetchPosition | null {
  const next = replica.busy ? null : replica.nextFetch;
  if (next === null) return null;
  return {
    offset: next.offset,
    epoch: replica.hasReportedLoss ? UNCOUNTED : replica.epoch,
    lastEpoch: next.lastEpoch,
    logStart: replica.log.durableStart,
  };
}
