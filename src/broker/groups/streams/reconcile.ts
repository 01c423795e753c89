/**
 * Reconciles a member with its target: it keeps the tasks that are in both, revokes the others first, and gets new ones
 * once they are released. So a task is never active in two members, and never twice in one process, where both copies
 * would use the same state directory.
 */
import { targetEpochOf, type CurrentAssignment, type Member, type StreamsGroup } from "./group.js";
import {
  eachTask,
  filterTasks,
  has,
  includes,
  keyOf,
  NO_TASKS,
  overlap,
  sameTasks,
  type Role,
  type Task,
  type Tasks,
} from "./task-sets.js";

/**
 * @param owned the tasks that the member reports, or null if the request omits them
 * @returns `member.current` if nothing changes
 */
export function reconcile(group: StreamsGroup, member: Member, owned: Tasks | null): CurrentAssignment {
  const { current } = member;
  const mayOwn = (tasks: Tasks) => !includes(NO_TASKS, tasks) && (owned === null || overlap(tasks, owned));
  if (mayOwn(current.revoking)) return current;

  const targetEpoch = targetEpochOf(group);
  const target = group.targets.get(member.id) ?? NO_TASKS;
  const revoking = filterTasks(current.assigned, (task, role) => !has(target[role], task));
  if (mayOwn(revoking)) {
    // The member cannot move to the target epoch yet, but advances by one if it has just completed a revocation.
    const epoch = current.state === "unrevoked" ? Math.min(current.epoch + 1, targetEpoch) : current.epoch;
    const assigned = filterTasks(current.assigned, (task, role) => has(target[role], task));
    return next(current, { state: "unrevoked", epoch, assigned, revoking });
  }

  const assigned = filterTasks(
    target,
    (task, role) => has(current.assigned[role], task) || isReleased(group, member, task, role),
  );
  const state = includes(assigned, target) ? "stable" : "unreleased";
  if (state === current.state && targetEpoch === current.epoch && sameTasks(assigned, current.assigned)) return current;
  return next(current, { state, epoch: targetEpoch, assigned, revoking: NO_TASKS });
}

function isReleased(group: StreamsGroup, { id, profile }: Member, task: Task, role: Role): boolean {
  for (const holderId of group.holders.get(keyOf(task)) ?? []) {
    const holder = group.members.get(holderId);
    if (holder === undefined || holderId === id) continue;
    if (holder.profile.processId === profile.processId) return false;
    if (role === "active" && holder.current.assignedIn.has(keyOf(task))) return false;
  }
  return true;
}

function next(
  before: CurrentAssignment,
  after: Omit<CurrentAssignment, "previousEpoch" | "assignedIn">,
): CurrentAssignment {
  const active = [...eachTask(after.assigned.active), ...eachTask(after.revoking.active)];
  const sinceOf = (task: Task) => (has(before.assigned.active, task) ? before.assignedIn.get(keyOf(task)) : undefined);
  return {
    ...after,
    // Several responses may be lost within one epoch, so the epoch before it stays valid meanwhile.
    previousEpoch: after.epoch === before.epoch ? before.previousEpoch : before.epoch,
    assignedIn: new Map(active.map((task) => [keyOf(task), sinceOf(task) ?? after.epoch])),
  };
}
