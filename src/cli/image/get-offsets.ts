/** Emulates kafka-get-offsets.sh. Scripts parse its `topic:partition:offset` lines. */
import { listOffsetsAtLeaders, type OffsetSpec } from "../../client/admin/list-offsets.js";
import { Retriable, UserError } from "../../client/cluster/errors.js";
import type { KafkaClient } from "../../client/cluster/kafka-client.js";
import { TopicLeaders } from "../../client/cluster/topic-leaders.js";
import { byPartition, partitionKey } from "../../client/cluster/topic-partition.js";
import { numberRanges } from "../../platform/format/lists.js";
import type { Syntax, ToolArguments } from "./tool-arguments.js";

export const GET_OFFSETS: Syntax = {
  valued: ["topic", "partitions", "time"],
  flags: ["exclude-internal-topics"],
  instead: "kontiki topics describe",
};

/** Kafka also accepts -1, -2 and -3 for these values. */
const SPECS = ["latest", "earliest", "max-timestamp"] as const;

/** @throws UsageError before anything connects */
export function getOffsets(line: ToolArguments): (client: KafkaClient) => Promise<string> {
  const [name, time = "latest", list] = [line.topicName(), line.one("time"), line.one("partitions")];
  const spec: OffsetSpec | undefined = /^\d{1,15}$/.test(time)
    ? Number(time)
    : SPECS.find((one, i) => time === one || time === `-${i + 1}`);
  if (spec === undefined) throw line.unsupported(`--time ${time}`);
  const numbers = list === undefined ? undefined : numberRanges(list);
  if (numbers === null) throw line.unsupported(`--partitions ${list ?? ""}`);
  return async (client) => {
    const partitions = (await client.metadata(name === undefined ? null : [name])).topics
      .filter(({ isInternal }) => !(isInternal && line.has("exclude-internal-topics")))
      .flatMap((topic) =>
        topic.partitions.map((one) => ({
          topic: topic.name ?? "",
          partition: one.partitionIndex,
          leader: one.leaderId,
        })),
      )
      .filter(({ partition }) => numbers?.includes(partition) ?? true)
      .sort(byPartition);
    if (partitions.length === 0) throw new UserError("no partition matches --topic and --partitions");
    const cluster = TopicLeaders.clusterOf(client);
    try {
      await cluster.lookUp([], 0);
      const offsets = await listOffsetsAtLeaders(cluster, partitions, spec);
      const lines = partitions.flatMap((one) => {
        const offset = offsets.get(partitionKey(one));
        if (offset === undefined) throw new Retriable(`no leader reports the offset of ${partitionKey(one)}`);
        return offset < 0 ? [] : `${one.topic}:${one.partition}:${offset}`;
      });
      return lines.join("\n");
    } finally {
      cluster.close();
    }
  };
}
