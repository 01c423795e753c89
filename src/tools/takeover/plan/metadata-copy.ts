/** Several nodes have a copy of Kafka's metadata, and copies differ. This decides which one counts. */
import type { NodeId } from "../../../platform/base/ids.js";
import { named } from "../../../platform/format/lists.js";
import type { KafkaCluster, NodeSurvey } from "../types.js";
import { type FindingsBuilder, RUN_KAFKA_AGAIN } from "./findings.js";

type Holder = NodeSurvey & { readonly cluster: KafkaCluster };

/**
 * The committed offset of a KRaft log is stored nowhere. Among a majority of voters the highest copy has all that was
 * committed, and Kafka's next leader would commit the rest of it. Until a voter has come, any copy has to do.
 */
export function countingCopy(surveys: readonly NodeSurvey[]): KafkaCluster | null {
  const holders = surveys.filter(hasCopy);
  const voters = holders.filter(({ wasVoter, cluster }) => wasVoter && cluster.origin === "kraft");
  const [best] = (voters.length > 0 ? voters : holders).sort((a, b) => compareRanks(b.cluster, a.cluster));
  return best?.cluster ?? null;
}

/** None with ZooKeeper. The log names those of a dynamic quorum, and the settings those of a static one. */
export function kafkaVoters(cluster: KafkaCluster, surveys: readonly NodeSurvey[]): readonly NodeId[] {
  if (cluster.origin !== "kraft") return [];
  const ids = cluster.voters.length > 0 ? cluster.voters.map(({ id }) => id) : surveys.flatMap(({ voters }) => voters);
  return ascending(ids);
}

/** Refuses unless the copy is known to have all that Kafka has committed. */
export function checkCopy(cluster: KafkaCluster, surveys: readonly NodeSurvey[], findings: FindingsBuilder): void {
  if (cluster.origin !== "kraft" || surveys.some((survey) => survey.cluster !== null && !hasCopy(survey))) return;
  const voters = kafkaVoters(cluster, surveys);
  const holders = surveys.filter(hasCopy);
  const lacking = voters.filter((id) => !holders.some(({ nodeId, wasVoter }) => nodeId === id && wasVoter));
  if (lacking.length * 2 >= voters.length)
    return findings.refuse(
      "no-majority",
      `the takeover requires the metadata of a majority of Kafka's ${named("voter", voters)}, but the metadata of ${named("node", lacking)} is missing: the other voters may lack topics or replica changes. Run the takeover on the missing voters too, with Kafka's directories`,
    );
  const ahead = holders.filter((holder) => compareRanks(holder.cluster, cluster) > 0).map(({ nodeId }) => nodeId);
  if (ahead.length > 0)
    findings.refuse(
      "metadata-behind",
      `the metadata on ${named("broker", ahead)} is newer than on every controller, so the controllers' directories may be out of date: use the controllers' latest directories, or ${RUN_KAFKA_AGAIN}`,
    );
}

export function brokersWithReplicas(cluster: KafkaCluster): readonly NodeId[] {
  return ascending(cluster.topics.flatMap(({ partitions }) => partitions.flatMap(({ replicas }) => replicas)));
}

/** Each id once. */
export function ascending(ids: readonly NodeId[]): readonly NodeId[] {
  return [...new Set(ids)].sort((a, b) => a - b);
}

/** A copy that cannot be read has a rank below all, and its own refusal. */
export function hasCopy(survey: NodeSurvey): survey is Holder {
  return survey.cluster !== null && survey.cluster.rank[0] >= 0;
}

function compareRanks({ rank: a }: KafkaCluster, { rank: b }: KafkaCluster): number {
  return a[0] - b[0] || Number(a[1] - b[1]);
}
