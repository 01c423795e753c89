/**
 * A proxy between a client's connection and the broker. It keeps requests and responses in order under any fault.
 *
 *   client ─▶ Frames ─▶ queue ──▶ broker
 *   client ◀─ slots ◀── Frames ◀─ broker      one slot for each request
 */
import type { Clock, Timer } from "../../../platform/world/clock.js";
import { type Connection, type ConnectionEnd, CONNECTION_MARKS, type Remote } from "../../../platform/world/network.js";
import type { TlsPeer } from "../../../platform/world/tls-option-types.js";
import { LenientFrameSplitter, LENGTH_BYTES } from "./lenient-frame-splitter.js";
import { ForwardingQueue } from "./forwarding-queue.js";
import {
  type Inspector,
  type Outcome,
  type Interception,
  type RequestState,
  untouched,
} from "./interceptor-interfaces.js";

/** The default `socket.request.max.bytes`. From the first larger request on, data is forwarded without inspection. */
const REQUEST_MAX_BYTES = 100 << 20;
/** The number of pending requests above which reading from the client is paused. */
const SLOTS_MAX = 1_024;

interface Slot {
  readonly passage: Interception;
  outcome: Outcome | null;
  readyMs: number;
}

const nothing = () => undefined;

export class ProxyConnection implements Connection {
  readonly remote: Remote;
  readonly local: Remote;
  declare readonly tls?: TlsPeer;
  #onEnd: (end: ConnectionEnd) => void = nothing;
  #onDrain: () => void = nothing;

  readonly #requests = new LenientFrameSplitter(REQUEST_MAX_BYTES);
  /**
   * Bytes of the incomplete request already forwarded. Early forwarding lets the broker reject a request by its length.
   */
  #begunBytes = 0;
  readonly #inbox = new ForwardingQueue();

  readonly #responses = new LenientFrameSplitter(Infinity);
  readonly #slots: Slot[] = [];
  #slotsBytes = 0;
  #timer: Timer | null = null;
  /** The last response that was dropped. */
  #dropped: Outcome | null = null;
  /** Whether a fault will close the connection once the earlier responses have been sent. */
  #isDoomed = false;
  #state: "open" | "finishing" | "closed" = "open";

  #isBrokerCongested = false;
  #isClientPaused = false;
  #isClientCongested = false;
  #isRunning = false;

