/** What a `Link`, which knows bytes and order, asks about each request. Frames have their length. */

export interface Inspector {
  /** A fault may strike the next request, so no part of it goes to the broker before all of it has come. */
  readonly needsWholeFrames: boolean;
  onRequest(frame: Buffer, state: RequestState): Passage;
  /** The client has closed the connection of its own accord. */
  onClientClose(): void;
  onEnd(): void;
}

/**
 * - `begun`: the broker has a part of the request already
 * - `silent`: a response before it was dropped
 * - `closing`: the connection closes before its turn
 */
export type RequestState = "open" | "begun" | "silent" | "closing";

/** The way of one request. */
export interface Passage {
  /** What the broker gets; null: nothing. */
  readonly forward: Buffer | null;
  /** The broker responds to that. */
  readonly awaitsBroker: boolean;
  /** What is known already to become of the response. */
  readonly fate: Fate;
  /** It waits in front of the broker, and so do the requests behind it. */
  isHeld(): boolean;
  onForwarded(): void;
  /** Called once: with the broker's response, or at once with null if none is awaited. */
  outcome(response: Buffer | null, state: "open" | "silent"): Outcome;
  /** Called once, with what the client got. */
  onDone(response: Buffer | null): void;
}

/** `cut`: half of the response, then the connection closes. */
export type Fate = "send" | "drop" | "close" | "cut";

export interface Outcome {
  readonly fate: Fate;
  /** Null if there is none, as with acks=0. */
  readonly response: Buffer | null;
  /** From now on. It shrinks when a fault is cleared. */
  delayMs(): number;
  /** The fault that drops the response was cleared. */
  isCleared(): boolean;
}

export function plainOutcome(response: Buffer | null, fate: Fate = "send"): Outcome {
  return { fate, response, delayMs: () => 0, isCleared: () => false };
}

/** Of a frame that is no request that we know. */
export function untouched(frame: Buffer): Passage {
  return {
    forward: frame,
    awaitsBroker: true,
    fate: "send",
    isHeld: () => false,
    onForwarded: () => undefined,
    outcome: (response) => plainOutcome(response),
    onDone: () => undefined,
  };
}
