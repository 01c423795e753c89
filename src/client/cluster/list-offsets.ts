/** Offsets of partitions, from the broker that leads them. */
import { ListOffsetsRequest, ListOffsetsResponse } from "../../protocol/wire/messages/02-list-offsets.js";
import { errorOf } from "./missing-right.js";
import type { KafkaClient } from "./kafka-client.js";

/** `latest-stable`: the last stable offset, where read_committed consumers stop. */
const TIMESTAMPS = { earliest: -2, latest: -1, "latest-stable": -1 };

/**
 * @param which a number is a timestamp in ms: the first record from then on, -1 if there is none
 * @returns offsets by partition. @throws UserError, Retriable when the broker no longer leads them */
export async function listOffsets(
  leader: KafkaClient,
  topic: string,
  partitions: readonly number[],
  which: keyof typeof TIMESTAMPS | number,
): Promise<ReadonlyMap<number, number>> {
  const timestamp = BigInt(typeof which === "number" ? Math.max(0, Math.floor(which)) : TIMESTAMPS[which]);
  const answer = await leader.ask(ListOffsetsRequest, ListOffsetsResponse, {
    replicaId: -1,
    isolationLevel: which === "latest-stable" ? 1 : 0,
    topics: [{ name: topic, partitions: partitions.map((partitionIndex) => ({ partitionIndex, timestamp })) }],
    timeoutMs: leader.timeoutMs,
  });
  return new Map(
    (answer.topics[0]?.partitions ?? []).map((one) => {
      if (one.errorCode !== 0) throw errorOf(`partition ${one.partitionIndex} of ${topic}`, one);
      return [one.partitionIndex, Number(one.offset)];
    }),
  );
}
