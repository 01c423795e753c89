/** A process with one log and the disks /a, /b and /c, on a simulated machine. */
import { jobs } from "../../../../src/node/simulation-worker-jobs.js";
import { epoch, nodeId } from "../../../../src/platform/base/branded-id-types.js";
import type { LogSettings, PartitionLog } from "../../../../src/broker/log/partition-log.js";
import type { MetadataImage } from "../../../../src/controller/metadata/image-interfaces.js";
import { PartitionTaskQueues } from "../../../../src/broker/replication/partition-task-queues.js";
import { openLogDirectories } from "../../../../src/broker/replication/log-directories.js";
import { LogMoveQueue } from "../../../../src/broker/replication/log-move-queue.js";
import { keyOf, type Replica } from "../../../../src/broker/replication/replica.js";
import type { Machine } from "../../../../src/testing/sim-host/machine.js";
import type { SimWorld } from "../../../../src/testing/sim-host/sim-world.js";
import type { LiveSimulation } from "../../../testing/sim-host/live-simulation.js";
import { NOW, openLog, TOPIC_ID } from "../world.js";

export const PATHS = ["/a/logs", "/b/logs", "/c/logs"] as const;
export const SMALL = { segmentBytes: 1500, indexIntervalBytes: 256, fileDeleteDelayMs: 50 };

export function machineOf(sim: LiveSimulation, bytes = 64 << 20): Machine {
  return sim.machine("n1", { disk: { ballastBytes: 64 << 10, volumes: { "/a": bytes, "/b": bytes, "/c": bytes } } });
}

export const boot = (machine: Machine): SimWorld => machine.start().world({ role: "broker", jobs });

/** Starts as a broker does. The log is created in /a if no disk has it. */
export async function start(world: SimWorld, settings: Partial<LogSettings> = {}, topic = "t") {
  const given = { rate: Number.MAX_SAFE_INTEGER, cordoned: "" };
  const options = { nodeId: nodeId(1), clusterId: "c", paths: PATHS, cordoned: () => [given.cordoned] };
  const directories = await openLogDirectories(world, options);
  const held = new Map<string, Replica>();
  const image = {
    topic: (name: string) => (name === topic ? { id: TOPIC_ID, partition: () => ({ lastKnownElr: [] }) } : null),
  };
  const moves = new LogMoveQueue(world, {
    directories,
    replicas: {
      get: (key) => held.get(key),
      taskQueues: new PartitionTaskQueues(world),
      onLeftBehind: () => undefined,
    },
    nodeId: options.nodeId,
    settings: { number: () => given.rate },
    image: () => image as unknown as MetadataImage,
    isOffline: () => false,
    onMoved: () => undefined,
  });
  await moves.start();
  const found: string[] = [];
  for (const directory of directories.online) if ((await directory.found()).length > 0) found.push(directory.path);
  const home = directories.byPath(found[0] ?? PATHS[0]) ?? directories.online[0];
  if (home === undefined) throw new Error("no disk works");
  const log = await openLog(home, { ...SMALL, ...settings }, { topic });
  const replica = { key: keyOf(TOPIC_ID, 0), topic, partition: 0, log } as Replica;
  held.set(replica.key, replica);
  directories.onFailure((slot) => {
    if (directories.slotOf(log) !== slot) return;
    held.clear();
    slot.world.own(log.abandon(), "closing a log on a failed disk");
  });
  moves.onOpened(replica);
  return {
    ...{ world, directories, moves, log, replica, held, given, found },
    moveTo: (path: string) => moves.move({ topic, partition: 0, path }),
    where: () => directories.of(log).path,
    isMoving: () => [...moves.futures()].length > 0,
  };
}

export function take(log: PartitionLog, batch: Uint8Array): void {
  log.appendAsFollower(batch, { fetchEpoch: epoch(1_000_000), nowMs: NOW });
  log.requestSync();
}

/** Lists the directories on all working disks, without the hexadecimal ids in their names. */
export function foldersOn(machine: Machine): readonly string[] {
  return PATHS.flatMap((path) => {
    const folder = machine.disk.tree.find(path);
    const entries = folder?.kind === "directory" ? [...folder.entries] : [];
    return entries.flatMap(([name, { kind }]) =>
      kind === "directory" ? `${path}/${name.replace(/\.[0-9a-f]{32}/, "")}` : [],
    );
  });
}
