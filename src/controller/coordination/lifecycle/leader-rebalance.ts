/**
 * Moves leadership back to preferred replicas: periodically, as in Kafka, and soon after a broker has restarted.
 * Otherwise the first broker to return from a full restart would lead everything until the next periodic check.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import { isAlive, type DecideContext } from "../decide/context.js";
import { isCatchingUp, isDisplaced, rebalanceRecords } from "../decide/elections.js";
import type { DecisionLog } from "../metadata-storage-interface.js";
import type { SettingsReader } from "../../metadata/broker-settings.js";
import { DRAIN_MS, type PlannedChanges } from "./planned-changes.js";

/** The maximum number of partitions whose leadership moves in one batch. */
const LIMIT = 1_000;
/** A restarted broker must stay up this long before it leads again. */
const STABLE_MS = 10_000;
/** The pause after a move, and while replicas are still catching up. */
const PAUSE_MS = { moving: 100, waiting: 5_000 };

interface Returning {
  readonly epoch: bigint;
  readonly stableMs: number;
  /** When leadership last moved to this broker. */
  movedMs: number;
  /** Null once the broker leads all partitions for which it is the preferred replica. */
  timer: Timer | null;
}

export type RebalanceSettings = SettingsReader<"number" | "flag">;

export class LeaderRebalance {
  #timer: Timer | null = null;
  readonly #brokers = new Map<NodeId, Returning>();

  constructor(
    readonly world: World,
    readonly log: DecisionLog,
    readonly context: DecideContext,
    readonly settings: RebalanceSettings,
    readonly cannotConnect: (from: NodeId, to: NodeId) => boolean = () => false,
    readonly planned: Pick<PlannedChanges, "decide"> = log,
  ) {}

  /** A new controller cannot know which brokers have just restarted, so it assumes that all have. */
  begin(): void {
    this.#schedulePeriodic();
    for (const { id, epoch, fenced } of this.log.newest?.brokers() ?? []) if (!fenced) this.onUnfenced(id, epoch);
  }

  end(): void {
    this.#timer?.cancel();
    for (const { timer } of this.#brokers.values()) timer?.cancel();
    this.#brokers.clear();
  }

  /**
   * Two rules prevent flapping. A broker that lost its leaders without a restart waits for the periodic check. One that
   * fails again soon after it got them back waits twice as long each time.
   */
  onUnfenced(id: NodeId, epoch: bigint): void {
    const image = this.log.newest;
    const before = this.#brokers.get(id);
    if (image === null || !this.#isEnabled || (before?.epoch === epoch && before.timer === null)) return;
    before?.timer?.cancel();
    const movedMs = before?.movedMs ?? -Infinity;
    const isFlapping = before !== undefined && this.world.clock.nowMs() - movedMs < this.#intervalMs;
    const stableMs = isFlapping ? Math.min(2 * before.stableMs, this.#intervalMs) : STABLE_MS;
    const broker: Returning = { epoch, stableMs, movedMs, timer: null };
    this.#brokers.set(id, broker);
    if (isDisplaced(image, id)) this.#scheduleReturn(id, broker, stableMs);
  }

  get #isEnabled(): boolean {
    return this.settings.flag("auto.leader.rebalance.enable");
  }

  get #intervalMs(): number {
    return this.settings.number("leader.imbalance.check.interval.seconds") * 1000;
  }

  #schedulePeriodic(): void {
    this.#timer = this.world.clock.after(this.#intervalMs, () => {
      if (this.#isEnabled) this.world.own(this.#move(null), "moving leaders to their preferred replicas");
      this.#schedulePeriodic();
    });
  }

  #scheduleReturn(id: NodeId, broker: Returning, delayMs: number): void {
    broker.timer = this.world.clock.after(delayMs, () =>
      this.world.own(this.#returnLeaders(id, broker), `moving leaders back to broker ${id}`),
    );
  }

  async #returnLeaders(id: NodeId, broker: Returning): Promise<void> {
    const image = this.log.newest;
    if (image === null || !isAlive(image, id)) return; // restarts when the broker is unfenced
    if (!isDisplaced(image, id)) {
      broker.timer = null;
      return;
    }
    // Catching up saturates the broker's network or disk, which would slow down any partitions that it leads.
    const hasMoved = !isCatchingUp(image, id) && (await this.#move(id));
    if (this.#brokers.get(id) !== broker) return;
    if (hasMoved) broker.movedMs = this.world.clock.nowMs();
    this.#scheduleReturn(id, broker, hasMoved ? PAUSE_MS.moving : PAUSE_MS.waiting);
  }

  /** @returns whether any leader has moved */
  async #move(to: NodeId | null): Promise<boolean> {
    const outcome = await this.planned.decide((image, isLagging) => {
      const records = rebalanceRecords(image, LIMIT, { ...this.context, isLagging }, to, this.cannotConnect);
      return { records, reply: records.length > 0 };
    }, DRAIN_MS.background);
    return outcome.ok && outcome.reply;
  }
}
