/** Notes about disks that may need an administrator: stray topics, and logs whose compaction has failed. */
import { DescribeLogDirsRequest, DescribeLogDirsResponse } from "../../protocol/wire/messages/35-describe-log-dirs.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { someNames } from "../../platform/format/lists.js";

type Directory = DescribeLogDirsResponse["results"][number];

/** By broker, where this user may see its disks. */
export async function disksOf(
  clients: ReadonlyMap<number, KafkaClient>,
): Promise<ReadonlyMap<number, DescribeLogDirsResponse>> {
  const disks = new Map<number, DescribeLogDirsResponse>();
  for (const [id, client] of [...clients].sort(([a], [b]) => a - b))
    if (client.speaks(DescribeLogDirsRequest) && (await client.may("describe")))
      disks.set(id, await client.ask(DescribeLogDirsRequest, DescribeLogDirsResponse, { topics: null }));
  return disks;
}

export function diskNotes(disks: ReadonlyMap<number, DescribeLogDirsResponse>): readonly string[] {
  return [...disks].flatMap(([id, { results }]) =>
    results.flatMap((directory) => [...strays(id, directory), ...uncompacted(id, directory)]),
  );
}

function strays(broker: number, { logDir, topics }: Directory): readonly string[] {
  const names = topics.filter((topic) => topic.name.endsWith("-stray")).map((topic) => topic.name);
  if (names.length === 0) return [];
  return [
    `broker ${broker} has set ${someNames(names, 2)} aside in ${logDir}: these topics were deleted or moved while it was down, or belong to another cluster; delete the folders if you do not need them`,
  ];
}

function uncompacted(broker: number, { topics }: Directory): readonly string[] {
  const failed = topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partitionIndex, compaction }) =>
      compaction.flatMap(({ failed: why }) => (why === null ? [] : [{ name: `${name}-${partitionIndex}`, why }])),
    ),
  );
  const [first] = failed;
  const names = failed.map((one) => one.name);
  return first === undefined ? [] : [`broker ${broker} cannot compact ${someNames(names, 2)}: ${first.why}`];
}
