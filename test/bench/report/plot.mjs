/** Draws results as SVG: one row per case, one panel per metric, one bar per system. Every axis starts at zero. */
import { NOT_WARM, roundsText } from "./markdown.mjs";
import { entriesOf, labelOf, systemsOf, titleOf, unique } from "./results.mjs";
import { short } from "./table.mjs";

const [MARGIN, PANEL, BAR, LINE, COLUMNS] = [16, 270, 195, 16, 3];
const COLORS = ["#d9480f", "#8a8f98", "#2e86ab", "#3fa34d", "#8e5ea2"];

const escape = (content) => content.replace(/[&<>]/g, (character) => `&#${character.charCodeAt(0)};`);
export const text = (x, y, content, style = "") =>
  `<text x="${x}" y="${y}"${style && ` class="${style}"`}>${escape(content)}</text>`;
const bar = (x, y, width, i) =>
  `<rect x="${x}" y="${y}" width="${width}" height="12" fill="${COLORS[i % COLORS.length]}"/>`;

function panel(entry, systems, x, y) {
  const ranges = systems.map(entry.values);
  const largest = Math.max(Number.MIN_VALUE, ...ranges.map((range) => range?.max ?? 0));
  const scaled = (value) => Math.max(1, Math.round((value / largest) * BAR));
  const higher = /(MB|records|topics)\/s$/.test(labelOf(entry)) ? " (higher is better)" : "";
  const bars = ranges.flatMap((range, i) => {
    if (range === undefined) return [];
    const top = y + 6 + i * LINE;
    const whisker = `<path d="M${x + scaled(range.min)} ${top + 6}H${x + scaled(range.max)}" stroke="#1c1e21"/>`;
    return [
      bar(x, top, scaled(range.median), i),
      whisker,
      text(x + scaled(range.max) + 6, top + 10, short(range.median)),
    ];
  });
  return [text(x, y, labelOf(entry) + higher, "note"), ...bars];
}

/** @param scenarios a map from scenario name to results */
export function plot(scenarios) {
  const all = [...scenarios.values()];
  const systems = systemsOf({ rows: all.flatMap(({ rows }) => rows) });
  const parts = systems.flatMap((system, i) => [
    bar(MARGIN + i * 140, 14, 12, i),
    text(MARGIN + i * 140 + 18, 24, titleOf(system), "bold"),
  ]);
  let y = 44;
  parts.push(text(MARGIN, y, "Lower is better unless noted. Numbers are medians; lines span all rounds.", "note"));
  if (all.some(({ conditions }) => conditions.quick)) parts.push(text(MARGIN, (y += 20), NOT_WARM, "bold"));
  for (const [scenario, results] of scenarios) {
    const problem = results.complete && !results.rows.some((row) => row.failed) ? "" : ", INCOMPLETE";
    parts.push(text(MARGIN, (y += 32), `${scenario} (${roundsText(results).toLowerCase()}${problem})`, "title"));
    const entries = entriesOf(results);
    for (const name of unique(entries.map((entry) => entry.case))) {
      parts.push(text(MARGIN, (y += 24), name, "bold"));
      const metrics = entries.filter((entry) => entry.case === name);
      for (; metrics.length > 0; y += 22 + systems.length * LINE)
        parts.push(
          ...metrics.splice(0, COLUMNS).flatMap((entry, i) => panel(entry, systems, MARGIN + i * PANEL, y + 18)),
        );
    }
  }
  return svg(2 * MARGIN + COLUMNS * PANEL, y + MARGIN, parts);
}

export function svg(width, height, parts) {
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img">
<style>
  text { font: 12px system-ui, sans-serif; fill: #1c1e21; } .note { fill: #5b6270; }
  .bold, .title { font-weight: 600; } .title { font-size: 15px; }
</style>
<rect width="100%" height="100%" fill="#fff"/>
${parts.join("\n")}
</svg>
`;
}
