/** Decides why an event loop stalled, from what its thread did meanwhile. */
export interface StallFacts {
  readonly stalledMs: number;
  /** The process has since received SIGCONT, so the work that was interrupted only appears slow. */
  readonly wasStopped?: boolean;
  readonly cpuMs: number;
  /** The thread was runnable, but had no CPU. */
  readonly runQueueMs: number;
  readonly gcMs: number;
  /** Time in synchronous file system calls. */
  readonly diskMs: number;
  readonly work: { readonly name: string; readonly ms: number } | null;
}

export type StallCause = "garbage-collection" | "disk" | "work" | "cpu-starvation" | "not-running";

export function stallCause(facts: StallFacts): { readonly cause: StallCause; readonly detail: string } {
  const { stalledMs, cpuMs, runQueueMs, gcMs, diskMs, work } = facts;
  const dominates = (ms: number) => ms >= stalledMs / 2;
  const name = work !== null && dominates(work.ms) ? work.name : null;
  const during = name === null ? "" : ` during ${name}`;
  if (facts.wasStopped === true) return { cause: "not-running", detail: "the process was suspended by a signal" };
  // The other times include the wait for a CPU, so this comes first.
  if (dominates(runQueueMs))
    return { cause: "cpu-starvation", detail: `waited for a CPU${during}: check the CPU limit and the machine's load` };
  if (dominates(gcMs))
    return {
      cause: "garbage-collection",
      detail: `garbage collection${during}: check whether the heap is nearly full`,
    };
  if (dominates(diskMs))
    return { cause: "disk", detail: `file system calls blocked${during}: check the disk's latency` };
  if (dominates(cpuMs + runQueueMs)) return { cause: "work", detail: `busy with ${name ?? "unidentified work"}` };
  return { cause: "not-running", detail: "the process was suspended, throttled by its CPU limit, or paging" };
}
