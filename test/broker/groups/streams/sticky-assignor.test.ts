/**
 * The streams group assignor: every task is active once, the load is balanced, few tasks move, and no process has a
 * task twice.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { assignSticky, type AssignorInput } from "../../../../src/broker/groups/streams/sticky-assignor.js";
import {
  eachTask,
  keyOf,
  NO_TASKS,
  sameTasks,
  type Role,
  type Tasks,
} from "../../../../src/broker/groups/streams/task-sets.js";

type Targets = ReadonlyMap<string, Tasks>;

/** A member is named after its process and thread number: "a0". */
interface Application {
  readonly members: readonly string[];
  readonly subtopologies: readonly (readonly [taskCount: number, isStateful: boolean])[];
  readonly standbys: number;
}

const processOf = (member: string) => member.slice(0, -1);
const tasksOf = (targets: Targets, id: string, role: Role) => eachTask((targets.get(id) ?? NO_TASKS)[role]).map(keyOf);

function assign({ members, subtopologies, standbys }: Application, before: Targets = new Map()): Targets {
  const input: AssignorInput = {
    members: members.map((id) => ({ id, processId: processOf(id), before: before.get(id) ?? NO_TASKS })),
    subtopologies: subtopologies.map(([taskCount, isStateful], i) => ({ id: String(i), taskCount, isStateful })),
    standbys,
  };
  return assignSticky(input);
}

function allTasks({ subtopologies }: Application, { statefulOnly = false } = {}): readonly string[] {
  return subtopologies.flatMap(([count, isStateful], i) =>
    Array.from({ length: statefulOnly && !isStateful ? 0 : count }, (_, partition) => `${i}_${partition}`),
  );
}

const application: fc.Arbitrary<Application> = fc.record({
  members: fc.shuffledSubarray(["a0", "a1", "a2", "b0", "b1", "c0", "d0", "d1", "e0"], { minLength: 1 }),
  subtopologies: fc.array(fc.tuple(fc.nat(9), fc.boolean()), { maxLength: 3 }),
  standbys: fc.nat(2),
});

/** Runs `check` on the last of several random assignments, each computed from the previous assignment. */
async function always(check: (now: Application, targets: Targets, before: Targets) => void): Promise<void> {
  const property = fc.property(fc.array(application, { maxLength: 2 }), application, (earlier, now) => {
    const before = earlier.reduce<Targets>((targets, one) => assign(one, targets), new Map());
    check(now, assign(now, before), before);
  });
  await fc.assert(property, { seed: 1071, numRuns: 200 });
}

describe("for any previous assignment", () => {
  test("every task is active once, and the counts of two members differ by one at most", () =>
    always((now, targets) => {
      const each = now.members.map((id) => tasksOf(targets, id, "active"));
      expect(each.flat().sort()).toEqual([...allTasks(now)].sort());
      const counts = each.map(({ length }) => length);
      expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
    }));

  test("no balanced assignment moves fewer active tasks", () =>
    always((now, targets, before) => {
      const all = allTasks(now);
      const had = now.members.map((id) => tasksOf(before, id, "active").filter((task) => all.includes(task)).length);
      const share = Math.floor(all.length / now.members.length);
      const withOneMore = Math.min(all.length % now.members.length, had.filter((count) => count > share).length);
      const kept = now.members.flatMap((id) =>
        tasksOf(targets, id, "active").filter((task) => tasksOf(before, id, "active").includes(task)),
      );
      expect(kept).toHaveLength(had.reduce((sum, count) => sum + Math.min(count, share), withOneMore));
    }));

  test("each stateful task has its standbys if there are enough processes, and no process has a task twice", () =>
    always((now, targets) => {
      const count = Math.min(now.standbys, new Set(now.members.map(processOf)).size - 1);
      const wanted = allTasks(now, { statefulOnly: true }).flatMap((task) => Array<string>(count).fill(task));
      expect(now.members.flatMap((id) => tasksOf(targets, id, "standby")).sort()).toEqual(wanted.sort());
      const copies = now.members.flatMap((id) =>
        [...tasksOf(targets, id, "active"), ...tasksOf(targets, id, "standby")].map((task) => processOf(id) + task),
      );
      expect(new Set(copies).size).toBe(copies.length);
    }));

  test("no standby could move to a member with two tasks fewer", () =>
    always(({ members }, targets) => {
      const all = (id: string) => [...tasksOf(targets, id, "active"), ...tasksOf(targets, id, "standby")];
      const mayTake = (to: string, task: string, from: string) =>
        !members.some((id) => id !== from && processOf(id) === processOf(to) && all(id).includes(task));
      const moves = members.flatMap((from) =>
        tasksOf(targets, from, "standby").flatMap((task) =>
          members.filter((to) => all(to).length + 2 <= all(from).length && mayTake(to, task, from)),
        ),
      );
      expect(moves).toEqual([]);
    }));

  test("nothing moves while nothing changes", () =>
    always((now, targets) => {
      const again = assign(now, targets);
      expect(now.members.filter((id) => !sameTasks(again.get(id) ?? NO_TASKS, targets.get(id) ?? NO_TASKS))).toEqual(
        [],
      );
    }));
});

test("the tasks of a member that leaves go to their standbys", () => {
  const three: Application = { members: ["a0", "b0", "c0"], subtopologies: [[6, true]], standbys: 1 };
  const before = assign(three);
  const after = assign({ ...three, members: ["a0", "b0"] }, before);
  const warm = ["a0", "b0"].flatMap((id) =>
    tasksOf(after, id, "active").filter((task) => tasksOf(before, id, "standby").includes(task)),
  );
  expect(warm.sort()).toEqual(tasksOf(before, "c0", "active").sort());
});

test("each subtopology is spread over the processes, at first and when one is added", () => {
  const subtopologies = [[4, false], [4, true]] as const; // prettier-ignore
  const both: Application = { members: ["a0", "a1", "b0", "b1"], subtopologies, standbys: 0 };
  for (const targets of [assign(both), assign(both, assign({ ...both, members: ["a0", "a1"] }))]) {
    const ofB = ["b0", "b1"].flatMap((id) => tasksOf(targets, id, "active"));
    expect(ofB.filter((task) => task.startsWith("1_"))).toHaveLength(2);
  }
});
