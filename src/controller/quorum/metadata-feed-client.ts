/** Builds the broker's image from any controller's metadata stream, and switches controllers when the stream ends. */
import { backoffMs } from "../../platform/base/backoff.js";
import type { ClusterImage } from "../metadata/image-implementation.js";
import { ImageFollower } from "../metadata/image-follower.js";
import type { ImageChanges } from "../metadata/image-interfaces.js";
import type { Timer } from "../../platform/world/clock.js";
import type { RpcAddress } from "../../platform/world/rpc.js";
import type { World } from "../../platform/world/world.js";
import { decodeCall, encodeCall, WireError } from "../coordination/calls/envelope.js";
import { PacedStream } from "../coordination/calls/paced-stream.js";
import { FEED } from "../coordination/broker-controller-messages.js";
import type { FeedMessage } from "../metadata/stream-to-brokers.js";

const REDIAL = { firstMs: 20, maxMs: 1_000 };
/**
 * How long a lagging stream may deliver nothing before the next controller is tried. This doubles once all controllers
 * have timed out, because older builds send whole blocks, which may take longer on a slow link.
 */
const SILENCE = { firstMs: 2_000, maxMs: 32_000 };

export class MetadataFeedClient {
  readonly #followed = new ImageFollower();
  #attempt = 0;
  #at = 0;
  #closed = false;
  #redial: Timer | null = null;
  /** When the feed was last current, or was replaced. */
  #currentMs: number | null = null;
  /** The number of stream timeouts since the broker was last up to date. */
  #timeouts = 0;
  /** The controller to follow once the snapshot in progress is complete. */
  #deferred: RpcAddress | null = null;
  #awaited: { readonly position: bigint; readonly sinceMs: number } | null = null;
  #stream: PacedStream | null = null;
  #source: RpcAddress | null = null;

  /**
   * @param addresses returns the known controllers in order of preference, with the local one first
   * @param local the controller in this process, whose stream needs no pacing because it does not cross the network
   */
  constructor(
    readonly world: World,
    readonly addresses: () => readonly RpcAddress[],
    readonly onImage: (image: ClusterImage, previous: ClusterImage, changes: ImageChanges) => void,
    readonly local?: RpcAddress,
  ) {}

  get image(): ClusterImage {
    return this.#followed.image;
  }

  /** When anything last arrived on the current stream. */
  get receivedMs(): number {
    return this.#stream?.receivedMs ?? -Infinity;
  }

  start(): void {
    if (this.#closed) return;
    const addresses = this.addresses();
    const address = addresses[this.#at % addresses.length];
    if (address === undefined) return;
    const stream = new PacedStream(this.world.clock, this.world.rpc.open(address, FEED));
    this.#deferred = null;
    this.#stream = stream;
    this.#source = address;
    this.#followed.restart();
    stream.onMessage((bytes) => {
      if (this.#stream !== stream) return;
      try {
        const advance = this.#followed.take(decodeCall<FeedMessage>(bytes).message);
        if (advance !== null) this.onImage(advance.image, advance.previous, advance.changes);
        this.#attempt = 0;
        if (this.#deferred !== null) this.changeTo(this.#deferred);
      } catch (error) {
        if (!(error instanceof WireError)) throw error;
        stream.close();
      }
    });
    stream.onDrain(() => undefined);
    stream.onEnd(() => {
      if (this.#stream !== stream) return;
      this.#stream = null;
      if (this.#closed) return;
      this.#at++;
      this.#redial = this.world.clock.after(backoffMs(this.#attempt++, REDIAL, this.world.random.fraction()), () =>
        this.start(),
      );
    });
    this.#follow(this.image.position);
  }

  /**
   * Switches to the given controller, without waiting for the previous one, which may be frozen, to close its stream.
   */
  changeTo(address: RpcAddress): void {
    const isIt = (other: RpcAddress | null) => other?.host === address.host && other.port === address.port;
    const at = this.addresses().findIndex(isIt);
    const isArriving = this.world.clock.nowMs() - this.receivedMs < this.#silenceMs;
    this.#deferred = this.#followed.isLoading && isArriving ? address : null;
    if (this.#deferred !== null) return;
    if (at < 0 || (this.#stream !== null && isIt(this.#source))) return;
    const before = this.#stream;
    this.#stream = null;
    before?.close();
    this.#redial?.cancel();
    this.#at = at;
    this.start();
  }

  /** Requests a full snapshot, regardless of the local position. */
  takeWhole(): void {
    this.#followed.restart();
    this.#follow(-1n);
  }

  /** How long the local image has been behind the active controller. */
  get lagMs(): number {
    const awaited = this.#awaited;
    return awaited === null || this.image.position >= awaited.position
      ? 0
      : Math.max(1, this.world.clock.nowMs() - awaited.sinceMs);
  }

  /**
   * Detects a stalled stream by comparing the local position with the active controller's. A frozen controller's stream
   * neither advances nor closes.
   *
   * @param position the active controller's metadata position
   */
  watch(position: bigint): void {
    const now = this.world.clock.nowMs();
    if (this.lagMs === 0) this.#awaited = this.image.position >= position ? null : { position, sinceMs: now };
    if (this.image.position >= position || this.#currentMs === null) this.#currentMs = now;
    if (this.image.position >= position) this.#timeouts = 0;
    if (now - Math.max(this.#currentMs, this.receivedMs) <= this.#silenceMs) return;
    this.#currentMs = now;
    this.#timeouts++;
    this.#stream?.close(); // this triggers a connection to the next controller
  }

  close(): void {
    this.#closed = true;
    this.#redial?.cancel();
    this.#stream?.close();
  }

  /** Returns the image position and the connection state, as plain data. */
  inspect() {
    return {
      position: this.image.position,
      at: this.#at % this.addresses().length,
      connected: this.#stream !== null,
      loading: this.#followed.isLoading,
      attempt: this.#attempt,
    };
  }

  get #silenceMs(): number {
    return Math.min(SILENCE.firstMs * 2 ** Math.floor(this.#timeouts / this.addresses().length), SILENCE.maxMs);
  }

  #follow(from: bigint): void {
    const pacing = this.#source === this.local ? {} : { parts: true };
    this.#stream?.send(encodeCall(0, { kind: "follow", from, clusterId: this.image.clusterId, ...pacing }));
  }
}
