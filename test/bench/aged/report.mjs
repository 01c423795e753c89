/** Compares the aged benchmark's results with its goals, and formats them. */
import { short } from "../report/table.mjs";
import { STRETCH_GOAL_MS } from "./measure.mjs";

/** A value that could not be measured misses its goal. */
export function goalsOf({ goals, stops = 0 }, result) {
  const { steady, error } = result;
  const all = [["crashes or failures", result.crashes.length || Number(error !== undefined), 0]];
  if (result.stretchMs !== undefined) all.push(["stretch, ms", result.stretchMs, STRETCH_GOAL_MS]);
  if (steady !== undefined) {
    all.push(["wrong or missing records", steady.wrong + steady.missing, 0], ["fencings", result.fencings, stops]);
    if (stops === 0) all.push(["elections", result.elections, 0], ["leader changes", result.leaderChanges, 0]);
  }
  if (error === undefined) all.push(...(goals?.(result) ?? []));
  return all.map(([name, value, max]) => ({ name, value, max, isMet: value <= max }));
}

export function summaryLine({ name, seconds, facts, error, crashes, goals }) {
  const text = (value) => (typeof value === "number" ? short(value) : JSON.stringify(value));
  const details = [
    `${short(seconds)} s`,
    ...Object.entries(facts).map(([key, value]) => `${key} ${text(value)}`),
    ...new Set([error ?? [], crashes].flat()),
  ];
  const missed = goals.filter(({ isMet }) => !isMet).map((goal) => `${goal.name}: ${short(goal.value)} > ${goal.max}`);
  return `${name}: ${details.join(", ")}. ${missed.length === 0 ? "Goals met" : `MISSED ${missed.join("; ")}`}`;
}

const COLUMNS = {
  "Time, s": (result) => result.seconds,
  "Stretch, ms": (result) => result.stretchMs,
  "Memory, MiB": (result) => result.peakMib,
  "CPU, s": (result) => result.cpuS,
  "Read, MiB": (result) => result.readMib,
  Fencings: (result) => result.fencings,
  Elections: (result) => result.elections,
  "Latency, ms": ({ steady }) => steady && Math.max(steady.produceMs, steady.endToEndMs),
  "Missed goals": ({ goals }) => goals.filter(({ isMet }) => !isMet).length,
};

export const metricsOf = (result) =>
  Object.fromEntries(Object.entries(COLUMNS).map(([name, read]) => [name, read(result)]));
