/** `kontiki brokers elect-leaders`: a preferred leader election, verified against the metadata afterwards. */
import { counted } from "../../platform/base/plurals.js";
import { groupBy } from "../../platform/base/group-by.js";
import { table } from "../../platform/base/terminal-table.js";
import { someNames } from "../../platform/format/lists.js";
import { electPreferredLeaders } from "../../client/admin/elections.js";
import { describeMetadata, type PartitionDescription } from "../../client/admin/topics.js";
import { type ClusterClient, withClusterClient } from "../../client/cluster/cluster-client.js";
import { UnknownTopic } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { errorOf, rejectionOf, permissionOn, permissionFor } from "../../client/cluster/error-responses.js";
import { retryFor, SHORT } from "../../client/cluster/retry.js";
import { partitionKey, type TopicPartition } from "../../client/cluster/topic-partition.js";
import type { CommandResult } from "../common/command-result.js";
import { readBack } from "../common/read-back.js";

/** Bounds the work of the controller for one request. */
const PARTITIONS_PER_REQUEST = 1_000;
/** Verification ends after this long without another new leader in the metadata. */
const VERIFY = { forMs: 10_000, everyMs: 200 };

export interface ElectOptions {
  /** Default: all topics that the user may describe. */
  readonly topic?: readonly string[];
  /** Restricts the election to these partitions, by `partitionKey`, and names the leader that each should get. */
  readonly leaders?: ReadonlyMap<string, number | undefined>;
  readonly dryRun?: boolean;
}

interface Move extends TopicPartition {
  /** The previous leader, or -1 if there was none. */
  readonly from: number;
  readonly to: number;
}

export function electLeaders(client: KafkaClient, options: ElectOptions = {}): Promise<CommandResult> {
  const { topic: topics = null, dryRun = false, leaders } = options;
  return withClusterClient(client, async (cluster) => {
    const partitions = await partitionsOf(cluster, topics);
    const moves: Move[] = [];
    const failures = new Map<string, string>();
    for (const { topic, partition, leader: from, replicas, isr } of partitions) {
      const to = leaders === undefined ? replicas[0] : leaders.get(partitionKey({ topic, partition }));
      const move = { topic, partition, from, to: to ?? from };
      if (move.to === from) continue;
      moves.push(move);
      // Just after a reassignment, this metadata may be older than the ISR that the controller checks.
      if (leaders === undefined && !isr.includes(move.to))
        failures.set(partitionKey(move), `broker ${move.to} is not in sync`);
    }
    const viable = () => moves.filter((move) => !failures.has(partitionKey(move)));
    if (!dryRun) {
      for (const [key, reason] of await elect(cluster, viable())) failures.set(key, reason);
      for (const move of await unconfirmed(cluster, topics, viable()))
        failures.set(partitionKey(move), `broker ${move.to} was elected, but the metadata does not show it as leader`);
    }
    const failed = moves.flatMap((move) => {
      const reason = failures.get(partitionKey(move));
      return reason === undefined ? [] : { ...move, reason };
    });
    const data = { dryRun, partitions: partitions.length, moved: viable(), failed };
    const lines = [
      moves.length === 0 ? "nothing to do: every partition has its preferred leader" : movedText(data.moved, dryRun),
      ...Array.from(
        groupBy(failed, (one) => one.reason),
        ([reason, some]) => `cannot move ${someNames(some.map(partitionKey), 3)}: ${reason}`,
      ),
      ...(failed.length === 0 ? [] : [`run this again when "${client.aim("kontiki status")}" reports no problems`]),
    ];
    return { text: lines.join("\n"), data, exitCode: failed.length === 0 ? 0 : 1 };
  });
}

async function partitionsOf(cluster: ClusterClient, names: readonly string[] | null): Promise<PartitionDescription[]> {
  const { topics } = await cluster.anyBroker((client) => describeMetadata(client, names), SHORT.forMs);
  return topics.flatMap((topic) => {
    if (topic.error === "UNKNOWN_TOPIC_OR_PARTITION") throw new UnknownTopic(`topic ${topic.name} does not exist`);
    if (topic.error !== "NONE")
      throw rejectionOf(`topic ${topic.name}`, topic, permissionFor(cluster, "Metadata", topic.name));
    return topic.partitions;
  });
}

/** @returns why elections failed, by `partitionKey` */
async function elect(cluster: ClusterClient, moves: readonly Move[]): Promise<ReadonlyMap<string, string>> {
  const failures = new Map<string, string>();
  for (let i = 0; i < moves.length; i += PARTITIONS_PER_REQUEST) {
    const results = await retryFor(cluster.clock, SHORT, async () => {
      const result = await electPreferredLeaders(
        await cluster.controller(),
        moves.slice(i, i + PARTITIONS_PER_REQUEST),
      );
      if (result.error !== "NONE")
        throw errorOf("cannot elect leaders", result, permissionOn(cluster, "cluster", "alter"));
      return result.partitions;
    });
    for (const one of results)
      if (one.error !== "NONE" && one.error !== "ELECTION_NOT_NEEDED") failures.set(partitionKey(one), one.error);
  }
  return failures;
}

async function unconfirmed(cluster: ClusterClient, topics: readonly string[] | null, moves: readonly Move[]) {
  const read = async () => {
    const leaders = new Map((await partitionsOf(cluster, topics)).map((one) => [partitionKey(one), one.leader]));
    return pending.filter((move) => leaders.get(partitionKey(move)) !== move.to);
  };
  let pending = moves;
  while (pending.length > 0) {
    const { state, isConfirmed } = await readBack(cluster.clock, VERIFY, read, (left) => left.length < pending.length);
    if (!isConfirmed) break;
    pending = state;
  }
  return pending;
}

function movedText(moves: readonly Move[], dryRun: boolean): string {
  const what = `leadership of ${counted(moves.length, "partition")} ${dryRun ? "would move" : "moved"}`;
  if (!dryRun || moves.length === 0) return what;
  const rows = moves.map(({ topic, partition, from, to }) => [topic, partition, from < 0 ? "none" : from, to]);
  return `${table(["TOPIC", "PARTITION", "LEADER", "PREFERRED"], rows)}\n${what}`;
}
