/**
 * Loads all metadata into a new controller. This is the main cost of a failover, since no standby has the metadata.
 * Loading also cleans up after an interrupted predecessor: partly deleted topics, partitions without a state znode, and
 * settings of topics that were never created.
 */
import { epoch, nodeId } from "../../../platform/base/branded-id-types.js";
import { freshRow } from "../../coordination/decide/topics.js";
import { ClusterImage } from "../../metadata/image-implementation.js";
import type { PartitionState, ReassignedRow } from "../../metadata/packed-partition-table.js";
import { fromOlder, type MetadataRecord } from "../../metadata/records.js";
import { replay } from "../../metadata/replay.js";
import type { Clock } from "../../../platform/world/clock.js";
import type { ZkResult, ZooKeeper } from "../client/client.js";
import type { Change, Stat, ZkError } from "../wire/messages.js";
import * as paths from "./paths.js";
import { create, remove } from "./metadata-diff-to-transactions.js";
import { fenced, type Fence } from "./znode-log.js";
import { fromJson, readConfig, readRegistration, readState, stateNode, type TopicNode } from "./znode-json-formats.js";

/** Metadata positions start at the controller epoch shifted by this many bits, so they increase across failovers. */
export const POSITIONS = 32n;
/**
 * The batch size for concurrent reads and for adding partitions to the image. Loading yields between batches. On a busy
 * machine, 50,000 partitions in one step would expire a two-second session, and then the next controller's too.
 */
const AT_ONCE = 1_000;

/** ZooKeeper returned an error that prevents loading the metadata. */
export class LoadFault extends Error {
  override readonly name = "LoadFault";
  constructor(readonly error: ZkError) {
    super(`ZooKeeper returned ${error} while the metadata was being loaded`);
  }
}

interface Node {
  readonly data: Uint8Array;
  readonly stat: Stat;
}

/** @throws LoadFault, ZnodeError */
export async function loadMetadata(
  clock: Pick<Clock, "yield">,
  client: ZooKeeper,
  fence: Fence,
  clusterId: string,
): Promise<ClusterImage> {
  return new Loading(clock, client, fence).run(clusterId);
}

class Loading {
  constructor(
    readonly clock: Pick<Clock, "yield">,
    readonly client: ZooKeeper,
    readonly fence: Fence,
  ) {}

  async run(clusterId: string): Promise<ClusterImage> {
    const start = ClusterImage.empty.with({ position: BigInt(this.fence.epoch) << POSITIONS });
    const own = await this.#get(paths.OWN);
    if (own === null) return start;
    const { feature_level: level } = fromJson<{ readonly feature_level: number }>(paths.OWN, own.data);
    await this.#finishDeletions();
    const records: MetadataRecord[] = [
      { kind: "cluster", clusterId },
      { kind: "feature-level", level },
      ...(await this.#registrations()),
    ];
    let image = replay(start, records, start.position + 1n);
    const topics = await this.#topics();
    const rows: MetadataRecord[] = [...(await this.#configs(new Set(topics.map(([name]) => name))))];
    // Read the partition states of all topics together, since this takes most of a failover's time.
    const statePaths = topics.flatMap(([name, node]) => indexesOf(node).map((index) => paths.statePath(name, index)));
    const states = await this.#all(statePaths);
    let [at, putAt] = [0, 0];
    const put = async (): Promise<void> => {
      if (rows.length > 0) image = replay(image, rows.splice(0), image.position + 1n);
      putAt = at;
      await this.clock.yield();
    };
    for (const [name, node] of topics) {
      const count = indexesOf(node).length;
      rows.push(...(await this.#topic(image, name, node, states.slice(at, at + count))));
      at += count;
      if (at - putAt >= AT_ONCE) await put();
    }
    await put();
    return image;
  }

  /**
   * Loads the registrations. A broker is unfenced if its ephemeral znode's creation zxid equals its registered epoch.
   */
  async #registrations(): Promise<MetadataRecord[]> {
    const living = new Map((await this.#below(paths.BROKERS)).map(([name, { stat }]) => [name, stat.czxid]));
    const found = await this.#below(paths.REGISTRATIONS);
    return found.flatMap(([name, { data }]): MetadataRecord[] => {
      const facts = readRegistration(`${paths.REGISTRATIONS}/${name}`, data);
      const { id, epoch: at } = facts;
      const { unregistered, ...registered } = facts;
      const records: MetadataRecord[] = [{ kind: "broker-registered", ...registered }];
      if (unregistered === true) records.push({ kind: "broker-unregistered", id, epoch: at, secret: facts.secret });
      else if (living.get(name) === at)
        records.push({ kind: "broker-changed", id, epoch: at, fenced: false, stopping: false });
      return records;
    });
  }

  async #configs(topics: ReadonlySet<string>): Promise<MetadataRecord[]> {
    const records: MetadataRecord[] = [];
    const left: Change[] = [];
    for (const type of paths.CONFIG_TYPES) {
      for (const [node, { data }] of await this.#below(paths.configParentPath(type))) {
        const name = paths.configName(node);
        const path = paths.configPath(type, name);
        if (type === "topic" && !topics.has(name)) left.push(remove(path));
        else records.push(fromOlder({ kind: "config-changed", type, name, changes: readConfig(path, data) }));
      }
    }
    await this.#write(left);
    return records.filter((one) => !("changes" in one) || one.changes.length > 0);
  }

  async #topics(): Promise<(readonly [string, TopicNode])[]> {
    const found = await this.#below(paths.TOPICS);
    return found.map(([name, { data }]) => [name, fromJson<TopicNode>(paths.topicPath(name), data)] as const);
  }

  async #topic(
    image: ClusterImage,
    name: string,
    node: TopicNode,
    states: readonly (Node | null)[],
  ): Promise<MetadataRecord[]> {
    const topicId = node.topic_id;
    const indexes = indexesOf(node);
    const missing = indexes.filter((_, i) => states[i] === null);
    const rows = indexes.map((index, i): PartitionState => {
      const replicas = (node.partitions[index] ?? []).map(nodeId);
      const state = states[i] ?? null;
      return state === null
        ? freshRow(image, replicas)
        : readState(paths.statePath(name, index), state.data, state.stat.version, replicas);
    });
    if (missing.length > 0) await this.#createStates(name, missing, rows, topicId);
    const moved = indexes.flatMap((index, i): ReassignedRow[] => {
      const row = rows[i];
      const [adding = [], removing = []] = [node.adding_replicas[index], node.removing_replicas[index]];
      if (row === undefined || adding.length + removing.length === 0) return [];
      return [{ ...row, index, adding: adding.map(nodeId), removing: removing.map(nodeId) }];
    });
    // Replaying a reassignment increments both epochs, so such a partition is created with the preceding epochs.
    const first = rows.map((row, index) =>
      moved.some((one) => one.index === index)
        ? { ...row, leaderEpoch: epoch(row.leaderEpoch - 1), partitionEpoch: row.partitionEpoch - 1 }
        : row,
    );
    return [
      { kind: "topic-made", topicId, name },
      { kind: "partitions-made", topicId, first: 0, rows: first },
      ...(moved.length > 0 ? [{ kind: "partitions-reassigned", topicId, rows: moved } as const] : []),
    ];
  }

  /** Creates the partition znodes that are missing because a previous controller failed while creating the topic. */
  async #createStates(
    name: string,
    missing: readonly number[],
    rows: readonly PartitionState[],
    topicId: TopicNode["topic_id"],
  ): Promise<void> {
    const parents = [paths.partitionsPath(name), ...missing.map((index) => paths.partitionPath(name, index))];
    const there = await this.#all(parents);
    await this.#write(parents.filter((_, i) => there[i] === null).map((path) => create(path)));
    await this.#write(
      missing.flatMap((index) => {
        const row = rows[index];
        if (row === undefined) return [];
        const state = stateNode({ ...row, topicId, index, adding: [], removing: [] }, this.fence.epoch);
        return [create(paths.statePath(name, index), state)];
      }),
    );
  }

  async #finishDeletions(): Promise<void> {
    for (const [name] of await this.#below(paths.DELETIONS)) {
      await this.#write([...(await this.#tree(paths.topicPath(name))), remove(`${paths.DELETIONS}/${name}`)]);
    }
  }

