/** Stalled partitions and catch-ups. Only Kontiki reports them. */
import {
  DescribeReplicationRequest,
  DescribeReplicationResponse,
} from "../../protocol/wire/internal/describe-replication.js";
import { Retriable } from "../cluster/errors.js";
import type { KafkaClient } from "../cluster/kafka-client.js";

export type ReplicationReport = Omit<DescribeReplicationResponse, "throttleTimeMs">;

/** For a broker whose state has `hasReplicationReport`: older builds close the connection. @throws Retriable */
export async function describeReplication(broker: KafkaClient): Promise<ReplicationReport> {
  const response = await broker.askOwn(DescribeReplicationRequest, DescribeReplicationResponse, {});
  if (response === null) throw new Retriable("the broker closed the connection instead of describing replication");
  return response;
}
