/** An image that follows a feed: a snapshot, or what came since, applied in order. It never goes back. */
import { ChangeLog, changesBetween } from "./changes.js";
import { ClusterImage } from "./cluster-image.js";
import type { ImageChanges } from "./image.js";
import type { FeedMessage } from "./publisher.js";
import { decodeBatch } from "./records.js";
import { replay } from "./replay.js";
import { SnapshotLoader } from "./snapshot.js";

/** What a message of the feed has changed. */
export interface Advance {
  readonly image: ClusterImage;
  readonly previous: ClusterImage;
  readonly changes: ImageChanges;
}

export class FollowedImage {
  image = ClusterImage.empty;
  #loader: SnapshotLoader | null = null;

  /** A snapshot has begun and is not whole yet. */
  get isLoading(): boolean {
    return this.#loader !== null;
  }

  /** Another feed begins: a snapshot that the last one had begun is dropped. */
  restart(): void {
    this.#loader = null;
  }

  /** @returns null where nothing has changed yet */
  take(message: FeedMessage): Advance | null {
    const previous = this.image;
    switch (message.kind) {
      case "current":
        return null;
      case "batches": {
        const changes = new ChangeLog();
        let image = previous;
        for (const batch of message.batches) {
          if (BigInt(batch.position) <= image.position) continue; // sent twice after a change of streams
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