  /** Returns the operations that delete a znode recursively, children first. */
  async #tree(path: string): Promise<Change[]> {
    const found = await asked(() => this.client.children(path));
    if (!found.ok) {
      if (found.error === "no-node") return [];
      throw new LoadFault(found.error);
    }
    const below: Change[] = [];
    for (const name of found.value.names) below.push(...(await this.#tree(`${path}/${name}`)));
    return [...below, remove(path)];
  }

  /** Writes repairs in batches that fit into a transaction. Repairs can safely be interrupted at any point. */
  async #write(changes: readonly Change[]): Promise<void> {
    for (let at = 0; at < changes.length; at += 500) {
      const response = await this.client.multi(fenced(this.fence, changes.slice(at, at + 500)));
      if (!response.ok) throw new LoadFault(response.error);
    }
  }

  /** Reads a znode's children and their data, sorted by name. Children that are deleted concurrently are omitted. */
  async #below(parent: string): Promise<(readonly [string, Node])[]> {
    const found = await asked(() => this.client.children(parent));
    if (!found.ok) throw new LoadFault(found.error);
    const names = [...found.value.names].sort();
    const nodes = await this.#all(names.map((name) => `${parent}/${name}`));
    return names.flatMap((name, i) => {
      const node = nodes[i] ?? null;
      return node === null ? [] : [[name, node] as const];
    });
  }

  async #get(path: string): Promise<Node | null> {
    const response = await asked(() => this.client.get(path));
    if (response.ok) return response.value;
    if (response.error === "no-node") return null;
    throw new LoadFault(response.error);
  }

  /** Reads the znodes, and returns null for each one that does not exist. */
  async #all(wanted: readonly string[]): Promise<(Node | null)[]> {
    const found: (Node | null)[] = [];
    for (let at = 0; at < wanted.length; at += AT_ONCE) {
      found.push(...(await Promise.all(wanted.slice(at, at + AT_ONCE).map((path) => this.#get(path)))));
    }
    return found;
  }
}

/** Retries a read after a connection loss, which is safe because no other broker writes these znodes. */
async function asked<T>(read: () => Promise<ZkResult<T>>): Promise<ZkResult<T>> {
  for (;;) {
    const response = await read();
    if (response.ok || response.error !== "connection-loss") return response;
  }
}

function indexesOf(node: TopicNode): number[] {
  return Object.keys(node.partitions)
    .map(Number)
    .sort((a, b) => a - b);
}
