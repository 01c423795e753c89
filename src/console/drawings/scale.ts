/** Maps values to positions in a drawing. */
import { assert } from "../../platform/base/assert.js";

export interface Scale {
  at(value: number): number;
  /** Round values, for the labels of the axis. */
  readonly ticks: readonly number[];
}

export interface Ends {
  readonly from: number;
  readonly to: number;
}

/** Returns a linear scale that starts at 0. */
export function linear(max: number, range: Ends): Scale {
  assert(max >= 0, "a linear scale is not negative");
  const step = roundStep(max / 4);
  const count = Math.max(1, Math.ceil(max / step - 1e-9));
  const top = step * count;
  return {
    at: (value) => range.from + ((range.to - range.from) * value) / top,
    ticks: Array.from({ length: count + 1 }, (_, i) => i * step),
  };
}

/** Rounds up to 1, 2 or 5 times a power of ten. */
export function roundStep(min: number): number {
  if (min <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(min));
  const factor = [1, 2, 5, 10].find((one) => one * power >= min * (1 - 1e-9)) ?? 10;
  return factor * power;
}

/** Returns a log scale whose bounds are 1, 2 or 5 times a power of ten. Values of 0 or less map to the lower bound. */
export function logarithmic(values: readonly number[], range: Ends): Scale {
  const positive = values.filter((value) => value > 0);
  const ladder = rungs(Math.min(...positive), Math.max(...positive));
  const [bottom = 1, top = 10] = [ladder[0], ladder[ladder.length - 1]];
  const perFactor = (range.to - range.from) / Math.log(top / bottom);
  const tens = ladder.filter((rung) => Number.isInteger(Math.round(Math.log10(rung) * 1e6) / 1e6));
  return {
    at: (value) => range.from + perFactor * Math.log(Math.max(value, bottom) / bottom),
    ticks: ladder.length <= MAX_TICKS ? ladder : tens,
  };
}
const MAX_TICKS = 8;

/** Returns the part of the series 1, 2, 5, 10, 20, ... that covers the given range, with at least two values. */
function rungs(min: number, max: number): readonly number[] {
  if (!(min > 0 && Number.isFinite(min))) return [1, 10];
  const ladder: number[] = [];
  for (let power = Math.floor(Math.log10(min)); ladder.length < 2 || (ladder[ladder.length - 1] ?? 0) < max; power++) {
    for (const factor of [1, 2, 5]) ladder.push(Number(`${factor}e${power}`));
  }
  const first = ladder.findLastIndex((rung) => rung <= min);
  const last = ladder.findIndex((rung) => rung >= max);
  return ladder.slice(Math.max(0, first), Math.max(first + 1, last) + 1);
}
