/** All metrics with median, range and comparison. */
import type { Arm } from "../benchmark-result-types.js";
import { DECIDING_ROUNDS, type Summary } from "../summarize-measurements.js";
import type { Row, Versus } from "../summary/metric-comparison-row.js";
import {
  ARM_NAMES,
  caseText,
  digits,
  rangeText,
  valueText,
  VERSUS_LEGEND,
  versusText,
} from "../summary/format-values-and-labels.js";
import { type Markup, markup } from "./markup.js";

export function metricsTable({ arms, compared, rows }: Summary): Markup {
  const base = ARM_NAMES[arms[0] ?? "raft"];
  return markup`<div class="scroll"><table>
<caption>Median, with the minimum and maximum of all rounds below. ${VERSUS_LEGEND}</caption>
<thead><tr><th scope="col">Metric</th>${arms.map((arm) => markup`<th scope="col" class="number">${ARM_NAMES[arm]}</th>`)}${compared.map(
    (arm) =>
      markup`<th scope="col" class="versus">${ARM_NAMES[arm]}${arm === arms[0] ? " again" : ""}, compared with ${base}</th>`,
  )}</tr></thead>
<tbody>
${rows.map((row, i) => [
  rows[i - 1]?.metric === row.metric ? "" : heading(row, 1 + arms.length + compared.length),
  markup`<tr><td class="case">${caseText(row) || "all"}</td>${arms.map((arm) => figuresCell(row, arm))}${compared.map(
    (arm) => versusCell(row, arm),
  )}</tr>
`,
])}</tbody></table></div>
`;
}

function heading({ metric }: Row, columns: number): Markup {
  const better = metric.better === "more" ? " (more is better)" : "";
  return markup`<tr class="metric"><th scope="rowgroup" colspan="${columns}">${metric.title}${better}</th></tr>
`;
}

function figuresCell({ figures, metric }: Row, arm: Arm): Markup {
  const one = figures.find((each) => each.arm === arm);
  if (one === undefined) return markup`<td class="number">-</td>`;
  return markup`<td class="number">${valueText(one.median, metric.unit)}<small>${rangeText(one, metric.unit) || (one.samples.length === 1 ? "one round" : "always")}</small></td>`;
}

function versusCell({ versus: all, metric }: Row, arm: Arm): Markup {
  const versus = all.find((one) => one.arm === arm);
  if (versus === undefined) return markup`<td class="versus">-</td>`;
  return markup`<td class="versus">${versusText(versus, metric)}<small>${betweenText(versus)}</small></td>`;
}

/** Formats the ratio's confidence interval, inverted if the displayed factor is. Omitted with too few rounds. */
function betweenText({ ratio, noise, rounds, result }: Versus): string {
  if (ratio === null || noise === null || noise === 0 || rounds < DECIDING_ROUNDS) return "";
  const factor = ratio < 1 && result !== "tie" ? 1 / ratio : ratio;
  return `${digits(factor / (1 + noise))} to ${digits(factor * (1 + noise))} times`;
}
