/** Sets of tasks. A task is one partition of one subtopology. */

/** Partitions by subtopology id. No set is empty. */
export type TaskSet = ReadonlyMap<string, ReadonlySet<number>>;

/** An active task processes records; a standby or warm-up task only keeps a copy of its state. */
export const ROLES = ["active", "standby", "warmup"] as const;
export type Role = (typeof ROLES)[number];

export type Tasks = { readonly [role in Role]: TaskSet };

export interface Task {
  readonly subtopology: string;
  readonly partition: number;
}

/** The format of tasks in requests, responses and records. */
export interface TaskIds {
  readonly subtopologyId: string;
  readonly partitions: readonly number[];
}

const NONE: ReadonlyMap<string, ReadonlySet<number>> = new Map();
export const NO_TASKS: Tasks = { active: NONE, standby: NONE, warmup: NONE };

function byRole<Value>(make: (role: Role) => Value): { readonly [role in Role]: Value } {
  return { active: make("active"), standby: make("standby"), warmup: make("warmup") };
}

export function taskSet(tasks: Iterable<Task>): TaskSet {
  const set = new Map<string, Set<number>>();
  for (const { subtopology, partition } of tasks) {
    const partitions = set.get(subtopology);
    if (partitions === undefined) set.set(subtopology, new Set([partition]));
    else partitions.add(partition);
  }
  return set;
}

export function eachTask(set: TaskSet): readonly Task[] {
  return [...set].flatMap(([subtopology, partitions]) =>
    [...partitions].map((partition) => ({ subtopology, partition })),
  );
}

export function has(set: TaskSet, { subtopology, partition }: Task): boolean {
  return set.get(subtopology)?.has(partition) === true;
}

/** Returns a map key for the task. */
export function keyOf({ subtopology, partition }: Task): string {
  return `${subtopology}_${partition}`;
}

export function filterTasks(tasks: Tasks, keep: (task: Task, role: Role) => boolean): Tasks {
  return byRole((role) => taskSet(eachTask(tasks[role]).filter((task) => keep(task, role))));
}

export function someTask(tasks: Tasks, test: (task: Task, role: Role) => boolean): boolean {
  return ROLES.some((role) => eachTask(tasks[role]).some((task) => test(task, role)));
}

/** Whether `all` contains every task of `some`, in the same role. */
export function includes(all: Tasks, some: Tasks): boolean {
  return !someTask(some, (task, role) => !has(all[role], task));
}

export function overlap(a: Tasks, b: Tasks): boolean {
  return someTask(a, (task, role) => has(b[role], task));
}

export function sameTasks(a: Tasks, b: Tasks): boolean {
  return a === b || (includes(a, b) && includes(b, a));
}

export function fromTaskIds(list: readonly TaskIds[]): TaskSet {
  return taskSet(
    list.flatMap(({ subtopologyId, partitions }) =>
      partitions.map((partition) => ({ subtopology: subtopologyId, partition })),
    ),
  );
}

/** Converts a task set to the wire format, sorted by subtopology and partition. */
export function toTaskIds(set: TaskSet): readonly TaskIds[] {
  return [...set.keys()]
    .sort()
    .map((id) => ({ subtopologyId: id, partitions: [...(set.get(id) ?? [])].sort((a, b) => a - b) }));
}

export function fromLists(lists: ReturnType<typeof toLists>): Tasks {
  return byRole((role) => fromTaskIds(lists[`${role}Tasks`]));
}

export function toLists({ active, standby, warmup }: Tasks) {
  return { activeTasks: toTaskIds(active), standbyTasks: toTaskIds(standby), warmupTasks: toTaskIds(warmup) };
}
