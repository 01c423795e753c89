/** Tables that people read in a terminal and that stand in a page as they are. */

/** About three digits, without an exponent. */
export function short(value) {
  if (value === undefined) return "-";
  return Math.abs(value) >= 100 ? Math.round(value).toLocaleString("en") : String(Number(value.toPrecision(3)));
}

/** @param rows the head first; all columns but the first hold figures, or none does */
export function table(rows, hasFigures = true) {
  const widths = rows[0].map((_, i) => Math.max(3, ...rows.map((row) => row[i].length)));
  const line = (cells) => `| ${cells.join(" | ")} |`;
  const rule = widths.map((width, i) => (i === 0 || !hasFigures ? "-".repeat(width) : `${"-".repeat(width - 1)}:`));
  const [head, ...body] = rows.map((row) =>
    line(row.map((cell, i) => (i === 0 || !hasFigures ? cell.padEnd(widths[i]) : cell.padStart(widths[i])))),
  );
  return [head, line(rule), ...body].join("\n");
}
