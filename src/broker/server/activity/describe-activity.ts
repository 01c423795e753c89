/**
 * DescribeActivity, version 0, an API of ours: what the console and `kontiki top` show. Nothing is kept for it here:
 * the client keeps what was expensive.
 *
 * Topics and groups without DESCRIBE are left out, and so are the disks without DESCRIBE on the cluster. With that
 * right, the traffic of all topics is the broker's total.
 */
import type { PartitionImage } from "../../../controller/metadata/image.js";
import { isInternalTopic } from "../../../controller/metadata/topic-name.js";
import { topicSettingText } from "../../../controller/metadata/topic-settings.js";
import { SPANS } from "../../../platform/base/history.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import { partitionFields } from "../describe.js";
import { handler } from "../handler.js";
import type { BrokerServices } from "../services.js";
import { describeGroups } from "./groups.js";
import { describeLogs, describeTraffic } from "./logs.js";
import { Walk } from "./walk.js";

export const describeActivity = handler("DescribeActivity", async (services, request, context) => {
  if (!["", ...Object.keys(SPANS)].includes(request.span)) return { body: { errorCode: errorCode("INVALID_REQUEST") } };
  const span = SPANS[request.span === "5m" ? "5m" : "1h"];
  const walk = new Walk(services, context, request.topics);
  const hasLayout = request.wantsLayout && request.knownPosition !== walk.image.position;
  const hasDisks = request.wantsDisks && context.could("describe", "cluster");
  const body = {
    nowMs: walk.nowMs,
    traffic: request.wantsTraffic ? [await describeTraffic(walk, span)] : [],
    groups: request.wantsGroups ? await describeGroups(walk, request.group, span) : [],
    logs: request.wantsLogs ? await describeLogs(walk) : [],
    layout: hasLayout ? [await describeLayout(walk)] : [],
    hasDiskNotes: hasDisks && request.checksDisks && (await hasDiskNotes(walk)),
    disks: hasDisks ? describeDisks(services) : [],
  };
  return { body: { ...body, visited: walk.visited } };
});

/**
 * Whether the disks are well, as last measured and without a list of their replicas. This does not wait for a disk.
 */
function describeDisks({ replicas }: BrokerServices) {
  return replicas.directories.slots.map(({ online }) =>
    online === null
      ? { state: "failed" }
      : { state: online.room.level, totalBytes: online.room.totalBytes, freeBytes: online.room.freeBytes },
  );
}

/** A disk that is silent for so long is not asked. */
const SILENT_MS = 200;

async function hasDiskNotes(walk: Walk): Promise<boolean> {
  const { replicas, world } = walk.services;
  let hasNotes =
    replicas.compaction.hasFailures ||
    replicas.directories.online.some(({ path }) => replicas.pressure.deletedEarly(path).length > 0);
  if (world.disk.silentMs < SILENT_MS)
    await replicas.directories.each(async (directory) => {
      await directory.room.measure();
      if ((await directory.usage()).strays.length > 0) hasNotes = true;
    });
  for (const replica of replicas.held) {
    if (replica.corruptFrom !== null) hasNotes = true;
    if (walk.visit()) await walk.pause();
  }
  return hasNotes;
}

/**
 * Where all partitions are, in a small part of what Metadata takes: most partitions share their leader, replicas and
 * ISR with many others.
 */
async function describeLayout(walk: Walk) {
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
  // The rest needs the same right as ListPartitionReassignments.
  if (!context.could("describe", "cluster")) return { leaderId, replicaNodes, isrNodes };
  const { adding, removing } = partition;
  const isMoving = adding.length + removing.length > 0;
  return { leaderId, replicaNodes, isrNodes, adding: adding.filter((id) => !removing.includes(id)), isMoving };
}

function minIsrOf({ image, context, services }: Walk, topic: string): number {
  if (!context.could("describe-configs", "topic", topic)) return 1;
  return Number(topicSettingText(image, topic, "min.insync.replicas", services.settings.defaults) ?? 1);
}
