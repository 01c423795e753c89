/**
 * Collects the produced batches. All attempts of an idempotent batch count as one batch. Each non-idempotent attempt
 * counts separately, because a retry is indistinguishable from deliberately sending the same records twice.
 */
import { getOrInsert } from "../../simulator/map-helpers.js";
import type { Partition } from "../../simulator/oracle/client-operation-types.js";
import { type Batch, readBatches } from "./comparable-batch-content.js";
import { type Call, type CallOf, callsOf, type Result, resultOf } from "./decode-recorded-requests.js";
import { copiedBatches } from "./mirrored-and-restored-batches.js";
import type { Source } from "./builder-context.js";
import { itemKey } from "./topic-resolver.js";

export interface Sent {
  readonly partition: Partition;
  readonly batch: Batch;
  readonly client: string;
  readonly transactionalId: string | null;
  /** Whether the batch predates the history or was appended without Produce. Its header then holds its offset. */
  readonly isEarlier: boolean;
  readonly attempts: [Attempt, ...Attempt[]];
  /** The base offsets at which the batch was observed, filled in by match-stored-to-produced.ts. */
  readonly baseOffsets: number[];
}

export interface Attempt extends Result {
  readonly call: Call;
  readonly acks: 0 | 1 | -1;
  /** Base offset according to the response; -1 unless it is acknowledged. */
  readonly offset: number;
}

/** An observation of a batch in a Fetch response or in a final log. */
export interface Sighting {
  readonly partition: Partition;
  readonly batch: Batch;
  readonly atMs: number;
}

export const EARLIER = "(before the history)";

/** Returns the produced batches, ordered by first attempt. */
export function sentBatches(source: Source, sightings: readonly Sighting[]): Sent[] {
  const all = earlierBatches(source, sightings);
  const idempotent = new Map<Partition, Map<string, Sent>>();
  const known = ({ partition }: Sent) => getOrInsert(idempotent, partition, () => new Map());
  for (const sent of all) if (isIdempotent(sent)) known(sent).set(sent.batch.content, sent);
  for (const call of callsOf(source.evidence, "Produce"))
    for (const sent of batchesIn(call, source)) {
      const first = isIdempotent(sent) ? getOrInsert(known(sent), sent.batch.content, () => sent) : sent;
      if (first === sent) all.push(sent);
      else first.attempts.push(...sent.attempts);
    }
  return [...all, ...appendedBatches(source, sightings, all)];
}

/**
 * Returns batches appended without Produce: by `kontiki copy` or `restore`, or as dead letters. Once read, they must
 * never change, like any other batch.
 */
function appendedBatches(source: Source, sightings: readonly Sighting[], sent: readonly Sent[]): Sent[] {
  const appended: Sent[] = [];
  const batchKey = (partition: Partition, batch: Batch) => `${partition.number} ${batch.header.baseOffset}`;
  const known = new Set(
    sent.map(
      ({ partition, batch, isEarlier }) =>
        `${isEarlier ? batchKey(partition, batch) : partition.number}: ${batch.content}`,
    ),
  );
  const add = (partition: Partition, batch: Batch, call: Call) => {
    const key = `${batchKey(partition, batch)}: ${batch.content}`;
    if (batch.header.control || batch.records.length === 0 || known.has(key)) return;
    known.add(key);
    const attempts: [Attempt] = [{ outcome: "info", why: "appended without Produce", call, acks: -1, offset: -1 }];
    appended.push({
      partition,
      batch,
      client: call.client,
      transactionalId: null,
      isEarlier: true,
      attempts,
      baseOffsets: [],
    });
  };
  for (const { partition, batch, call } of copiedBatches(source)) add(partition, batch, call);
  const broker = unrecordedCall("(broker)", source.startMs);
  for (const { partition, batch } of sightings) {
    const isLetter = batch.isDeadLetters && source.topics.facts(partition.topicId)?.acceptsDeadLetters === true;
    // A client's record with dead-letter headers must still be checked for duplication and changed offsets.
    if (isLetter && !known.has(`${partition.number}: ${batch.content}`)) add(partition, batch, broker);
  }
  return appended;
}

