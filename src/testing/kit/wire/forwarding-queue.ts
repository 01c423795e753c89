/**
 * The queue of request bytes for the broker. It blocks while the broker pauses reading or an earlier request is held.
 */
import type { Interception } from "./interceptor-interfaces.js";

export class ForwardingQueue {
  onData: (chunk: Uint8Array) => void = () => undefined;
  onFinish: () => void = () => undefined;
  isPaused = false;
  #waiting: { readonly bytes: Uint8Array; readonly passage: Interception | null }[] = [];
  #bytes = 0;
  #end: "none" | "due" | "delivered" = "none";

  get bytes(): number {
    return this.#bytes;
  }

  get isHolding(): boolean {
    return this.#waiting.some(({ passage }) => passage?.isHeld() === true);
  }

  /** @param passage the request that these bytes complete, if any */
  add(bytes: Uint8Array, passage: Interception | null): void {
    this.#waiting.push({ bytes, passage });
    this.#bytes += bytes.length;
  }

  /** Signals end of stream to the broker once the queued bytes are delivered. */
  finish(): void {
    if (this.#end === "none") this.#end = "due";
  }

  clear(): void {
    this.#waiting = [];
    this.#bytes = 0;
  }

  /** @returns whether there was something to deliver */
  deliverNext(): boolean {
    const [next] = this.#waiting;
    if (next === undefined) {
      if (this.#end !== "due") return false;
      this.#end = "delivered";
      this.onFinish();
      return true;
    }
    if (this.isPaused || next.passage?.isHeld() === true) return false;
    this.#waiting.shift();
    this.#bytes -= next.bytes.length;
    next.passage?.onForwarded();
    this.onData(next.bytes);
    return true;
  }
}
