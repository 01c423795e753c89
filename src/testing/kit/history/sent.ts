/**
 * The batches that were sent. All attempts of an idempotent batch are one; of any other, each attempt is one by itself, since nothing tells a retry from
 * the same records sent twice on purpose.
 */
import { getOrInsert } from "../../simulator/maps.js";
import type { Partition } from "../../simulator/oracle/operation.js";
import { type Batch, readBatches } from "./batches.js";
import { type Call, type CallOf, callsOf, type Result, resultOf } from "./calls.js";
import { copiedBatches } from "./copies.js";
import type { Source } from "./source.js";
import { itemKey } from "./topics.js";

export interface Sent {
  readonly partition: Partition;
  readonly batch: Batch;
  readonly client: string;
  readonly transactionalId: string | null;
  /** It was in the log when the history began, or was appended without Produce. Its header has its offset. */
  readonly isEarlier: boolean;
  readonly attempts: [Attempt, ...Attempt[]];
  /** Base offsets at which it was found: places.ts. */
  readonly places: number[];
}

export interface Attempt extends Result {
  readonly call: Call;
  readonly acks: 0 | 1 | -1;
  /** Base offset according to the response; -1 unless it is acknowledged. */
  readonly offset: number;
}

/** A batch in a Fetch response, or in a log at the end. */
export interface Sighting {
  readonly partition: Partition;
  readonly batch: Batch;
  readonly atMs: number;
}

export const EARLIER = "(before the history)";

/** In the order of their first attempts. */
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

/** Batches of `kontiki copy` and `restore`, and dead letters. Once read, they must stay unchanged like any other. */
function appendedBatches(source: Source, sightings: readonly Sighting[], sent: readonly Sent[]): Sent[] {
  const appended: Sent[] = [];
  const placeOf = (partition: Partition, batch: Batch) => `${partition.number} ${batch.header.baseOffset}`;
  const known = new Set(
    sent.map(
      ({ partition, batch, isEarlier }) =>
        `${isEarlier ? placeOf(partition, batch) : partition.number}: ${batch.content}`,
    ),
  );
  const add = (partition: Partition, batch: Batch, call: Call) => {
    const key = `${placeOf(partition, batch)}: ${batch.content}`;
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
      places: [],
    });
  };
  for (const { partition, batch, call } of copiedBatches(source)) add(partition, batch, call);
  const broker = unrecordedCall("(broker)", source.startMs);
  for (const { partition, batch } of sightings) {
    const isLetter = batch.isDeadLetters && source.topics.facts(partition.topicId)?.acceptsDeadLetters === true;
    // A client's record with the same headers must not be excused if it is duplicated or moved.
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

export function isRefused({ attempts }: Sent): boolean {
  return attempts.every(({ outcome }) => outcome === "fail");
}

/** With acks=1 an acknowledged batch may be lost and then written by a retry, so only the last attempt counts. */
export function acknowledgement({ attempts }: Sent): Attempt | undefined {
  return attempts.find(({ outcome, acks }, i) => outcome === "ok" && (acks === -1 || i === attempts.length - 1));
}

function* batchesIn(call: CallOf<"Produce">, { topics }: Source): Generator<Sent, void, void> {
  const { request, response, client } = call;
  const acks = request.acks === 0 ? 0 : request.acks === 1 ? 1 : -1;
  const answers = new Map(
    response?.responses.flatMap((topic) => topic.partitionResponses.map((one) => [itemKey(topic, one.index), one])),
  );
  const span = response === null ? { sentMs: call.sentMs, endedMs: Infinity } : call; // without a response it may be handled at any time
  for (const topic of request.topicData)
    for (const { index, records } of topic.partitionData) {
      const answer = answers.get(itemKey(topic, index));
      const partitions = topics.partitions(topic, index, span);
      let result = resultOf("produce", call, answer?.errorCode);
      if (result.outcome === "ok" && partitions.length > 1) result = { outcome: "info", why: "its topic was replaced" };
      const offset = result.outcome === "ok" ? Number(answer?.baseOffset) : -1;
      for (const partition of partitions) {
        const withKeys = topics.isCompacted(partition.topicId);
        const [batch] = readBatches(records === null ? [] : [records], { withKeys }).batches;
        if (batch === undefined || batch.records.length === 0) continue; // a broker refuses it
        const attempts: [Attempt] = [{ call, acks, offset, ...result }];
        yield {
          partition,
          batch,
          client,
          transactionalId: request.transactionalId,
          isEarlier: false,
          attempts,
          places: [],
        };
      }
    }
}

/** What was committed then counts as acknowledged. What was not is known only if it was found later. */
function earlierBatches({ evidence, before, startMs }: Source, sightings: readonly Sighting[]): Sent[] {
  const call = unrecordedCall(EARLIER, startMs);
  const earlier = new Map<string, Sent>();
  const add = (partition: Partition, batch: Batch, result: Result, offset: number) => {
    if (batch.header.control || batch.records.length === 0) return;
    const attempts: [Attempt] = [{ ...result, call, acks: -1, offset }];
    const sent = { partition, batch, client: EARLIER, transactionalId: null, isEarlier: true, attempts, places: [] };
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
