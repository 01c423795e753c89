/** Adds plain and transactional offset commits, and OffsetFetch results, to the history. */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { Commit } from "../../simulator/oracle/client-operation-history.js";
import type { Partition } from "../../simulator/oracle/client-operation-types.js";
import { brokersResponse, type Call, type CallOf, callsOf, type Result, resultOf } from "./decode-recorded-requests.js";
import type { Groups } from "./select-checkable-groups.js";
import type { Source } from "./builder-context.js";
import { OPEN, shownUnless } from "./timeline.js";
import { itemKey } from "./topic-resolver.js";
import { type Course, type Courses, fateOf, isWithin } from "./reconstruct-transactions.js";

/** The generation for commits that no later generation fences. The history shows it as null. */
const ANY_GENERATION = Infinity;

/** The tracked state of one group's committed offset in one partition. */
interface Register {
  /** The time of the first acknowledged commit. Until then, the offset may have any value from before the history. */
  knownMs: number;
  /**
   * The time of the first transactional commit. From then on, an offset may be waiting for its transaction marker, so
   * only fetches with `requireStable` are checked.
   */
  transactionalMs: number;
}

type CommitCall = CallOf<"OffsetCommit"> | CallOf<"TxnOffsetCommit">;
type Ending = Result & { readonly atMs: number };

export function addOffsets(source: Source, groups: Groups, courses: Courses): void {
  const { evidence, topics, timeline } = source;
  const registers = new Map<string, Register>();
  const registerOf = (group: string, { number }: Partition): Register => {
    const key = `${number} ${group}`;
    const register = registers.get(key) ?? { knownMs: Infinity, transactionalMs: Infinity };
    registers.set(key, register);
    return register;
  };
  // Deleting a topic also deletes its committed offsets, after an unknown delay.
  const isCheckable = (group: string, { topic }: Partition, atMs: number) =>
    groups.isCheckable(group, atMs) && !topics.wasDeleted(topic);

  function add(call: CommitCall, generation: number, course: Course | null): void {
    const { request, sentMs: invokedMs } = call;
    const member = { group: request.groupId, name: call.client };
    for (const { partition, offset, result } of itemsOf(source, call)) {
      const commit: Commit = { member, generation, partition, offset, invokedMs, ...OPEN };
      const only = (atMs: number) => shownUnless(isCheckable(member.group, partition, atMs));
      timeline.add({ f: "commit", type: "invoke", atMs: invokedMs, commit }, only(invokedMs));
      const register = registerOf(member.group, partition);
      if (course !== null) register.transactionalMs = Math.min(register.transactionalMs, invokedMs);
      const end = course === null ? { ...result, atMs: call.endedMs } : endWith(course, call, result);
      if (end === null) continue;
      if (end.outcome === "ok") register.knownMs = Math.min(register.knownMs, end.atMs);
      timeline.end(commit, end.why, { f: "commit", type: end.outcome, atMs: end.atMs, commit }, only(end.atMs));
    }
  }

  for (const call of callsOf(evidence, "OffsetCommit")) {
    const generation = call.request.generationIdOrMemberEpoch;
    add(call, generation < 0 ? ANY_GENERATION : generation, null);
  }
  for (const { call, course } of courses.ofOffsets) add(call, ANY_GENERATION, course);

  for (const call of callsOf(evidence, "OffsetFetch"))
    for (const { group, partition, offset } of offsetsIn(source, call)) {
      const { sentMs: invokedMs, endedMs: atMs } = call;
      const { knownMs, transactionalMs } = registerOf(group, partition);
      const isKnown = knownMs < invokedMs && (call.request.requireStable || atMs < transactionalMs);
      const shown = { member: { group, name: call.client }, partition, invokedMs, offset };
      timeline.add({ f: "committed", atMs, shown }, shownUnless(isKnown && isCheckable(group, partition, atMs)));
    }
}

/** A transactional offset commit shares its transaction's outcome. Returns null while the transaction is open. */
function endWith(course: Course, call: Call, result: Result): Ending | null {
  if (result.outcome === "fail") return { ...result, atMs: call.endedMs };
  const fate = fateOf(course);
  if (fate === null) return null;
  const atMs = Math.max(fate.atMs, call.endedMs);
  if (fate.outcome === "info" || !isWithin(course, result.outcome === "ok" ? call : undefined))
    return { outcome: "info", why: result.why || "its transaction may be committed", atMs };
  return fate.isCommitted ? { ...result, atMs } : { outcome: "fail", why: "its transaction is not committed", atMs };
}

interface TopicOf<Item> {
  readonly name: string;
  readonly topicId?: Uuid;
  readonly partitions: readonly (Item & { readonly partitionIndex: number })[];
}

function* itemsOf({ topics }: Source, call: CommitCall) {
  const asked: readonly TopicOf<{ readonly committedOffset: bigint }>[] = call.request.topics;
  const responseTopics: readonly TopicOf<{ readonly errorCode: number }>[] = call.response?.topics ?? [];
  const errors = new Map(
    responseTopics.flatMap((topic) =>
      topic.partitions.map((one) => [itemKey(topic, one.partitionIndex), one.errorCode]),
    ),
  );
  for (const topic of asked)
    for (const { partitionIndex, committedOffset } of topic.partitions) {
      const result = resultOf("commit", call, errors.get(itemKey(topic, partitionIndex)));
      const partition = topics.partition(topic, partitionIndex, call);
      if (partition !== null) yield { partition, offset: Number(committedOffset), result };
    }
}

function* offsetsIn({ topics }: Source, call: CallOf<"OffsetFetch">) {
  const response = brokersResponse(call);
  if (response === null) return;
  for (const group of [{ ...response, groupId: call.request.groupId }, ...response.groups])
    for (const topic of group.errorCode === 0 ? group.topics : [])
      for (const { partitionIndex, committedOffset, errorCode } of topic.partitions) {
        const partition = topics.partition(topic, partitionIndex, call);
        if (partition !== null && errorCode === 0)
          yield { group: group.groupId, partition, offset: Number(committedOffset) };
      }
}
