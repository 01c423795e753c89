/** Converts chart values to SVG paths in a square view box, which is stretched to fit. */

export const SIZE = 1_000;

type Values = readonly (number | null)[];

/** Returns an axis maximum such that both the maximum and its half are round numbers. */
export function roundedUp(peak: number, base: number): number {
  if (peak <= 2) return 2;
  const unit = base ** Math.floor(Math.log(peak) / Math.log(base));
  const power = 10 ** Math.floor(Math.log10(peak / unit));
  const steps = power * unit < 10 ? [2, 4, 6, 8, 10] : [1, 1.6, 2, 3, 4, 6, 8, 10];
  const top = (steps.find((step) => step * power * unit >= peak) ?? 10) * power;
  return (top >= 1_000 ? base : top) * unit;
}

/** Returns the SVG path of a line. An isolated value between gaps is drawn as a dot. */
export const linePath = (values: Values, top: number) =>
  runs(values, top)
    .map((run) => `M${run.join("L")}h0`)
    .join("");

export const areaPath = (values: Values, top: number) =>
  runs(values, top)
    .map((run) => `M${run.join("L")}V${SIZE}H${run[0]?.[0]}z`)
    .join("");

/** Splits a series at null values into runs of consecutive points. */
function runs(values: Values, top: number): readonly (readonly (readonly [x: number, y: number])[])[] {
  const all: [number, number][][] = [[]];
  values.forEach((value, i) => {
    const x = Math.round((i / Math.max(1, values.length - 1)) * SIZE);
    if (value === null) all.push([]);
    else all.at(-1)?.push([x, Math.round((1 - value / top) * SIZE)]);
  });
  return all.filter((run) => run.length > 0);
}
