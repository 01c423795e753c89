/**
 * Builds a broker's metadata image from the snapshots and batches that a controller streams. It never moves backward.
 */
import { ChangeLog, changesBetween } from "./change-log.js";
import { ClusterImage } from "./image-implementation.js";
import type { ImageChanges } from "./image-interfaces.js";
import type { FeedMessage } from "./stream-to-brokers.js";
import { decodeBatch } from "./records.js";
import { replay } from "./replay.js";
import { SnapshotLoader } from "./snapshot.js";

/** The image change caused by one message of the metadata stream. */
export interface Advance {
  readonly image: ClusterImage;
  readonly previous: ClusterImage;
  readonly changes: ImageChanges;
}

export class ImageFollower {
  image = ClusterImage.empty;
  #loader: SnapshotLoader | null = null;

  /** Whether a snapshot has been partially received. */
  get isLoading(): boolean {
    return this.#loader !== null;
  }

  /** Discards any partial snapshot when a new stream starts. */
  restart(): void {
    this.#loader = null;
  }

  /** Applies a message. @returns null if the image has not changed */
  take(message: FeedMessage): Advance | null {
    const previous = this.image;
    switch (message.kind) {
      case "current":
        return null;
      case "batches": {
        const changes = new ChangeLog();
        let image = previous;
        for (const batch of message.batches) {
          if (BigInt(batch.position) <= image.position) continue; // a duplicate after switching streams
          image = replay(image, decodeBatch(batch.bytes), BigInt(batch.position), changes);
        }
        return image === previous ? null : this.#advance(image, previous, changes);
      }
      case "snapshot": {
        if (message.first) this.#loader = new SnapshotLoader();
        this.#loader?.add(message.block);
        if (!message.last || this.#loader === null) return null;
        const image = this.#loader.finish();
        this.#loader = null;
        if (image.position <= previous.position) return null;
        return this.#advance(image, previous, changesBetween(previous, image));
      }
    }
  }

  #advance(image: ClusterImage, previous: ClusterImage, changes: ImageChanges): Advance {
    this.image = image;
    return { image, previous, changes };
  }
}
