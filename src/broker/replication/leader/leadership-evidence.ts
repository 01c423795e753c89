/**
 * Decides whether an acks=1 batch may be acknowledged. Leadership moves about a second after a broker falls silent, so
 * a leader that resumes from a pause may already be replaced, and would truncate what it acknowledges.
 *
 * The evidence is a recent confirmation by the controller, or an in-sync follower that has fetched the batch in this
 * leader epoch. A confirmation lapses whenever a heartbeat is late, so a batch without evidence waits and is not
 * rejected. isolation-detector.ts ends a hopeless wait.
 */
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import type { Purgatory } from "../purgatory.js";
import type { Replica } from "../replica.js";
import type { LeaderView } from "./isr-and-watermark-rules.js";
import { isConfirmed, type Confirmation } from "./isolation-detector.js";

const POLL_MS = 20;
/**
 * The only in-sync replica has no follower to ask, and must keep accepting writes without a controller. It first waits
 * for this many polls, in which a reachable controller would report a successor. Counting polls excludes a pause.
 */
const UNCONFIRMED_POLLS = 100;

export class LeadershipEvidence {
  readonly #waiting = new Set<Replica>();
  /** Runs from the first batch that lacks a confirmation, until the next confirmation. */
  #timer: Timer | null = null;
  #polls = 0;
  #closed = false;

  constructor(
    readonly world: World,
    readonly coordination: Confirmation,
    readonly purgatory: Pick<Purgatory, "recheck">,
  ) {}

  /** If false, the replica's delayed requests are checked again when the answer may have changed. */
  covers(replica: Replica, view: LeaderView, end: number): boolean {
    if (view.replicas.length === 1 || isConfirmed(this.coordination)) return true;
    if (view.isr.some((id) => (view.followers.get(id)?.end ?? -1) >= end)) return true;
    if (view.isr.length === 1 && this.#polls >= UNCONFIRMED_POLLS) return true;
    this.#waiting.add(replica);
    this.#pollLater();
    return false;
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  #pollLater(): void {
    if (!this.#closed) this.#timer ??= this.world.clock.after(POLL_MS, () => this.#poll());
  }

  #poll(): void {
    this.#timer = null;
    this.#polls = isConfirmed(this.coordination) ? 0 : this.#polls + 1;
    if (this.#polls > 0) this.#pollLater();
    if (this.#polls > 0 && this.#polls !== UNCONFIRMED_POLLS) return;
    for (const replica of this.#waiting) this.purgatory.recheck(replica);
    this.#waiting.clear();
  }
}
