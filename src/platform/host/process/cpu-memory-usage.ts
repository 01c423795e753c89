/**
 * CPU and memory of processes and their descendants, from Linux. Zero on other systems, and for processes that have
 * ended.
 */
import { readdirSync } from "node:fs";
import { procFile } from "./signals.js";

export interface Usage {
  readonly processes: number;
  readonly threads: number;
  /** Shared memory is divided between its processes (PSS). */
  readonly memoryBytes: number;
  readonly cpuSeconds: number;
  readonly writtenBytes: number;
}

const TICKS_PER_SECOND = 100; // the unit of /proc on every Linux system
const NOTHING: Usage = { processes: 0, threads: 0, memoryBytes: 0, cpuSeconds: 0, writtenBytes: 0 };

export function usageOf(pids: readonly number[]): Usage {
  return withDescendants(pids).map(usageOfOne).reduce(plus, NOTHING);
}

/** CPU seconds of the machine since boot, and of this process with its terminated children. */
export function machineCpu(): { readonly allSeconds: number; readonly ownSeconds: number } {
  const [, ...ticks] = (procFile("stat").split("\n")[0] ?? "").split(/\s+/).map(Number);
  const [user = 0, nice = 0, system = 0, , , interrupts = 0, soft = 0] = ticks;
  const own = statOf("self");
  return {
    allSeconds: (user + nice + system + interrupts + soft) / TICKS_PER_SECOND,
    ownSeconds: own === null ? 0 : own.withEndedChildrenSeconds,
  };
}

function withDescendants(pids: readonly number[]): readonly number[] {
  const found = new Set(pids);
  for (const pid of found) for (const child of childrenOf(pid)) found.add(child);
  return [...found];
}

function childrenOf(pid: number): readonly number[] {
  return tasksOf(pid).flatMap((task) =>
    procFile(`${pid}/task/${task}/children`)
      .split(" ")
      .filter((text) => text !== "")
      .map(Number),
  );
}

function tasksOf(pid: number): readonly string[] {
  try {
    return readdirSync(`/proc/${pid}/task`);
  } catch {
    return [];
  }
}

function usageOfOne(pid: number): Usage {
  const stat = statOf(String(pid));
  if (stat === null) return NOTHING;
  const memoryKb = Number(/^Pss:\s+(\d+)/m.exec(procFile(`${pid}/smaps_rollup`))?.[1] ?? 0);
  const writtenBytes = Number(/^write_bytes: (\d+)/m.exec(procFile(`${pid}/io`))?.[1] ?? 0);
  return { processes: 1, threads: stat.threads, memoryBytes: memoryKb * 1024, cpuSeconds: stat.seconds, writtenBytes };
}

interface Stat {
  readonly seconds: number;
  readonly withEndedChildrenSeconds: number;
  readonly threads: number;
}

/** Null if there is no such process. */
function statOf(pid: string): Stat | null {
  const text = procFile(`${pid}/stat`);
  if (text === "") return null;
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" "); // the name in parentheses may contain anything
  // Fields are numbered as in proc(5), and `fields` starts with field 3.
  const field = (number: number) => Number(fields[number - 3] ?? 0);
  const seconds = (field(14) + field(15)) / TICKS_PER_SECOND;
  return {
    seconds,
    withEndedChildrenSeconds: seconds + (field(16) + field(17)) / TICKS_PER_SECOND,
    threads: field(20),
  };
}

function plus(a: Usage, b: Usage): Usage {
  return {
    processes: a.processes + b.processes,
    threads: a.threads + b.threads,
    memoryBytes: a.memoryBytes + b.memoryBytes,
    cpuSeconds: a.cpuSeconds + b.cpuSeconds,
    writtenBytes: a.writtenBytes + b.writtenBytes,
  };
}
