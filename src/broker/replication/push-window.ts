/**
 * Flow control of tail replication. A follower grants one window of bytes for all partitions on its connection.
 *
 * A partition with nothing in flight may always get one delivery, so partitions on a stalled disk cannot block the
 * others. Further deliveries need a free part of the window, which the last one may exceed. A partition that has to
 * wait therefore always has a report pending, and that report resumes it.
 */
import { InvariantError } from "../../platform/base/assert.js";

/** Small deliveries count as this many bytes, which bounds their number. */
export const DELIVERY_MIN_BYTES = 512;

export interface TailWindow {
  /** The follower's latest grant. Followers below feature level 6 grant nothing. */
  grantedBytes: number;
  /** The bytes of all partitions that were delivered but not yet reported as synced. */
  usedBytes: number;
}

interface Delivery {
  readonly end: number;
  readonly bytes: number;
  /** The time of sending if the delivery reached the leader's log end; otherwise -Infinity. */
  readonly caughtUpMs: number;
}

/**
 * The deliveries of one partition that the follower has not reported as synced, oldest first. Both sides count them.
 */
export class PushWindow {
  readonly #deliveries: Delivery[] = [];
  /** This partition's share of the window's `usedBytes`. Invariant: 0 <= #bytes <= usedBytes. */
  #bytes = 0;

  constructor(private readonly window: TailWindow) {}

  /** Whether another delivery may be sent. One partition may use only half the window, so that others can pipeline. */
  get maySend(): boolean {
    const { grantedBytes, usedBytes } = this.window;
    return this.#bytes === 0 || (usedBytes < grantedBytes && this.#bytes < grantedBytes / 2);
  }

  add(end: number, bytes: number, caughtUpMs = -Infinity): void {
    const delivery = { end, bytes: Math.max(bytes, DELIVERY_MIN_BYTES), caughtUpMs };
    this.#deliveries.push(delivery);
    this.#count(delivery.bytes);
  }

  /**
   * Releases the deliveries up to this offset. Under steady load, a follower is always several reports behind the log
   * end, so Kafka's comparison with the previous fetch would remove it from the ISR. The send time is used instead.
   * @returns the latest time at which the leader's log ended at or before `end`, or -Infinity if unknown
   */
  release(end: number): number {
    let caughtUpMs = -Infinity;
    for (let first = this.#deliveries[0]; first !== undefined && first.end <= end; first = this.#deliveries[0]) {
      caughtUpMs = Math.max(caughtUpMs, first.caughtUpMs);
      this.#count(-first.bytes);
      this.#deliveries.shift();
    }
    return caughtUpMs;
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.window.usedBytes += bytes;
    if (this.#bytes < 0 || this.#bytes > this.window.usedBytes)
      throw new InvariantError("the window includes the bytes in flight of every partition");
  }
}
