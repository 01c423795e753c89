/** A single Produce attempt, shared by all clients that write. */
import { isRetriable } from "../../../client/connection/retriable.js";
import { errorName } from "../../../protocol/wire/errors.js";
import { ProduceRequest, ProduceResponse } from "../../../protocol/wire/messages/00-produce.js";
import type { Input } from "../../../protocol/wire/message.js";
import type { Write } from "../oracle/client-operation-history.js";
import type { Completion } from "../oracle/client-operation-types.js";
import type { ClientProcess } from "./client-context.js";
import { type BrokerLink, outcomeIn } from "./broker-link.js";

export interface Produced {
  readonly outcome: Completion;
  /** The error name, or a lowercase description of why there was no response. */
  readonly why: string;
  /** Whether the broker's error is non-retriable. */
  readonly isFinal: boolean;
  /** Base offset; -1 if it was not acknowledged. */
  readonly offset: number;
}

/**
 * Records a send attempt.
 * @param epoch the epoch of the target leader
 * @returns the Produce request
 */
export function nextAttempt(
  { context }: ClientProcess,
  write: Write,
  epoch: number,
  { records, timeoutMs }: { readonly records: Uint8Array; readonly timeoutMs: number },
): Input<typeof ProduceRequest> {
  write.attempts++;
  write.epoch = epoch;
  write.sentMs = Math.min(write.sentMs, context.nowMs());
  const { acks, transaction, partition } = write;
  const { topic: name, topicId, index } = partition;
  return {
    transactionalId: transaction?.identity.transactionalId ?? null,
    acks,
    timeoutMs,
    topicData: [{ name, topicId, partitionData: [{ index, records }] }],
  };
}

export async function produce(
  link: BrokerLink,
  version: number,
  request: Input<typeof ProduceRequest>,
  timeoutMs: number,
): Promise<Produced> {
  const response = await link.ask(ProduceRequest, ProduceResponse, version, request, timeoutMs);
  const found = response.ok ? response.body.responses[0]?.partitionResponses[0] : undefined;
  return {
    ...outcomeIn(response, "produce", found?.errorCode),
    isFinal: found !== undefined && !isRetriable(errorName(found.errorCode)),
    offset: found?.errorCode === 0 ? Number(found.baseOffset) : -1,
  };
}
