/**
 * Detects leaders that are isolated by a network partition: no controller confirms this broker, and no in-sync follower
 * fetches the pending records. Another broker is probably the leader by then, so produce requests are rejected. Both
 * conditions must hold, and safety does not depend on this detection.
 */
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import type { Purgatory } from "../purgatory.js";
import type { Replica } from "../replica.js";

const CHECK_INTERVAL_MS = 250;
/**
 * The number of consecutive checks, after the first, for which both conditions must hold. Counting checks instead of
 * time prevents a pause of this process from looking like isolation.
 */
const CONSECUTIVE_CHECKS = { new: 6, appended: 12 };

interface Silence {
  /** The time of the last fetch by any in-sync follower. */
  readonly sinceMs: number;
  checks: number;
}

export type Confirmation = Pick<Coordination, "quorum" | "leased" | "undisputed" | "isQuorumDown">;

/**
 * Whether the controller confirms this broker. ZooKeeper mode uses the lease, because it never sets `undisputed`. A
 * quorum that refuses connections counts as confirmation, because it cannot elect another leader.
 */
export function isConfirmed(coordination: Confirmation): boolean {
  if (coordination.quorum === null) return coordination.leased;
  return coordination.undisputed || coordination.isQuorumDown === true;
}

export class IsolationDetector {
  /** Leaders with records that their followers may lack. Only they are watched, because idle followers send nothing. */
  readonly #watched = new Map<Replica, Silence | null>();
  #timer: Timer | null = null;
  #closed = false;

  constructor(
    readonly world: World,
    readonly coordination: Confirmation,
    readonly waiting: Pick<Purgatory, "recheck">,
  ) {}

  onAppend(replica: Replica): void {
    if (this.#watched.has(replica) || followersSilentSinceMs(replica) === null) return;
    this.#watched.set(replica, null);
    this.#scheduleCheck();
  }

  /**
   * Whether the leader is isolated. A fetch by an in-sync follower or a response from a controller ends the isolation.
   *
   * @param batch an appended batch is failed later than a new one, because it may still be committed and its retry
   *   would be a duplicate
   */
  isCutOff(replica: Replica, batch: keyof typeof CONSECUTIVE_CHECKS): boolean {
    const silence = this.#watched.get(replica);
    if (silence == null || silence.checks < CONSECUTIVE_CHECKS[batch]) return false;
    return !isConfirmed(this.coordination) && followersSilentSinceMs(replica) === silence.sinceMs;
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  #scheduleCheck(): void {
    if (!this.#closed) this.#timer ??= this.world.clock.after(CHECK_INTERVAL_MS, () => this.#check());
  }

  #check(): void {
    this.#timer = null;
    const hasConfirmation = isConfirmed(this.coordination);
    let partitions = 0;
    for (const [replica, silence] of this.#watched) {
      const sinceMs = followersSilentSinceMs(replica);
      if (sinceMs === null) this.#watched.delete(replica);
      else if (hasConfirmation) this.#watched.set(replica, null);
      else if (silence?.sinceMs !== sinceMs) this.#watched.set(replica, { sinceMs, checks: 0 });
      else if (++silence.checks === CONSECUTIVE_CHECKS.new) partitions++;
      else if (silence.checks === CONSECUTIVE_CHECKS.appended) this.waiting.recheck(replica);
    }
    if (partitions > 0)
      this.world.logger.warn(
        { partitions },
        "leader is isolated from the controller and its followers: rejecting produce requests",
      );
    if (this.#watched.size > 0) this.#scheduleCheck();
  }
}

/** The latest fetch time of the in-sync followers. Null if there are none, or if any of them has all records. */
function followersSilentSinceMs({ role, log }: Replica): number | null {
  if (role.name !== "leader") return null;
  let sinceMs: number | null = null;
  for (const id of role.view.isr) {
    const follower = role.view.followers.get(id);
    if (follower === undefined) continue;
    if (follower.end >= log.end) return null;
    sinceMs = Math.max(sinceMs ?? -Infinity, follower.fetchedMs);
  }
  return sinceMs;
}
