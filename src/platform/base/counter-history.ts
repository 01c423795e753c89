/**
 * A history of counters: the last hour in one-minute steps, and the last five minutes in 10 s steps. There is no timer,
 * because callers pass the time. Only non-empty steps are stored, in at most 90 rows.
 */
export const SPANS = { "1h": { stepMs: 60_000, steps: 60 }, "5m": { stepMs: 10_000, steps: 30 } } as const;

export type Span = (typeof SPANS)[keyof typeof SPANS];

const STEP_MS = SPANS["5m"].stepMs;

/** The start time of a span whose last step contains `nowMs`. */
export const spanStartMs = ({ stepMs, steps }: Span, nowMs: number): number =>
  (Math.floor(nowMs / stepMs) - steps + 1) * stepMs;

/** The duration that `CounterHistory.lately` covers: 10 to 20 s. */
export const latelyMs = (nowMs: number): number => STEP_MS + (nowMs % STEP_MS);

export class CounterHistory {
  /** The counters of the current step, which began at `#startMs`. */
  readonly #amounts: number[];
  #startMs = 0;
  /** Finished steps as flattened rows: the step's start time, followed by its counters. */
  readonly #minutes: number[] = [];
  readonly #steps: number[] = [];

  /** @param width the number of counters (columns) */
  constructor(readonly width: number) {
    this.#amounts = Array.from({ length: width }, () => 0);
  }

  /** Called for every batch. A time slightly in the past is counted in the current step. */
  add(wallMs: number, column: number, amount: number): void {
    if (wallMs >= this.#startMs + STEP_MS || wallMs < this.#startMs - SPANS["1h"].stepMs) this.#beginStep(wallMs);
    this.#amounts[column] = (this.#amounts[column] ?? 0) + amount;
  }

  /** Adds this history's counters to `sums[column][step]`. */
  sumInto(sums: readonly number[][], span: Span, nowMs: number): void {
    const startMs = spanStartMs(span, nowMs);
    this.#each(span, (atMs, column, amount) => {
      const [sum, step] = [sums[column], Math.floor((atMs - startMs) / span.stepMs)];
      if (sum?.[step] !== undefined) sum[step] += amount;
    });
  }

  /** Each column's total over the current and the previous step. */
  lately(nowMs: number): readonly number[] {
    const sums = this.#amounts.map(() => 0);
    const fromMs = nowMs - latelyMs(nowMs);
    const add = (atMs: number, column: number, amount: number) => {
      if (atMs >= fromMs && atMs <= nowMs) sums[column] = (sums[column] ?? 0) + amount;
    };
    if (this.#startMs >= fromMs) this.#each(SPANS["5m"], add, 1);
    return sums;
  }

  /** @param last how many of the latest finished steps to visit */
  #each(span: Span, visit: (atMs: number, column: number, amount: number) => void, last = Infinity): void {
    const rows = span === SPANS["1h"] ? this.#minutes : this.#steps;
    const stride = this.width + 1;
    for (let at = Math.max(0, rows.length - last * stride); at < rows.length; at += stride)
      for (let column = 0; column < this.width; column++) visit(rows[at] ?? 0, column, rows[at + 1 + column] ?? 0);
    this.#amounts.forEach((amount, column) => visit(this.#startMs, column, amount));
  }

  #beginStep(wallMs: number): void {
    if (wallMs < this.#startMs)
      this.#minutes.length = this.#steps.length = 0; // the clock was set back
    else if (this.#amounts.some((amount) => amount !== 0)) {
      this.#keep(this.#minutes, SPANS["1h"]);
      this.#keep(this.#steps, SPANS["5m"]);
    }
    this.#amounts.fill(0);
    this.#startMs = wallMs - (wallMs % STEP_MS);
  }

  #keep(rows: number[], span: Span): void {
    const stride = this.width + 1;
    const atMs = this.#startMs - (this.#startMs % span.stepMs);
    while ((rows[0] ?? Infinity) < spanStartMs(span, atMs)) rows.splice(0, stride);
    const first = rows.length - this.width;
    if (rows[first - 1] !== atMs) rows.push(atMs, ...this.#amounts);
    else this.#amounts.forEach((amount, column) => (rows[first + column] = (rows[first + column] ?? 0) + amount));
  }
}

/** Creates zeroed sums for `CounterHistory.sumInto`. */
export const noSums = (width: number, { steps }: Span): readonly number[][] =>
  Array.from({ length: width }, () => Array.from({ length: steps }, () => 0));
