import { Semaphore } from "../../platform/base/semaphore.js";
import { REGISTRY_LIMITS } from "./limits.js";
import { refuse } from "./refusal.js";

/** A call while it is being answered. */
export interface PendingCall {
  /** What it holds in memory while it waits. */
  readonly bytes: number;
  /** @throws RegistryRefusal once the call has been answered, so that no more is done for it */
  checkWanted(): void;
  /** Lets the broker's other work run, if the call is large: each pass over its schema takes milliseconds. */
  pause(): Promise<void>;
}

/** Runs the work of one call at a time, in order, and refuses when too much waits. */
export class CallQueue {
  readonly #turns = new Semaphore(1);
  #calls = 0;
  #bytes = 0;

  /** @param purpose ends the sentence "Too many requests wait to …" */
  constructor(
    private readonly purpose: string,
    private readonly bytesMax: number,
  ) {}

  async run<T>(call: PendingCall, work: () => Promise<T>): Promise<T> {
    if (this.#calls >= REGISTRY_LIMITS.waitingCalls || (this.#calls > 0 && this.#bytes + call.bytes > this.bytesMax))
      refuse("busy", `Too many requests are waiting to ${this.purpose}. Try again later.`);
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
