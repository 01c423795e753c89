/** DescribeReplication, a Kontiki-specific API that reports stalled partitions and replicas that are catching up. */
import {
  DescribeReplicationRequest,
  DescribeReplicationResponse,
} from "../../protocol/wire/internal/describe-replication.js";
import { Retriable } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/kafka-client.js";

export type ReplicationReport = Omit<DescribeReplicationResponse, "throttleTimeMs">;

/**
 * Requires `hasReplicationReport` in the broker's state, because older brokers close the connection.
 * @throws Retriable
 */
export async function describeReplication(broker: KafkaClient): Promise<ReplicationReport> {
  const response = await broker.askOwn(DescribeReplicationRequest, DescribeReplicationResponse, {});
  if (response === null) throw new Retriable("the broker closed the connection instead of describing replication");
  return response;
}
