/**
 * Delays requests until this broker can serve them. After startup, its metadata may be missing, partial or stale:
 * clients would see no brokers or topics, and long-deleted ACLs and passwords would apply again. As in Apache Kafka,
 * requests therefore wait until the metadata shows that the active controller has unfenced this broker. Later, they
 * wait only while all brokers are fenced, as happens to a single broker after its machine was suspended.
 *
 * When the wait times out, the connection is closed and the client retries on any broker.
 */
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { Coordination } from "../../controller/coordination/broker-facing-interface.js";
import type { MetadataImage } from "../../controller/metadata/image-interfaces.js";
import { Signal } from "../../platform/world/signal.js";
import type { World } from "../../platform/world/world.js";

/** Longer than an election, and shorter than client timeouts, which are at least 10 s. */
export const ADMISSION_MAX_MS = 5_000;

export class RequestAdmission {
  /** True once this broker has had a session with the active controller, even if the session is later lost. */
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

  /** Keeps admission closed during startup. @returns a function that releases the hold */
  hold(): () => void {
    this.#isHeld = true;
    this.isOpen = false;
    return () => {
      this.#isHeld = false;
      this.#update(this.coordination.image);
    };
  }

  /** Cancels all waits at shutdown. */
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
