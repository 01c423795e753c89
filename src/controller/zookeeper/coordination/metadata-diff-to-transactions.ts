/**
 * Converts the difference between two metadata images into ZooKeeper transactions, with a write for each changed znode.
 * Related writes share a transaction if they fit. If the controller fails partway through a larger topic, the next
 * controller repairs it (load-metadata.ts).
 */
import type { ChangeLog } from "../../metadata/change-log.js";
import { type ClusterImage, configKey, type TopicState } from "../../metadata/image-implementation.js";
import type { KeptType, PartitionImage } from "../../metadata/image-interfaces.js";
import { SCHEMA_IDS_ENTRY } from "../../metadata/schema-id-reuse-prevention.js";
import type { Change } from "../wire/messages.js";
import * as paths from "./paths.js";
import { configNode, registrationNode, stateNode, toJson, topicNode } from "./znode-json-formats.js";

/** The transaction size limit. It leaves headroom below jute.maxbuffer (1 MiB) for ZooKeeper's overhead. */
const MAX_BYTES = 900_000;
const CHANGE_BYTES = 64;
const NOTHING = new Uint8Array(0);

export interface Writing {
  readonly controllerEpoch: number;
  /** If false, each znode is written in a separate transaction, as in Kafka. */
  readonly batched: boolean;
}

/** Changes that are written in one transaction if they fit. */
interface Group {
  readonly changes: readonly Change[];
  /** A znode that exists while the group is written in several transactions, so that a new controller can finish it. */
  readonly marker?: string;
}

export function transactionsOf(
  before: ClusterImage,
  after: ClusterImage,
  changed: ChangeLog,
  writing: Writing,
): readonly (readonly Change[])[] {
  const groups: Group[] = [];
  if (before.featureLevel !== after.featureLevel)
    groups.push({
      changes: [upsert(paths.OWN, toJson({ feature_level: after.featureLevel }), before.featureLevel > 0)],
    });
  // The counter is written before `_schemas` is deleted, so that a crash in between skips ids instead of reusing them.
  const counter = configKey("broker", SCHEMA_IDS_ENTRY);
  if (changed.configs.has(counter)) groups.push({ changes: configChange(before, after, counter) });
  for (const [id, name] of changed.topicsDeleted) {
    const topic = before.topicById(id);
    if (topic !== null) groups.push({ changes: deletion(topic), marker: `${paths.DELETIONS}/${name}` });
  }
  for (const key of changed.configs) if (key !== counter) groups.push({ changes: configChange(before, after, key) });
  for (const [id, indexes] of changed.partitions) {
    const topic = after.topicById(id);
    if (topic !== null)
      groups.push({ changes: topicChanges(before.topicById(id), topic, indexes, writing.controllerEpoch) });
  }
  // Registrations are written last, because the next controller assumes that any it finds is complete.
  groups.push({ changes: registrationChanges(before, after, changed) });
  return packed(groups, writing.batched);
}

/** Builds an operation that creates a znode, which is empty by default. */
export function create(path: string, data: Uint8Array = NOTHING): Change {
  return { kind: "create", path, data };
}

/** Builds an operation that deletes a znode regardless of its version. */
export function remove(path: string): Change {
  return { kind: "delete", path, version: -1 };
}

function upsert(path: string, data: Uint8Array, isThere: boolean): Change {
  return isThere ? { kind: "setData", path, data, version: -1 } : create(path, data);
}

function registrationChanges(before: ClusterImage, after: ClusterImage, changed: ChangeLog): Change[] {
  return [...changed.brokers].flatMap((id) => {
    const [old, now] = [before.broker(id), after.broker(id)];
    // The registration is unchanged, and fencing is derived from the ephemeral znodes instead of being stored.
    if (now === null || (old?.epoch === now.epoch && old.secret === now.secret)) return [];
    return [upsert(paths.registrationPath(id), registrationNode(now), old !== null)];
  });
}

function configChange(before: ClusterImage, after: ClusterImage, key: string): Change[] {
  const slash = key.indexOf("/");
  const [type, name] = [key.slice(0, slash) as KeptType, key.slice(slash + 1)];
  const [old, now] = [before.configs.get(key), after.configs.get(key)];
  const path = paths.configPath(type, name);
  if (now !== undefined) return [upsert(path, configNode(now), old !== undefined)];
  return old === undefined ? [] : [remove(path)];
}

/** Deletes a topic's znodes, children first. Its settings are deleted by a separate change. */
function deletion(topic: TopicState): Change[] {
  const partitions = Array.from({ length: topic.partitionCount }, (_, i) => [
    remove(paths.statePath(topic.name, i)),
    remove(paths.partitionPath(topic.name, i)),
  ]);
  return [...partitions.flat(), remove(paths.partitionsPath(topic.name)), remove(paths.topicPath(topic.name))];
}

function topicChanges(
  old: TopicState | null,
  topic: TopicState,
  indexes: ReadonlySet<number>,
  controllerEpoch: number,
): Change[] {
  const { name } = topic;
  const partitions = [...indexes].sort((a, b) => a - b).map((index) => topic.existing(index));
  const isMoved = (p: PartitionImage): boolean => {
    const was = old?.partition(p.index) ?? null;
    return (
      was === null ||
      ![was.replicas, was.adding, was.removing].every((ids, i) => sameIds(ids, [p.replicas, p.adding, p.removing][i]))
    );
  };
  const changes: Change[] = [];
  if (old === null || partitions.some(isMoved)) {
    const all = Array.from({ length: topic.partitionCount }, (_, i) => topic.existing(i));
    changes.push(upsert(paths.topicPath(name), topicNode(topic.id, all), old !== null));
  }
  if (old === null) changes.push(create(paths.partitionsPath(name)));
  for (const p of partitions) {
    const data = stateNode(p, controllerEpoch);
    const path = paths.statePath(name, p.index);
    const was = old?.partition(p.index) ?? null;
    if (was === null) changes.push(create(paths.partitionPath(name, p.index)), create(path, data));
    // The znode's version is the partition epoch, so each epoch increment needs one write.
    for (let version = was?.partitionEpoch ?? 0; version < p.partitionEpoch; version++)
      changes.push({ kind: "setData", path, data, version });
  }
  return changes;
}

function sameIds(a: readonly number[], b: readonly number[] | undefined): boolean {
  return b !== undefined && a.length === b.length && a.every((id, i) => id === b[i]);
}

function packed(groups: readonly Group[], batched: boolean): Change[][] {
  const out: Change[][] = [];
  let open: Change[] = [];
  let bytes = 0;
  const seal = (): void => {
    if (open.length > 0) out.push(open);
    open = [];
    bytes = 0;
  };
  const add = (change: Change): void => {
    const size = sizeOf(change);
    if (bytes + size > MAX_BYTES) seal();
    open.push(change);
    bytes += size;
    if (!batched) seal();
  };
  for (const { changes, marker } of groups) {
    const size = changes.reduce((sum, change) => sum + sizeOf(change), 0);
    if (bytes + size > MAX_BYTES) seal();
    const isCut = size > MAX_BYTES || (!batched && changes.length > 1);
    if (isCut && marker !== undefined) add(create(marker));
    changes.forEach(add);
    if (isCut && marker !== undefined) add(remove(marker));
  }
  seal();
  return out;
}

function sizeOf(change: Change): number {
  return CHANGE_BYTES + change.path.length + ("data" in change ? change.data.length : 0);
}
