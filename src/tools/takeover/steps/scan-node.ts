/** Scans one node's Kafka log directories and its copy of the metadata. Read-only. */
import { createHash } from "node:crypto";
import { isKafkas, ownerOf } from "../../../broker/log/directory/directory-owner.js";
import { META_PROPERTIES } from "../../../broker/log/directory/meta-properties.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { commaList, named } from "../../../platform/format/lists.js";
import type { Disk } from "../../../platform/world/disk.js";
import type { World } from "../../../platform/world/world.js";
import { readKraft } from "../kraft/read-kraft.js";
import { downtimeNote } from "../logs/estimate-downtime.js";
import type { ScanOptions } from "../logs/batch-scanner.js";
import { expectedNeeds, spaceFindings } from "../logs/disk-space.js";
import { rejectionsAcross, scanDirectory, type ScannedDirectory } from "../logs/scan-directory.js";
import { brokersWithReplicas } from "../plan/choose-metadata.js";
import { comparedSettings } from "../plan/compared-settings.js";
import { allDirectories, readRecord, readText } from "../state-file.js";
import { votersText } from "../settings/generate-quorum-settings.js";
import { filesStamp, stillRunning } from "../detect-running-kafka.js";
import {
  TakeoverRejected,
  type Findings,
  type KafkaCluster,
  type NodeInventory,
  type Rejection,
  type TakeoverSetup,
} from "../types.js";
import { kontikiDirectoryRejections } from "../zookeeper/kontiki-shutdown-check.js";
import { readZooKeeper } from "../zookeeper/read-zookeeper.js";
import { withoutChangedTopics } from "./dry-run-topic-changes.js";
import { pack } from "./takeover-connection.js";
import type { TakeoverOptions } from "./options.js";

/** The result of inspecting the top level of Kafka's directories. */
export interface Source {
  /** "ours" means that the directories belong to a Kontiki node that needs no takeover. */
  readonly kind: "kafka" | "empty" | "ours";
  readonly clusterId: string | null;
  readonly rejections: readonly Rejection[];
}

export interface LocalScan {
  readonly inventory: NodeInventory;
  /** `filesStamp` before anything was read. */
  readonly stamp: string;
  /** A hash of all inputs that this node contributes to the plan. */
  readonly digest: string;
  readonly folders: readonly ScannedTarget[];
}

interface ScannedTarget {
  readonly found: ScannedDirectory;
  readonly into: string;
}

export async function inspectSource(disk: Disk, setup: TakeoverSetup): Promise<Source> {
  const directories = [];
  for (const { from: path } of allDirectories(setup)) {
    const names = (await disk.list(path)).map(({ name }) => name);
    const meta = await readText(disk, `${path}/${META_PROPERTIES}`);
    const { nodeId: owner, clusterId } = ownerOf({ path, names, meta });
    directories.push({ path, names, meta, owner, clusterId });
  }
  const formatted = directories.filter(({ meta }) => meta !== null);
  const clusterId = formatted.find((directory) => directory.clusterId !== null)?.clusterId ?? null;
  const hasQuorum = directories.some(({ names }) => names.includes("quorum"));
  const isOurs = hasQuorum || (formatted.length > 0 && setup.origin !== "kontiki-zookeeper");
  if (isOurs && !directories.some(isKafkas)) return { kind: "ours", clusterId, rejections: [] };
  const hasLogs = directories.some(({ names }) => names.some((name) => /-\d+$/.test(name)));
  if (formatted.length === 0 && !hasLogs) return { kind: "empty", clusterId, rejections: [] };

  const rejections = directories.flatMap(({ path, meta, owner, clusterId: its }): Rejection[] => {
    if (meta === null) {
      const message = `${path} has no ${META_PROPERTIES}: mount its disk, or restore that file. If the disk is lost or Kafka never used it, remove the directory from the settings`;
      return [{ code: "folder-missing", message }];
    }
    if (owner !== String(setup.nodeId)) {
      const message = `${path} belongs to node ${owner ?? "unknown"}, but this is node ${setup.nodeId}: use the settings that Kafka used with this directory`;
      return [{ code: "other-node", message }];
    }
    if (its === null || its === clusterId) return [];
    const message = `${path} belongs to cluster ${its}, but another directory of this node belongs to ${String(clusterId)}: use the settings that Kafka used with these directories`;
    return [{ code: "other-cluster", message }];
  });
  return { kind: "kafka", clusterId, rejections };
}

