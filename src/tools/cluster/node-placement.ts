/** Where a node runs, by its own report. This is the only source for the rack of a dedicated controller. */
import { describeMetrics, type NodeMetrics } from "../../client/admin/broker-diagnostics-and-unregister.js";
import type { ClusterClient } from "../../client/cluster/cluster-client.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import { nullOnError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { PLACEMENT_METRIC, rackCount, type RackedBroker } from "../../platform/base/rack-spread.js";
import type { QuorumStatus } from "../voters/await-quorum-leader.js";
import { describeMembers } from "../voters/voter-and-learner-status.js";

export interface NodePlacement {
  readonly rack: string | null;
  /** The address of the machine that runs the node's pod. */
  readonly machine: string | null;
}

/** @returns null if the node is older than 0.6.0, or could not be asked */
export function nodePlacement(report: NodeMetrics | null): NodePlacement | null {
  const labels = report?.metrics.find(({ name }) => name === PLACEMENT_METRIC)?.series[0]?.labels;
  if (labels === undefined) return null;
  const label = (name: string) =>
    new RegExp(`[{,]${name}="((?:[^"\\\\]|\\\\.)+)"`).exec(labels)?.[1]?.replace(/\\(["\\])/g, "$1") ?? null;
  return { rack: label("rack"), machine: label("machine") };
}

/** Reads the racks of the voters that are not brokers. Omits those that are down or cannot report one. */
export async function controllerRacks(
  cluster: ClusterClient,
  quorum: QuorumStatus,
  brokers: readonly RackedBroker[],
): Promise<readonly RackedBroker[]> {
  if (quorum.kind !== "led" || rackCount(brokers) < 2) return [];
  const voters = describeMembers(quorum.quorum).members.filter(
    ({ id, role, state }) => role !== "learner" && state !== "gone" && !brokers.some((broker) => broker.id === id),
  );
  return concurrentFlatMap(voters, async ({ id }) => {
    const ask = async (broker: KafkaClient) =>
      (await broker.reportedState()) !== null && (await broker.may("describe-configs"))
        ? describeMetrics(broker, { nodeId: id, seriesMax: 1 })
        : null;
    // A broker that does not know the request closes the connection, so the request has its own.
    const placement = nodePlacement(await nullOnError(cluster.atAddress(cluster.first.address, ask)));
    return placement === null ? [] : [{ id, rack: placement.rack }];
  });
}
