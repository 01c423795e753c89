/** Formats the results of one scenario as Markdown. */
import { entriesOf, labelOf, median, systemsOf, titleOf, unique } from "./results.mjs";
import { short, table } from "./table.mjs";

export const NOT_WARM = "Quick run: the systems are not warm, which penalizes Kafka's JVM. Do not quote these figures.";
export const plural = (count, noun) => `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;

export function ratioText(ratios) {
  if (ratios === undefined) return "-";
  const range = ratios.count > 1 ? ` (${ratios.min.toFixed(2)} to ${ratios.max.toFixed(2)})` : "";
  return `${ratios.median.toFixed(2)}${range}`;
}

export function roundsText({ rows }) {
  const rounds = unique(rows.map((row) => row.round)).length;
  return rounds === 1 ? "One round" : `Medians of ${rounds} rounds`;
}

function conditionsText(results) {
  const { commit, modified, date, hardware, versions, existing } = results.conditions;
  const software = Object.entries(versions).map((pair) => pair.join(" "));
  const others = results.rows.map((row) => row.otherCores).filter(Number.isFinite);
  return [
    `${roundsText(results)}, on ${date} at commit ${commit?.slice(0, 8) ?? "unknown"}${modified ? " with local changes" : ""}.`,
    existing &&
      `Existing clusters, replication factor ${existing.replicas}. Commit, hardware and versions are the client's.`,
    `Hardware: ${plural(hardware.cores, "core")} (${hardware.cpu}), ${hardware.memoryGiB} GiB. ${software.join(", ")}.`,
    others.length > 0 &&
      `Other programs used ${median(others).toFixed(2)} cores (median), at most ${Math.max(...others).toFixed(2)}.`,
  ]
    .filter(Boolean)
    .join("\n");
}

export function markdown(results) {
  const [first, ...others] = systemsOf(results);
  const head = ["", titleOf(first), ...others.map(titleOf).flatMap((other) => [other, `${titleOf(first)} / ${other}`])];
  const lines = entriesOf(results).map((entry, i, all) => [
    `${all[i - 1]?.case === entry.case ? "…" : `${entry.case}:`} ${labelOf(entry)}`,
    short(entry.values(first)?.median),
    ...others.flatMap((other) => [short(entry.values(other)?.median), ratioText(entry.ratios(first, other))]),
  ]);
  const failures = results.rows.filter((row) => row.failed);
  return [
    results.conditions.quick && `**${NOT_WARM}**`,
    !results.complete && "**The run was interrupted.**",
    lines.length > 0 && table([head, ...lines]),
    ...failures.map((row) => `**FAILED**: ${row.case}, ${row.system}, round ${row.round}.`),
    conditionsText(results),
  ]
    .filter(Boolean)
    .join("\n\n");
}
