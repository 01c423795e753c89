/**
 * Reads a topic's on-disk state: the compaction progress of each leader's replica, and the records that any replica
 * deleted early to free disk space.
 */
import { table } from "../../platform/base/terminal-table.js";
import { sizeText } from "../../platform/format/sizes.js";
import { canDescribeLogDirs, type Compaction, describeLogDirs } from "../../client/admin/log-dirs.js";
import type { PartitionDescription } from "../../client/admin/topics.js";
import { nullOnError } from "../../client/cluster/errors.js";
import { concurrentFlatMap } from "../../client/cluster/concurrent-flat-map.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { partitionKey } from "../../client/cluster/topic-partition.js";
import { type DeletedEarly, deletedEarlyIn } from "./disk-pressure-deletions.js";

export interface PartitionCompaction extends Compaction {
  readonly partition: number;
}

export interface TopicOnDisks {
  readonly compaction: readonly PartitionCompaction[];
  readonly deletedEarly: readonly DeletedEarly[];
  /** The bytes of each partition on its leader. */
  readonly sizes: ReadonlyMap<number, number>;
}

/** Omits brokers that do not respond or are not Kontiki. */
export async function topicOnDisks(
  clients: ReadonlyMap<number, KafkaClient>,
  partitions: readonly PartitionDescription[],
): Promise<TopicOnDisks> {
  const leaders = new Map(partitions.map((partition) => [partitionKey(partition), partition.leader]));
  const disks = await concurrentFlatMap(clients, async ([broker, connection]) => {
    const described = canDescribeLogDirs(connection)
      ? await nullOnError(describeLogDirs(connection, partitions))
      : null;
    return described?.dirs.map((dir) => ({ broker, dir })) ?? [];
  });
  const led = disks.flatMap(({ broker, dir }) =>
    dir.replicas.filter((replica) => leaders.get(partitionKey(replica)) === broker),
  );
  const compaction = led.flatMap(({ partition, compaction }) =>
    compaction === null ? [] : { partition, ...compaction },
  );
  return {
    compaction: compaction.sort((a, b) => a.partition - b.partition),
    deletedEarly: disks.flatMap(({ broker, dir }) => deletedEarlyIn(broker, dir)),
    sizes: new Map(led.filter(({ isFuture }) => !isFuture).map(({ partition, bytes }) => [partition, bytes])),
  };
}

/** Display names for the reasons that block compaction. */
const HELD_BY: { readonly [by: string]: string } = {
  active: "active segment",
  "replica behind": "lagging replica",
  damage: "corrupt records",
};

export function compactionTable(partitions: readonly PartitionCompaction[]): string {
  const size = (bytes: number) => ({ figure: sizeText(bytes) });
  const rows = partitions.map(({ partition, cleanBytes, dirtyBytes, heldBytes, heldBy, failed }) => {
    const by = failed ?? (heldBytes === 0 ? "-" : (HELD_BY[heldBy] ?? heldBy));
    return [partition, size(cleanBytes), size(dirtyBytes), size(heldBytes), by];
  });
  return table(["PARTITION", "COMPACTED", "TO COMPACT", "HELD BACK", "BY"], rows);
}
