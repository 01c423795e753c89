/** The memory budgets that brokers report as full or nearly full, for `status`, `explain` and the console. */
import type { ReportedState } from "../../client/cluster/kafka-client.js";
import { sharedLines } from "./broker-reported-problems.js";

export type MemoryPressure = ReportedState["memory"][number] & { readonly broker: number };

export function memoryPressures(states: Iterable<readonly [number, ReportedState | null]>): readonly MemoryPressure[] {
  return [...states].flatMap(([broker, state]) => (state?.memory ?? []).map((one) => ({ broker, ...one })));
}

export function memoryProblems(pressures: readonly MemoryPressure[]): readonly string[] {
  return linesOf(pressures.filter((one) => one.isRejecting));
}

export function memoryNotes(pressures: readonly MemoryPressure[]): readonly string[] {
  const advice = new Set(pressures.map(({ share, advice }) => `to free memory for ${share}, ${advice}`));
  return [...linesOf(pressures.filter((one) => !one.isRejecting)), ...advice];
}

const linesOf = (pressures: readonly MemoryPressure[]) =>
  sharedLines(pressures.map(({ broker: id, detail: text }) => ({ id, text })));
