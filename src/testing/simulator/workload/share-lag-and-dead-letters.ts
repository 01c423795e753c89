/** Reads a share group's lag and dead letters, as an operator would. */
import { asBuffer } from "../../../platform/base/bytes.js";
import { FetchRequest, FetchResponse } from "../../../protocol/wire/messages/01-fetch.js";
import {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
} from "../../../protocol/wire/messages/90-describe-share-group-offsets.js";
import { splitBatches } from "../../../protocol/records/batch.js";
import { eachRecord, type RecordView } from "../../../protocol/records/record-reader.js";
import type { Partition } from "../oracle/client-operation-types.js";
import type { DeadLetter } from "../oracle/share-history.js";
import { byTopic, indexesByTopic } from "./request-building-helpers.js";
import type { MetadataCache } from "./metadata-cache.js";
import type { CoordinatorClient } from "./coordinator-client.js";
import { listOffset } from "./list-offset.js";
import { identityHeader, valueIn } from "./payload.js";

export interface AddressedLetter extends DeadLetter {
  readonly group: string;
  /** The original record's partition, as `topic-index`. */
  readonly source: string;
}

const ASK_MS = 5_000;
const FETCH_MAX_BYTES = 4_000_000;

/** @returns the lag of each partition for which it is known, or null if the request failed */
export async function shareLags(
  coordinator: CoordinatorClient,
  partitions: readonly Partition[],
): Promise<ReadonlyMap<Partition, number> | null> {
  const topics = indexesByTopic(partitions).map(({ name, partitions }) => ({ topicName: name, partitions }));
  const response = await coordinator.ask(DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse, 1, {
    groups: [{ groupId: coordinator.key, topics }],
  });
  const group = response.ok ? response.body.groups[0] : undefined;
  if (group === undefined || (await coordinator.handleError(group.errorCode)) !== "NONE") return null;
  const lags = new Map<Partition, number>();
  for (const partition of partitions) {
    const found = group.topics
      .find(({ topicName }) => topicName === partition.topic)
      ?.partitions.find(({ partitionIndex }) => partitionIndex === partition.index);
    if (found?.errorCode === 0 && found.lag >= 0n) lags.set(partition, Number(found.lag));
  }
  return lags;
}

/** Reads a whole partition of a dead-letter topic. @returns null after an error */
export async function readDeadLetters(
  view: MetadataCache,
  partition: Partition,
): Promise<readonly AddressedLetter[] | null> {
  const { body } = view;
  const end = await listOffset(body, view, partition, "latest");
  const leader = view.leader(partition);
  const link = leader === null ? null : await view.live(leader.id);
  if (end === null || link === null) return null;
  const letters: AddressedLetter[] = [];
  for (let at = 0; at < end;) {
    const wanted = { partition: partition.index, fetchOffset: BigInt(at), partitionMaxBytes: FETCH_MAX_BYTES };
    // Without a wait, the response is empty while records are downloaded from tiered storage.
    const request = { maxWaitMs: ASK_MS / 2, minBytes: 1, topics: byTopic([[partition, wanted]]) };
    const response = await link.ask(FetchRequest, FetchResponse, body.versions.fetch, request, ASK_MS);
    const bytes = response.ok ? response.body.responses[0]?.partitions[0]?.records : null;
    if (bytes === null || bytes === undefined || bytes.length === 0) return null;
    for (const span of splitBatches(bytes).spans) {
      for (const record of eachRecord(bytes.subarray(span.position, span.position + span.bytes))) {
        letters.push(letterIn(record));
        at = record.offset + 1;
      }
    }
  }
  return letters;
}

function letterIn({ headers, value }: RecordView): AddressedLetter {
  const header = (name: string) => {
    const found = headers.find(({ key }) => key === `__dlq.errors.${name}`)?.value ?? null;
    if (found === null) throw new Error(`a dead letter lacks the header __dlq.errors.${name}`);
    return asBuffer(found).toString();
  };
  const original = value ?? headers.find(({ key }) => key === identityHeader)?.value ?? null;
  return {
    group: header("group"),
    source: `${header("topic")}-${header("partition")}`,
    offset: Number(header("offset")),
    count: Number(header("delivery.count")),
    value: original === null ? null : valueIn(original),
  };
}
