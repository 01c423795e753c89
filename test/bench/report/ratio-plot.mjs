/** Draws the ratios Kontiki / Kafka as SVG: one panel per workload, with bars from 1 on a logarithmic axis. */
import { ratioDigits } from "./markdown.mjs";
import { svg, text } from "./plot.mjs";

const [MARGIN, LABELS, PANEL, AXIS, LINE, TOP] = [16, 250, 190, 140, 18, 84];
/** Bars end at this ratio and at its reciprocal. The number next to a bar is always exact. */
const RATIO_MAX = 5;
const TICKS = [0.25, 0.5, 1, 2, 4];
const [KONTIKI, KAFKA] = ["#d9480f", "#8a8f98"];

const rect = (x, y, width, fill) => `<rect x="${x}" y="${y}" width="${width}" height="12" fill="${fill}"/>`;

/** @param rows a list of `{ title, isHigherBetter, ratios }`, with one result of `ratioOf` per title in `panels` */
export function ratioPlot(panels, rows) {
  const bottom = TOP + rows.length * LINE;
  const parts = [
    text(MARGIN, 24, "Kontiki / Kafka", "title"),
    rect(LABELS, 14, 12, KONTIKI),
    text(LABELS + 18, 24, "Kontiki is better"),
    rect(LABELS + 130, 14, 12, KAFKA),
    text(LABELS + 148, 24, "Kafka is better"),
    text(LABELS + 260, 24, "Logarithmic scale. Lines span all rounds.", "note"),
    ...rows.flatMap((_, i) =>
      i % 2 === 0
        ? `<rect x="${MARGIN - 4}" y="${TOP + i * LINE}" width="${LABELS + panels.length * PANEL - MARGIN}" height="${LINE}" fill="#f4f5f7"/>`
        : [],
    ),
    ...rows.map(({ title }, i) => text(MARGIN, TOP + i * LINE + 13, title)),
  ];
  for (const [column, title] of panels.entries()) {
    const left = LABELS + column * PANEL;
    const position = (ratio) => Math.max(-1, Math.min(1, Math.log(ratio) / Math.log(RATIO_MAX)));
    const x = (ratio) => Math.round(left + (AXIS / 2) * (1 + position(ratio)));
    const centered = (at, y, content, style) => `<g text-anchor="middle">${text(at, y, content, style)}</g>`;
    parts.push(centered(x(1), TOP - 26, title, "bold"));
    for (const tick of TICKS)
      parts.push(
        centered(x(tick), TOP - 8, String(tick), "note"),
        `<path d="M${x(tick)} ${TOP - 3}V${bottom}" stroke="${tick === 1 ? "#1c1e21" : "#d5dae0"}"/>`,
      );
    for (const [i, { isHigherBetter, ratios }] of rows.entries()) {
      if (ratios[column] === undefined) continue;
      const [{ value, min, max }, y] = [ratios[column], TOP + i * LINE + 3];
      const isBetter = isHigherBetter ? value > 1 : value < 1;
      parts.push(
        rect(Math.min(x(1), x(value)), y, Math.abs(x(value) - x(1)), isBetter ? KONTIKI : KAFKA),
        `<path d="M${x(min)} ${y + 6}H${x(max)}" stroke="#1c1e21"/>`,
        text(left + AXIS + 4, y + 10, ratioDigits(value)),
      );
    }
  }
  return svg(LABELS + Math.max(3, panels.length) * PANEL + 8, bottom + MARGIN, parts);
}
