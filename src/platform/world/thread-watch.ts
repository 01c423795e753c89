/** How busy a thread is, to explain slow requests. Times are those of the World's clock. */
export interface ThreadWatch {
  /** How long its event loop has been active, from an arbitrary start. */
  busyMs(): number;
  end(): void;
}

/** Garbage collection paused the thread. */
export interface Pause {
  readonly fromMs: number;
  readonly toMs: number;
}
