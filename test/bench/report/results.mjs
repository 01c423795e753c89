/**
 * The result format: one JSON object per line.
 *
 *   {"conditions": {commit, hardware, versions, ...}}                first line
 *   {scenario, case, system, round, metric, unit, value}             a measurement; several per round are allowed
 *   {scenario, case, system, round, "failed": true}                  no message: it could contain addresses or secrets
 *   {"complete": true}                                               last line, unless the run was interrupted
 *
 * Optional fields of a measurement: `warmUp` excludes it from reports, `samples` holds the values that it summarizes,
 * and `otherCores` is the CPU that other programs used at the time. `unit` is absent if `metric` includes it.
 */

/** These metrics describe the conditions of a measurement. Reports summarize them over all cases. */
export const CONDITIONS = {
  jit: "JVM compiler threads",
  sendDelay: "p50 of the client's delay in sending",
  sendStall: "p99 of the client's delay in sending",
  fsync: "fsync of the idle disk",
  roundTrip: "RTT between brokers under load",
  relayCpu: "CPU of the relays",
  relayed: "relayed bytes per produced byte",
};
export const isCondition = (row) => Object.values(CONDITIONS).includes(row.metric);
/** A JVM counts as warm if its compiler threads take at most this share of its CPU time. */
export const WARM_JIT_PERCENT = 5;

export const unique = (values) => [...new Set(values)];

export function median(values) {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1] + sorted[sorted.length >> 1]) / 2;
}

export function parseResults(text) {
  const lines = text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  const { conditions } = lines[0];
  if (conditions?.hardware === undefined) throw new Error("not a result file: the first line has no conditions");
  return { conditions, rows: lines.filter((line) => line.scenario), complete: lines.at(-1).complete === true };
}

export const formatResults = ({ conditions, rows, complete }) =>
  [{ conditions }, ...rows, { complete }].map((line) => `${JSON.stringify(line)}\n`).join("");

/** Splits runs by scenario. Further runs of a scenario become further rounds, so their conditions must be equal. */
export function byScenario(runs) {
  const merged = new Map();
  const comparable = ({ date: _date, ...conditions }) => JSON.stringify(conditions);
  for (const run of runs)
    for (const scenario of unique(run.rows.map((row) => row.scenario))) {
      const before = merged.get(scenario) ?? { ...run, rows: [] };
      if (comparable(before.conditions) !== comparable(run.conditions))
        throw new Error(`cannot combine runs of ${scenario} that differ in commit, versions, hardware or options`);
      const rounds = Math.max(0, ...before.rows.map((row) => row.round));
      const rows = run.rows
        .filter((row) => row.scenario === scenario)
        .map((row) => ({ ...row, round: row.round + rounds }));
      merged.set(scenario, { ...before, rows: [...before.rows, ...rows], complete: before.complete && run.complete });
    }
  return merged;
}

export const range = (values) =>
  values.length === 0
    ? undefined
    : { median: median(values), min: Math.min(...values), max: Math.max(...values), count: values.length };

/** Returns one entry per case and metric. A round counts with its median, and `ratios` has one ratio per round. */
export function entriesOf({ rows }) {
  const counted = rows.filter((row) => row.metric !== undefined && !row.warmUp && !isCondition(row));
  const keyOf = (row) => JSON.stringify([row.case, row.metric, row.unit]);
  return unique(counted.map(keyOf)).map((key) => {
    const matching = counted.filter((row) => keyOf(row) === key);
    const rounds = unique(matching.map((row) => row.round));
    const value = (system, round) =>
      median(matching.filter((row) => row.system === system && row.round === round).map((row) => row.value));
    const overRounds = (compute) => range(rounds.map(compute).filter(Number.isFinite));
    return {
      case: matching[0].case,
      metric: matching[0].metric,
      unit: matching[0].unit,
      values: (system) => overRounds((round) => value(system, round)),
      ratios: (system, other) => overRounds((round) => value(system, round) / value(other, round)),
    };
  });
}

/** Returns the measured systems. The first is the numerator of all ratios. */
export const systemsOf = ({ rows }) =>
  unique(rows.map((row) => row.system)).sort((a, b) => Number(b === "kontiki") - Number(a === "kontiki"));

export const titleOf = (system) => system.replace(/^k(?=ontiki$|afka$)/, "K");
export const labelOf = ({ metric, unit }) => (unit ? `${metric}, ${unit}` : metric);
