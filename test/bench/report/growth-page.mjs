/** What growth.mjs has found, as a plot and a table. `node test/bench/report/growth-page.mjs bench-results/growth-*.jsonl [--svg FILE]` prints the table. */
import { writeFileSync } from "node:fs";
import { parseArgs } from "../arguments.mjs";
import { readResults } from "./recorder.mjs";
import { median, unique } from "./results.mjs";
import { short, table } from "./table.mjs";

const { values: options, positionals: files } = parseArgs({
  allowPositionals: true,
  options: { svg: { type: "string" } },
});

const TITLES = {
  partitions: "partitions",
  connections: "idle connections",
  groups: "consumer groups",
  log: "GB of log",
};
const SYSTEMS = { kontiki: "Kontiki", kafka: "Apache Kafka" };
const PANEL = { width: 215, height: 148, left: 12, top: 34, plot: 80 };
const LEAST = 0.05; // of a logarithmic axis: CPU at rest may be nothing

const rows = files.flatMap((file) => readResults(file).rows);
/** What says nothing about that kind. */
const isLeftOut = (what, metric) =>
  metric === "memory each, KiB" || (what !== "partitions" && metric === "CPU until at rest, s");

/** @returns undefined where it was not measured */
function valueOf(what, metric, system, size) {
  const found = rows.filter(
    (row) => row.what === what && row.metric === metric && row.system === system && row.size === size,
  );
  return found.length === 0 ? undefined : median(found.map(({ value }) => value));
}

const kinds = Object.keys(TITLES)
  .map((what) => ({ what, some: rows.filter((row) => row.what === what) }))
  .filter(({ some }) => some.length > 0)
  .map(({ what, some }) => ({
    what,
    sizes: unique(some.map(({ size }) => size)).sort((a, b) => a - b),
    metrics: unique(some.map(({ metric }) => metric)).filter((metric) => !isLeftOut(what, metric)),
    systems: Object.keys(SYSTEMS).filter((system) => some.some((row) => row.system === system)),
  }));

function cells() {
  const lines = kinds.flatMap(({ what, sizes, metrics, systems }) =>
    metrics.map((metric) => [
      `${sizes.map((size) => size.toLocaleString("en")).join(", ")} ${TITLES[what]}: ${metric}`,
      ...Object.keys(SYSTEMS).map((system) =>
        systems.includes(system) ? sizes.map((size) => short(valueOf(what, metric, system, size))).join(", ") : "-",
      ),
    ]),
  );
  return [["", ...Object.values(SYSTEMS)], ...lines];
}

/** Both axes are logarithmic: what grows with its cause goes up as steeply as the grey line. */
function panel({ what, sizes, systems }, metric, x, y) {
  const lines = systems.map((system) => ({
    system,
    points: sizes.map((size) => [size, valueOf(what, metric, system, size)]).filter(([, value]) => value !== undefined),
  }));
  const values = lines.flatMap(({ points }) => points.map(([, value]) => Math.max(LEAST, value)));
  const low = Math.log10(Math.min(...values));
  const decades = Math.max(Math.log10(sizes.at(-1) / sizes[0]), Math.log10(Math.max(...values)) - low);
  const across = (size) => PANEL.left + 20 + (Math.log10(size / sizes[0]) / Math.log10(sizes.at(-1) / sizes[0])) * 130;
  const up = (value) =>
    PANEL.top + PANEL.plot - ((Math.log10(Math.max(LEAST, value)) - low) / decades) * (PANEL.plot - 14);
  const base = 10 ** low;
  const isLower = (system, size, value) =>
    systems.some((one) => one !== system && valueOf(what, metric, one, size) > value);
  const parts = [
    `<text x="${PANEL.left}" y="14">${metric}</text>`,
    `<line class="even" x1="${across(sizes[0])}" y1="${up(base)}" x2="${across(sizes.at(-1))}" y2="${up((base * sizes.at(-1)) / sizes[0]).toFixed(1)}"/>`,
    ...sizes.map(
      (size) =>
        `<text class="quiet" text-anchor="middle" x="${across(size).toFixed(1)}" y="${PANEL.top + PANEL.plot + 28}">${size.toLocaleString("en")}</text>`,
    ),
  ];
  for (const { system, points } of lines) {
    const path = points.map(([size, value]) => `${across(size).toFixed(1)},${up(value).toFixed(1)}`).join(" ");
    parts.push(`<polyline class="${system}" points="${path}"/>`);
    for (const [size, value] of points)
      parts.push(
        `<circle class="${system}" cx="${across(size).toFixed(1)}" cy="${up(value).toFixed(1)}" r="2.5"/>`,
        `<text class="${system}" text-anchor="middle" x="${across(size).toFixed(1)}" y="${(up(value) + (isLower(system, size, value) ? 14 : -6)).toFixed(1)}">${short(value)}</text>`,
      );
  }
  return `<g transform="translate(${x} ${y})">${parts.join("")}</g>`;
}

function svg() {
  const columns = Math.max(...kinds.map(({ metrics }) => metrics.length));
  const width = columns * PANEL.width;
  const rowHeight = PANEL.height + 22;
  const body = kinds.flatMap((kind, row) => [
    `<text class="title" x="${PANEL.left}" y="${row * rowHeight + 42}">${TITLES[kind.what]}</text>`,
    ...kind.metrics.map((metric, column) => panel(kind, metric, column * PANEL.width, row * rowHeight + 46)),
  ]);
  const key = Object.entries(SYSTEMS).map(
    ([system, name], i) => `<text class="${system} title" x="${PANEL.left + i * 70}" y="16">${name}</text>`,
  );
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${kinds.length * rowHeight + 46}" role="img">
<style>
  text { font: 11px system-ui, sans-serif; fill: #1c1e21; } .title { font-weight: 600; } .quiet { fill: #6b7280; }
  polyline { fill: none; stroke-width: 1.8; } .even { stroke: #9ca3af; stroke-dasharray: 3 3; }
  polyline.kontiki { stroke: #d9480f; } .kontiki { fill: #d9480f; } polyline.kafka { stroke: #6b7280; } .kafka { fill: #6b7280; }
  polyline.kontiki, polyline.kafka { fill: none; }
  @media (prefers-color-scheme: dark) { text { fill: #e5e7eb; } .quiet, .kafka { fill: #9ca3af; } .kontiki { fill: #ff8a50; } }
</style>
${[...key, ...body].join("\n")}
</svg>
`;
}

if (options.svg !== undefined) writeFileSync(options.svg, svg());
console.log(table(cells()));
