/** What this controller did while it was the active one, for metrics. */
import type { ClusterImage } from "../metadata/cluster-image.js";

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
