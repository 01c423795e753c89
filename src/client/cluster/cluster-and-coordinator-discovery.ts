/** Discovery requests other than Metadata: DescribeCluster and FindCoordinator. */
import type { Remote } from "../../platform/world/network.js";
import { FindCoordinatorRequest, FindCoordinatorResponse } from "../../protocol/wire/messages/10-find-coordinator.js";
import { DescribeClusterRequest, DescribeClusterResponse } from "../../protocol/wire/messages/60-describe-cluster.js";
import { Retriable } from "./errors.js";
import type { KafkaClient } from "./kafka-client.js";
import { errorOf, rejectionOf, permissionFor } from "./error-responses.js";

/** The first version of DescribeCluster that lists fenced brokers. */
const FENCED_SINCE = 2;
/** The first version of FindCoordinator that takes several groups. */
const SEVERAL_KEYS_SINCE = 4;

export interface ClusterDescription {
  readonly cluster: DescribeClusterResponse;
  /** Whether the description includes fenced brokers. Older clusters list only live brokers. */
  readonly listsAll: boolean;
}

export const canDescribeCluster = (client: KafkaClient): boolean => client.speaks(DescribeClusterRequest);

/** @throws UserError if the broker responds with an error */
export async function describeCluster(client: KafkaClient): Promise<ClusterDescription> {
  let listsAll = false;
  const cluster = await client.ask(DescribeClusterRequest, DescribeClusterResponse, (version) =>
    (listsAll = version >= FENCED_SINCE) ? { includeFencedBrokers: true } : {},
  );
  if (cluster.errorCode !== 0) throw rejectionOf("the cluster cannot be described", cluster);
  return { cluster, listsAll };
}

/** @throws Retriable while the group has no coordinator */
export async function coordinatorOf(client: KafkaClient, group: string): Promise<Remote & { readonly nodeId: number }> {
  const response = await client.ask(FindCoordinatorRequest, FindCoordinatorResponse, (version) =>
    version >= SEVERAL_KEYS_SINCE ? { coordinatorKeys: [group] } : { key: group },
  );
  const found = response.coordinators[0] ?? response;
  if (found.errorCode === 0) return found;
  const error = errorOf(`the coordinator of ${group}`, found, permissionFor(client, "FindCoordinator", group));
  if (error.fault?.code !== "refused" || error.fault.error !== "COORDINATOR_NOT_AVAILABLE") throw error;
  const detail = error.fault.detail === null ? "" : ` (${error.fault.detail})`;
  throw new Retriable(
    `group ${group} has no coordinator available${detail}; if this persists, run "${client.aim("kontiki status")}" to find the cause`,
    error.fault,
  );
}
