/** Measures CPU time between samples. The other nodes are the baseline for the node that is never restarted. */
import { readFileSync } from "node:fs";
import { LONG_LIVED } from "./schedule.js";

export interface CpuReading {
  /** All acknowledged records so far. */
  readonly records: number;
  /** Clock ticks of the whole machine. Time that the hypervisor took counts as busy. */
  readonly busy: number;
  readonly idle: number;
  readonly nodes: readonly { readonly id: number; readonly pid: number; readonly ticks: number }[];
}

const MICROSECONDS_PER_TICK = 10_000;

const sum = (values: readonly (number | string)[]) => values.reduce<number>((total, one) => total + Number(one), 0);

export function readCpu(records: number, nodes: readonly { id: number; pid: number | null }[]): CpuReading {
  const [user = "", nice = "", system = "", idle = "", iowait = "", ...interruptsAndSteal] = readFileSync(
    "/proc/stat",
    "utf8",
  )
    .split(/\s+/)
    .slice(1, 9);
  const running = nodes.flatMap(({ id, pid }) => {
    try {
      const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)?.split(" ") ?? [];
      return pid === null ? [] : [{ id, pid, ticks: sum(fields.slice(11, 13)) }];
    } catch {
      return []; // A fault has terminated the process.
    }
  });
  return { records, busy: sum([user, nice, system, ...interruptsAndSteal]), idle: sum([idle, iowait]), nodes: running };
}

/** A value is not finite if the period has no records, or if the processes that it needs did not run throughout. */
export function cpuUsage(before: CpuReading, after: CpuReading): [string, number][] {
  const nodes = after.nodes.map(({ id, pid, ticks }) => ({
    id,
    ticks: ticks - (before.nodes.find((one) => one.pid === pid)?.ticks ?? NaN),
  }));
  const perRecord = (ticks: number) => (ticks * MICROSECONDS_PER_TICK) / (after.records - before.records);
  const [busy, idle] = [after.busy - before.busy, after.idle - before.idle];
  const own = nodes.find(({ id }) => id === LONG_LIVED)?.ticks ?? NaN;
  const others = nodes.flatMap(({ id, ticks }) => (id === LONG_LIVED ? [] : ticks));
  return [
    ...nodes.map(({ id, ticks }): [string, number] => [`cpu node ${id}`, perRecord(ticks)]),
    ["cpu rest", perRecord(busy - own - sum(others))],
    ["relative cpu", (100 * own) / (sum(others) / others.length)],
    ["idle cpu", (100 * idle) / (busy + idle)],
  ];
}
