/**
 * Raises the cluster to the default feature level once all nodes support it. A new controller restarts the rollback
 * window, because it does not know which builds were running before.
 */
import { DEFAULT_FEATURE_LEVEL } from "../../metadata/records.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import type { DecideContext } from "../decide/context.js";
import { checkUpgrade, undoMs, type ReadySince } from "../decide/feature-upgrade.js";
import type { DecisionLog } from "../metadata-storage-interface.js";

const POLL_MS = 1_000;

export class FeatureUpgrade {
  #timer: Timer | null = null;
  #readySinceMs: ReadySince = null;
  /** The feature level at the last check. */
  #level = 0;

  constructor(
    readonly world: World,
    readonly log: DecisionLog,
    readonly context: DecideContext,
  ) {}

  begin(): void {
    this.#readySinceMs = null;
    // During bootstrap, only the uncommitted image has a feature level.
    const { featureLevel } = this.log.newest ?? this.log.image;
    this.#level = featureLevel;
    if (featureLevel < DEFAULT_FEATURE_LEVEL) this.#later(); // the level never decreases
  }

  end(): void {
    this.#timer?.cancel();
  }

  #later(): void {
    this.#timer = this.world.clock.after(POLL_MS, () => this.#check());
  }

  #check(): void {
    const { clock, logger } = this.world;
    const { featureLevel } = this.log.image;
    if (featureLevel > this.#level)
      logger.info(
        { event: "feature-level-raised", level: featureLevel },
        "feature level raised: nodes with an older build can no longer join this cluster",
      );
    this.#level = featureLevel;
    if (featureLevel >= DEFAULT_FEATURE_LEVEL) return;
    this.#later();
    const image = this.log.newest;
    if (image === null) return;
    const before = this.#readySinceMs;
    const { readySinceMs, records } = checkUpgrade(image, before, clock.nowMs(), this.context);
    this.#readySinceMs = readySinceMs;
    if (records.length > 0)
      this.world.own(
        this.log.decide(() => ({ records, reply: null })), // runs on the image that was just checked
        "raising the feature level",
      );
    else if (readySinceMs !== null && before === null)
      logger.info(
        { event: "upgrade-complete", level: DEFAULT_FEATURE_LEVEL, undoMs: undoMs(image, this.context) },
        "all nodes run the new build: rollback is possible until kontiki.upgrade.undo.ms has elapsed",
      );
  }
}
