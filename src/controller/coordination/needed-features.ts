/** Older builds cannot read the records of some features. So the first client that uses one raises the cluster's feature level, if all nodes are new enough. */
import { SHARE_GROUPS_LEVEL } from "../metadata/records.js";
import type { World } from "../../platform/world/world.js";
import type { Coordination } from "./coordination.js";
import { needFeatureLevel } from "./feature-upgrade.js";

const LEVELS = {
  transactions: 2,
  "share groups": SHARE_GROUPS_LEVEL,
  "streams groups": SHARE_GROUPS_LEVEL,
} as const;

const DEADLINE_MS = 30_000;

export class NeededFeatures {
  #asking = false;
  /** Why the last attempt failed. Clients retry all the time, so each reason is logged once. */
  #failure: string | null = null;

  constructor(
    readonly world: World,
    readonly coordination: Pick<Coordination, "image" | "admin">,
    readonly feature: keyof typeof LEVELS,
  ) {}

  /** Null if the feature can be used; else the message for the client, with an error that it retries, while the feature level is being raised. */
  missing(): string | null {
    if (this.coordination.image.featureLevel >= LEVELS[this.feature]) return null;
    if (!this.#asking) {
      this.#asking = true;
      this.world.own(this.#request(), `raising the feature level for ${this.feature}`);
    }
    return this.#failure ?? `The cluster is being raised to the feature level that ${this.feature} need.`;
  }

  async #request(): Promise<void> {
    const { feature } = this;
    const reply = await needFeatureLevel(this.coordination, LEVELS[feature], DEADLINE_MS);
    this.#asking = false;
    const before = this.#failure;
    const subject = feature.charAt(0).toUpperCase() + feature.slice(1);
    this.#failure = reply.ok ? null : `${subject} need a newer feature level: ${reply.message ?? reply.error}`;
    if (this.#failure !== null && this.#failure !== before)
      this.world.logger.warn({ detail: this.#failure }, `${feature} refused: feature level could not be raised`);
  }
}
