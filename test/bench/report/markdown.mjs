/** Formats the results of one scenario as Markdown. */
import {
  CONDITIONS,
  entriesOf,
  isCondition,
  labelOf,
  median,
  range,
  systemsOf,
  titleOf,
  unique,
  WARM_JIT_PERCENT,
} from "./results.mjs";
import { short, table } from "./table.mjs";

export const NOT_WARM = "Quick run: the systems are not warm, which penalizes Kafka's JVM. Do not quote these figures.";
export const plural = (count, noun) => `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;

export const ratioDigits = (ratio) => (ratio > 0 && ratio < 0.1 ? ratio.toPrecision(2) : ratio.toFixed(2));

/**
 * Divides the two medians as they are printed, so that a reader gets the same result. `min` and `max` span the ratios
 * of the single rounds. Returns undefined if there is no ratio.
 */
export function ratioOf(entry, system, other) {
  const printed = (name) => Number(short(entry.values(name)?.median).replaceAll(",", ""));
  const [value, rounds] = [printed(system) / printed(other), entry.ratios(system, other)];
  if (!Number.isFinite(value) || rounds === undefined) return undefined;
  return { value, min: Math.min(value, rounds.min), max: Math.max(value, rounds.max), count: rounds.count };
}

export function ratioText(ratio) {
  if (ratio === undefined) return "-";
  const spread = ratio.count > 1 ? ` (${ratioDigits(ratio.min)} to ${ratioDigits(ratio.max)})` : "";
  return `${ratioDigits(ratio.value)}${spread}`;
}

export function roundsText({ rows }) {
  const rounds = unique(rows.map((row) => row.round)).length;
  return rounds === 1 ? "One round" : `Medians of ${rounds} rounds`;
}

export function conditionsText(results, lead = roundsText(results)) {
  const { commit, modified, date, hardware, versions, existing } = results.conditions;
  const software = Object.entries(versions).map((pair) => pair.join(" "));
  const others = results.rows.map((row) => row.otherCores).filter(Number.isFinite);
  return [
    `${lead}, on ${date} at commit ${commit?.slice(0, 8) ?? "unknown"}${modified ? " with local changes" : ""}.`,
    existing &&
      `Existing clusters, replication factor ${existing.replicas}. Commit, hardware and versions are the client's.`,
    `Hardware: ${plural(hardware.cores, "core")} (${hardware.cpu}), ${hardware.memoryGiB} GiB. ${software.join(", ")}.`,
    others.length > 0 &&
      `Other programs used ${median(others).toFixed(2)} cores (median), at most ${Math.max(...others).toFixed(2)}.`,
  ]
    .filter(Boolean)
    .join("\n");
}

function conditionsTable(results) {
  const rows = results.rows.filter((row) => isCondition(row) && !row.warmUp);
  const cell = (label, system) => {
    const values = range(rows.filter((row) => labelOf(row) === label && row.system === system).map((row) => row.value));
    return values?.count > 1
      ? `${short(values.median)} (${short(values.min)} to ${short(values.max)})`
      : short(values?.median);
  };
  const systems = systemsOf(results);
  const lines = unique(rows.map(labelOf)).map((label) => [label, ...systems.map((system) => cell(label, system))]);
  return lines.length > 0 && table([["Conditions in all counted cases", ...systems.map(titleOf)], ...lines]);
}

/** Returns the cases in which a JVM was still compiling, with the compilers' median share of its CPU. */
export function coldCases({ rows }) {
  const counted = rows.filter((row) => row.metric === CONDITIONS.jit && !row.warmUp);
  return unique(counted.map((row) => row.case))
    .map((name) => ({ name, percent: median(counted.filter((row) => row.case === name).map((row) => row.value)) }))
    .filter(({ percent }) => percent > WARM_JIT_PERCENT);
}

/** In this scenario, a case's name begins with the title of its table, followed by a comma. */
const TITLED = "workloads";

export function markdown(results) {
  const [first, ...others] = systemsOf(results);
  const head = [titleOf(first), ...others.map(titleOf).flatMap((other) => [other, `${titleOf(first)} / ${other}`])];
  const entries = entriesOf(results).map((entry) => {
    const [title, name] = results.rows[0].scenario === TITLED ? entry.case.split(", ") : ["", entry.case];
    return { title, name, entry };
  });
  const lineOf = ({ name, entry }, i, all) => [
    `${all[i - 1]?.name === name ? "…" : `${name}:`} ${labelOf(entry)}`,
    short(entry.values(first)?.median),
    ...others.flatMap((other) => [short(entry.values(other)?.median), ratioText(ratioOf(entry, first, other))]),
  ];
  const tables = unique(entries.map(({ title }) => title)).map((title) =>
    table([[title, ...head], ...entries.filter((one) => one.title === title).map(lineOf)]),
  );
  const cold = coldCases(results).map(({ name, percent }) => `${name} (${Math.round(percent)} %)`);
  const failures = results.rows.filter((row) => row.failed);
  return [
    results.conditions.quick && `**${NOT_WARM}**`,
    !results.complete && "**The run was interrupted.**",
    ...tables,
    conditionsTable(results),
    cold.length > 0 &&
      `**Kafka was not fully warm.** JIT compilation took over ${WARM_JIT_PERCENT} % of its CPU in: ${cold.join("; ")}.`,
    ...failures.map((row) => `**FAILED**: ${row.case}, ${row.system}, round ${row.round}.`),
    conditionsText(results),
  ]
    .filter(Boolean)
    .join("\n\n");
}
