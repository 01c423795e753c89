/** Leaders go back to their preferred replicas now and then, where the settings want it. */
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import type { DecideContext } from "../decide/context.js";
import { rebalanceRecords } from "../decide/elections.js";
import type { DecisionLog } from "../decision-log.js";

/** Partitions that move at a time. */
const LIMIT = 1_000;

export interface RebalanceSettings {
  number(name: string): number;
  flag(name: string): boolean;
}

export class LeaderRebalance {
  #timer: Timer | null = null;

  constructor(
    readonly world: World,
    readonly log: DecisionLog,
    readonly context: DecideContext,
    readonly settings: RebalanceSettings,
  ) {}

  begin(): void {
    const { settings, world } = this;
    this.#timer = world.clock.after(settings.number("leader.imbalance.check.interval.seconds") * 1000, () => {
      if (settings.flag("auto.leader.rebalance.enable"))
        world.own(
          this.log.decide((image) => ({ records: rebalanceRecords(image, LIMIT, this.context), reply: null })),
          "moving leaders to their preferred replicas",
        );
      this.begin();
    });
  }

  end(): void {
    this.#timer?.cancel();
  }
}
