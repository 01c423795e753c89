/** Where all partitions are, in a small part of what Metadata takes: most partitions share their leader, replicas and ISR with many others. */
import type { PartitionImage } from "../../../controller/metadata/image.js";
import { isInternalTopic } from "../../../controller/metadata/topic-name.js";
import { topicSettingText } from "../../../controller/metadata/topic-settings.js";
import { partitionFields } from "../describe.js";
import type { Walk } from "./walk.js";

export async function describeLayout(walk: Walk) {
  const { image } = walk;
  const indexes = new Map<string, number>();
  const placements: ReturnType<typeof placementOf>[] = [];
  const topics = [];
  for (const topic of walk.topics()) {
    const partitions: number[] = [];
    for (let i = 0; i < topic.partitionCount; i++) {
      const partition = topic.partition(i) as PartitionImage; // below the count
      const key = keyOf(partition);
      let index = indexes.get(key);
      if (index === undefined) indexes.set(key, (index = placements.push(placementOf(walk, partition)) - 1));
      partitions.push(index);
      if (walk.visit()) await walk.pause();
    }
    const { name } = topic;
    topics.push({ name, isInternal: isInternalTopic(name), minIsr: minIsrOf(walk, name), partitions });
  }
  return { position: image.position, placements, topics };
}

function keyOf({ leader, replicas, isr, adding, removing }: PartitionImage): string {
  let key = `${leader}`;
  for (const id of replicas) key += (isr.includes(id) ? "+" : "-") + id;
  return adding.length + removing.length === 0 ? key : `${key} ${adding.join()} ${removing.join()}`;
}

function placementOf({ image, context }: Walk, partition: PartitionImage) {
  const { listener } = context.connection;
  const { leaderId, replicaNodes, isrNodes } = partitionFields(image, partition, 0, listener, "LISTENER_NOT_FOUND");
  if (!context.could("describe", "cluster")) return { leaderId, replicaNodes, isrNodes }; // as ListPartitionReassignments
  const { adding, removing } = partition;
  const isMoving = adding.length + removing.length > 0;
  return { leaderId, replicaNodes, isrNodes, adding: adding.filter((id) => !removing.includes(id)), isMoving };
}

function minIsrOf({ image, context, services }: Walk, topic: string): number {
  if (!context.could("describe-configs", "topic", topic)) return 1;
  return Number(topicSettingText(image, topic, "min.insync.replicas", services.settings.defaults) ?? 1);
}
