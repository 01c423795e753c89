/**
 * The report section that describes the design differences, and their share of each performance gap as measured by
 * disabling one feature at a time.
 */
import type { Summary } from "../summarize-measurements.js";
import { ARM_NAMES, valueText } from "../summary/format-values-and-labels.js";
import { type Cause, causeCaseText, shareText } from "../summary/performance-gap-attribution.js";
import { type Markup, markup } from "./markup.js";

/** Qualitative descriptions of the designs, without measured figures. */
const DIFFERENCES: readonly (readonly [string, string])[] = [
  [
    "Failure detection",
    "Both designs detect a frozen or isolated node by a timeout. Kontiki\u2019s Raft mode also probes a node\u2019s port when its connection breaks: a refused connection means that the process has exited. The probe is not part of Raft, and Apache Kafka has none. With ZooKeeper, a killed broker counts as alive until its session expires.",
  ],
  [
    "State at a failover",
    "A standby Raft controller replicates the metadata log, and becomes active immediately after an election. A new controller on ZooKeeper first reads every topic and partition, so the time grows with their number.",
  ],
  [
    "Writes per change",
    "A change of many partitions is one entry of the Raft log, with one sync. In ZooKeeper each partition is a separate node and a separate write; several can share a transaction.",
  ],
  [
    "Updates of brokers",
    "With Raft, brokers follow the log and read only new entries. A controller on ZooKeeper pushes changes to each broker, and a new controller sends all metadata. In both modes, a restarted broker downloads all metadata.",
  ],
];

export function whyTheyDiffer({ causes }: Summary): Markup {
  return markup`<dl>${DIFFERENCES.map(([title, text]) => markup`<dt><strong>${title}</strong></dt><dd><p>${text}</p></dd>`)}</dl>
${
  causes.length === 0
    ? markup`<p class="soft">There are no measurements of causes: either no run had a property turned off, or there was no gap.</p>`
    : markup`<div class="scroll"><table>
<caption>Each line is the same arm with one property turned off. Shares need not sum up to 100 %, since causes interact.</caption>
<thead><tr><th scope="col">Arm</th><th scope="col" class="number">As shipped</th><th scope="col" class="number">Without</th><th scope="col" class="versus">Share of the gap</th></tr></thead>
<tbody>
${causes.map((cause, i) => [causeCaseText(causes[i - 1]) === causeCaseText(cause) ? "" : heading(cause), line(cause)])}</tbody></table></div>
`
}`;
}

function heading(cause: Cause): Markup {
  return markup`<tr class="metric"><th scope="rowgroup" colspan="4">${causeCaseText(cause)}</th></tr>
`;
}

function line(cause: Cause): Markup {
  const { arm, without, before, after, metric } = cause;
  return markup`<tr><td class="case">${ARM_NAMES[arm]} without ${without}</td><td class="number">${valueText(before, metric.unit)}</td><td class="number">${valueText(after, metric.unit)}</td><td class="versus">${shareText(cause)}</td></tr>
`;
}
