/** Bumps the group epoch, and computes the targets for it. Only targets that have changed are written. */
import { nextEpoch } from "../server-assigned/epochs-and-topic-hash.js";
import type { ConfiguredTopology } from "./configure-topology.js";
import { epochOf, NO_METADATA, NOT_READY, targetEpochOf, type GroupMetadata, type StreamsGroup } from "./group.js";
import type { Status } from "./heartbeat-status-codes.js";
import { assignSticky } from "./sticky-assignor.js";
import { NO_TASKS, sameTasks } from "./task-sets.js";
import type { Topology } from "./topology.js";
import type { Turn } from "./replayable-state-changes.js";

export interface Running {
  readonly topology: Topology;
  readonly configured: ConfiguredTopology;
}

export function bumpEpoch(group: StreamsGroup, turn: Turn, metadata: Omit<GroupMetadata, "epoch">): void {
  turn.changes.make({ of: "group", value: { ...metadata, epoch: nextEpoch(epochOf(group)) } });
}

/** Bumps the epoch if a member, the topics or the number of standbys have changed. */
export function bumpEpochIf(memberChanged: boolean, group: StreamsGroup, running: Running, turn: Turn): void {
  const { topicsHash, problem } = running.configured;
  const readyTopologyEpoch = problem === null ? running.topology.epoch : NOT_READY;
  const standbys = turn.rules.standbyReplicas;
  const before = group.metadata ?? NO_METADATA;
  const isSame =
    topicsHash === before.topicsHash &&
    readyTopologyEpoch === before.readyTopologyEpoch &&
    standbys === before.standbys;
  if (memberChanged || !isSame) bumpEpoch(group, turn, { topicsHash, readyTopologyEpoch, standbys });
}

/**
 * @returns the reason and remaining time if the assignment is delayed, or null if the target assignment is up to date
 */
export function assignIfDue(
  group: StreamsGroup,
  running: Running,
  turn: Turn,
): { readonly status: Status; readonly leftMs: number } | null {
  const delayed = (leftMs: number, detail: string) =>
    ({ leftMs, status: { code: "ASSIGNMENT_DELAYED", detail } }) as const;
  if (turn.nowMs < group.delayedUntilMs)
    return delayed(
      group.delayedUntilMs - turn.nowMs,
      "Assignment is delayed so that more members can join (streams.initial.rebalance.delay.ms).",
    );
  if (epochOf(group) === targetEpochOf(group)) return null;
  const sinceMs = turn.wallMs - (group.targetMetadata?.atMs ?? 0); // Negative after clock skew.
  const leftMs = turn.rules.assignmentIntervalMs - sinceMs;
  if (group.targets.size > 0 && sinceMs >= 0 && leftMs > 0)
    return delayed(
      leftMs,
      "Assignment is delayed until streams.assignment.interval.ms has passed since the last assignment.",
    );
  assign(group, running, turn);
  return null;
}

/** While the topology cannot run it has no tasks, so all are revoked. */
function assign(group: StreamsGroup, { topology, configured }: Running, turn: Turn): void {
  const targets = assignSticky({
    members: Array.from(group.members.values(), ({ id, profile }) => ({
      id,
      processId: profile.processId,
      before: group.targets.get(id) ?? NO_TASKS,
    })),
    subtopologies: topology.subtopologies.map(({ subtopologyId: id, stateChangelogTopics }) => ({
      id,
      taskCount: configured.taskCounts.get(id) ?? 0,
      isStateful: stateChangelogTopics.length > 0,
    })),
    standbys: turn.rules.standbyReplicas,
  });
  for (const [id, value] of targets) {
    const before = group.targets.get(id);
    if (before === undefined || !sameTasks(before, value)) turn.changes.make({ of: "target", id, value });
  }
  turn.changes.make({ of: "target-epoch", value: { epoch: epochOf(group), atMs: turn.wallMs } });
}
