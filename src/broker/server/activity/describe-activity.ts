/**
 * DescribeActivity, version 0 (Kontiki-specific): the data for the console and `kontiki top`. The broker keeps no state
 * for this API, so the client caches expensive results.
 *
 * Topics and groups are omitted without DESCRIBE on them, and disks without DESCRIBE on the cluster. With the latter,
 * the traffic for all topics is the broker's total.
 */
import type { PartitionImage } from "../../../controller/metadata/image-interfaces.js";
import { isInternalTopic } from "../../../controller/metadata/topic-name.js";
import { topicSettingText } from "../../../controller/metadata/topic-settings.js";
import { SPANS } from "../../../platform/base/counter-history.js";
import { errorCode } from "../../../protocol/wire/errors.js";
import { partitionFields } from "../metadata-response-fields.js";
import { handler } from "../api-handler-wrapper.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { describeGroups } from "./describe-groups-and-offsets.js";
import { describeLogs, describeTraffic } from "./partition-sizes-and-traffic.js";
import { ActivityScan } from "./activity-scan.js";

export const describeActivity = handler("DescribeActivity", async (services, request, context) => {
  if (!["", ...Object.keys(SPANS)].includes(request.span)) return { body: { errorCode: errorCode("INVALID_REQUEST") } };
  const span = SPANS[request.span === "5m" ? "5m" : "1h"];
  const walk = new ActivityScan(services, context, request.topics);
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

/** The last measured state of each disk, without its replicas. Performs no disk I/O. */
function describeDisks({ replicas }: BrokerServices) {
  return replicas.directories.slots.map(({ online }) =>
    online === null
      ? { state: "failed" }
      : { state: online.space.level, totalBytes: online.space.totalBytes, freeBytes: online.space.freeBytes },
  );
}

/** A disk that has been unresponsive for this long is not queried. */
const SILENT_MS = 200;

async function hasDiskNotes(walk: ActivityScan): Promise<boolean> {
  const { replicas, world } = walk.services;
  let hasNotes =
    replicas.compaction.hasFailures ||
    replicas.directories.online.some(({ path }) => replicas.pressure.deletedEarly(path).length > 0);
  if (world.disk.silentMs < SILENT_MS)
    await replicas.directories.each(async (directory) => {
      await directory.space.measure();
      if ((await directory.usage()).strays.length > 0) hasNotes = true;
    });
  for (const replica of replicas.held) {
    if (replica.corruptFrom !== null || replica.log.repair.awaited.length > 0) hasNotes = true;
    if (walk.visit()) await walk.pause();
  }
  return hasNotes;
}

/**
 * The placement of all partitions. It is much smaller than a Metadata response, because identical combinations of
 * leader, replicas and ISR are sent only once.
 */
async function describeLayout(walk: ActivityScan) {
  const { image } = walk;
  const indexes = new Map<string, number>();
  const placements: ReturnType<typeof placementOf>[] = [];
  const topics = [];
  for (const topic of walk.topics()) {
    const partitions: number[] = [];
    for (let i = 0; i < topic.partitionCount; i++) {
      const partition = topic.partition(i) as PartitionImage; // the index is in range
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

function placementOf({ image, context }: ActivityScan, partition: PartitionImage) {
  const { listener } = context.connection;
  const { leaderId, replicaNodes, isrNodes } = partitionFields(image, partition, 0, listener, "LISTENER_NOT_FOUND");
  // The reassignment fields require the same permission as ListPartitionReassignments.
  if (!context.could("describe", "cluster")) return { leaderId, replicaNodes, isrNodes };
  const { adding, removing } = partition;
  const isMoving = adding.length + removing.length > 0;
  return { leaderId, replicaNodes, isrNodes, adding: adding.filter((id) => !removing.includes(id)), isMoving };
}

function minIsrOf({ image, context, services }: ActivityScan, topic: string): number {
  if (!context.could("describe-configs", "topic", topic)) return 1;
  return Number(topicSettingText(image, topic, "min.insync.replicas", services.settings.defaults) ?? 1);
}
