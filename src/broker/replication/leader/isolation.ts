/**
 * Finds the partitions whose leader is cut off: no controller vouches for this broker, and no in-sync follower takes the records that wait for it. Another broker
 * probably leads by then, so producers are sent away. Either sign alone changes nothing, and no rule of safety rests on this.
 */
import type { Coordination } from "../../../controller/coordination/coordination.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import type { Purgatory } from "../purgatory.js";
import type { Replica } from "../replica.js";

const LOOK_EVERY_MS = 250;
/** Both signs have to last for so many looks after the first. Looks are counted, not time, so that a pause of this process is no silence of the others. */
const LOOKS = { new: 6, appended: 12 };

interface Silence {
  /** The last fetch of any in-sync follower. */
  readonly sinceMs: number;
  looks: number;
}

export class Isolation {
  /** Leaders with records that their followers may lack. Idle followers send nothing, so only then does their silence count. */
  readonly #watched = new Map<Replica, Silence | null>();
  #timer: Timer | null = null;
  #closed = false;

  constructor(
    readonly world: World,
    readonly coordination: Pick<Coordination, "quorum" | "leased" | "undisputed" | "isQuorumDown">,
    readonly waiting: Pick<Purgatory, "recheck">,
  ) {}

  onAppend(replica: Replica): void {
    if (this.#watched.has(replica) || unansweredSinceMs(replica) === null) return;
    this.#watched.set(replica, null);
    this.#lookLater();
  }

  /**
   * False again with the first fetch of an in-sync follower, or the first response of a controller.
   *
   * @param batch one that is appended is given up later: it may still be committed, and its retry would be a duplicate
   */
  isCutOff(replica: Replica, batch: keyof typeof LOOKS): boolean {
    const silence = this.#watched.get(replica);
    if (silence == null || silence.looks < LOOKS[batch]) return false;
    return !this.#isVouchedFor() && unansweredSinceMs(replica) === silence.sinceMs;
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  /** With ZooKeeper no broker is ever undisputed. Where the quorum is down, producers have no other leader to go to. */
  #isVouchedFor(): boolean {
    const { quorum, leased, undisputed, isQuorumDown } = this.coordination;
    return quorum === null ? leased : undisputed || isQuorumDown === true;
  }

  #lookLater(): void {
    if (!this.#closed) this.#timer ??= this.world.clock.after(LOOK_EVERY_MS, () => this.#look());
  }

  #look(): void {
    this.#timer = null;
    const isVouchedFor = this.#isVouchedFor();
    let partitions = 0;
    for (const [replica, silence] of this.#watched) {
      const sinceMs = unansweredSinceMs(replica);
      if (sinceMs === null) this.#watched.delete(replica);
      else if (isVouchedFor) this.#watched.set(replica, null);
      else if (silence?.sinceMs !== sinceMs) this.#watched.set(replica, { sinceMs, looks: 0 });
      else if (++silence.looks === LOOKS.new) partitions++;
      else if (silence.looks === LOOKS.appended) this.waiting.recheck(replica);
    }
    if (partitions > 0)
      this.world.logger.warn(
        { partitions },
        "leader is isolated from the controller and its followers: rejecting produce requests",
      );
    if (this.#watched.size > 0) this.#lookLater();
  }
}

/** The last fetch of the in-sync followers, if there are some and all lack records. Else null. */
function unansweredSinceMs({ role, log }: Replica): number | null {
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
