/**
 * Makes a planned leader change lose no acks=1 record. The leader holds new acks=1 requests without appending them,
 * and lets the change proceed once the successor has every acknowledged record.
 *
 *   hold ──successor has caught up──▶ controller commits ──▶ role changes: held requests are sent to the new leader
 *
 * A held request is not in the log, so its retry is no duplicate.
 */
import type { Coordination, Drainer, LeaderMove } from "../../../controller/coordination/broker-facing-interface.js";
import { isAlive } from "../../../controller/coordination/decide/context.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { World } from "../../../platform/world/world.js";
import type { LocalReplicas } from "../local-replicas.js";
import { ANY_MOVE, type Purgatory } from "../purgatory.js";
import { keyOf, type Replica } from "../replica.js";
import { hasAcknowledged, maximalIsr, type FollowerView } from "./isr-and-watermark-rules.js";
import { DRAIN, isHandingOver } from "./leadership-handover.js";

const POLL_MS = 5;
/** A hold can end without an event, so held requests check it at this interval. */
const RECHECK_MS = 100;
/** A request is rejected once it has been held this long. That leaves time to commit the change after a drain. */
const HOLD_MAX_MS = DRAIN.forMs + 1_000;
/** A shutdown waits while followers make progress. After `maxMs`, they would have left the ISR by default. */
const LEAVE = { stalledMs: 3_000, maxMs: 30_000 };

export class LeadershipDrain implements Drainer {
  /** The replicas' keys, for each change that the controller is waiting to commit. */
  readonly #moving = new Set<ReadonlySet<string>>();
  #leaving: "no" | "draining" | "stalled" = "no";
  #closed = false;
  risk: string | null = null;

  constructor(
    readonly world: World,
    readonly coordination: Pick<Coordination, "image">,
    readonly replicas: Pick<LocalReplicas, "get" | "all">,
    readonly purgatory: Pick<Purgatory, "until" | "recheck">,
  ) {}

  get isLeaving(): boolean {
    return this.#leaving !== "no";
  }

  get isStalled(): boolean {
    return this.#leaving === "stalled";
  }

