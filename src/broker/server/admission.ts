/**
 * Holds back requests until this broker can serve them. A broker that has just started has no metadata, a part of it, or that of a controller that lags: clients would see no brokers
 * and no topics, and access rules and passwords that were removed long ago would apply again. So requests wait until the active controller has unfenced this broker, and its metadata
 * shows that. Apache Kafka begins to serve at the same moment. Later, requests wait while all brokers are fenced, as a single one is after its machine was suspended.
 *
 * The wait is bounded: then the connection is closed, and the client retries, here or at another broker.
 */
import type { NodeId } from "../../platform/base/ids.js";
import type { Coordination } from "../../controller/coordination/coordination.js";
import type { MetadataImage } from "../../controller/metadata/image.js";
import { Signal } from "../../platform/world/signal.js";
import type { World } from "../../platform/world/world.js";

/** Longer than an election takes, and shorter than clients' timeouts, which are 10 s at least. */
export const ADMISSION_MAX_MS = 5_000;

export class Admission {
  /** True once this broker has had a session with the active controller, also if it loses that later. */
  hasJoined = false;
  /** Requests are served. */
  isOpen = false;
  #wasUnfenced = false;
  #closed = false;
  #isHeld = false;
  readonly #changed: Signal;

  constructor(
    readonly world: World,
    readonly nodeId: NodeId,
    readonly coordination: Pick<Coordination, "onSession" | "onImage" | "image">,
  ) {
    this.#changed = new Signal(world);
    coordination.onSession((state) => {
      if (state !== "active" || this.hasJoined) return;
      this.hasJoined = true;
      this.#update(coordination.image);
    });
    coordination.onImage((image) => this.#update(image));
  }

  /** @returns false if the client should retry, maybe at another broker */
  async wait(): Promise<boolean> {
    const { clock } = this.world;
    const untilMs = clock.nowMs() + ADMISSION_MAX_MS;
    while (!this.isOpen) {
      const leftMs = untilMs - clock.nowMs();
      if (leftMs <= 0 || this.#closed) return false;
      await this.#changed.wait(leftMs);
    }
    return true;
  }

  /** Keeps requests waiting for longer, at the start. @returns what ends that */
  hold(): () => void {
    this.#isHeld = true;
    this.isOpen = false;
    return () => {
      this.#isHeld = false;
      this.#update(this.coordination.image);
    };
  }

  /** Ends all waits: the broker shuts down. */
  close(): void {
    this.#closed = true;
    this.#changed.notify();
  }

  #update(image: MetadataImage): void {
    if (!this.hasJoined || this.#isHeld) return;
    const isUnfenced = image.broker(this.nodeId)?.fenced === false;
    this.#wasUnfenced ||= isUnfenced;
    this.isOpen = isUnfenced || (this.#wasUnfenced && hasUnfencedBroker(image));
    if (this.isOpen) this.#changed.notify();
  }
}

function hasUnfencedBroker(image: MetadataImage): boolean {
  for (const { fenced } of image.brokers()) if (!fenced) return true;
  return false;
}
