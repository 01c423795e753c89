/**
 * The sticky task assignor for streams groups. A member is a stream thread, and the threads of a process share its
 * state directory.
 *
 * Active tasks: the counts of any two members differ by at most one, and as few tasks as possible move. A task that
 * must move goes to a process that has its state, if that process has capacity.
 *
 * Standby tasks: a process never gets two copies of a task. A standby moves only if a member with at least two fewer
 * tasks can take it.
 */
import { assert } from "../../../platform/base/assert.js";
import { MinHeap } from "../../../platform/base/min-heap.js";
import { eachTask, NO_TASKS, taskSet, type Task, type Tasks } from "./task-sets.js";

export interface AssignorInput {
  readonly members: readonly { readonly id: string; readonly processId: string; readonly before: Tasks }[];
  readonly subtopologies: readonly { readonly id: string; readonly taskCount: number; readonly isStateful: boolean }[];
  /** Standby tasks for each stateful task. */
  readonly standbys: number;
}

interface Process {
  readonly order: number;
  readonly threads: Thread[];
  activeCount: number;
}

interface Thread {
  readonly id: string;
  readonly process: Process;
  readonly active: Placement[];
  readonly standby: Set<Placement>;
  /** The thread's active tasks in the previous assignment, if they still exist. */
  readonly before: Placement[];
}

interface Placement extends Task {
  readonly isStateful: boolean;
  active: Thread | null;
  activeBefore: Thread | null;
  readonly standbysBefore: Thread[];
  /** Processes with the task in any role. */
  readonly processes: Set<Process>;
}

/** @returns the target of each member */
export function assignSticky(input: AssignorInput): ReadonlyMap<string, Tasks> {
  const { threads, processes, tasks } = prepare(input);
  if (threads.length === 0) return new Map();
  assignActive(tasks, threads, processes);
  const standbys = Math.min(input.standbys, processes.length - 1);
  if (standbys > 0) assignStandbys(tasks, threads, standbys);
  return new Map(
    threads.map(({ id, active, standby }) => [id, { ...NO_TASKS, active: taskSet(active), standby: taskSet(standby) }]),
  );
}

function prepare({ members, subtopologies }: AssignorInput) {
  const placements = new Map<string, readonly Placement[]>();
  for (const { id, taskCount, isStateful } of subtopologies) {
    const some = Array.from({ length: taskCount }, (_, partition) => ({
      subtopology: id,
      partition,
      isStateful,
      active: null,
      activeBefore: null,
      standbysBefore: [],
      processes: new Set<Process>(),
    }));
    placements.set(id, some);
  }
  const existing = (tasks: readonly Task[]) =>
    tasks.flatMap(({ subtopology, partition }) => placements.get(subtopology)?.[partition] ?? []);

  const processes = new Map<string, Process>();
  const threads = members.map(({ id, processId, before }) => {
    const process = processes.get(processId) ?? { order: processes.size, threads: [], activeCount: 0 };
    processes.set(processId, process);
    const thread: Thread = { id, process, active: [], standby: new Set(), before: existing(eachTask(before.active)) };
    process.threads.push(thread);
    for (const task of thread.before) task.activeBefore = thread;
    for (const task of existing(eachTask(before.standby))) task.standbysBefore.push(thread);
    return thread;
  });
  return { threads, processes: [...processes.values()], tasks: [...placements.values()].flat() };
}

function assignActive(tasks: readonly Placement[], threads: readonly Thread[], processes: readonly Process[]): void {
  const share = Math.floor(tasks.length / threads.length);
  let spare = tasks.length % threads.length; // The number of members that get one extra task.
  const hasCapacity = ({ active }: Thread) => active.length < share || (active.length === share && spare > 0);
  const give = (task: Placement, thread: Thread) => {
    if (thread.active.length === share) spare--;
    thread.active.push(task);
    thread.process.activeCount++;
    task.active = thread;
    task.processes.add(thread.process);
  };

  // An overloaded member first loses the tasks that have a standby on a member with capacity, and then its highest
  // partitions, so that it keeps some tasks of each subtopology.
  const isWarm = (task: Placement) => Number(task.standbysBefore.some(({ before }) => before.length < share));
  for (const thread of threads)
    for (const task of thread.before.sort((a, b) => isWarm(a) - isWarm(b) || a.partition - b.partition))
      if (task.active === null && hasCapacity(thread)) give(task, thread);

  for (const task of tasks) {
    if (task.active !== null) continue;
    const holders = holdersOf(task);
    const thread = holders.find(hasCapacity) ?? holders.map(({ process }) => leastActive(process)).find(hasCapacity);
    if (thread !== undefined) give(task, thread);
  }

  // Tasks are taken in the order of subtopologies, which spreads each subtopology over the processes.
  const loadOf = ({ activeCount, threads }: Process) => activeCount / threads.length;
  const open = new MinHeap<Process>((a, b) => (loadOf(a) - loadOf(b) || a.order - b.order) < 0);
  for (const process of processes) open.push(process);
  for (const task of tasks) {
    while (task.active === null) {
      const process = open.pop();
      assert(process !== undefined, "the members have room for all tasks");
      const thread = leastActive(process);
      if (!hasCapacity(thread)) continue;
      give(task, thread);
      open.push(process);
    }
  }
}

