/**
 * Determines which groups the group invariants apply to. The invariants model neither explicit group deletion nor
 * protocol changes.
 */
import { callsOf } from "./decode-recorded-requests.js";
import type { Source } from "./builder-context.js";

export interface Groups {
  /** False once a request may have deleted the group or some of its offsets. */
  isCheckable(group: string, atMs: number): boolean;
  /** False if the group has had KIP-848 members, which have individual epochs instead of a shared generation. */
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
  // Broker settings that allow record loss also allow the loss of committed offsets.
  const mayLose = evidence.topics.some((topic) => topic.mayLose);
  return {
    isCheckable: (group, atMs) => !mayLose && atMs < (removed.get(group) ?? Infinity),
    hasGenerations: (group) => !withEpochs.has(group),
  };
}
