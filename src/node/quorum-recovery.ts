/**
 * `kontiki quorum recover`: opens a stopped node's quorum data, located by its configuration or data directory. See
 * raft/unsafe-recovery.ts.
 */
import { absolutePath, environment } from "../platform/host/process/args-env-stdio.js";
import { IdentityError } from "../controller/raft/store/meta-properties.js";
import {
  addressIn,
  becomeOnlyVoter,
  readStoredLog,
  readSurvivor,
  type Survivor,
} from "../controller/raft/unsafe-recovery.js";
import { nodeId, type NodeId } from "../platform/base/branded-id-types.js";
import type { World } from "../platform/world/world.js";
import type { Address } from "./parse-addresses.js";
import { nodeConfig } from "./config.js";
import { loadSettings } from "./load-settings.js";
import { recoverLostIdentity } from "./recover-lost-identity.js";
import { SettingsError } from "./settings.js";
import { findTakenOver } from "./kafka-migration-marker-file.js";

export interface Where {
  /** The node's configuration files, as for `kontiki node`. */
  readonly config: readonly string[] | null;
  /** Alternatively, the directory in log.dirs or metadata.log.dir. */
  readonly data: string | null;
  /** With `data`, for a directory that has lost its `meta.properties`. */
  readonly nodeId?: number | undefined;
}

export interface QuorumRecovery {
  readonly survivor: Survivor;
  /** False if the node's configuration shows that the cluster has no tiered topics. */
  readonly mayBeTiered: boolean;
  /** Makes this node the only voter. @returns the path of a backup of its log */
  goOnAlone(): Promise<string>;
}

const SEGMENT_BYTES = 8 << 20;

/**
 * Reads the quorum data without changing it, and locks the directories so that the node cannot start.
 * @throws IdentityError, SettingsError
 */
export async function openQuorumData(world: World, where: Where): Promise<QuorumRecovery> {
  const location = locationOf(where);
  if (!(await world.disk.exists(location.quorum)))
    throw new IdentityError(
      `${location.quorum} does not exist: specify the directory in the node's log.dirs or metadata.log.dir`,
    );
  // A running node locks the quorum directory. Older versions lock only the other directories.
  for (const directory of new Set([location.quorum, ...location.directories])) {
    if (!(await world.disk.exists(directory)) || (await world.disk.lock(`${directory}/.lock`)) !== null) continue;
    throw new IdentityError(
      `a node is running on ${directory}: nothing was changed. If a majority of the voters is permanently lost, stop this node first; otherwise start the other voters instead`,
    );
  }
  const survivor = (await readSurvivor(world, location.quorum)) ?? (await readWithoutIdentity(world, location));
  if (survivor === null || survivor.last.index === 0)
    throw new IdentityError(`${location.quorum} has no quorum data: run this on the disk of a controller`);
  const at = location.at ?? addressIn(survivor);
  if (at === null)
    throw new IdentityError(
      "the address of this controller is not stored on disk: pass the node's configuration file with --config",
    );
  return {
    survivor,
    mayBeTiered: location.mayBeTiered,
    goOnAlone: () => becomeOnlyVoter(world, survivor, at, location.segmentBytes),
  };
}

async function readWithoutIdentity(world: World, location: QuorumLocation): Promise<Survivor | null> {
  const log = await readStoredLog(world, location.quorum);
  const identity = await recoverLostIdentity(world, log, location.nodeId);
  return identity === null ? null : { ...log, identity };
}

interface QuorumLocation {
  readonly quorum: string;
  readonly nodeId: NodeId | null;
  /** The directories that a running node locks. */
  readonly directories: readonly string[];
  readonly at: Address | null;
  readonly segmentBytes: number;
  readonly mayBeTiered: boolean;
}

function locationOf({ config, data, nodeId: id }: Where): QuorumLocation {
  if ((config === null) === (data === null))
    throw new SettingsError("use either --config (the node's configuration file) or --data (its data directory)");
  if (data === null && id !== undefined) throw new SettingsError("--node-id requires --data");
  if (data !== null) {
    const given = absolutePath(data);
    const directory = findTakenOver([given])?.folders[0]?.into ?? given;
    return {
      quorum: `${directory}/quorum`,
      nodeId: id === undefined ? null : nodeId(id),
      directories: [directory],
      at: null,
      segmentBytes: SEGMENT_BYTES,
      mayBeTiered: true,
    };
  }
  const { settings } = loadSettings(config, environment());
  if (settings.coordinator === "zookeeper")
    throw new SettingsError("this node is coordinated by ZooKeeper, and has no quorum data");
  const node = nodeConfig(settings);
  if (!node.roles.controller)
    throw new SettingsError(`node ${node.nodeId} is not a controller, and has no quorum data`);
  return {
    quorum: `${node.metadataDirectory}/quorum`,
    nodeId: node.nodeId,
    directories: [node.metadataDirectory, ...node.dataDirectories],
    at: node.controllerAt(node.nodeId),
    segmentBytes: node.settings.number("kontiki.quorum.segment.bytes"),
    mayBeTiered: !node.roles.broker || (node.settings.text("remote.log.storage.url") ?? "") !== "",
  };
}