/** Stops at the first node-level rejection, except in a dry run, which reports as much as possible. */
export async function scanNode(
  world: World,
  setup: TakeoverSetup,
  options: TakeoverOptions & { readonly source: Source; readonly isDryRun?: boolean },
): Promise<LocalScan> {
  const { source, isDryRun = false } = options;
  const hasData = source.kind === "kafka";
  const running = hasData ? await stillRunning(world, setup) : { refusals: [], notes: [] };
  const rejections = [...running.refusals, ...source.rejections];
  const goesOn = () => hasData && (isDryRun || rejections.length === 0);
  const attempt = async <T>(read: () => Promise<T>): Promise<T | null> => {
    try {
      return goesOn() ? await read() : null;
    } catch (error) {
      if (!(error instanceof TakeoverRejected)) throw error;
      rejections.push(...error.refusals);
      return null;
    }
  };

  const stamp = await filesStamp(world.disk, setup);
  const cluster = await attempt(() => readCluster(world, setup, options));
  if (cluster !== null) rejections.push(...unnamedVoters(setup, cluster, options.without));
  const how: ScanOptions = { depth: "full", isRunning: running.refusals.length > 0 };
  const directories = (await attempt(() => scanDirectories(world, setup, options, how))) ?? [];
  const disks = await directoryFindings(world, setup, directories, { ...how, isDryRun });
  rejections.push(...disks.refusals);
  const inventory: NodeInventory = {
    nodeId: setup.nodeId,
    roles: setup.roles,
    voters: setup.voters.map(({ id }) => id),
    voterAddresses: setup.voters.map((voter) => votersText([voter])),
    wasVoter: hasData && setup.origin === "kraft" && setup.roles.controller,
    clusterId: source.clusterId,
    cluster,
    settings: comparedSettings(setup.kafkaSettings, options.nodeSettings),
    folders: directories.map(({ found }) => found.inventory),
    refusals: rejections,
    notes: [...running.notes, ...disks.notes],
  };
  const later =
    how.isRunning === true && cluster !== null ? await attempt(() => readCluster(world, setup, options)) : null;
  return {
    inventory: withoutChangedTopics(inventory, later),
    stamp,
    digest: digestOf(setup, inventory, stamp),
    folders: directories,
  };
}

const SILENT_MS = 3_000;

function readCluster(
  world: World,
  setup: TakeoverSetup,
  { isDryRun, onWaiting }: Pick<TakeoverOptions, "onWaiting"> & { readonly isDryRun?: boolean },
): Promise<KafkaCluster> {
  const { origin, kafkaSettings: settings, zookeeperData: data } = setup;
  const [listener] = commaList(settings["controller.listener.names"] ?? "");
  if (origin === "kraft") return readKraft(world, setup.metadata.from, listener);
  if (data !== undefined) return readZooKeeper(world, { origin, settings, data });
  const waiting = `waiting for ZooKeeper at ${settings["zookeeper.connect"] ?? ""} to respond, or to expire the sessions of killed brokers`;
  const timer = world.clock.after(SILENT_MS, () => onWaiting?.(waiting));
  return readZooKeeper(world, { origin, settings, waitsForSessions: isDryRun !== true }).finally(() => timer.cancel());
}

/** Without configured voters, each broker would bootstrap its own quorum and wait for the others. */
function unnamedVoters(setup: TakeoverSetup, cluster: KafkaCluster, without: readonly NodeId[]): readonly Rejection[] {
  const brokers = brokersWithReplicas(cluster).filter((id) => !without.includes(id));
  if (setup.isQuorumAssumed !== true || brokers.every((id) => id === setup.nodeId)) return [];
  const message = `the cluster has ${named("broker", brokers)}, so you must choose its new controllers: on every node, pass --voters id@host:port,... with three of the brokers and a free port on each (in a container: KAFKA_CONTROLLER_QUORUM_VOTERS)`;
  return [{ code: "no-voters", message }];
}

async function scanDirectories(
  world: World,
  setup: TakeoverSetup,
  { onProgress }: Pick<TakeoverOptions, "onProgress">,
  how: ScanOptions,
): Promise<readonly ScannedTarget[]> {
  const directories = [];
  for (const { from, into } of setup.roles.broker ? setup.folders : []) {
    if (await world.disk.exists(`${from}/${META_PROPERTIES}`))
      directories.push({ found: await scanDirectory(world, from, onProgress, how), into });
  }
  return directories;
}

async function directoryFindings(
  world: World,
  setup: TakeoverSetup,
  scannedDirectories: readonly ScannedTarget[],
  { isDryRun, isRunning = false }: ScanOptions & { readonly isDryRun: boolean },
): Promise<Findings> {
  const directories = [];
  const rejections = [...rejectionsAcross(scannedDirectories.map(({ found }) => found))];
  // Files from an earlier run still use disk space. The build deletes them and then checks the space itself.
  const isBegun = (await readRecord(world.disk, setup)) !== null;
  for (const { found, into } of scannedDirectories) {
    directories.push({ into, needs: await expectedNeeds(world.disk, found, into) });
    if (setup.origin === "kontiki-zookeeper")
      rejections.push(...(await kontikiDirectoryRejections(world, found.inventory.path)));
  }
  const space = await spaceFindings(world.disk, directories);
  if (!isBegun) rejections.push(...space.refusals);
  const notes = [...space.notes];
  const allNeeds = directories.map(({ needs }) => needs);
  const logs = scannedDirectories.flatMap(({ found }) => found.logs);
  if (isDryRun && scannedDirectories.length > 0) notes.push(downtimeNote(logs, allNeeds, isRunning));
  return { refusals: rejections, notes };
}

/** `stamp` represents the logs. `rank` is excluded, because each read of a running ZooKeeper raises the zxid. */
function digestOf(setup: TakeoverSetup, { settings, cluster }: NodeInventory, stamp: string): string {
  const { roles, voters, overlay } = setup;
  const metadata = cluster && { ...cluster, rank: null, notes: null };
  const facts = { kind: "digest", roles, voters, overlay, folders: allDirectories(setup), settings, metadata, stamp };
  return createHash("sha256").update(pack(facts)).digest("hex");
}
