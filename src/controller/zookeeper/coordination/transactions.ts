/**
 * What a decision changes, as transactions of ZooKeeper: one write for each node that differs between two images. What belongs together is one transaction while it fits
 * into one; a larger topic is repaired by the next controller, should this one end in between (load.ts).
 */
import type { ChangeLog } from "../../metadata/changes.js";
import { type ClusterImage, configKey, type TopicState } from "../../metadata/cluster-image.js";
import type { KeptType, PartitionImage } from "../../metadata/image.js";
import { SCHEMA_IDS_ENTRY } from "../../metadata/schema-ids.js";
import type { Change } from "../wire/messages.js";
import * as paths from "./paths.js";
import { configNode, registrationNode, stateNode, toJson, topicNode } from "./znodes.js";

/** Below jute.maxbuffer, which is 1 MiB, with room for what ZooKeeper adds. */
const MAX_BYTES = 900_000;
const CHANGE_BYTES = 64;
const NOTHING = new Uint8Array(0);

export interface Writing {
  readonly controllerEpoch: number;
  /** False: a transaction for each node, as Kafka wrote them. */
  readonly batched: boolean;
}

/** Changes that are one transaction if they can be. */
interface Group {
  readonly changes: readonly Change[];
  /** A node that exists while a group is written in several transactions: a controller that finds it finishes the group. */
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
  groups.push({ changes: registrationChanges(before, after, changed) }); // last: the next controller takes a registration that it finds for complete
  return packed(groups, writing.batched);
}

/** A node without content unless there is data. */
export function create(path: string, data: Uint8Array = NOTHING): Change {
  return { kind: "create", path, data };
}

/** Whatever its version. */
export function remove(path: string): Change {
  return { kind: "delete", path, version: -1 };
}

function upsert(path: string, data: Uint8Array, isThere: boolean): Change {
  return isThere ? { kind: "setData", path, data, version: -1 } : create(path, data);
}

function registrationChanges(before: ClusterImage, after: ClusterImage, changed: ChangeLog): Change[] {
  return [...changed.brokers].flatMap((id) => {
    const [old, now] = [before.broker(id), after.broker(id)];
    if (now === null || (old?.epoch === now.epoch && old.secret === now.secret)) return []; // the same registration: whether it is fenced shows in who lives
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

/** Children first. The topic's settings go with their own change. */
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
    // Each step of the partition's epoch is a write, since the node's version counts them.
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
