/** The interfaces through which `Link` decides how to handle each request. All frames include the length prefix. */

export interface Inspector {
  /** Whether a fault may match the next request, which must then be fully received before it is forwarded. */
  readonly needsWholeFrames: boolean;
  onRequest(frame: Buffer, state: RequestState): Interception;
  /** Called when the client closes the connection for a reason other than a fault. */
  onClientClose(): void;
  onEnd(): void;
}

/**
 * The connection's state when a request arrives:
 * - `begun`: part of the request has already been forwarded
 * - `silent`: an earlier response was dropped
 * - `closing`: the connection will close before this request is reached
 */
export type RequestState = "open" | "begun" | "silent" | "closing";

/** The handling of one intercepted request and its response. */
export interface Interception {
  /** The frame to forward to the broker, or null to forward nothing. */
  readonly forward: Buffer | null;
  /** Whether the broker will respond to the forwarded frame. */
  readonly awaitsBroker: boolean;
  /** The action for the response, as far as it is known when the request arrives. */
  readonly fate: Fate;
  /** Whether the request is being held back from the broker, which also blocks later requests. */
  isHeld(): boolean;
  onForwarded(): void;
  /** Called once with the broker's response, or immediately with null if no response is expected. */
  outcome(response: Buffer | null, state: "open" | "silent"): Outcome;
  /** Called once with the response that the client received, or null if it received none. */
  onDone(response: Buffer | null): void;
}

/** The action for a response. `cut` sends half of the response and then closes the connection. */
export type Fate = "send" | "drop" | "close" | "cut";

export interface Outcome {
  readonly fate: Fate;
  /** Null if there is no response, as with acks=0. */
  readonly response: Buffer | null;
  /** The delay, measured from when the response became ready. It decreases when a fault is cleared. */
  delayMs(): number;
  /** Whether the fault that dropped the response has been cleared. */
  isCleared(): boolean;
}

export function plainOutcome(response: Buffer | null, fate: Fate = "send"): Outcome {
  return { fate, response, delayMs: () => 0, isCleared: () => false };
}

/** Passes a frame that is not a known request through unchanged. */
export function untouched(frame: Buffer): Interception {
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
