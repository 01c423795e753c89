/**
 * Renders the comparison for a terminal: failovers, metrics, causes of gaps, and faults. The output is plain text of
 * at most 120 columns, so that it can be piped and pasted.
 *
 *                                          RAFT  ZOOKEEPER  ZOOKEEPER IS
 *     Controller failover
 *       1,000 partitions                   1 s      1.1 s  tie
 *                                    0.9-1.2 s  0.9-1.3 s
 */
import { measuredDurationText } from "../../../platform/format/durations.js";
import { listed } from "../../../platform/format/lists.js";
import { type Cell, table } from "../../../platform/base/terminal-table.js";
import { wrapped } from "../../../platform/base/word-wrap.js";
import type { Conditions, FaultArm, FaultOutcome, Results } from "./benchmark-result-types.js";
import { measuredArms, summarize, type Summary } from "./summarize-measurements.js";
import type { Row } from "./summary/metric-comparison-row.js";
import { type Cause, causeText, causeCaseText } from "./summary/performance-gap-attribution.js";
import { explainDifferences } from "./summary/explain-differences.js";
import { failoverTables, STAGES_LEGEND } from "./summary/failover-tables.js";
import { conclusionsOf } from "./summary/conclusions.js";
import { faultArms, gapsMs, gapTexts, worstOutcome } from "./summary/worst-fault-outcome.js";
import {
  ARM_NAMES,
  caseText,
  rangeText,
  valueText,
  VERSUS_LEGEND,
  versusText,
} from "./summary/format-values-and-labels.js";

const WIDTH = 120;
const LABEL_WIDTH = 36;
const NEXT_STEPS = `For a report with charts and the method, add --report compare.html.
To watch both failovers side by side, run "kontiki compare --watch".`;

export function summaryTable(results: Results): string {
  const summary = summarize(results);
  const parts = [
    wrapped(conditionsText(results.conditions, measuredArms(results)), WIDTH).join("\n"),
    conclusionsOf(results, summary)
      .flatMap((sentence) => wrapped(sentence, WIDTH))
      .join("\n"),
    failoversText(summary, results.conditions),
    metricsTable(summary),
    differencesText(summary),
    causesText(summary.causes),
    faultsTable(results.faults),
    results.conditions.notes
      .flatMap((note) => wrapped(`Note: ${note}`, WIDTH - 2).map((line, i) => (i === 0 ? line : `  ${line}`)))
      .join("\n"),
    NEXT_STEPS,
  ];
  const text = parts.filter((part) => part !== "").join("\n\n");
  // Names from an untrusted results file may contain control characters.
  return text.replace(/[\u0000-\u0009\u000b-\u001f\u007f-\u009f]/g, "\ufffd");
}

function conditionsText(conditions: Conditions, arms: readonly FaultArm[]): string {
  const { profile, rounds, disk, othersCores, machine, leases } = conditions;
  const names = listed(arms.map((arm) => ARM_NAMES[arm]));
  const turns = rounds === 1 ? "one round" : `${rounds} alternating rounds`;
  const sessions = listed([...new Set(leases.map(({ negotiatedMs }) => measuredDurationText(negotiatedMs)))]);
  const timeouts = profile === "equal" ? `a session timeout of ${sessions}` : "default timeouts";
  const load = othersCores >= 0.1 ? `, of which other programs used ${othersCores.toFixed(1)}` : "";
  const apache = arms.includes("zookeeper")
    ? ""
    : " Apache ZooKeeper can be slower: add --zookeeper auto to measure it.";
  const design = arms.includes("zookeeper-design")
    ? ` ${ARM_NAMES["zookeeper-design"]} is ZooKeeper mode with Kontiki's built-in ZooKeeper server, which needs no Java.${apache}`
    : "";
  return `${names}: ${turns} with ${timeouts}, on ${machine.cores} cores${load}. An fsync takes ${measuredDurationText(disk.p50Ms)}.${design}`;
}

function failoversText(summary: Summary, conditions: Conditions): string {
  const tables = failoverTables(summary, conditions).map(({ title, explanation, head, rows }) => {
    const lines = rows.map((row) => row.map((text, i): Cell => (i < 2 ? text : { figure: text })));
    return [title, ...wrapped(explanation, WIDTH), table(head.map(upper), lines)].join("\n");
  });
  return tables.length === 0 ? "" : [...tables, wrapped(STAGES_LEGEND, WIDTH).join("\n")].join("\n\n");
}

function differencesText(summary: Summary): string {
  const lines = explainDifferences(summary).flatMap(({ titles, cause }) =>
    wrapped(`${titles}: ${cause}.`, WIDTH - 4).map((line, i) => `${i === 0 ? "  " : "    "}${line}`),
  );
  return lines.length === 0 ? "" : ["Causes of the differences:", ...lines].join("\n");
}

// ---- metrics

function metricsTable(summary: Summary): string {
  const { arms, compared, rows } = summary;
  if (rows.length === 0) return "";
  const head = ["", ...arms.map(upper), ...compared.map((arm) => `${upper(arm)} ${arm === arms[0] ? "AGAIN " : ""}IS`)];
  const lines = rows.flatMap((row, i): readonly (readonly Cell[])[] => {
    const isFirst = rows[i - 1]?.metric !== row.metric;
    const isAlone = isFirst && rows[i + 1]?.metric !== row.metric;
    const inCase = caseText(row);
    const ranges = rangeCells(row, summary);
    if (isAlone)
      return [
        ...labelled([row.metric.title, inCase].filter((one) => one !== "").join(", "), cells(row, summary)),
        ...ranges,
      ];
    const heading = isFirst ? wrapped(row.metric.title, LABEL_WIDTH).map((line) => [line]) : [];
    return [...heading, ...labelled(inCase, cells(row, summary), "  "), ...ranges];
  });
  const legend = rows.some((row) => rangeCells(row, summary).length > 0)
    ? `Medians, with the minimum and maximum of all rounds below. ${VERSUS_LEGEND}`
    : `${VERSUS_LEGEND} Add --rounds 5 to measure the noise.`;
  return [table(head, lines), ...wrapped(legend, WIDTH)].join("\n");
}

