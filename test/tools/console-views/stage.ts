/** Producers, consumers and commits for the tests of views, by single requests. */
import { expect, vi } from "vitest";
import { type KafkaClient } from "../../../src/client/cluster/kafka-client.js";
import { retryFor } from "../../../src/client/cluster/retry.js";
import { TopicLeaders } from "../../../src/client/cluster/topic-leaders.js";
import { errorOf } from "../../../src/client/cluster/error-responses.js";
import { withCoordinator } from "../../../src/client/cluster/cluster-client.js";
import { status } from "../../../src/tools/cluster/status.js";
import { ViewCache } from "../../../src/tools/console-views/activity/view-cache.js";
import { overview } from "../../../src/tools/console-views/overview.js";
import { ProduceRequest, ProduceResponse } from "../../../src/protocol/wire/messages/00-produce.js";
import { FetchRequest, FetchResponse } from "../../../src/protocol/wire/messages/01-fetch.js";
import { OffsetCommitRequest, OffsetCommitResponse } from "../../../src/protocol/wire/messages/08-offset-commit.js";
import { buildBatch } from "../../../src/protocol/records/build-batch.js";

/** The last API versions that use topic names. */
const BY_NAME = { produce: 12, fetch: 12, commit: 9 } as const;

function atLeader<T>(client: KafkaClient, topic: string, index: number, run: (leader: KafkaClient) => Promise<T>) {
  return retryFor(client.connectOptions.clock, { forMs: 20_000, everyMs: 50 }, async () => {
    const leaders = new TopicLeaders(client, topic, "Produce");
    try {
      await leaders.refresh();
      return await run(await leaders.client(leaders.partitions[index]?.id ?? -1));
    } finally {
      leaders.close();
    }
  });
}

/** @returns the bytes of the batch */
export async function write(client: KafkaClient, name: string, index: number, count: number): Promise<number> {
  const timestamp = client.connectOptions.clock.wallMs();
  const batch = buildBatch(Array.from({ length: count }, () => ({ key: null, value: Buffer.alloc(20), timestamp })));
  await atLeader(client, name, index, async (leader) => {
    const request = { acks: -1, timeoutMs: 5_000, topicData: [{ name, partitionData: [{ index, records: [batch] }] }] };
    const answer = await leader.ask(ProduceRequest, ProduceResponse, request, BY_NAME.produce);
    for (const one of answer.responses.flatMap(({ partitionResponses }) => partitionResponses))
      if (one.errorCode !== 0) throw errorOf(name, one);
  });
  return batch.length;
}

export async function readAll(client: KafkaClient, topic: string, partition: number): Promise<void> {
  const request = { maxBytes: 1 << 20, topics: [{ topic, partitions: [{ partition, partitionMaxBytes: 1 << 20 }] }] };
  const answer = await atLeader(client, topic, partition, (leader) =>
    leader.ask(FetchRequest, FetchResponse, request, BY_NAME.fetch),
  );
  expect(answer.responses[0]?.partitions[0]?.errorCode).toBe(0);
}

/** @param offsets by partition */
export function commit(client: KafkaClient, groupId: string, name: string, offsets: readonly number[]): Promise<void> {
  const partitions = offsets.map((offset, partitionIndex) => ({ partitionIndex, committedOffset: BigInt(offset) }));
  return withCoordinator(client, groupId, async (coordinator) => {
    const request = { groupId, topics: [{ name, partitions }] };
    const answer = await coordinator.ask(OffsetCommitRequest, OffsetCommitResponse, request, BY_NAME.commit);
    for (const one of answer.topics.flatMap((topic) => topic.partitions))
      if (one.errorCode !== 0) throw errorOf(groupId, one);
  });
}

/** Checks that the overview has the same summary and notes as `kontiki status`, for faults that other tests inject. */
export function expectVerdictOfStatus(client: KafkaClient): Promise<void> {
  const compare = async () => {
    const { text, data } = await status(client);
    const { healthy, sentence, notes } = (await overview(client, new ViewCache())).verdict;
    expect(text.split("\n")).toContain(sentence);
    expect(data).toMatchObject({ healthy, notes });
  };
  return vi.waitFor(compare, { timeout: 20_000 }); // just after a start, the cluster may change between the two reads
}
