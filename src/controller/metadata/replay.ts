/**
 * Applies a batch of records to a metadata image. This is the only way that metadata changes, on both controllers and
 * brokers. A record that violates an invariant halts the node, so that the error does not spread.
 */
import { assert, unreachable } from "../../platform/base/assert.js";
import { ChangeLog } from "./change-log.js";
import { configKey, TopicState, type ClusterImage } from "./image-implementation.js";
import { awaitsFirstStart, type Position } from "./image-interfaces.js";
import { checkFeatureLevel, endedRegistration, type MetadataRecord } from "./records.js";
import { PackedPartitionTable } from "./packed-partition-table.js";
import { applyTierChange } from "./tier-table.js";

/** @param changes collects what the batch has changed */
export function replay(
  image: ClusterImage,
  batch: readonly MetadataRecord[],
  position: Position,
  changes: ChangeLog = new ChangeLog(),
): ClusterImage {
  assert(position > image.position, `metadata positions rise: ${position} comes after ${image.position}`);
  let next = image;
  for (const record of batch) next = apply(next, record, position, changes);
  return next.with({ position });
}

function apply(image: ClusterImage, record: MetadataRecord, position: Position, changes: ChangeLog): ClusterImage {
  switch (record.kind) {
    case "cluster":
      assert(image.clusterId === "", "a cluster is founded once");
      return image.with({ clusterId: record.clusterId });

    case "feature-level":
      assert(record.level > image.featureLevel, "feature levels rise");
      checkFeatureLevel(record.level);
      return image.with({ featureLevel: record.level });

    case "broker-registered": {
      const old = image.broker(record.id);
      assert(old === null || old.fenced, "an incarnation is fenced before the next one registers");
      changes.brokers.add(record.id);
      const { kind: _, epoch = position, ...facts } = record;
      return image
        .withBroker({
          ...facts,
          epoch,
          fenced: true,
          stopping: false,
          ...(awaitsFirstStart(old) && { firstStart: true }),
        })
        .with({ directories: image.directories.with(record.directories) });
    }

    case "broker-unregistered": {
      const broker = image.broker(record.id);
      assert(broker?.fenced === true, "a broker is fenced before its registration ends");
      changes.brokers.add(record.id);
      const { kind: _, ...facts } = endedRegistration(broker, record.secret);
      const { formerDirectories } = broker;
      const kept = { ...facts, ...(formerDirectories && { formerDirectories }) };
      return image.withBroker({ ...kept, epoch: record.epoch ?? position, fenced: true, stopping: false });
    }

    case "broker-changed": {
      const broker = image.broker(record.id);
      assert(
        broker !== null && broker.epoch === record.epoch,
        `broker ${record.id} is registered at epoch ${record.epoch}`,
      );
      changes.brokers.add(record.id);
      const { firstStart: _, ...started } = broker;
      return image.withBroker({
        ...(record.fenced ? broker : started),
        fenced: record.fenced,
        stopping: record.stopping,
      });
    }

    case "topic-made":
      assert(image.topic(record.name) === null, `no two topics are named ${record.name}`);
      assert(image.topicById(record.topicId) === null, "a topic id is used once");
      changes.topicCreated(record.topicId);
      return image.withTopic(
        new TopicState(record.topicId, record.name, PackedPartitionTable.empty, image.directories),
      );

    case "topic-deleted": {
      const topic = existingTopic(image, record.topicId);
      changes.topicDeleted(topic.id, topic.name);
      if (image.config("topic", topic.name).size > 0) changes.configs.add(configKey("topic", topic.name));
      return image.withoutTopic(topic);
    }

    case "partitions-made": {
      const topic = existingTopic(image, record.topicId);
      assert(record.first === topic.partitionCount, "new partitions come after the old ones");
      const directories = image.directories.with(record.rows.flatMap((row) => row.directories));
      for (let i = 0; i < record.rows.length; i++) changes.partition(topic.id, record.first + i);
      return image
        .withTopic(new TopicState(topic.id, topic.name, topic.columns.append(record.rows, directories), directories))
        .with({ directories });
    }

    case "partitions-changed": {
      const topic = existingTopic(image, record.topicId);
      const directories = image.directories.with(record.rows.flatMap((row) => row.directories ?? []));
      let unclean = 0;
      for (const row of record.rows) {
        changes.partition(topic.id, row.index);
        if (row.unclean) unclean++;
      }
      const changed = new TopicState(topic.id, topic.name, topic.columns.change(record.rows, directories), directories);
      return image.withTopic(changed).with({ directories, uncleanElections: image.uncleanElections + unclean });
    }

    case "partitions-reassigned": {
      const topic = existingTopic(image, record.topicId);
      const directories = image.directories.with(record.rows.flatMap((row) => row.directories));
      for (const row of record.rows) changes.partition(topic.id, row.index);
      return image
        .withTopic(new TopicState(topic.id, topic.name, topic.columns.reassign(record.rows, directories), directories))
        .with({ directories });
    }

    case "config-changed":
    case "security-changed": {
      const key = configKey(record.type, record.name);
      const settings = new Map(image.config(record.type, record.name));
      for (const { name, value } of record.changes) {
        if (value === null) settings.delete(name);
        else settings.set(name, value);
      }
      changes.configs.add(key);
      return image.with({
        configs: settings.size === 0 ? image.configs.without(key) : image.configs.with(key, settings),
      });
    }

    case "tier-changed":
      return image.with({ tiers: applyTierChange(image.tiers, record.change) });
    case "producer-ids":
      assert(record.next > image.nextProducerId, "blocks of producer ids never overlap");
      return image.with({ nextProducerId: record.next });

    default:
      return unreachable(record);
  }
}

function existingTopic(image: ClusterImage, id: TopicState["id"]): TopicState {
  const topic = image.topicById(id);
  assert(topic !== null, `topic ${id} exists`);
  return topic;
}
