/**
 * Reconstructs consumers' fetch offsets and results. Within a fetch session, a request lists only the changed offsets
 * (KIP-227).
 */
import { ERROR_CODES } from "../../../protocol/wire/errors.js";
import type { FetchResponse } from "../../../protocol/wire/messages/01-fetch.js";
import type { Partition } from "../../simulator/oracle/client-operation-types.js";
import { type Batches, readBatches } from "./comparable-batch-content.js";
import { brokersResponse, type Call, type CallOf, callsOf } from "./decode-recorded-requests.js";
import type { Source } from "./builder-context.js";
import { itemKey } from "./topic-resolver.js";

/** One partition of a response, with records or OFFSET_OUT_OF_RANGE. */
export interface Fetched extends Batches, Question {
  readonly call: Call;
  readonly partition: Partition;
  readonly isReadCommitted: boolean;
  readonly partitionResponse: FetchResponse["responses"][number]["partitions"][number];
}

interface Question {
  readonly position: number;
  /** The request's current leader epoch, or -1 if any epoch is accepted. */
  readonly epoch: number;
}

type Questions = Map<string, Question>;

const READ_COMMITTED = 1;

export function fetchesOf({ evidence, topics }: Source): Fetched[] {
  const sessions = new Map<string, Questions>();
  const fetched: Fetched[] = [];
  for (const call of callsOf(evidence, "Fetch")) {
    const { request, response } = call;
    if (request.replicaId >= 0 || request.replicaState.replicaId >= 0) continue;
    const listed = listedIn(call);
    const session = follow(sessions, call, listed);
    if (response === null || response.errorCode !== 0) continue;
    for (const { topic: name, topicId, partitions } of response.responses)
      for (const partitionResponse of partitions) {
        const isOutOfRange = partitionResponse.errorCode === ERROR_CODES.OFFSET_OUT_OF_RANGE && !call.isInjected;
        if (!isOutOfRange && (partitionResponse.errorCode !== 0 || partitionResponse.divergingEpoch.epoch >= 0))
          continue;
        const partition = topics.partition({ name, topicId }, partitionResponse.partitionIndex, call);
        if (partition === null) continue;
        const withKeys = topics.isCompacted(partition.topicId);
        const read = readBatches(partitionResponse.records === null ? [] : [partitionResponse.records], { withKeys });
        if (call.isInjected && read.batches.length === 0) continue;
        const key = itemKey({ name, topicId }, partitionResponse.partitionIndex);
        const question = listed.get(key) ?? session?.get(key);
        const position = question?.position ?? read.batches[0]?.header.baseOffset;
        if (position === undefined) continue;
        const isReadCommitted = request.isolationLevel === READ_COMMITTED;
        fetched.push({
          call,
          partition,
          position,
          epoch: question?.epoch ?? -1,
          isReadCommitted,
          partitionResponse,
          ...read,
        });
      }
  }
  return fetched;
}

function listedIn({ request }: CallOf<"Fetch">): Questions {
  const listed: Questions = new Map();
  for (const { topic: name, topicId, partitions } of request.topics)
    for (const { partition, fetchOffset, currentLeaderEpoch: epoch } of partitions)
      listed.set(itemKey({ name, topicId }, partition), { position: Number(fetchOffset), epoch });
  return listed;
}

/** Tracks the fetch offsets that each session is known to hold, and returns those of this call's session. */
function follow(sessions: Map<string, Questions>, call: CallOf<"Fetch">, listed: Questions): Questions | undefined {
  const response = brokersResponse(call);
  const isApplied = response?.errorCode === 0;
  if (call.request.sessionEpoch <= 0) {
    if (isApplied && response.sessionId !== 0) sessions.set(`${call.broker} ${response.sessionId}`, new Map(listed));
    return undefined;
  }
  const session = sessions.get(`${call.broker} ${call.request.sessionId}`);
  for (const [key, question] of listed) {
    if (isApplied) session?.set(key, question);
    else session?.delete(key);
  }
  return session;
}