  /** Whether the replica must not append acks=1 batches now. */
  holds(replica: Replica): boolean {
    const { role } = replica;
    if (role.name !== "leader") return false;
    if (isHandingOver(role.view, replica.parts)) return true;
    for (const keys of this.#moving) if (keys.has(replica.key)) return true;
    return this.isLeaving && this.#successors(replica).length > 0;
  }

  /** Resolves once none of the replicas is held, or after the timeout. */
  async released(replicas: readonly Replica[], timeoutMs: number): Promise<void> {
    const { clock } = this.world;
    const deadlineMs = clock.nowMs() + Math.min(timeoutMs, HOLD_MAX_MS);
    const isHeld = () => replicas.some((replica) => this.holds(replica));
    while (!this.#closed && isHeld() && clock.nowMs() < deadlineMs)
      await this.purgatory.until<void>({
        tryComplete: () => (isHeld() ? null : undefined),
        onExpiration: () => undefined,
        awaited: replicas.map((replica) => ({ replica, end: ANY_MOVE })),
        timeoutMs: RECHECK_MS,
      });
  }

  async drain(...[moves, withinMs, decided]: Parameters<Drainer["drain"]>): Promise<void> {
    const transfers = moves.filter(({ isRemoval }) => isRemoval !== true);
    const keys = new Set(transfers.map(({ topicId, partition }) => keyOf(topicId, partition)));
    this.#moving.add(keys);
    const replicaOf = ({ topicId, partition }: LeaderMove) => this.replicas.get(keyOf(topicId, partition));
    const isLagging = (move: LeaderMove) =>
      move.isRemoval === true ? awaitsRepair(replicaOf(move)) : lacks(replicaOf(move), move.successor);
    // The request can overtake the metadata that makes this broker the leader.
    const pending = await this.#while(
      moves,
      withinMs,
      (move) => (move.isRemoval !== true && replicaOf(move)?.role.name !== "leader") || isLagging(move),
    );
    await decided(pending.filter(isLagging));
    const held = transfers.flatMap((move) => replicaOf(move) ?? []);
    this.#moving.delete(keys);
    for (const replica of held) this.purgatory.recheck(replica);
  }

  leave(): Promise<void> | null {
    this.#leaving = "draining";
    const isAhead = (replica: Replica) =>
      replica.role.name === "leader" &&
      replica.log.end > replica.highWatermark &&
      this.#successors(replica).some((id) => lacks(replica, id));
    const ahead = [...this.replicas.all].filter(isAhead);
    return ahead.length === 0 ? null : this.#awaitSuccessors(ahead, isAhead);
  }

  stay(): void {
    this.#leaving = "no";
    this.risk = null;
  }

  close(): void {
    this.#closed = true;
  }

  async #awaitSuccessors(ahead: readonly Replica[], isAhead: (replica: Replica) => boolean): Promise<void> {
    const isAwaited = (replica: Replica) => this.isLeaving && isAhead(replica);
    for (let waitedMs = 0; waitedMs < LEAVE.maxMs; waitedMs += LEAVE.stalledMs) {
      const before = ahead.flatMap(laggingFollowers).map((follower) => [follower, follower.end] as const);
      if ((await this.#while(ahead, LEAVE.stalledMs, isAwaited)).length === 0) return;
      const lagging = new Set(ahead.flatMap(laggingFollowers));
      if (!before.some(([follower, end]) => lagging.has(follower) && follower.end > end)) break;
    }
    // Where another follower has the records, the lagging one leaves the ISR, so that it is not elected.
    this.#leaving = "stalled";
    const avoidable = ahead.filter((replica) => this.#successors(replica).some((id) => !lacks(replica, id)));
    for (const replica of avoidable) {
      if (replica.role.name === "leader") replica.role.view.isrMayChange = true;
      replica.notifyMoved();
    }
    await this.#while(avoidable, LEAVE.stalledMs, isAwaited);
    if (!ahead.some(isAwaited)) return;
    this.risk =
      "followers have not caught up before the shutdown: acks=1 records are lost if one of them leads before this broker returns";
    this.world.logger.warn({ partitions: ahead.filter(isAhead).length }, this.risk);
  }

  /** @returns the items that are still pending after the timeout */
  async #while<T>(items: readonly T[], timeoutMs: number, isPending: (item: T) => boolean): Promise<readonly T[]> {
    const { clock } = this.world;
    const deadlineMs = clock.nowMs() + timeoutMs;
    let pending = items.filter(isPending);
    while (pending.length > 0 && !this.#closed && clock.nowMs() < deadlineMs) {
      await clock.sleep(POLL_MS);
      pending = pending.filter(isPending);
    }
    return pending;
  }

  /** The replicas that the controller may elect when this leader stops. */
  #successors(replica: Replica): readonly NodeId[] {
    if (replica.role.name !== "leader") return [];
    const { view } = replica.role;
    const { image } = this.coordination;
    const inSync = maximalIsr(view).filter((id) => id !== view.self && isAlive(image, id));
    // A broker with a stalled disk or late heartbeats counts as stopping, but is elected as soon as that ends.
    const isRunning = (id: NodeId) => image.broker(id)?.fenced === false;
    return inSync.length > 0 ? inSync : (this.#partition(replica)?.elr.filter(isRunning) ?? []);
  }

  #partition({ topicId, partition }: Replica) {
    return this.coordination.image.topicById(topicId)?.partition(partition);
  }
}

function lacks(replica: Replica | undefined, successor: NodeId): boolean {
  return replica?.role.name === "leader" && !hasAcknowledged(replica.role.view, successor);
}

/** A replica that is not open yet may turn out to be corrupt. */
function awaitsRepair(replica: Replica | undefined): boolean {
  return replica === undefined || (replica.log.repair.isNeeded && replica.log.repair.isExpected);
}

function laggingFollowers(replica: Replica): readonly FollowerView[] {
  const followers = replica.role.name === "leader" ? [...replica.role.view.followers] : [];
  return followers.flatMap(([id, follower]) => (lacks(replica, id) ? follower : []));
}
