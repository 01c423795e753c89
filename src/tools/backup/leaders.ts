/** Requests to leaders that outlast a failover. */
import { groupBy } from "../../platform/base/group-by.js";
import { errorName } from "../../protocol/wire/errors.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "../../protocol/wire/messages/02-list-offsets.js";
import { errorOf } from "../../client/cluster/missing-right.js";
import { UserError, Retriable } from "../../client/cluster/errors.js";
import { retryFor } from "../../client/cluster/retry.js";
import type { Place } from "../copy/requests.js";
import type { Side } from "../../client/cluster/side.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";

/** Longer than a node takes to restart. */
export const PATIENCE = { forMs: 120_000, everyMs: 200 } as const;
/** One broker may not know a new topic yet. */
const GONE_AFTER_TRIES = 10;

export class TopicGone extends UserError {}

/** Runs it again, with the leader looked up anew, while it fails with errors that may pass. @throws TopicGone */
export function patiently<T>(side: Side, { topic, topicId }: Place, attempt: () => Promise<T>): Promise<T> {
  let [tries, absent] = [0, 0];
  return retryFor(side.first.reach.clock, PATIENCE, async () => {
    if (tries++ > 0) {
      const [found] = await side.describe([topic], 0);
      const error = errorName(found?.errorCode ?? -1);
      const isAbsent = error === "UNKNOWN_TOPIC_OR_PARTITION" || (error === "NONE" && found?.topicId !== topicId);
      absent = isAbsent ? absent + 1 : 0;
      if (absent >= GONE_AFTER_TRIES) throw new TopicGone(`topic ${topic} was deleted meanwhile`);
      if (isAbsent) throw new Retriable(`topic ${topic} is unknown`);
    }
    return attempt();
  });
}

export interface Position {
  readonly offset: number;
  readonly epoch: number;
}

const TIMESTAMPS = { start: -2n, end: -1n } as const;

/** With one request to each leader; the end is the high watermark. @returns by `partitionKey`. @throws Retriable */
export async function positions(
  side: Side,
  partitions: readonly TopicPartition[],
  which: keyof typeof TIMESTAMPS,
): Promise<ReadonlyMap<string, Position>> {
  const found = new Map<string, Position>();
  const asked = [...groupBy(partitions, (one) => side.leaderOf(one)).values()].map((ones) =>
    side.atLeader(ones[0] as TopicPartition, async (leader) => {
      const topics = [...groupBy(ones, (one) => one.topic)].map(([name, some]) => ({
        name,
        partitions: some.map(({ partition }) => ({ partitionIndex: partition, timestamp: TIMESTAMPS[which] })),
      }));
      const request = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: leader.timeoutMs };
      for (const { name, partitions } of (await leader.ask(ListOffsetsRequest, ListOffsetsResponse, request)).topics)
        for (const one of partitions) {
          const key = partitionKey({ topic: name, partition: one.partitionIndex });
          if (one.errorCode !== 0) throw errorOf(key, one);
          found.set(key, { offset: Number(one.offset), epoch: one.leaderEpoch });
        }
    }),
  );
  await Promise.all(asked);
  return found;
}

export function positionOf(found: ReadonlyMap<string, Position>, where: TopicPartition): Position {
  const position = found.get(partitionKey(where));
  if (position === undefined) throw new Retriable(`the response lacks ${partitionKey(where)}`);
  return position;
}
