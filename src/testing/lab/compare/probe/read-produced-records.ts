/** Reads a partition up to its high watermark, and collects the sequence numbers that the probe writer produced. */
import type { Uuid } from "../../../../platform/base/branded-id-types.js";
import { FetchRequest, FetchResponse } from "../../../../protocol/wire/messages/01-fetch.js";
import { readBatchHeader, splitBatches } from "../../../../protocol/records/batch.js";
import { eachRecord } from "../../../../protocol/records/record-reader.js";
import type { LeaderSearch } from "./leader-search.js";

const REQUEST_TIMEOUT_MS = 10_000;
const PART_BYTES = 4 << 20;
const AGAIN_MS = 100;

/** @throws Error if the partition cannot be read to its end within `withinMs` */
export async function readBack(
  brokers: LeaderSearch,
  { topic, partition, withinMs }: { readonly topic: string; readonly partition: number; readonly withinMs: number },
): Promise<ReadonlySet<number>> {
  const { clock } = brokers.world;
  const untilMs = clock.nowMs() + withinMs;
  const found = new Set<number>();
  let at = 0;
  while (clock.nowMs() < untilMs) {
    const leader = await brokers.leader(topic, partition);
    const response =
      leader === null
        ? null
        : await brokers
            .link(leader.id)
            .ask(FetchRequest, FetchResponse, question(topic, leader.topicId, partition, at), REQUEST_TIMEOUT_MS);
    const part = response?.responses[0]?.partitions[0];
    if (part === undefined || part.errorCode !== 0) {
      await clock.sleep(AGAIN_MS);
      continue;
    }
    const end = Number(part.highWatermark);
    at = Math.max(at, take(part.records ?? new Uint8Array(0), found));
    if (at >= end) return found;
  }
  throw new Error(`partition ${partition} of ${topic} cannot be read to its end`);
}

function question(topic: string, topicId: Uuid, partition: number, at: number) {
  return {
    maxWaitMs: 100,
    minBytes: 1,
    maxBytes: PART_BYTES,
    sessionEpoch: -1,
    topics: [
      {
        topic,
        topicId,
        partitions: [{ partition, fetchOffset: BigInt(at), partitionMaxBytes: PART_BYTES }],
      },
    ],
    rackId: "",
  };
}

/** @returns the offset after the last whole batch */
function take(bytes: Uint8Array, into: Set<number>): number {
  let end = 0;
  for (const span of splitBatches(bytes).spans) {
    const batch = bytes.subarray(span.position, span.position + span.bytes);
    for (const { value } of eachRecord(batch)) into.add(Number(Buffer.from(value ?? []).toString("utf8")));
    const { baseOffset, lastOffsetDelta } = readBatchHeader(batch);
    end = baseOffset + lastOffsetDelta + 1;
  }
  return end;
}
