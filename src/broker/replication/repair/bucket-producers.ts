/** Loads the producer state at the end of the tier in the background, so that an outage delays no other repair. */
import type { World } from "../../../platform/world/world.js";
import type { ResumePoint } from "../../log/resume-point.js";
import type { Replica } from "../replica.js";
import type { Tier } from "../tier-interface.js";

export interface BucketProducersParts {
  readonly tier: Pick<Tier, "resumePoint"> | undefined;
  readonly isWanted: () => boolean;
  readonly onLoaded: () => void;
}

export class BucketProducers {
  #point: ResumePoint | "loading" | null = null;

  constructor(
    readonly world: World,
    readonly replica: Replica,
    readonly parts: BucketProducersParts,
  ) {}

  atOrAfter(offset: number): ResumePoint | "awaited" | "absent" {
    const { tier, isWanted, onLoaded } = this.parts;
    const point = this.#point;
    if (tier === undefined || (this.replica.tier?.row.end ?? 0) < offset) return "absent";
    if (point === "loading") return "awaited";
    if (point !== null && point.offset >= offset) return point.snapshot.length === 0 ? "absent" : point;
    this.#point = "loading";
    const loading = tier.resumePoint(this.replica, isWanted).then((loaded) => {
      this.#point = loaded;
      if (loaded !== null && loaded.offset >= offset) onLoaded();
    });
    this.world.own(loading, "loading producer state from the bucket");
    return "awaited";
  }
}