/** Returns the row of ranges, or no row if each arm had the same value in all rounds. */
function rangeCells({ figures, metric }: Row, { arms }: Summary): readonly (readonly Cell[])[] {
  const ranges = arms.map((arm) => {
    const one = figures.find((each) => each.arm === arm);
    return one === undefined ? "" : rangeText(one, metric.unit);
  });
  return ranges.some((range) => range !== "") ? [["", ...ranges.map((figure) => ({ figure }))]] : [];
}

function cells(row: Row, { arms, compared }: Summary): readonly Cell[] {
  const values = arms.map((arm) => {
    const one = row.figures.find((figures) => figures.arm === arm);
    return { figure: one === undefined ? "-" : valueText(one.median, row.metric.unit) };
  });
  const results = compared.map((arm) => {
    const one = row.versus.find((versus) => versus.arm === arm);
    return one === undefined ? "-" : versusText(one, row.metric);
  });
  return [...values, ...results];
}

/** A long label is wrapped, with the figures on its last line. */
function labelled(label: string, figures: readonly Cell[], indent = ""): readonly (readonly Cell[])[] {
  const lines = wrapped(label, LABEL_WIDTH - indent.length).map((line, i) => `${indent}${i === 0 ? "" : "  "}${line}`);
  return [...lines.slice(0, -1).map((line) => [line]), [lines[lines.length - 1] ?? "", ...figures]];
}

function upper(name: string): string {
  return name.toUpperCase();
}

// ---- causes

function causesText(causes: readonly Cause[]): string {
  const largest = causes.filter((cause) => !causes.some((other) => isSameAtLarger(cause, other)));
  const caseNames = new Set(largest.map(causeCaseText));
  const lines = [...caseNames].flatMap((caseName) => [
    `${caseName}, with one property turned off at a time:`,
    ...largest
      .filter((cause) => causeCaseText(cause) === caseName)
      .flatMap((cause) => wrapped(causeText(cause), WIDTH - 4).map((line, i) => `${i === 0 ? "  " : "    "}${line}`)),
  ]);
  return lines.join("\n");
}

/** The terminal shows causes only for the largest partition count. The HTML report shows all of them. */
function isSameAtLarger(cause: Cause, other: Cause): boolean {
  const isSame = (["metric", "case", "arm", "without", "against"] as const).every((key) => cause[key] === other[key]);
  return isSame && (other.partitions ?? 0) > (cause.partitions ?? 0);
}

// ---- faults

function faultsTable(faults: readonly FaultOutcome[]): string {
  if (faults.length === 0) return "";
  const arms = faultArms(faults);
  const { labelWidth, noteWidth } = arms.length > 3 ? NARROW : WIDE;
  const names = [...new Set(faults.map(({ fault }) => fault))];
  const rows = names.flatMap((name) => {
    const label = wrapped(name, labelWidth).map((line, i) => (i === 0 ? line : `  ${line}`));
    const outcomes = arms.map((arm) => outcomeNotes(faults, name, arm).flatMap((note) => wrapped(note, noteWidth)));
    return sideBySide([label, ...outcomes]);
  });
  return [
    table(["FAULT", ...arms.map(upper)], rows),
    "The longest time without an acknowledged record, and other effects.",
    ...(faults.some(({ round = 1 }) => round > 1) ? ["Times are medians; an effect counts if any round had it."] : []),
    ...(faults.some(({ believers }) => believers > 1) ? [BELIEVERS_NOTE] : []),
  ].join("\n");
}

const WIDE = { labelWidth: LABEL_WIDTH, noteWidth: 26 };
const NARROW = { labelWidth: 26, noteWidth: 21 };

const BELIEVERS_NOTE =
  "A replaced controller counts as active until it detects its successor. It cannot commit any change.";

/** Lists a fault's outage duration and any other problems, or a dash if the arm did not run the fault. */
export function outcomeNotes(faults: readonly FaultOutcome[], fault: string, arm: FaultArm): readonly string[] {
  const one = worstOutcome(faults, fault, arm);
  if (one === undefined) return ["-"];
  return [
    ...gapTexts(gapsMs(faults, fault, arm)),
    ...(one.produce === "stops" ? ["ends with the fault"] : []),
    ...(one.administration === "stops" ? ["administration stops"] : []),
    ...(one.believers > 1 ? [`${one.believers} active controllers`] : []),
    ...(one.healsByItself ? [] : ["does not recover automatically"]),
    ...(one.lostAcknowledged > 0 ? [`LOST ${one.lostAcknowledged} ACKNOWLEDGED`] : []),
    ...(one.lostAcknowledgedByLeader > 0 ? [`lost ${one.lostAcknowledgedByLeader} with acks=1`] : []),
  ];
}

/** Converts multi-line cells into single-line table rows. */
function sideBySide(columns: readonly (readonly string[])[]): readonly (readonly string[])[] {
  const height = Math.max(...columns.map((lines) => lines.length));
  return Array.from({ length: height }, (_, i) => columns.map((lines) => lines[i] ?? ""));
}
