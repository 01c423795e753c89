import { Semaphore } from "../../platform/base/semaphore.js";
import { REGISTRY_LIMITS } from "./limits.js";
import { rejectCall } from "./errors.js";

/** A registry call in progress. */
export interface PendingCall {
  /** The memory that the call holds while it is queued. */
  readonly bytes: number;
  /** @throws RegistryRejection if a response has already been sent, which cancels the remaining work */
  checkWanted(): void;
  /** Yields to the event loop if the call is large, because each pass over its schema takes milliseconds. */
  pause(): Promise<void>;
}

/** A serial queue of calls, which rejects new calls when it is full. */
export class RegistryRequestQueue {
  readonly #turns = new Semaphore(1);
  #calls = 0;
  #bytes = 0;

  /** @param purpose completes the message "Too many requests are waiting to …" */
  constructor(
    private readonly purpose: string,
    private readonly bytesMax: number,
  ) {}

  async run<T>(call: PendingCall, work: () => Promise<T>): Promise<T> {
    if (this.#calls >= REGISTRY_LIMITS.waitingCalls || (this.#calls > 0 && this.#bytes + call.bytes > this.bytesMax))
      rejectCall("busy", `Too many requests are waiting to ${this.purpose}. Try again later.`);
    this.#calls++;
    this.#bytes += call.bytes;
    try {
      return await this.#turns.run(() => {
        call.checkWanted();
        return work();
      });
    } finally {
      this.#calls--;
      this.#bytes -= call.bytes;
    }
  }
}
