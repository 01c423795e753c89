/** What the rules for groups can be applied to. They know neither that a group can be deleted by request, nor that it can change its protocol. */
import { callsOf } from "./calls.js";
import type { Source } from "./source.js";

export interface Groups {
  /** False once the group, or offsets of it, may have been removed by request. */
  isJudged(group: string, atMs: number): boolean;
  /** False if it has had members of KIP-848, whose epochs differ from one member to the next. */
  hasGenerations(group: string): boolean;
}

export function groupsOf({ evidence }: Source): Groups {
  const removed = new Map<string, number>();
  const remove = (group: string, atMs: number) => removed.set(group, Math.min(atMs, removed.get(group) ?? Infinity));
  for (const { request, sentMs } of callsOf(evidence, "DeleteGroups"))
    for (const group of request.groupsNames) remove(group, sentMs);
  for (const { request, sentMs } of callsOf(evidence, "OffsetDelete")) remove(request.groupId, sentMs);
  for (const { request, sentMs } of callsOf(evidence, "OffsetCommit"))
    if (request.retentionTimeMs !== -1n) remove(request.groupId, sentMs);
  const withEpochs = new Set(callsOf(evidence, "ConsumerGroupHeartbeat").map(({ request }) => request.groupId));
  // Settings of the brokers that let a topic lose records do the same to committed offsets.
  const mayLose = evidence.topics.some((topic) => topic.mayLose);
  return {
    isJudged: (group, atMs) => !mayLose && atMs < (removed.get(group) ?? Infinity),
    hasGenerations: (group) => !withEpochs.has(group),
  };
}
