/**
 * Amounts over the last hour by minutes, and over the last five minutes by 10 s. It has no timer: whoever counts says what time it is. Only steps in which something was counted
 * take memory, 90 rows at most.
 */
export const SPANS = { "1h": { stepMs: 60_000, steps: 60 }, "5m": { stepMs: 10_000, steps: 30 } } as const;

export type Span = (typeof SPANS)[keyof typeof SPANS];

const STEP_MS = SPANS["5m"].stepMs;

/** When the first step of a span begins whose last one runs at `nowMs`. */
export const spanStartMs = ({ stepMs, steps }: Span, nowMs: number): number =>
  (Math.floor(nowMs / stepMs) - steps + 1) * stepMs;

/** The time that `History.lately` is about: 10 to 20 s. */
export const latelyMs = (nowMs: number): number => STEP_MS + (nowMs % STEP_MS);

export class History {
  /** Of the running step, which began at `#startMs`. */
  readonly #amounts: number[];
  #startMs = 0;
  /** Rows of finished steps, one after the other: the step's start, then its amounts. */
  readonly #minutes: number[] = [];
  readonly #steps: number[] = [];

  /** @param width how many kinds of amounts there are */
  constructor(readonly width: number) {
    this.#amounts = Array.from({ length: width }, () => 0);
  }

  /** Runs for each batch. A time that is a little in the past counts as now. */
  add(wallMs: number, column: number, amount: number): void {
    if (wallMs >= this.#startMs + STEP_MS || wallMs < this.#startMs - SPANS["1h"].stepMs) this.#beginStep(wallMs);
    this.#amounts[column] = (this.#amounts[column] ?? 0) + amount;
  }

  /** Adds its amounts to `sums[column][step]`. */
  sumInto(sums: readonly number[][], span: Span, nowMs: number): void {
    const startMs = spanStartMs(span, nowMs);
    this.#each(span, (atMs, column, amount) => {
      const [sum, step] = [sums[column], Math.floor((atMs - startMs) / span.stepMs)];
      if (sum?.[step] !== undefined) sum[step] += amount;
    });
  }

  /** By column, in the running step and the one before. */
  lately(nowMs: number): readonly number[] {
    const sums = this.#amounts.map(() => 0);
    const fromMs = nowMs - latelyMs(nowMs);
    const add = (atMs: number, column: number, amount: number) => {
      if (atMs >= fromMs && atMs <= nowMs) sums[column] = (sums[column] ?? 0) + amount;
    };
    if (this.#startMs >= fromMs) this.#each(SPANS["5m"], add, 1);
    return sums;
  }

  /** @param last how many of the finished steps */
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

/** For `History.sumInto`. */
export const noSums = (width: number, { steps }: Span): readonly number[][] =>
  Array.from({ length: width }, () => Array.from({ length: steps }, () => 0));
