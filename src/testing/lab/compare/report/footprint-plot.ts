/** A bar chart of total process memory, with a marker for each round and the number of processes. */
import { linear, type Scale } from "../../../../console/drawings/scale.js";
import { line, text } from "../../../../console/drawings/svg.js";
import type { Figures, Row } from "../summary/metric-comparison-row.js";
import { ARM_NAMES, caseText, valueText } from "../summary/format-values-and-labels.js";
import { drawing, sign } from "./plot-helpers.js";
import { type Content, type Markup, markup } from "./markup.js";

const WIDTH = 760;
const BARS = { left: 140, right: 560 };

/** @param processes  the number of processes of each arm, if it was counted */
export function footprintPlot(rows: readonly Row[], processes: Row | undefined): Markup {
  const max = Math.max(0, ...rows.flatMap(({ figures }) => figures.map((one) => one.max)));
  const x = linear(max, { from: BARS.left, to: BARS.right });
  let y = 6;
  const bars: Content[] = [];
  for (const row of rows) {
    if (caseText(row) !== "") {
      bars.push(text({ x: 0, y: y + 14 }, "group", caseText(row)));
      y += 22;
    }
    for (const one of row.figures) {
      const count = processes?.figures.find(({ arm }) => arm === one.arm)?.median;
      bars.push(bar(row, one, x, y, count === undefined ? "" : `, ${valueText(count, "")} processes`));
      y += 26;
    }
  }
  return drawing({ width: WIDTH, height: y + 24 }, "Memory of all processes of each arm", [
    x.ticks.map((tick) => [
      line({ x: x.at(tick), y: 4 }, { x: x.at(tick), y }, "grid"),
      text({ x: x.at(tick), y: y + 16 }, "tick middle", tick === 0 ? "0" : valueText(tick, "MB")),
    ]),
    bars,
  ]);
}

function bar(row: Row, { arm, median, max, samples }: Figures, x: Scale, y: number, processes: string): Markup {
  const label = `${valueText(median, row.metric.unit)}${processes}`;
  return markup`${text({ x: BARS.left - 8, y: y + 13 }, "name end", ARM_NAMES[arm])}<rect class="bar" x="${BARS.left}" y="${y + 2}" width="${x.at(median) - BARS.left}" height="14"/>${samples.map(
    ({ round, value }) =>
      sign(
        arm,
        { x: x.at(value), y: y + 9 },
        `${ARM_NAMES[arm]}, round ${round}: ${valueText(value, row.metric.unit)}`,
      ),
  )}${text({ x: x.at(max) + 10, y: y + 13 }, "tick", label)}`;
}
