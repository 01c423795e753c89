/** Reads the leaders, replicas and ISRs of a cluster's partitions, for health checks. */
import { groupBy } from "../../platform/base/group-by.js";
import { configValues } from "../../client/admin/configs.js";
import { listPartitionReassignments, mayListReassignments } from "../../client/admin/reassignments.js";
import { describeMetadata } from "../../client/admin/topics.js";
import { isAuthorized } from "../../client/cluster/authorized-operations.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import type { TopicPartition } from "../../client/cluster/topic-partition.js";
import { hasMarker, THROTTLED_REPLICAS } from "../reassign/throttled-replica-list.js";
import { RESTORE_MARKER } from "./detect-unfinished-restore.js";

/** Partitions with identical placement may share one object. */
export interface Placement {
  readonly leaderId: number;
  readonly replicaNodes: readonly number[];
  readonly isrNodes: readonly number[];
  /** Replicas that a reassignment is still copying. */
  readonly adding: readonly number[];
  /** Replicas whose broker is down or whose log is unavailable; omitted if unknown. */
  readonly offline?: readonly number[];
}

export interface TopicLayout {
  readonly name: string;
  readonly isInternal: boolean;
  /** 1 if this user may not describe the topic's configs. */
  readonly minIsr: number;
  /**
   * Whether the topic has the marker of an unfinished restore. Null if this user may not describe its configs, and
   * omitted if not checked.
   */
  readonly isRestoring?: boolean | null;
  /** Whether a command has throttled some of its replicas. Omitted if not checked. */
  readonly hasMoveThrottle?: boolean;
  /** How many of its partitions are being reassigned. */
  readonly moving: number;
  /** Indexed by partition number. */
  readonly partitions: readonly Placement[];
}

export type Layout = readonly TopicLayout[];

const MIN_ISR = "min.insync.replicas";

/**
 * Reads the layout with standard Kafka APIs.
 * @param names topic names, or null for all topics that this user may describe
 */
export async function readLayout(client: KafkaClient, names: readonly string[] | null) {
  const metadata = await describeMetadata(client, names, "with-rights");
  const readable = metadata.topics.filter(
    ({ name, rights }) => name !== "" && isAuthorized(rights, "describe-configs"),
  );
  const seesMoves = await mayListReassignments(client);
  const { reassignments = [] } = seesMoves ? await listPartitionReassignments(client) : {};
  const moves = groupBy(reassignments, ({ topic }) => topic);
  const settings = await configValues(
    client,
    "topic",
    readable.map(({ name }) => name),
    [MIN_ISR, RESTORE_MARKER.name, ...THROTTLED_REPLICAS],
  );
  const layout: Layout = metadata.topics.map(({ name, isInternal, partitions }) => {
    const adding = new Map(moves.get(name)?.map((move) => [move.partition, move.adding]));
    const marker = settings.get(name)?.get(RESTORE_MARKER.name);
    const isThrottled = THROTTLED_REPLICAS.some((list) => hasMarker(settings.get(name)?.get(list)));
    return {
      name,
      isInternal,
      minIsr: Number(settings.get(name)?.get(MIN_ISR) ?? 1),
      isRestoring: settings.has(name) ? marker === RESTORE_MARKER.value : null,
      ...(seesMoves && isThrottled && { hasMoveThrottle: true }),
      moving: adding.size,
      partitions: partitions.map(({ partition, leader, replicas, isr, offline }) => ({
        leaderId: leader,
        replicaNodes: replicas,
        isrNodes: isr,
        offline,
        adding: adding.get(partition) ?? [],
      })),
    };
  });
  return { layout, metadata };
}

export function leaderlessIn(layout: Layout): readonly TopicPartition[] {
  const found: TopicPartition[] = [];
  for (const { name: topic, partitions } of layout)
    partitions.forEach(({ leaderId }, partition) => leaderId < 0 && found.push({ topic, partition }));
  return found;
}
