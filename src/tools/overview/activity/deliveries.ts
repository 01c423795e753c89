/** A share group's progress from its coordinator, and what is in flight from the partitions' leaders. */
import { DescribeHeldRequest, DescribeHeldResponse } from "../../../protocol/wire/internal/describe-held.js";
import type { DeliveryRange, ShareDeliveries } from "../../../protocol/reports/groups.js";
import type { KafkaClient } from "../../../client/cluster/kafka-client.js";
import { gather } from "../../../client/cluster/gather.js";
import { sumGivenUp } from "../../groups/given-up.js";
import { sharePositions } from "../../groups/share-offsets.js";
import { rangeOf } from "../../groups/show-share.js";
import { partitionKey } from "../../../client/cluster/topic-partition.js";
import type { Visit } from "./visit.js";

const RANGES_MAX = 50;

/** `starts` and `lags` are by partition. */
export async function shareState(visit: Visit, coordinator: KafkaClient, groupId: string) {
  const stored = await sharePositions(coordinator, groupId);
  const { clients } = await visit.connections;
  const own = [...clients].filter(([, { broker }]) => broker.greeting.state !== null);
  if (own.length === 0) visit.note("only Kontiki's brokers tell what is held");
  const held = await gather(own, async ([id, one]) => {
    const answer = await visit.at(id, one.askOwn(DescribeHeldRequest, DescribeHeldResponse, { groupId }));
    return answer?.partitions ?? [];
  });
  const starts = new Map(stored.map((one) => [partitionKey(one), one.offset ?? -1]));
  const lags = new Map(stored.map((one) => [partitionKey(one), one.lag]));
  for (const one of held) {
    starts.set(partitionKey(one), Number(one.startOffset));
    lags.set(partitionKey(one), Number(one.lag));
    if (one.deadLetterObstacle !== null) visit.note(`dead letters are not written: ${one.deadLetterObstacle}`);
  }
  const loaded = new Set(held.map(partitionKey));
  if (own.length > 0 && stored.some((one) => (one.lag ?? 0) > 0 && !loaded.has(partitionKey(one))))
    visit.note("what has failed in a partition is unknown until a member fetches there");
  return { starts, lags, givenUp: sumGivenUp(stored).count, deliveries: own.length === 0 ? null : deliveriesOf(held) };
}

function deliveriesOf(partitions: DescribeHeldResponse["partitions"]): ShareDeliveries {
  const ranges = partitions.flatMap(({ topic, partition, deliveryLimit, ranges: some }) =>
    some.map((one): DeliveryRange => {
      const { first, last, state, failures, member, heldMs, lockLeftMs } = rangeOf(one);
      return { topic, partition, first, last, state, failures, deliveryLimit, member, heldMs, lockLeftMs };
    }),
  );
  const records = (isHeld: boolean) =>
    ranges.reduce((sum, one) => sum + ((one.state === "held") === isHeld ? one.last - one.first + 1 : 0), 0);
  ranges.sort((a, b) => b.failures - a.failures || (b.heldMs ?? 0) - (a.heldMs ?? 0));
  return { held: records(true), failed: records(false), ranges: ranges.slice(0, RANGES_MAX) };
}
