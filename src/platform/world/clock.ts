/** Time: monotonic for durations and deadlines, wall time for timestamps in records and logs. */
export interface Clock {
  /** Monotonic milliseconds with a fraction, from an arbitrary start. */
  nowMs(): number;
  /** Whole milliseconds since 1970. May jump. */
  wallMs(): number;
  /** Runs `fn` once, not before `delayMs` have passed. Fires in order of deadline, then of creation. */
  after(delayMs: number, fn: () => void): Timer;
  /** Resolves after `delayMs`. */
  sleep(delayMs: number): Promise<void>;
  /**
   * Runs `fn` at the end of this tick, after the current event and already queued events. Callbacks run in FIFO order.
   */
  soon(fn: () => void): void;
  /** Lets other events of this thread run: for long synchronous work cut into pieces. */
  yield(): Promise<void>;
}

export interface Timer {
  /** No effect once it has fired. */
  cancel(): void;
}
