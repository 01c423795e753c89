/** Plots the cumulative distribution of the time to the first acknowledged record. Each step is one round. */
import { measuredDurationText } from "../../../../platform/format/durations.js";
import { linear, type Scale } from "../../../../console/drawings/scale.js";
import { line, type Point, text, textWidth } from "../../../../console/drawings/svg.js";
import type { Figures, Row } from "../summary/metric-comparison-row.js";
import { ARM_NAMES, caseText, percentText } from "../summary/format-values-and-labels.js";
import { drawing, path, sign } from "./plot-helpers.js";
import { type Markup, markup } from "./markup.js";

const WIDTH = 760;
const LEFT = 62;
const RIGHT = 730;
const NAME_STEP = 16;
const HEIGHT = 130;

export function distributionPlot(row: Row): Markup {
  const slowestFirst = [...row.figures].sort((a, b) => b.max - a.max);
  const longest = slowestFirst[0]?.max ?? 0;
  const top = 22 + row.figures.length * NAME_STEP;
  const bottom = top + HEIGHT;
  const x = linear(longest, { from: LEFT, to: RIGHT });
  const share: Scale = { at: (part) => bottom - part * HEIGHT, ticks: [0, 0.5, 1] };
  return drawing({ width: WIDTH, height: bottom + 26 }, `${row.metric.title}, ${caseText(row)}: share of the rounds`, [
    text({ x: 0, y: 12 }, "group", caseText(row) || row.metric.title),
    share.ticks.map((tick) => [
      line({ x: LEFT, y: share.at(tick) }, { x: RIGHT, y: share.at(tick) }, "grid"),
      text({ x: LEFT - 8, y: share.at(tick) + 4 }, "tick end", percentText(tick)),
    ]),
    x.ticks.map((tick) =>
      text({ x: x.at(tick), y: bottom + 18 }, "tick middle", tick === 0 ? "0" : measuredDurationText(tick)),
    ),
    slowestFirst.map((one, i) => name(one, { x: x.at(one.max), y: 30 + i * NAME_STEP }, top)),
    row.figures.map((one) => steps(one, x, share)),
  ]);
}

/**
 * Labels an arm's line above its slowest round. The slowest arm is on top, so labels and pointer lines do not cross.
 */
function name({ arm, max }: Figures, at: Point, top: number): Markup {
  const label = `${ARM_NAMES[arm]}, at most ${measuredDurationText(max)}`;
  const fitsOnLeft = at.x - textWidth(label) > 0;
  const position = { x: at.x + (fitsOnLeft ? -6 : 6), y: at.y + 3 };
  return markup`${line({ x: at.x, y: at.y - 6 }, { x: at.x, y: top }, "leader")}${text(position, fitsOnLeft ? "name end" : "name", label)}`;
}

function steps({ arm, samples }: Figures, x: Scale, share: Scale): Markup {
  const inOrder = [...samples].sort((a, b) => a.value - b.value || a.round - b.round);
  const part = (count: number) => share.at(count / inOrder.length);
  const corners = inOrder.flatMap(({ value }, i) => [
    { x: x.at(value), y: part(i) },
    { x: x.at(value), y: part(i + 1) },
  ]);
  return markup`${path(corners, arm)}${inOrder.map(({ round, value }, i) =>
    sign(arm, { x: x.at(value), y: part(i + 1) }, `${ARM_NAMES[arm]}, round ${round}: ${measuredDurationText(value)}`),
  )}`;
}