function unrecordedCall(client: string, atMs: number): Call {
  return { client, broker: "", version: -1, sentMs: atMs, endedMs: atMs, isForwarded: true, isInjected: false };
}

export function isIdempotent({ batch }: Sent): boolean {
  return batch.header.producerId >= 0n;
}

export function isRejected({ attempts }: Sent): boolean {
  return attempts.every(({ outcome }) => outcome === "fail");
}

/** With acks=1 an acknowledged batch may be lost and then written by a retry, so only the last attempt counts. */
export function acknowledgement({ attempts }: Sent): Attempt | undefined {
  return attempts.find(({ outcome, acks }, i) => outcome === "ok" && (acks === -1 || i === attempts.length - 1));
}

function* batchesIn(call: CallOf<"Produce">, { topics }: Source): Generator<Sent, void, void> {
  const { request, response, client } = call;
  const acks = request.acks === 0 ? 0 : request.acks === 1 ? 1 : -1;
  const partitionResponses = new Map(
    response?.responses.flatMap((topic) => topic.partitionResponses.map((one) => [itemKey(topic, one.index), one])),
  );
  // A request without a response may still be processed at any later time.
  const span = response === null ? { sentMs: call.sentMs, endedMs: Infinity } : call;
  for (const topic of request.topicData)
    for (const { index, records } of topic.partitionData) {
      const partitionResponse = partitionResponses.get(itemKey(topic, index));
      const partitions = topics.partitions(topic, index, span);
      let result = resultOf("produce", call, partitionResponse?.errorCode);
      if (result.outcome === "ok" && partitions.length > 1) result = { outcome: "info", why: "its topic was replaced" };
      const offset = result.outcome === "ok" ? Number(partitionResponse?.baseOffset) : -1;
      for (const partition of partitions) {
        const withKeys = topics.isCompacted(partition.topicId);
        const [batch] = readBatches(records === null ? [] : [records], { withKeys }).batches;
        if (batch === undefined || batch.records.length === 0) continue; // brokers reject empty or unreadable batches
        const attempts: [Attempt] = [{ call, acks, offset, ...result }];
        yield {
          partition,
          batch,
          client,
          transactionalId: request.transactionalId,
          isEarlier: false,
          attempts,
          baseOffsets: [],
        };
      }
    }
}

/**
 * Returns the batches that predate the history. Committed batches count as acknowledged, and uncommitted batches are
 * included only if they were observed later.
 */
function earlierBatches({ evidence, before, startMs }: Source, sightings: readonly Sighting[]): Sent[] {
  const call = unrecordedCall(EARLIER, startMs);
  const earlier = new Map<string, Sent>();
  const add = (partition: Partition, batch: Batch, result: Result, offset: number) => {
    if (batch.header.control || batch.records.length === 0) return;
    const attempts: [Attempt] = [{ ...result, call, acks: -1, offset }];
    const sent = {
      partition,
      batch,
      client: EARLIER,
      transactionalId: null,
      isEarlier: true,
      attempts,
      baseOffsets: [],
    };
    earlier.set(`${partition.number} ${batch.header.baseOffset} ${batch.content}`, sent);
  };
  for (const [partition, { batches }] of before)
    for (const batch of batches) add(partition, batch, { outcome: "ok", why: "" }, batch.header.baseOffset);
  const ends = new Map(evidence.endsBefore.map((one) => [`${one.topicId}/${one.partition}`, one.end]));
  for (const { partition, batch } of sightings) {
    const { baseOffset } = batch.header;
    if (
      baseOffset >= (before.get(partition)?.end ?? 0) &&
      baseOffset < (ends.get(`${partition.topicId}/${partition.index}`) ?? 0)
    )
      add(partition, batch, { outcome: "info", why: "not committed yet" }, -1);
  }
  return [...earlier.values()];
}
