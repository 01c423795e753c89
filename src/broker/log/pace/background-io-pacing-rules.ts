/**
 * Decides the size of the next background I/O step and the pause before it. An fsync waits for the writes and discards
 * already queued on the device. The step size bounds that wait, and the pause limits how many fsyncs are affected.
 */
export const STEP_MIN_BYTES = 1024 * 1024;
export const STEP_MAX_BYTES = 16 * 1024 * 1024;
/** The maximum pause, which bounds how long pacing can delay a shutdown or the reaction to low disk space. */
export const PAUSE_MAX_MS = 100;
/** Background work gets at least a fifth of the time, however slow fsyncs are. */
const PAUSE_RATIO_MAX = 4;
const RECOVERY = 1.1;
/** Background work pauses only if it runs at least this many times as fast as the writes that create it. */
export const KEEP_UP = 2;

export interface Pace {
  readonly stepBytes: number;
  /** The pause as a multiple of the step's duration. */
  readonly pauseRatio: number;
  readonly pauseMs: number;
  /** Work that must be done without a pause, to keep up with ingest. */
  readonly owedBytes: number;
}

export interface Step {
  readonly bytes: number;
  readonly tookMs: number;
  /** Bytes that were ingested since the previous step ended. */
  readonly ingestedBytes: number;
  /** Background I/O has delayed an fsync since the previous step ended. */
  readonly hasDelayed: boolean;
}

export const FIRST_PACE: Pace = { stepBytes: STEP_MIN_BYTES, pauseRatio: 1, pauseMs: 0, owedBytes: 0 };

export function nextPace(pace: Pace, step: Step): Pace {
  const owedBytes = Math.max(0, pace.owedBytes + KEEP_UP * step.ingestedBytes - step.bytes);
  const wantedBytes = Math.floor(pace.stepBytes * (step.hasDelayed ? 1 / 2 : RECOVERY));
  const pauseRatio = step.hasDelayed ? Math.min(PAUSE_RATIO_MAX, pace.pauseRatio + 1) : pace.pauseRatio / RECOVERY;
  return {
    // `owedBytes` may exceed the maximum step, because a slow disk may take as long for a small step as for a large
    // one.
    stepBytes: Math.max(owedBytes, STEP_MIN_BYTES, Math.min(STEP_MAX_BYTES, wantedBytes)),
    pauseRatio,
    pauseMs: owedBytes > 0 ? 0 : Math.min(PAUSE_MAX_MS, Math.floor(pauseRatio * step.tookMs)),
    owedBytes,
  };
}

/** Tracks the upper quartile of undisturbed fsyncs: the estimate is stable when one in four is slower. */
export function nextQuietMs(quietMs: number, tookMs: number): number {
  if (quietMs === 0) return tookMs;
  return quietMs * (tookMs > quietMs ? 1.06 : 0.98);
}

/** The extra millisecond allows for the event loop, which is part of every measured latency. */
export function isDelayed(quietMs: number, tookMs: number): boolean {
  return tookMs > 2 * quietMs + 1;
}
