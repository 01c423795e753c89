/**
 * Older builds cannot read the records of some features. So the first client that uses one raises the cluster's
 * feature level, if all nodes are new enough.
 */
import { SHARE_GROUPS_LEVEL } from "../metadata/records.js";
import type { World } from "../../platform/world/world.js";
import type { Rejection } from "./admin-command-types.js";
import type { Coordination } from "./broker-facing-interface.js";

const LEVELS = {
  transactions: 2,
  "share groups": SHARE_GROUPS_LEVEL,
  "streams groups": SHARE_GROUPS_LEVEL,
} as const;

const DEADLINE_MS = 30_000;

export class OnDemandFeatureUpgrade {
  #asking = false;
  /** Why the last attempt failed. Clients retry all the time, so each reason is logged once. */
  #failure: string | null = null;

  constructor(
    readonly world: World,
    readonly coordination: Pick<Coordination, "image" | "admin">,
    readonly feature: keyof typeof LEVELS,
  ) {}

  /**
   * Returns null if the feature is available. Otherwise starts raising the feature level, and returns the message for a
   * retriable client error.
   */
  missing(): string | null {
    if (this.coordination.image.featureLevel >= LEVELS[this.feature]) return null;
    if (!this.#asking) {
      this.#asking = true;
      this.world.own(this.#request(), `raising the feature level for ${this.feature}`);
    }
    return this.#failure ?? `The cluster is upgrading to the feature level that ${this.feature} require.`;
  }

  async #request(): Promise<void> {
    const { feature } = this;
    const reply = await needFeatureLevel(this.coordination, LEVELS[feature], DEADLINE_MS);
    this.#asking = false;
    const before = this.#failure;
    const subject = feature.charAt(0).toUpperCase() + feature.slice(1);
    this.#failure = reply.ok ? null : `${subject} require a newer feature level: ${reply.message ?? reply.error}`;
    if (this.#failure !== null && this.#failure !== before)
      this.world.logger.warn({ detail: this.#failure }, `${feature} unavailable: feature level could not be raised`);
  }
}

/**
 * Raises the feature level before the rollback window ends, because a client needs a new feature. Resolves once the
 * level is also in effect locally. An error names the nodes that are too old, and the remedy.
 */
export async function needFeatureLevel(
  coordination: Pick<Coordination, "image" | "admin">,
  level: number,
  deadlineMs: number,
): Promise<{ readonly ok: true } | Rejection> {
  if (coordination.image.featureLevel >= level) return { ok: true };
  const { error, message, results } = await coordination.admin({ kind: "raise-feature-level", level }, deadlineMs);
  if (error !== null) return { ok: false, error, message: message ?? "the feature level could not be raised" };
  const reject = (why: string): Rejection => ({ ok: false, error: "UNSUPPORTED_VERSION", message: why });
  if (results.length === 0)
    return reject(
      "the active controller runs an older build that does not support this feature: upgrade all nodes first",
    );
  const older = results.filter((result) => result.error !== "NONE").map((result) => result.name);
  if (older.length === 0) return { ok: true };
  return reject(
    `not all nodes support this feature yet: upgrade ${older.length === 1 ? "node" : "nodes"} ${older.join(", ")}; remove a permanently lost broker with "kontiki brokers unregister ID"`,
  );
}
