/** Process statistics from /proc. A process that has exited counts as zero. */
import { readdirSync, readFileSync, readlinkSync } from "node:fs";

const TICKS_PER_SECOND = 100;
const KTHREADD = 2;

export const sum = (values) => values.reduce((total, value) => total + Number(value), 0);

function read(path, reader = readFileSync) {
  try {
    return reader(`/proc/${path}`, "utf8");
  } catch {
    return "";
  }
}

const field = (path, name) => Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(read(path))?.[1] ?? 0);

/** Returns the proportional set size, which divides shared pages among the processes that map them. */
export const pssBytes = (pid) => field(`${pid}/smaps_rollup`, "Pss") * 1024;

export const hasUnlinkedSegments = (pid) =>
  readdirSync(`/proc/${pid}/fd`).some((fd) => read(`${pid}/fd/${fd}`, readlinkSync).endsWith(".log (deleted)"));

/** Returns pairs of thread id and number of wake-ups. */
export const wakeUps = (pid) =>
  readdirSync(`/proc/${pid}/task`).map((task) => [
    task,
    field(`${pid}/task/${task}/status`, "voluntary_ctxt_switches"),
  ]);

/** Returns pairs of thread id and CPU seconds for a JVM's JIT compilers. V8 has no threads that only compile. */
export const compilerThreads = (pid) =>
  readdirSync(`/proc/${pid}/task`).flatMap((task) => {
    const fields = read(`${pid}/task/${task}/stat`)
      .split(/\(C[12] CompilerThre\) /)[1]
      ?.split(" ");
    return fields === undefined ? [] : [[task, sum(fields.slice(11, 13)) / TICKS_PER_SECOND]];
  });

/** Returns the user, nice, system and steal time in /proc/stat. Steal time went to other machines of the hypervisor. */
export function usedTicks(stat) {
  const [, user, nice, system, , , , , steal] = stat.split(/\s+/);
  return sum([user, nice, system, steal]);
}

/** Returns the machine's CPU time without this process, its children, and kernel threads, which mostly do its I/O. */
function otherCpuSeconds(waitingPids) {
  let ticks = usedTicks(read("stat"));
  for (const pid of readdirSync("/proc").map(Number).filter(Number.isInteger)) {
    if (waitingPids.includes(pid)) continue;
    const fields = read(`${pid}/stat`).split(") ").at(-1).split(" ");
    // The four fields are user and system time of the process, and of its children that have exited.
    if (pid === process.pid || [process.pid, KTHREADD].includes(Number(fields[1]))) ticks -= sum(fields.slice(11, 15));
  }
  return ticks / TICKS_PER_SECOND;
}

/**
 * Returns a function that reports the cores that other programs used since its last call, over at least a second.
 * @param waitingPids the nodes of clusters that wait for their turn, which count as other programs
 */
export function watchOtherPrograms(waitingPids = []) {
  let [cpuSeconds, sinceMs, cores] = [otherCpuSeconds(waitingPids), performance.now(), 0];
  return () => {
    const seconds = (performance.now() - sinceMs) / 1000;
    if (seconds < 1) return cores;
    const before = cpuSeconds;
    [cpuSeconds, sinceMs] = [otherCpuSeconds(waitingPids), performance.now()];
    return (cores = Number((Math.max(0, cpuSeconds - before) / seconds).toFixed(2)));
  };
}
