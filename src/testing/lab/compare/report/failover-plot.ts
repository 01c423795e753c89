/** The report's plots and diagrams of controller failover. */
import { closeUp, electionsIn } from "../../../../console/drawings/role-history.js";
import { picturesOf } from "../../../../console/drawings/quorum-snapshot-helpers.js";
import { logarithmic, type Scale } from "../../../../console/drawings/scale.js";
import { line, type Point, text, type Picture } from "../../../../console/drawings/svg.js";
import { timeLine } from "../../../../console/drawings/node-role-timeline.js";
import { thousands } from "../../../../platform/base/plurals.js";
import type { Moment } from "../../../../protocol/reports/quorum-view-types.js";
import type { Arm, Timeline } from "../benchmark-result-types.js";
import type { Figures, Row } from "../summary/metric-comparison-row.js";
import { ARM_NAMES, valueText } from "../summary/format-values-and-labels.js";
import { apart, drawing, path, sign } from "./plot-helpers.js";
import { type Markup, markup, type Content } from "./markup.js";

const SIZE = { width: 760, height: 360 };
const PLOT = { left: 62, right: 590, top: 14, bottom: 304 };
/** Horizontal offsets, so that the markers of different arms do not overlap. */
const BESIDE: { readonly [arm in Arm]: number } = { raft: -7, zookeeper: 0, "zookeeper-design": 7 };

/**
 * Plots controller failover time against the number of partitions, on logarithmic axes.
 * @param rows the rows of one metric and case, with at least two partition counts
 */
export function failoverPlot(rows: readonly Row[]): Markup {
  const sizes = rows.map(({ partitions }) => partitions ?? 0);
  const samples = rows.flatMap(({ figures }) => figures.flatMap((ofArm) => ofArm.samples.map(({ value }) => value)));
  const x = logarithmic(sizes, { from: PLOT.left + 24, to: PLOT.right - 16 });
  const y = logarithmic(samples, { from: PLOT.bottom, to: PLOT.top });
  const arms = [...new Set(rows.flatMap(({ figures }) => figures.map(({ arm }) => arm)))];
  const lines = arms.map((arm) => ({ arm, points: medians(rows, arm, x, y) }));
  const positions = apart(
    lines.map(({ points }) => points[points.length - 1]?.y ?? 0),
    16,
  );
  return drawing(SIZE, "Controller failover against the number of partitions, both logarithmic", [
    y.ticks.map((tick) => level(y.at(tick), valueText(tick, "ms"))),
    sizes.map((size) => text({ x: x.at(size), y: PLOT.bottom + 20 }, "tick middle", thousands(size))),
    text({ x: (PLOT.left + PLOT.right) / 2, y: PLOT.bottom + 42 }, "axis middle", "partitions in the metadata"),
    lines.map(({ arm, points }) => path(points, arm)),
    rows.map((row) => row.figures.map((ofArm) => rounds(row, ofArm, x, y))),
    lines.map(({ arm }, i) => {
      const at = { x: PLOT.right + 14, y: positions[i] ?? 0 };
      return markup`${sign(arm, at, ARM_NAMES[arm])}${text({ x: at.x + 10, y: at.y + 4 }, "name", ARM_NAMES[arm])}`;
    }),
  ]);
}

function level(y: number, label: string): Markup {
  return markup`${line({ x: PLOT.left, y }, { x: PLOT.right, y }, "grid")}${text({ x: PLOT.left - 8, y: y + 4 }, "tick end", label)}`;
}

function medians(rows: readonly Row[], arm: Arm, x: Scale, y: Scale): readonly Point[] {
  return rows.flatMap(({ partitions, figures }) =>
    figures
      .filter((ofArm) => ofArm.arm === arm)
      .map(({ median }) => ({ x: x.at(partitions ?? 0) + BESIDE[arm], y: y.at(median) })),
  );
}

function rounds(row: Row, { arm, samples }: Figures, x: Scale, y: Scale): readonly Markup[] {
  return samples.map(({ round, value }) =>
    sign(
      arm,
      { x: x.at(row.partitions ?? 0) + BESIDE[arm], y: y.at(value) },
      `${ARM_NAMES[arm]}, ${thousands(row.partitions ?? 0)} partitions, round ${round}: ${valueText(value, row.metric.unit)}`,
    ),
  );
}

const WIDTH = 760;
const HALF_WIDTH = 370;

/**
 * Shows one failover per design with the console's diagrams: the state before, a timeline, and the state after. Results
 * from older builds lack this data and get no diagrams.
 */
export function failoverPictures(timelines: readonly Timeline[]): readonly Content[] {
  const failovers = timelines.flatMap(({ recorded, ...rest }) =>
    recorded === undefined ? [] : [{ ...rest, ...recorded }],
  );
  if (failovers.length === 0) return [];
  const lastMs = failovers.flatMap(({ events }) => events).reduce((max, { atMs }) => Math.max(max, atMs), 1);
  const period = { fromMs: -lastMs / 5, untilMs: lastMs, zeroMs: 0, zeroLabel: "fault" };
  return [
    markup`<p class="soft">The first round, as the nodes reported it before the fault and after the failover. The first time line of each design has the same scale; nothing was recorded after the failover.</p>`,
    ...failovers.map(({ arm, title, before, after, lanes }) => {
      const { kind } = after;
      const election = electionsIn(lanes).findLast(({ untilMs }) => untilMs >= 0);
      const endMs = Math.max(...lanes.map(({ spans }) => spans.at(-1)?.fromMs ?? 0));
      const close = election === undefined ? null : closeUp(election, endMs);
      return markup`<h3>${ARM_NAMES[arm]}: ${title}</h3>
${figure("Over time", timeLine({ kind, lanes, ...period }, WIDTH))}
${close === null ? "" : figure("The election, close up", timeLine({ kind, lanes, ...close }, WIDTH))}
<div class="pair">${column("Before", before)}${column("After", after)}</div>
`;
    }),
  ];
}

function column(when: string, moment: Moment): Markup {
  return markup`<div>${picturesOf(moment).map(({ title, draw }) => figure(`${when}: ${title.toLowerCase()}`, draw(HALF_WIDTH)))}</div>`;
}

function figure(title: string, { svg, says }: Picture): Markup {
  return markup`<figure><b>${title}</b><div class="scroll">${svg}</div><figcaption aria-hidden="true">${says}</figcaption></figure>`;
}
