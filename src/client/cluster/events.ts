/** What has happened in the cluster and why: any broker answers for all nodes, also without a quorum. */
import { errorName } from "../../protocol/wire/errors.js";
import { DescribeEventsRequest, DescribeEventsResponse } from "../../protocol/wire/internal/describe-events.js";
import type { EventFilter, EventsView } from "../../platform/base/events.js";
import type { KafkaClient } from "./kafka-client.js";
import { UserError } from "./errors.js";

/**
 * Takes a second if a node does not answer.
 *
 * @returns null from a broker that does not know the API; it has closed the connection then
 * @throws UserError without DESCRIBE on what the filter asks for
 */
export async function readEvents(client: KafkaClient, filter: EventFilter = {}): Promise<EventsView | null> {
  const answer = await client.askOwn(DescribeEventsRequest, DescribeEventsResponse, {
    topic: filter.topic ?? null,
    partition: filter.partition ?? -1,
    node: filter.node ?? -1,
    ofNodes: filter.only !== "partitions",
    ofPartitions: filter.only !== "nodes",
    sinceMs: BigInt(Math.floor(filter.sinceMs ?? 0)),
    ...(filter.limit === undefined ? {} : { limit: filter.limit }),
  });
  if (answer === null) return null;
  if (answer.errorCode !== 0)
    throw new UserError(`cannot read events: ${answer.errorMessage ?? errorName(answer.errorCode)}`);
  return JSON.parse(Buffer.from(answer.json).toString()) as EventsView; // as the broker's handler has made it
}
