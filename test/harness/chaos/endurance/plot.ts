/** Draws the samples of an endurance run as SVG, with one panel per quantity. */
import { linear, logarithmic, type Scale } from "../../../../src/console/drawings/scale.js";
import { box, line, shape, type Shapes, text } from "../../../../src/console/drawings/svg.js";
import { markup } from "../../../../src/testing/lab/compare/report/markup.js";
import { QUANTITIES, type Quantity, type Sample } from "./trends.js";

export interface Period {
  readonly beganMs: number;
  readonly endedMs: number;
}

const [WIDTH, LEFT, RIGHT, TOP, PANEL, PLOT] = [860, 60, 840, 34, 150, 100];
const STYLE = `text { font: 12px sans-serif; fill: #1c1e21 } .title { font-weight: bold } .end { text-anchor: end }
.middle { text-anchor: middle } .page { fill: #fff } .fault { fill: #eceef1 } .grid { stroke: #d5d8dc }
polyline { fill: none; stroke-width: 1.2 } polyline.s0 { stroke: #d9480f } polyline.s1 { stroke: #2e86ab }
polyline.s2 { stroke: #3fa34d } text.s0 { fill: #d9480f } text.s1 { fill: #2e86ab } text.s2 { fill: #3fa34d }
polyline.s3 { stroke: #7048e8 } text.s3 { fill: #7048e8 }`;

export function plot(title: string, samples: readonly Sample[], faults: readonly Period[]): string {
  const minutes = linear(Math.floor((samples.at(-1)?.atMs ?? 0) / 60_000), { from: LEFT, to: RIGHT });
  const height = TOP + QUANTITIES.length * PANEL + 16;
  const svg = shape(
    "svg",
    { xmlns: "http://www.w3.org/2000/svg", viewBox: `0 0 ${WIDTH} ${height}`, width: WIDTH, role: "img" },
    shape("title", {}, title),
    shape("style", {}, STYLE),
    box({ x: 0, y: 0, width: WIDTH, height }, "page", 0),
    text({ x: LEFT, y: 20 }, "title", title),
    QUANTITIES.map((quantity, i) => panel(quantity, samples, faults, minutes, TOP + i * PANEL + 24)),
    text({ x: WIDTH / 2, y: height - 8 }, "middle", "Minutes. Grey: from the start of a fault until it has healed."),
  );
  return `${markup`${svg}`.text}\n`;
}

function panel(
  { name, title, series }: Quantity,
  samples: readonly Sample[],
  faults: readonly Period[],
  minutes: Scale,
  top: number,
): Shapes {
  const lines = series.map((one) =>
    samples.flatMap(({ atMs, values: { [`${name} ${one}`]: value } }) => (value === undefined ? [] : { atMs, value })),
  );
  const values = lines.flat().map(({ value }) => value);
  const ends = { from: top + PLOT, to: top };
  const y = name === "latency" ? logarithmic(values, ends) : linear(Math.max(1, ...values), ends);
  const x = (ms: number) => Math.min(RIGHT, minutes.at(ms / 60_000));
  return [
    text({ x: LEFT, y: top - 8 }, "title", title),
    series.map((one, i) => text({ x: RIGHT - (series.length - 1 - i) * 90, y: top - 8 }, `end s${i}`, one)),
    faults.map(({ beganMs, endedMs }) =>
      box({ x: x(beganMs), y: top, width: x(endedMs) - x(beganMs), height: PLOT }, "fault", 0),
    ),
    y.ticks.map((tick) => [
      line({ x: LEFT, y: y.at(tick) }, { x: RIGHT, y: y.at(tick) }, "grid"),
      text({ x: LEFT - 6, y: y.at(tick) + 4 }, "end", tick.toLocaleString("en")),
    ]),
    minutes.ticks.map((tick) => text({ x: minutes.at(tick), y: top + PLOT + 15 }, "middle", String(tick))),
    lines.map((points, i) =>
      shape("polyline", {
        class: `s${i}`,
        points: points.map(({ atMs, value }) => `${x(atMs).toFixed(1)},${Math.round(y.at(value))}`).join(" "),
      }),
    ),
  ];
}
