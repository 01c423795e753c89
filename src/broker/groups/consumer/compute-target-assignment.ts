/** Computes the target assignment when the group epoch has been bumped. Only targets that have changed are written. */
import { assert } from "../../../platform/base/assert.js";
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { AssignedMember, Assignor, MemberClass } from "./assignors/assignor.js";
import { range } from "./assignors/range.js";
import { uniform } from "./assignors/uniform.js";
import { NOTHING, type ConsumerGroup } from "./group.js";
import { topicIdsOf } from "./subscribed-topics.js";
import { change, type Turn } from "./event-context.js";

/** The server-side assignors, by Kafka's names. */
export const ASSIGNORS: { readonly [name: string]: Assignor } = { uniform, range };

/**
 * Whether the group epoch has changed and the assignment interval has passed. A new or previously empty group has no
 * target assignments, and does not wait.
 */
export function assignmentIsDue(group: ConsumerGroup, turn: Turn): boolean {
  if (group.epoch === group.targetEpoch) return false;
  const sinceMs = turn.wallMs - group.targetMs; // Negative if the stored time came from a clock that ran ahead.
  return group.targets.size === 0 || sinceMs < 0 || sinceMs >= turn.rules.assignmentIntervalMs;
}

export function assign(group: ConsumerGroup, turn: Turn): void {
  const { classes, topics } = classesOf(group, turn);
  const assignor = ASSIGNORS[preferredAssignor(group, turn.rules.assignors)];
  assert(assignor !== undefined, "heartbeats with an unknown assignor are refused");
  for (const [id, target] of assignor({ classes, topics })) {
    if (target !== group.targets.get(id)) change(group, { of: "target", id, value: target }, turn);
  }
  change(group, { of: "target-epoch", value: { epoch: group.epoch, atMs: turn.wallMs } }, turn);
}

/**
 * The assignor that most members prefer; the first of `group.consumer.assignors` if they have no preference, or at a
 * tie.
 */
export function preferredAssignor(group: ConsumerGroup, assignors: readonly string[]): string {
  const votes = new Map<string, number>();
  for (const { profile } of group.members.values())
    if (profile.assignor !== null) votes.set(profile.assignor, (votes.get(profile.assignor) ?? 0) + 1);
  let best = assignors[0] ?? "uniform";
  for (const name of assignors) if ((votes.get(name) ?? 0) > (votes.get(best) ?? 0)) best = name;
  return best;
}

function classesOf(group: ConsumerGroup, turn: Turn) {
  const topics = new Map<Uuid, number>();
  const found = new Map<string, { topics: readonly Uuid[]; members: AssignedMember[] }>();
  for (const { id, profile } of group.members.values()) {
    const { subscription } = profile;
    let one = found.get(subscription.key);
    if (one === undefined) {
      const wanted = [...topicIdsOf(group, subscription, turn.topics)].sort(byText);
      for (const topicId of wanted)
        if (!topics.has(topicId)) topics.set(topicId, turn.topics.topicById(topicId)?.partitionCount ?? 0);
      found.set(subscription.key, (one = { topics: wanted, members: [] }));
    }
    one.members.push({ id, before: group.targets.get(id) ?? NOTHING });
  }
  const classes: MemberClass[] = [...found.values()];
  return { classes, topics };
}

function byText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
