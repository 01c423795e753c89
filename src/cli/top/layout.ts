/** Fits text, graphs and tables into a given terminal width. The output contains no control characters. */
import { type Cell, cellText, table, width } from "../../platform/base/terminal-table.js";
import type { Graph, Row, Table } from "./page-content-model.js";

const BARS = "▁▂▃▄▅▆▇█";
/** The minimum width to which a text column is truncated. */
const CUT_MIN = 12;
/** Text columns are truncated to this width before any column is dropped. */
const LONG = 32;
const SPARKLINE_MIN = 10;

export function cut(given: string, columns: number): string {
  const text = cellText(given);
  if (width(text) <= columns) return text;
  let [kept, used] = ["", 0];
  for (const letter of text) {
    if ((used += width(letter)) >= columns) break;
    kept += letter;
  }
  return columns > 0 ? `${kept}…` : "";
}

/** Wraps text at spaces. Continuation lines are indented by two more spaces than the first line. */
export function wrap(given: string, columns: number): readonly string[] {
  const text = cellText(given);
  if (width(text) <= columns) return [text];
  const indent = /^ */.exec(text)?.[0] ?? "";
  const [first = "", ...words] = text.trim().split(" ");
  const lines = [indent + first];
  for (const word of words) {
    const longer = `${lines.at(-1)} ${word}`;
    if (width(longer) <= columns) lines[lines.length - 1] = longer;
    else lines.push(`${indent}  ${word}`);
  }
  return lines.map((line) => cut(line, columns));
}

/**
 * Scales from zero to the maximum, with a space for missing values. If the width is too small, each character shows the
 * maximum of several adjacent values.
 */
export function sparkline(values: readonly (number | null)[], columns: number): string {
  const each = Math.ceil(values.length / columns);
  const peak = Math.max(0, ...values.map((value) => value ?? 0));
  return Array.from({ length: Math.ceil(values.length / each) }, (_, i) => {
    const known = values.slice(i * each, (i + 1) * each).filter((value) => value !== null);
    if (known.length === 0) return " ";
    return BARS[peak === 0 ? 0 : Math.ceil((Math.max(...known) / peak) * (BARS.length - 1))];
  }).join("");
}

export function graphLines(graphs: readonly Graph[], columns: number): readonly string[] {
  const widest = (of: (graph: Graph) => string) => Math.max(...graphs.map((one) => of(one).length));
  const peakOf = ({ series, format }: Graph) => `peak ${format(Math.max(0, ...series.values.map((one) => one ?? 0)))}`;
  const [label, now, peak] = [widest((one) => one.label), widest((one) => one.now), widest(peakOf)];
  return graphs.map((one) => {
    const head = `${one.label.padEnd(label)}  ${one.now.padStart(now)}`;
    const freeColumns = columns - head.length - 2;
    if (freeColumns < SPARKLINE_MIN) return cut(head, columns);
    const hasPeak = freeColumns - peak - 2 >= Math.min(30, one.series.values.length);
    const line = sparkline(
      one.series.values,
      Math.min(one.series.values.length, hasPeak ? freeColumns - peak - 2 : freeColumns),
    );
    return `${head}  ${line}${hasPeak ? `  ${peakOf(one)}` : ""}`;
  });
}

/** Renders the header and rows. If the table is too wide, drops optional columns and then truncates the widest text. */
export function tableLines(
  { columns: titles, spare }: Table,
  rows: readonly Row[],
  columns: number,
): readonly string[] {
  const kept = titles.map((title, i) => {
    const cells = rows.map((row) => row.cells[i] ?? "");
    const isText = cells.every((cell) => typeof cell === "string");
    return { title, cells, isText, width: Math.max(title.length, ...cells.map((cell) => width(cellText(cell)))) };
  });
  const total = (maxWidth = Infinity) => kept.reduce((sum, one) => sum + Math.min(one.width, maxWidth) + 2, -2);
  for (const title of spare) {
    const at = kept.findIndex((one) => one.title === title);
    if (at >= 0 && total(LONG) > columns) kept.splice(at, 1);
  }
  let maxWidth = Math.min(columns, Math.max(...kept.map((one) => one.width)));
  while (maxWidth > CUT_MIN && total(maxWidth) > columns) maxWidth--;
  const shown = (cell: Cell | undefined, isText: boolean) =>
    isText ? cut(cellText(cell ?? ""), maxWidth) : (cell ?? "");
  const text = table(
    kept.map(({ title }) => title),
    rows.map((_, i) => kept.map(({ cells, isText }) => shown(cells[i], isText))),
  );
  return text.split("\n").map((line) => cut(line, columns));
}
