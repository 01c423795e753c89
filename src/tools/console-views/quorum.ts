/**
 * The console's view of the Raft quorum or ZooKeeper. One broker queries the controllers or ZooKeeper, and every other
 * broker reports its own state. This works without a quorum leader.
 */
import type { BrokerReport } from "../../protocol/reports/raft-zookeeper-status.js";
import type { QuorumView } from "../../protocol/reports/quorum-view-types.js";
import { describeCoordination } from "../../client/admin/quorum.js";
import { nullOnError } from "../../client/cluster/errors.js";
import { type Address, KafkaClient } from "../../client/cluster/kafka-client.js";
import { joinBrokers } from "../../protocol/reports/merge-broker-reports.js";

/** The timeout for each additional broker, which responds from memory. */
const BROKER_MS = 700;
/** The maximum number of brokers that the diagrams show. */
const BROKERS_MAX = 9;

const NOT_ALLOWED = "The quorum is shown only to users with the DESCRIBE permission on the cluster.";
const OLDER_BUILD = "The queried broker runs a build that does not report terms and votes.";

export async function quorumView(client: KafkaClient): Promise<QuorumView> {
  const { clock } = client.connectOptions;
  const nothing = (why: string): QuorumView => ({ atMs: clock.wallMs(), moment: null, lanes: [], notes: [why] });
  if (!(await client.may("describe"))) return nothing(NOT_ALLOWED);
  const { brokers } = await client.metadata([]);
  const own = (await client.reportedState())?.nodeId;
  const asked = brokers.toSorted((a, b) => a.nodeId - b.nodeId).slice(0, BROKERS_MAX);
  const [first, others] = await Promise.all([
    describeCoordination(client, { asksCoordinator: true }),
    Promise.all(
      asked
        .filter(({ nodeId }) => nodeId !== own)
        .map(async (one) => [one.nodeId, await askOther(client, one)] as const),
    ),
  ]);
  if (first === null) return nothing(OLDER_BUILD);
  const { moment, lanes } = joinBrokers(first, new Map(others));
  const parts = moment.kind === "raft" ? [...moment.nodes, ...moment.brokers] : moment.brokers;
  const notes = [
    ...(parts.some(({ absence }) => absence === "silent")
      ? [
          `“No response”: a request from broker ${first.id} or the console timed out. The node may be frozen, unreachable, or running an older build.`,
        ]
      : []),
    ...(moment.kind === "zookeeper"
      ? [
          "The state of ZooKeeper is inferred from the brokers’ connections, which do not show which server is the leader.",
        ]
      : []),
  ];
  return { atMs: clock.wallMs(), moment, lanes, notes };
}

async function askOther({ connectOptions }: KafkaClient, address: Address): Promise<BrokerReport | null> {
  const broker = await nullOnError(KafkaClient.connect(connectOptions, [address], BROKER_MS));
  return broker === null
    ? null
    : nullOnError(describeCoordination(broker, { asksCoordinator: false })).finally(() => broker.close());
}
