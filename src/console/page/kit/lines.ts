/** The geometry of charts: values as paths in a square, which is stretched to fit. */

export const SIZE = 1_000;

type Values = readonly (number | null)[];

/** The top of a scale: round, and so is its half. */
export function roundedUp(peak: number, base: number): number {
  if (peak <= 2) return 2;
  const unit = base ** Math.floor(Math.log(peak) / Math.log(base));
  const power = 10 ** Math.floor(Math.log10(peak / unit));
  const steps = power * unit < 10 ? [2, 4, 6, 8, 10] : [1, 1.6, 2, 3, 4, 6, 8, 10];
  const top = (steps.find((step) => step * power * unit >= peak) ?? 10) * power;
  return (top >= 1_000 ? base : top) * unit;
}

/** A value between unknown ones is a dot. */
export const linePath = (values: Values, top: number) =>
  runs(values, top)
    .map((run) => `M${run.join("L")}h0`)
    .join("");

export const areaPath = (values: Values, top: number) =>
  runs(values, top)
    .map((run) => `M${run.join("L")}V${SIZE}H${run[0]?.[0]}z`)
    .join("");

/** Points without an unknown value between them. */
function runs(values: Values, top: number): readonly (readonly (readonly [x: number, y: number])[])[] {
  const all: [number, number][][] = [[]];
  values.forEach((value, i) => {
    const x = Math.round((i / Math.max(1, values.length - 1)) * SIZE);
    if (value === null) all.push([]);
    else all.at(-1)?.push([x, Math.round((1 - value / top) * SIZE)]);
  });
  return all.filter((run) => run.length > 0);
}
