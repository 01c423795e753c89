/**
 * The order of one connection's requests and responses. Requests begin one at a time, as in Kafka, but the next one may
 * begin as soon as the one before is
 * *admitted*: for a Produce, once its batches have their offsets. Responses are sent in the order of the requests.
 */
import { assert } from "../../platform/base/assert.js";

export interface Slot<Response> {
  state: "running" | "admitted" | "answered";
  response: Response | null;
}

export class RequestQueue<Frame, Response> {
  readonly #waiting: Frame[] = [];
  readonly #slots: Slot<Response>[] = [];
  #waitingBytes = 0;

  constructor(
    readonly limits: { readonly slots: number; readonly waitingBytes: number },
    readonly sizeOf: (frame: Frame) => number,
  ) {}

  push(frame: Frame): void {
    this.#waiting.push(frame);
    this.#waitingBytes += this.sizeOf(frame);
  }

  get hasFreeSlot(): boolean {
    return this.#slots.length < this.limits.slots && this.#slots.at(-1)?.state !== "running";
  }

  /** The requests that have not begun, oldest first. */
  get waiting(): readonly Frame[] {
    return this.#waiting;
  }

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** The number of requests that have begun, and whose responses have not been sent. */
  get inFlight(): number {
    return this.#slots.length;
  }

  /** The next request, if it may begin. */
  take(): { readonly frame: Frame; readonly slot: Slot<Response> } | null {
    if (!this.hasFreeSlot) return null;
    const frame = this.#waiting.shift();
    if (frame === undefined) return null;
    this.#waitingBytes -= this.sizeOf(frame);
    const slot: Slot<Response> = { state: "running", response: null };
    this.#slots.push(slot);
    return { frame, slot };
  }

  admit(slot: Slot<Response>): void {
    if (slot.state === "running") slot.state = "admitted";
  }

  respond(slot: Slot<Response>, response: Response): void {
    assert(slot.state !== "answered", "a request has one response");
    slot.state = "answered";
    slot.response = response;
  }

  /** Responses that may be sent now, oldest first. */
  ready(): Response[] {
    const out: Response[] = [];
    for (let head = this.#slots[0]; head !== undefined && head.state === "answered"; head = this.#slots[0]) {
      if (head.response !== null) out.push(head.response);
      this.#slots.shift();
    }
    return out;
  }

  /** True while the connection should be paused. */
  get full(): boolean {
    return this.#waiting.length >= this.limits.slots || this.#waitingBytes >= this.limits.waitingBytes;
  }

  /** Another request waits. */
  get hasNext(): boolean {
    return this.#waiting.length > 0;
  }

  get idle(): boolean {
    return this.#waiting.length === 0 && this.#slots.length === 0;
  }

  /** The connection has ended. @returns responses that were not sent, so that their memory is released */
  abandon(): Response[] {
    const out: Response[] = [];
    for (const slot of this.#slots) if (slot.response !== null) out.push(slot.response);
    this.#slots.length = 0;
    this.#waiting.length = 0;
    this.#waitingBytes = 0;
    return out;
  }
}