  constructor(
    private readonly client: Connection,
    private readonly inspector: Inspector,
    private readonly clock: Clock,
  ) {
    this.remote = client.remote;
    this.local = client.local;
    if (client.tls !== undefined) this.tls = client.tls;
    client.onData((chunk) => this.#receive(chunk));
    client.onFinish(() => this.#onClientFinish());
    client.onEnd((end) => this.#end(end));
    client.onDrain(() => {
      this.#isClientCongested = false;
      this.run();
    });
  }

  onData(callback: (chunk: Uint8Array) => void): void {
    this.#inbox.onData = callback;
  }

  onFinish(callback: () => void): void {
    this.#inbox.onFinish = callback;
  }

  onEnd(callback: (end: ConnectionEnd) => void): void {
    this.#onEnd = callback;
  }

  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }

  write(parts: readonly Uint8Array[], release?: () => void): boolean {
    if (this.#state === "open")
      for (const part of parts) for (const { bytes } of this.#responses.push(part)) this.#onResponse(bytes);
    this.run();
    // The parts have been copied. An empty write calls `release` asynchronously, even if the connection has closed.
    if (release !== undefined) this.#send([], release);
    if (this.#isClientCongested || this.#slotsBytes > CONNECTION_MARKS.highBytes) this.#isBrokerCongested = true;
    return !this.#isBrokerCongested;
  }

  queuedBytes(): number {
    return this.#slotsBytes + this.client.queuedBytes();
  }

  pause(): void {
    this.#inbox.isPaused = true;
    this.run();
  }

  resume(): void {
    this.#inbox.isPaused = false;
    this.run();
  }

  finish(): void {
    if (this.#state === "open") this.#state = "finishing";
    this.run();
  }

  destroy(): void {
    this.#stop();
    this.client.destroy();
  }

  /** Forwards all requests and responses that are ready. Must also be called when a fault ends. */
  run(): void {
    if (this.#isRunning) return; // reentrant call from the broker, whose changes the running loop picks up
    this.#isRunning = true;
    try {
      while (this.#state !== "closed" && (this.#respond() || this.#inbox.deliverNext() || this.#drain()));
    } finally {
      this.#isRunning = false;
    }
    const isFull = this.#inbox.bytes > CONNECTION_MARKS.highBytes || this.#slots.length > SLOTS_MAX;
    const pauses = this.#state !== "closed" && (isFull || this.#inbox.isPaused || this.#isClientCongested);
    if (pauses === this.#isClientPaused) return;
    this.#isClientPaused = pauses;
    if (pauses) this.client.pause();
    else this.client.resume();
  }

  #receive(chunk: Uint8Array): void {
    if (this.#state === "closed") return;
    for (const { is, bytes } of this.#requests.push(chunk)) {
      if (is === "frame") this.#onRequest(bytes);
      else if (!this.#isDoomed) this.#inbox.add(bytes.subarray(this.#begunBytes), null);
      this.#begunBytes = 0;
    }
    const { partial } = this.#requests;
    const state = this.#requestState();
    if (partial.length > 0 && (state === "begun" || (state === "open" && !this.inspector.needsWholeFrames))) {
      const part = partial.subarray(this.#begunBytes);
      // A partial length prefix is copied, because its buffer is reused.
      this.#inbox.add(partial.length <= LENGTH_BYTES ? Buffer.from(part) : part, null);
      this.#begunBytes = partial.length;
    }
    this.run();
  }

  #requestState(): RequestState {
    if (this.#isDoomed) return "closing";
    if (this.#begunBytes > 0) return "begun";
    return this.#isSilentBefore(null) ? "silent" : "open";
  }

  #isSilentBefore(slot: Slot | null): boolean {
    const first = this.#slots.find((one) => one === slot || (one.outcome ?? one.passage).fate === "drop");
    return this.#dropped !== null || (first !== undefined && first !== slot);
  }

  #onRequest(frame: Buffer): void {
    const passage = this.inspector.onRequest(frame, this.#requestState());
    const { forward, awaitsBroker, fate } = passage;
    if (forward !== null && !this.#isDoomed) this.#inbox.add(forward.subarray(this.#begunBytes), passage);
    if (fate === "close" || fate === "cut") this.#isDoomed = true;
    const slot: Slot = { passage, outcome: null, readyMs: 0 };
    this.#slots.push(slot);
    if (awaitsBroker) return;
    // No response will signal completion, so send EOF: the broker closes its side after handling all requests.
    if (forward !== null && fate === "close") this.#inbox.finish();
    this.#settle(slot, null);
  }

  #onResponse(frame: Buffer): void {
    let slot = this.#slots.find(({ outcome }) => outcome === null);
    if (slot === undefined) this.#slots.push((slot = { passage: untouched(frame), outcome: null, readyMs: 0 }));
    this.#settle(slot, frame);
  }

  #settle(slot: Slot, response: Buffer | null): void {
    slot.outcome = slot.passage.outcome(response, this.#isSilentBefore(slot) ? "silent" : "open");
    slot.readyMs = this.clock.nowMs();
    this.#slotsBytes += slot.outcome.response?.length ?? 0;
  }

  /** Sends, drops or cuts the next response if it is ready. Like `#drain`, returns whether it made progress. */
  #respond(): boolean {
    this.#timer?.cancel();
    this.#timer = null;
    if (this.#dropped?.isCleared() === true) return this.#close([]);
    const [slot] = this.#slots;
    if (slot?.outcome == null) return this.#state === "finishing" && this.#finishClient();
    const { passage, outcome, readyMs } = slot;
    const { fate, response } = outcome;
    const waitMs = readyMs + outcome.delayMs() - this.clock.nowMs();
    if (waitMs > 0) {
      this.#timer = this.clock.after(waitMs, () => this.run());
      return false;
    }
    const awaitsFinish = fate === "close" && passage.forward !== null && !passage.awaitsBroker;
    if (awaitsFinish && this.#state === "open") return false;
    if (fate === "close") return this.#close([]);
    // A response must not overtake a dropped response.
    if (fate !== "drop" && response !== null && this.#dropped !== null) return this.#close([]);
    if (fate === "cut") return this.#close(response === null ? [] : [response.subarray(0, response.length >> 1)]);
    this.#slots.shift();
    this.#slotsBytes -= response?.length ?? 0;
    if (fate === "drop") this.#dropped = outcome;
    else if (response !== null) this.#send([response]);
    passage.onDone(fate === "drop" ? null : response);
    return true;
  }

  #drain(): boolean {
    if (!this.#isBrokerCongested || this.#isClientCongested || this.#slotsBytes >= CONNECTION_MARKS.lowBytes)
      return false;
    this.#isBrokerCongested = false;
    this.#onDrain();
    return true;
  }

  #send(parts: readonly Uint8Array[], release?: () => void): void {
    if (!this.client.write(parts, release)) this.#isClientCongested = true;
  }

  #finishClient(): true {
    this.#stop();
    this.client.finish();
    return true;
  }

  /** Closes the connection after the earlier responses and `last` have been written. */
  #close(last: readonly Uint8Array[]): true {
    this.#stop();
    this.client.write(last, () => this.client.destroy());
    return true;
  }

  #onClientFinish(): void {
    this.#noteClientClose();
    // Close now, because dropped responses never arrive, and a held JoinGroup would add a member that has left.
    if (this.#isSilentBefore(null) || this.#inbox.isHolding) this.#close([]);
    this.#inbox.finish();
    this.run();
  }

  #noteClientClose(): void {
    if (this.#state === "open" && this.#requestState() !== "silent" && !this.#isDoomed) this.inspector.onClientClose();
  }

  #stop(): void {
    this.#state = "closed";
    this.#timer?.cancel();
    this.#timer = null;
    this.#inbox.clear();
    this.#slotsBytes = 0;
    for (const { passage } of this.#slots.splice(0)) passage.onDone(null);
  }

  #end(end: ConnectionEnd): void {
    this.#noteClientClose();
    this.#stop();
    this.#isClientPaused = false;
    this.inspector.onEnd();
    this.#onEnd(end);
  }
}
