/**
 * Finds leaks: after a run, once the clients are gone, each node must have no more open timers, connections and streams
 * than an idle one.
 */
import { parsePartitionDirName } from "../../broker/log/files/file-names.js";
import { isFuture, MOVING_IN, MOVING_OUT } from "../../broker/log/move/move-names.js";
import type { SimCluster } from "./cluster/cluster.js";
import type { SimNode } from "./cluster/node.js";
import type { WorldCounts } from "../sim-host/sim-world.js";

type Counted = Exclude<keyof WorldCounts, "calls" | "files">;

/** Limits for one World of an idle node, by the number of nodes and of partitions. */
const AT_REST: { readonly [what in Counted]: (nodes: number, partitions: number, role: string) => number } = {
  timers: (nodes, partitions, role) => (role === "controller" ? 10 : 30 + 6 * nodes + 4 * partitions),
  connections: (nodes) => 4 * nodes + 4,
  sharedConnections: (nodes) => 2 * (nodes - 1), // each broker fetches from each other one over a single connection
  listeners: () => 2,
  // A broker has a session stream and a metadata feed. A controller has two streams for each other voter, and at most
  // the sessions and feeds of all brokers.
  streams: (nodes, _, role) => (role === "broker" ? 2 : 4 * nodes - 2),
  spareHandles: () => 0, // only redundant handles are checked, because a cache limits the number of open files
  queuedBytes: () => 64 * 1024,
  pending: () => 8,
  waiting: () => 4,
};

/** Additional allowances in ZooKeeper mode, where any broker may be the controller and have a stream to each broker. */
const MORE_ON_ZOOKEEPER: { readonly [what in Counted]?: (nodes: number) => number } = {
  timers: () => 10,
  connections: () => 1,
  sharedConnections: () => 1,
  streams: (nodes) => nodes,
};

/**
 * @param of "others" ignores connections and the timers of delayed file deletions, which both take longer to disappear.
 *   "removals" also counts those timers.
 * @returns a description of the first count that exceeds its limit, or null
 */
export function leakIn({ nodes, ensemble }: SimCluster, of: "others" | "removals" | "connections"): string | null {
  for (const node of nodes) {
    const { id, isUp, current, machine } = node;
    const left = leftOfMove(node);
    if (left !== null) return `node ${id} has ${left}, though nothing moves between its folders`;
    if (!isUp || current === null) return `node ${id} is down`;
    const held = memoryInFlight(node);
    if (held !== null && of !== "connections") return `node ${id} ${held}`;
    const image = current.controller?.inspect().image ?? current.zookeeper?.image;
    const partitions =
      image === undefined ? 0 : [...image.topics()].reduce((sum, topic) => sum + topic.partitionCount, 0);
    for (const [world, counts] of Object.entries(machine.inspect())) {
      for (const [what, bound] of Object.entries(AT_REST) as [Counted, (typeof AT_REST)[Counted]][]) {
        // The cast is safe, because these are the keys of `AT_REST`.
        if ((what === "connections") !== (of === "connections")) continue;
        const role = world.slice(world.lastIndexOf("/") + 1);
        const limit =
          bound(nodes.length, partitions, role) +
          (of === "others" && what === "timers" && role === "broker" ? waitingRemovals(node) : 0) +
          (ensemble.length > 0 ? (MORE_ON_ZOOKEEPER[what]?.(nodes.length) ?? 0) : 0);
        if (counts[what] > limit) return `${world} has ${counts[what]} ${what}, an idle one has at most ${limit}`;
      }
    }
  }
  return null;
}

/** Requests, responses and replicated records are transient, so an idle broker holds none. */
function memoryInFlight({ current }: SimNode): string | null {
  const services = current?.broker?.services;
  if (services === undefined) return null;
  const { requests, responses, replication } = services.world.memoryBudget.shares;
  const leaked = [requests, responses, replication].find(({ usedBytes }) => usedBytes !== 0);
  if (leaked !== undefined)
    return `holds ${leaked.usedBytes} bytes of the memory for ${leaked.name}, though it has no clients`;
  const { count } = services.memory.coldReads;
  return count === 0 ? null : `counts ${count} cold reads, though it has no clients`;
}

/**
 * Counts delayed file deletions. Each holds a timer for `file.delete.delay.ms`, and a recent compaction may have
 * created many.
 */
function waitingRemovals({ current }: SimNode): number {
  const directories = current?.broker?.services.replicas.directories.online ?? [];
  return directories.reduce((sum, one) => sum + one.inspect().waitingRemovals, 0);
}

/**
 * Finds leftovers of a replica move between log directories: a partial copy, a marker file or a duplicate partition
 * directory. An empty `-future` directory only records a move for the next start.
 */
function leftOfMove({ logDirs, machine }: SimNode): string | null {
  const seen = new Set<string>();
  for (const path of logDirs) {
    const root = machine.disk.tree.find(path);
    for (const [name, node] of root?.kind === "directory" ? root.entries : []) {
      const isCopy = isFuture(name) && node.kind === "directory" && node.entries.size > 0;
      if (isCopy || seen.has(name)) return `${path}/${name}`;
      if (node.kind !== "directory" || parsePartitionDirName(name) === null) continue;
      seen.add(name);
      const marker = [MOVING_IN, MOVING_OUT].find((one) => node.entries.has(one));
      if (marker !== undefined) return `${path}/${name}/${marker}`;
    }
  }
  return null;
}
