/** The results of the neighbours benchmark. A row has either `ordinary` and `achieved`, or an `error`. */
import { sum } from "../aged/client.mjs";
import { CONDITIONS, titleOf, unique, WARM_JIT_PERCENT } from "../report/results.mjs";
import { short, table } from "../report/table.mjs";

/** The fields of Neighbour.java's event, by the name of their metric. */
const ORDINARY = {
  failed: "failures",
  retried: "retries",
  "p50, ms": "p50",
  "p99, ms": "p99",
  "new producer p50, ms": "startP50",
  "new producer max, ms": "startMax",
};

const heavyErrors = ({ achieved }) => sum(achieved.map(({ errors }) => errors));
const rateText = ({ value, unit, leavesState, total }) =>
  `${short(value)} ${unit}${leavesState ? `, ${short(total)} in all` : ""}`;
const achievedText = ({ achieved }) => achieved.map(rateText).join(", ") || "-";
const placeOf = ({ load, memoryMib, system }) => `${load}, ${memoryMib} MiB, ${titleOf(system)}`;

export const metricsOf = (row) => ({
  ...Object.fromEntries(Object.entries(ORDINARY).map(([metric, field]) => [metric, row.ordinary[field]])),
  ...Object.fromEntries(row.achieved.map(({ unit, value }) => [`heavy load, ${unit}`, value])),
  ...(row.achieved.length > 0 && { "errors of the heavy load": heavyErrors(row) }),
  [CONDITIONS.jit]: row.jitPercent,
});

export function summaryLine(row) {
  if (row.error) return `${placeOf(row)}: ${row.error}`;
  const { failures, operations, p99 } = row.ordinary;
  return `${placeOf(row)}: ${failures} of ${operations} failed, p99 ${short(p99)} ms`;
}

/** The systems of one load and size are adjacent. */
export function tableOf(rows) {
  const loads = unique(rows.map(({ load }) => load));
  const sorted = rows.toSorted((a, b) => loads.indexOf(a.load) - loads.indexOf(b.load));
  const head = ["load", "MiB", "system", ...Object.keys(ORDINARY), "heavy load", "its errors"];
  const cellsOf = (row) => {
    const place = [row.load, String(row.memoryMib), titleOf(row.system)];
    if (row.error) return head.map((_, i) => place[i] ?? "-");
    const ordinary = Object.values(ORDINARY).map((field) => short(row.ordinary[field]));
    return [...place, ...ordinary, row.crash ? "broker crashed" : achievedText(row), short(heavyErrors(row))];
  };
  return table([head, ...sorted.map(cellsOf)]);
}

/** Returns the lines below the table: errors, and the comparison with Kafka. */
export function notesOf(rows) {
  const measured = rows.filter((row) => !row.error);
  const kafkaOf = ({ load, memoryMib }) =>
    measured.find((row) => row.system === "kafka" && row.load === load && row.memoryMib === memoryMib);
  const compared = measured.filter((row) => row.system === "kontiki" && kafkaOf(row) !== undefined);
  const slower = compared.filter((row) => row.ordinary.p99 > kafkaOf(row).ordinary.p99);
  const cold = measured.filter((row) => row.jitPercent > WARM_JIT_PERCENT);
  const problemsOf = ({ error, crash, aftermath, ordinary, achieved = [] }) => [
    error && `not measured: ${error}`,
    crash,
    aftermath && `after the load: ${aftermath}`,
    ordinary?.error && `first failure: ${ordinary.error}`,
    ...achieved.map(({ lastError }) => lastError && `last error of the heavy load: ${lastError}`),
  ];
  return [
    "",
    ...rows.flatMap((row) => problemsOf(row).flatMap((text) => (text ? `${placeOf(row)}: ${text}` : []))),
    ...(compared.length > 0 ? [`Kontiki's p99 is above Kafka's in ${slower.length} of ${compared.length} rows.`] : []),
    ...(cold.length > 0
      ? [`JIT compilation took over ${WARM_JIT_PERCENT} % of Kafka's CPU in ${cold.length} rows: raise --warm-up.`]
      : []),
  ];
}
