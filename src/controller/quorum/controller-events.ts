/** What a controller of the quorum records for operators: events, and figures for metrics. */
import type { NodeId } from "../../platform/base/ids.js";
import { noteMetadata, type AppliedBatch } from "../coordination/events/metadata-events.js";
import type { Leadership, QuorumStatus } from "../raft/quorum.js";
import type { World } from "../../platform/world/world.js";
import type { ClusterImage } from "../metadata/cluster-image.js";

/**
 * Notes leaders that come and go, and changes of the metadata. Followers note that too, so that it outlives the active
 * controller.
 */
export class ControllerEvents {
  #known: { readonly leader: NodeId; readonly term: number } | null = null;
  #lostMs: number | null = null;
  /**
   * Entries up to it are replayed after a start: they would get the wrong time. Null before this controller has caught
   * up.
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
    if (!self) events.note({ kind: "quorum-leader-found", leader, term, afterMs }); // else "controller-elected" follows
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

/** What this controller did while it was the active one, for metrics. */
export class ActiveStats {
  active = false;
  /** Leaders elected outside ISR and ELR meanwhile: each is counted by one controller. */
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
