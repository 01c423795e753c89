/**
 * Renders the comparison as one printable HTML file without scripts or external resources. The conclusions come first,
 * followed by the parts listed in `sections`.
 */
import { listed } from "../../../../platform/format/lists.js";
import { PICTURE_STYLE } from "../../../../console/drawings/style.js";
import type { Results } from "../benchmark-result-types.js";
import { measuredArms, rowsOf, summarize, type Summary } from "../summarize-measurements.js";
import type { Row } from "../summary/metric-comparison-row.js";
import { failoverTables, STAGES_LEGEND } from "../summary/failover-tables.js";
import { conclusionsOf } from "../summary/conclusions.js";
import { ARM_NAMES, momentText } from "../summary/format-values-and-labels.js";
import { distributionPlot } from "./failover-time-cdf-plot.js";
import { failoverPictures, failoverPlot } from "./failover-plot.js";
import { faultMatrix } from "./fault-matrix.js";
import { footprintPlot } from "./footprint-plot.js";
import { howMeasured } from "./how-measured.js";
import { limits } from "./limitations-section.js";
import { type Content, Markup, markup } from "./markup.js";
import { metricsTable } from "./metrics-table.js";
import { hasPhases, phasesPlot } from "./failover-phases-plot.js";
import { publishedNumbers } from "./published-benchmarks.js";
import { STYLE } from "./style.js";
import { timelinePlot } from "./timeline-plot.js";
import { whyTheyDiffer } from "./design-differences.js";

export function reportPage(results: Results): string {
  const summary = summarize(results);
  const names = listed(measuredArms(results).map((arm) => ARM_NAMES[arm]));
  const title = "Raft against ZooKeeper under the same brokers";
  return markup`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title}</title>
<style>${new Markup(STYLE + PICTURE_STYLE)}</style>
</head>
<body>
<h1>${title}</h1>
<p class="soft">${names === "" ? "Nothing was measured" : names}, ${momentText(results.conditions.startedAt)}</p>
${conclusionsOf(results, summary).map(
  (sentence) => markup`<p class="verdict${sentence.startsWith("A BUG") ? " bad" : ""}">${sentence}</p>
`,
)}
${summary.arms.includes("zookeeper-design") ? DESIGN_ARM : ""}
${sections(results, summary)}
</body>
</html>
`.text;
}

const DESIGN_ARM = markup`<p class="soft">\u201cZooKeeper\u2019s design\u201d is the ZooKeeper-based controller running against Kontiki\u2019s own ZooKeeper server. That server follows ZooKeeper\u2019s design but runs on Node, like the Raft quorum.</p>`;

function sections(results: Results, summary: Summary): readonly Markup[] {
  const { faults, timelines } = results;
  return [
    section("Failover: the design and the probe", stages(summary, results)),
    section("Controller failover", failovers(rowsOf(summary, "controller-failover"))),
    section("Leader failover", distributions(rowsOf(summary, "leader-failover"))),
    section("One failover, step by step", timelinesOf(timelines)),
    section("One failover, in pictures", failoverPictures(timelines)),
    section("Faults", faults.length === 0 ? [] : faultMatrix(faults)),
    section("Memory and processes", footprint(summary)),
    section("All metrics", summary.rows.length === 0 ? [] : metricsTable(summary)),
    section("Why they differ", whyTheyDiffer(summary)),
    section("How it was measured", howMeasured(results)),
    section("Published numbers, for context", publishedNumbers()),
    section("Limits of this comparison", limits(results, summary)),
  ];
}

/** Renders a section, or nothing if it has no content. */
function section(title: string, content: Content): Markup {
  return Array.isArray(content) && content.length === 0
    ? markup``
    : markup`<section><h2>${title}</h2>
${content}</section>
`;
}

function stages(summary: Summary, { conditions }: Results): readonly Content[] {
  const kind = (column: number) => (column < 2 ? "case" : "number");
  const tables = failoverTables(summary, conditions).map(
    ({ title, explanation, head, rows }) => markup`<h3>${title}</h3>
<p class="soft">${explanation}</p>
<div class="scroll"><table>
<thead><tr>${head.map((text, i) => markup`<th scope="col" class="${kind(i)}">${text}</th>`)}</tr></thead>
<tbody>${rows.map((row) => markup`<tr>${row.map((text, i) => markup`<td class="${kind(i)}">${text}</td>`)}</tr>`)}</tbody>
</table></div>`,
  );
  return tables.length === 0 ? [] : [...tables, markup`<p class="soft">${STAGES_LEGEND}</p>`];
}

function failovers(rows: readonly Row[]): readonly Content[] {
  if (rows.length === 0) return [];
  const cases = [...new Set(rows.map((row) => row.case))];
  const withPhases = rows.filter(({ figures }) => figures.some(hasPhases));
  return [
    cases.flatMap((name) => {
      const sizes = rows.filter((row) => row.case === name && row.partitions !== null);
      if (sizes.length < 2) return [];
      return [
        markup`<h3>Time until a new controller is active and all brokers know the new partition leaders${name === "" ? "" : `: ${name}`}</h3>
<p class="soft">Each marker is a round, and lines connect the medians. Both axes are logarithmic. A horizontal line means that the number of partitions does not matter.</p>`,
        failoverPlot(sizes),
      ];
    }),
    withPhases.length === 0
      ? []
      : [
          markup`<h3>Where the time goes</h3>
<p class="soft">Medians of the phases, scaled so that they add up to the median total.</p>`,
          phasesPlot(withPhases, "Phases of a controller failover"),
        ],
  ].flat();
}

function distributions(rows: readonly Row[]): readonly Content[] {
  if (rows.length === 0) return [];
  const withPhases = rows.filter(({ figures }) => figures.some(hasPhases));
  return [
    markup`<p class="soft">From the failure of a broker to the first acknowledged record in a partition that it led, as the share of rounds over time. Each marker is a round. Scales differ between the drawings.</p>`,
    ...rows.map((row) => distributionPlot(row)),
    ...(withPhases.length === 0
      ? []
      : [phasesPlot(withPhases, "Phases from the failure of a broker to the first record")]),
  ];
}

/** Timelines of the same fault share a scale. */
function timelinesOf(timelines: Results["timelines"]): readonly Content[] {
  return timelines.flatMap((timeline) => {
    const same = timelines.filter(({ title }) => title === timeline.title);
    const until = Math.max(0, ...same.flatMap(({ events }) => events.map(({ atMs }) => atMs)));
    return timeline.events.length === 0 ? [] : [timelinePlot(timeline, until)];
  });
}

function footprint(summary: Summary): readonly Content[] {
  const memory = rowsOf(summary, "memory");
  return memory.length === 0 ? [] : [footprintPlot(memory, rowsOf(summary, "processes")[0])];
}