function assignStandbys(tasks: readonly Placement[], threads: readonly Thread[], standbys: number): void {
  const loadOf = ({ active, standby }: Thread) => active.length + standby.size;
  const byLoad = new ByLoad(threads, loadOf);
  const give = (task: Placement, thread: Thread) => {
    thread.standby.add(task);
    task.processes.add(thread.process);
    byLoad.add(thread, 1);
  };
  const stateful = tasks.filter(({ isStateful }) => isStateful);

  for (const task of stateful)
    for (const thread of holdersOf(task))
      if (task.processes.size <= standbys && !task.processes.has(thread.process)) give(task, thread);

  for (const task of stateful) {
    while (task.processes.size <= standbys) {
      const thread = byLoad.leastLoaded(({ process }) => !task.processes.has(process));
      assert(thread !== null, "there are more processes than standbys of a task");
      give(task, thread);
    }
  }

  // Each move lowers the sum of the squared loads, so the loop terminates.
  for (let hasMoved = true; hasMoved;) {
    hasMoved = false;
    for (const from of threads) {
      for (const task of from.standby) {
        const mayTake = ({ process }: Thread) => process === from.process || !task.processes.has(process);
        const to = byLoad.leastLoaded(mayTake, loadOf(from) - 2);
        if (to === null) continue;
        from.standby.delete(task);
        task.processes.delete(from.process);
        byLoad.add(from, -1);
        give(task, to);
        hasMoved = true;
      }
    }
  }
}

/** The members that had the task's state in the last assignment. */
function holdersOf({ activeBefore, standbysBefore }: Placement): readonly Thread[] {
  return activeBefore === null ? standbysBefore : [...standbysBefore, activeBefore];
}

function leastActive({ threads }: Process): Thread {
  return threads.reduce((leastLoaded, thread) =>
    thread.active.length < leastLoaded.active.length ? thread : leastLoaded,
  );
}

/** Items sorted by a load that changes by one at a time. A change costs a binary search and a swap. */
class ByLoad<Item> {
  readonly #sorted: { readonly item: Item; load: number }[];
  readonly #positions = new Map<Item, number>();

  constructor(items: readonly Item[], loadOf: (item: Item) => number) {
    this.#sorted = items.map((item) => ({ item, load: loadOf(item) })).sort((a, b) => a.load - b.load);
    this.#sorted.forEach(({ item }, position) => this.#positions.set(item, position));
  }

  /** The least loaded item that passes the test and has a load of at most `loadMax`. */
  leastLoaded(test: (item: Item) => boolean, loadMax = Infinity): Item | null {
    for (const { item, load } of this.#sorted) {
      if (load > loadMax) break;
      if (test(item)) return item;
    }
    return null;
  }

  add(item: Item, by: 1 | -1): void {
    const from = this.#positions.get(item) ?? -1;
    const entry = this.#at(from);
    // Swapping with the last (or first) item of the same load keeps the array sorted.
    const to = by === 1 ? this.#firstFrom(entry.load + 1) - 1 : this.#firstFrom(entry.load);
    const other = this.#at(to);
    [this.#sorted[from], this.#sorted[to]] = [other, entry];
    this.#positions.set(other.item, from).set(item, to);
    entry.load += by;
  }

  #firstFrom(load: number): number {
    let [low, high] = [0, this.#sorted.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#at(middle).load < load) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #at(position: number) {
    const entry = this.#sorted[position];
    assert(entry !== undefined, "the item is one of these");
    return entry;
  }
}
