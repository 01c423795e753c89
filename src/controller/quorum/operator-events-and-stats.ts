/** The operator-facing events and statistics of a controller in Raft mode. */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import { noteMetadata, type AppliedBatch } from "../coordination/events/events-from-metadata-changes.js";
import type { Leadership, QuorumStatus } from "../raft/quorum-interfaces.js";
import type { World } from "../../platform/world/world.js";
import type { ClusterImage } from "../metadata/image-implementation.js";

/**
 * Records quorum leader changes and metadata changes. Followers record them too, so that the events survive a failure
 * of the active controller.
 */
export class ControllerEvents {
  #known: { readonly leader: NodeId; readonly term: number } | null = null;
  #lostMs: number | null = null;
  /**
   * The last index replayed at startup. Entries up to it produce no events, as their timestamps would be wrong. Null
   * until this controller has caught up.
   */
  #oldIndex: number | null = null;

  constructor(
    readonly world: Pick<World, "clock" | "events">,
    readonly status: () => Pick<QuorumStatus, "behindMs" | "lastIndex"> | undefined,
  ) {}

  onLeadership({ leader, term, self, cause }: Leadership): void {
    const { clock, events } = this.world;
    if (leader === null && this.#known !== null) {
      events.note({ kind: "quorum-leader-lost", ...this.#known, ...(cause === undefined ? {} : { cause }) });
      this.#lostMs = clock.nowMs();
    }
    this.#known = leader === null ? null : { leader, term };
    if (leader === null || this.#lostMs === null) return;
    const afterMs = Math.round(clock.nowMs() - this.#lostMs);
    // The new leader itself records "controller-elected".
    if (!self) events.note({ kind: "quorum-leader-found", leader, term, afterMs });
    this.#lostMs = null;
  }

  onApplied(batch: AppliedBatch): void {
    if (this.#oldIndex === null) {
      const { behindMs = Infinity, lastIndex = 0 } = this.status() ?? {};
      if (behindMs < Infinity) this.#oldIndex = lastIndex;
    }
    const isNews = batch.absences !== null || Number(batch.after.position) > (this.#oldIndex ?? Infinity);
    if (isNews) noteMetadata(this.world.events, batch);
  }
}

/** Metrics that cover only the periods in which this controller was active. */
export class ActiveStats {
  active = false;
  /** The unclean elections while this controller was active, so that each is counted by only one controller. */
  uncleanElections = 0;
  #seen = 0;

  turn(active: boolean, image: ClusterImage): void {
    this.active = active;
    this.#seen = image.uncleanElections;
  }

  applied(image: ClusterImage): void {
    this.uncleanElections += image.uncleanElections - this.#seen;
    this.#seen = image.uncleanElections;
  }
}
