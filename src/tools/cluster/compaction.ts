/** What the brokers' disks know of a topic: the progress of compaction on its leaders, each of which compacts its own copy, and what any replica has deleted early. */
import { table } from "../../platform/base/table.js";
import { DescribeLogDirsRequest, DescribeLogDirsResponse } from "../../protocol/wire/messages/35-describe-log-dirs.js";
import { answered } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { withConnections } from "../../client/cluster/cluster-client.js";
import { gather } from "../../client/cluster/gather.js";
import { sizeText } from "../../platform/format/sizes.js";
import { type DeletedEarly, deletedEarlyIn } from "./deleted-early.js";

export interface PartitionCompaction {
  readonly partition: number;
  readonly cleanBytes: number;
  readonly dirtyBytes: number;
  readonly heldBytes: number;
  readonly heldBy: string;
  readonly failed: string | null;
}

export interface TopicOnDisks {
  readonly compaction: readonly PartitionCompaction[];
  readonly deletedEarly: readonly DeletedEarly[];
}

/** Brokers that do not answer, or are not Kontiki, are left out. */
export async function topicOnDisks(
  client: KafkaClient,
  topic: string,
  partitions: readonly { readonly partition: number; readonly leader: number }[],
): Promise<TopicOnDisks> {
  const topics = [{ topic, partitions: partitions.map((one) => one.partition) }];
  const leaders = new Map(partitions.map(({ partition, leader }) => [partition, leader]));
  return withConnections(client, async ({ clients }) => {
    const disks = await gather(clients, async ([broker, one]) => {
      if (!one.speaks(DescribeLogDirsRequest)) return [];
      const answer = await answered(one.ask(DescribeLogDirsRequest, DescribeLogDirsResponse, { topics }));
      return answer?.results.map((directory) => ({ broker, directory })) ?? [];
    });
    const compaction = disks.flatMap(({ broker, directory }) =>
      progressIn(directory, topic).filter(({ partition }) => leaders.get(partition) === broker),
    );
    return {
      compaction: compaction.sort((a, b) => a.partition - b.partition),
      deletedEarly: disks.flatMap(({ broker, directory }) => deletedEarlyIn(broker, directory)),
    };
  });
}

function progressIn(
  { topics }: DescribeLogDirsResponse["results"][number],
  topic: string,
): readonly PartitionCompaction[] {
  return topics
    .flatMap((one) => (one.name === topic ? one.partitions : []))
    .flatMap(({ partitionIndex: partition, compaction }) =>
      compaction.map(({ cleanBytes, dirtyBytes, heldBytes, heldBy, failed }) => ({
        partition,
        cleanBytes: Number(cleanBytes),
        dirtyBytes: Number(dirtyBytes),
        heldBytes: Number(heldBytes),
        heldBy,
        failed,
      })),
    );
}

/** Why a log does not shrink, in words for people. */
const HELD_BY: { readonly [by: string]: string } = {
  active: "segment in use",
  "replica behind": "replica that is behind",
  damage: "damaged records",
};

export function compactionTable(partitions: readonly PartitionCompaction[]): string {
  const size = (bytes: number) => ({ figure: sizeText(bytes) });
  const rows = partitions.map(({ partition, cleanBytes, dirtyBytes, heldBytes, heldBy, failed }) => {
    const by = failed ?? (heldBytes === 0 ? "-" : (HELD_BY[heldBy] ?? heldBy));
    return [partition, size(cleanBytes), size(dirtyBytes), size(heldBytes), by];
  });
  return table(["PARTITION", "COMPACTED", "TO COMPACT", "HELD BACK", "BY"], rows);
}
