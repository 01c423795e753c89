/**
 * Streams metadata to subscribed brokers (followers). A follower gets the batches after its position if they are still
 * cached, and otherwise a snapshot first. Images are immutable, so a slow follower does not delay the others.
 *
 *     committed batch ──▶ recent (bounded) ──▶ follower: cursor ──▶ sink
 *                         image ── blocks ───▶ follower whose position precedes `recent`
 */
import { assert } from "../../platform/base/assert.js";
import { ClusterImage } from "./image-implementation.js";
import type { Position } from "./image-interfaces.js";
import { SNAPSHOT_BLOCK_BYTES, snapshotBlocks } from "./snapshot.js";

export type FeedMessage =
  | {
      readonly kind: "snapshot";
      readonly position: Position;
      readonly block: Uint8Array;
      readonly first: boolean;
      readonly last: boolean;
    }
  | { readonly kind: "batches"; readonly batches: readonly FeedBatch[] }
  /** The first message to a follower that is up to date. */
  | { readonly kind: "current"; readonly position: Position };

export interface FeedBatch {
  readonly position: Position;
  readonly bytes: Uint8Array;
}

/** Returns false to apply backpressure. The sink's owner calls `pump` again once it has drained. */
export type FeedSink = (message: FeedMessage) => boolean;

export interface PublisherLimits {
  /** The size and count limits for the batches that are cached for reconnecting followers. */
  readonly recentMaxBytes: number;
  readonly recentMaxCount: number;
}

const PUBLISHER_LIMITS: PublisherLimits = { recentMaxBytes: 8 << 20, recentMaxCount: 20_000 };

export class Publisher {
  readonly #followers = new Set<Follower>();
  #image = ClusterImage.empty;
  #recent: FeedBatch[] = [];
  #recentBytes = 0;
  /** The lowest position from which a follower can resume without a snapshot. */
  #floor: Position = 0n;

  constructor(readonly limits: PublisherLimits = PUBLISHER_LIMITS) {}

  get image(): ClusterImage {
    return this.#image;
  }

  /** Publishes a committed batch that has already been applied, resulting in `image`. */
  applied(image: ClusterImage, bytes: Uint8Array): void {
    this.#image = image;
    this.#publish({ position: image.position, bytes });
  }

  /** Publishes a committed batch before replaying it locally, so that followers can replay it in parallel. */
  committed(batch: FeedBatch, replay: () => ClusterImage): ClusterImage {
    this.#publish(batch);
    this.#image = replay();
    return this.#image;
  }

  /** The position of the newest batch, or of the snapshot. */
  get #end(): Position {
    return this.#recent.at(-1)?.position ?? this.#floor;
  }

  #publish(batch: FeedBatch): void {
    assert(batch.position > this.#end, "batches are published in order");
    this.#recent.push(batch);
    this.#recentBytes += batch.bytes.length;
    let drop = 0;
    while (
      this.#recent.length - drop > this.limits.recentMaxCount ||
      (this.#recentBytes > this.limits.recentMaxBytes && this.#recent.length - drop > 1)
    ) {
      const oldest = this.#recent[drop++];
      assert(oldest !== undefined, "the loop ends before the newest batch");
      this.#recentBytes -= oldest.bytes.length;
      this.#floor = oldest.position;
    }
    if (drop > 0) this.#recent = this.#recent.slice(drop);
    for (const follower of this.#followers) follower.pump();
  }

  /** Called after the state machine was restored from a snapshot. Followers that are behind get a snapshot too. */
  restored(image: ClusterImage): void {
    this.#image = image;
    this.#recent = [];
    this.#recentBytes = 0;
    this.#floor = image.position;
    for (const follower of this.#followers) follower.pump();
  }

  follow(from: Position, sink: FeedSink): Follower {
    const follower = new Follower(this, from, sink);
    this.#followers.add(follower);
    follower.pump();
    return follower;
  }

  get followerCount(): number {
    return this.#followers.size;
  }

  /** @internal */
  drop(follower: Follower): void {
    this.#followers.delete(follower);
  }

  /** @internal Returns the batches after `position`, up to about one block in size, or null if a snapshot is needed. */
  after(position: Position): readonly FeedBatch[] | null {
    if (position < this.#floor || position > this.#end) return null;
    // Most followers are near the end.
    const first = this.#recent.findLastIndex((batch) => batch.position <= position) + 1;
    const out: FeedBatch[] = [];
    let bytes = 0;
    for (let i = first; i < this.#recent.length && bytes < SNAPSHOT_BLOCK_BYTES; i++) {
      const batch = this.#recent[i] as FeedBatch; // i is in range
      out.push(batch);
      bytes += batch.bytes.length;
    }
    return out;
  }
}

interface SnapshotUnderWay {
  readonly position: Position;
  readonly blocks: IterableIterator<Uint8Array>;
  next: Uint8Array | null;
  first: boolean;
}

export class Follower {
  #position: Position;
  #snapshot: SnapshotUnderWay | null = null;
  #greeted = false;
  #closed = false;
  #pumping = false;

  constructor(
    readonly publisher: Publisher,
    from: Position,
    readonly sink: FeedSink,
  ) {
    this.#position = from;
  }

  /** Sends until there is nothing to send or the sink is full. */
  pump(): void {
    if (this.#pumping) return; // a sink may signal a drain during a send
    this.#pumping = true;
    try {
      while (!this.#closed && this.#step());
    } finally {
      this.#pumping = false;
    }
  }

  close(): void {
    this.#closed = true;
    this.publisher.drop(this);
  }

  /** @returns whether to continue sending */
  #step(): boolean {
    if (this.#snapshot !== null) return this.#snapshotStep(this.#snapshot);
    const batches = this.publisher.after(this.#position);
    if (batches === null) {
      const image = this.publisher.image;
      // A follower that is ahead of this controller has only committed metadata, so wait instead of rewinding it.
      if (this.#position > image.position) return false;
      const blocks = snapshotBlocks(image);
      this.#snapshot = { position: image.position, blocks, next: taken(blocks), first: true };
      return true;
    }
    const last = batches.at(-1);
    if (last === undefined) {
      if (this.#greeted) return false;
      this.#greeted = true;
      return this.sink({ kind: "current", position: this.#position });
    }
    this.#greeted = true;
    this.#position = last.position;
    return this.sink({ kind: "batches", batches });
  }

  #snapshotStep(snapshot: SnapshotUnderWay): boolean {
    const block = snapshot.next;
    assert(block !== null, "a snapshot in progress has a next block");
    snapshot.next = taken(snapshot.blocks);
    const last = snapshot.next === null;
    if (last) {
      this.#snapshot = null;
      this.#position = snapshot.position;
      this.#greeted = true;
    }
    const first = snapshot.first;
    snapshot.first = false;
    return this.sink({ kind: "snapshot", position: snapshot.position, block, first, last });
  }
}

function taken(blocks: IterableIterator<Uint8Array>): Uint8Array | null {
  const next = blocks.next();
  return next.done === true ? null : next.value;
}
