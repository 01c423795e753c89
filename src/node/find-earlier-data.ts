/**
 * Finds data of an existing cluster in a node's directories. Kontiki has no format step, so without this evidence a
 * node that has lost its metadata would look new, and bootstrap an empty cluster that reuses the old one's offsets.
 */
import { ownerOf, UnusableLogDirectory } from "../broker/log/directory/directory-owner.js";
import { META_PROPERTIES } from "../broker/log/directory/meta-properties.js";
import { PARTITION_METADATA, parsePartitionDirName, parseSegmentName } from "../broker/log/files/file-names.js";
import { LOST_METADATA_ADVICE } from "../controller/raft/bootstrap-decision.js";
import type { EarlierData } from "../platform/base/earlier-data.js";
import { listDirectory } from "../platform/host/disk/temporary-directories.js";
import type { NodeConfig } from "./config.js";
import { readDirectoryViewOrEmpty } from "./read-directory-view.js";
import type { ProcessConfig } from "./process-config.js";

export interface DataDirectories {
  readonly logDirectories: readonly string[];
  /** Null if the node is not a controller. */
  readonly quorum: string | null;
}

export function dataDirectoriesOf(config: ProcessConfig): DataDirectories {
  return {
    logDirectories: config.dataDirectories,
    quorum: config.coordinator === "raft" && config.roles.controller ? `${config.metadataDirectory}/quorum` : null,
  };
}

/** @returns null for a new node, after an interrupted first start, and for a controller that has its metadata */
export function findEarlierData(candidates: DataDirectories): EarlierData | null {
  if (hasMetadata(candidates)) return null;
  const directories = candidates.logDirectories.map(readDirectoryViewOrEmpty);
  const owned = directories.find((directory) => ownerOf(directory).clusterId !== null);
  const clusterId = owned === undefined ? null : ownerOf(owned).clusterId;
  const quorum = candidates.quorum === null ? null : readDirectoryViewOrEmpty(candidates.quorum);
  // A first start writes this file before the log, so an interrupted one never leaves the log alone.
  if (quorum?.meta === null && (listDirectory(`${quorum.path}/log`) ?? []).length > 0)
    return { clusterId, evidence: `${quorum.path} has a metadata log, but its ${META_PROPERTIES} is missing` };
  const lack = quorum === null ? "" : `, whose metadata is not in ${quorum.path}`;
  if (owned !== undefined) return { clusterId, evidence: `${owned.path} belongs to cluster ${clusterId}${lack}` };
  for (const { path, names } of directories) {
    const log = names.find((name) => isPartitionDirectory(path, name));
    if (log !== undefined) return { clusterId, evidence: `${path} has the log ${log} of an existing cluster${lack}` };
  }
  return null;
}

/**
 * Fails early if the voters could only wait for each other forever.
 * @param voters all voters of the cluster
 * @throws UnusableLogDirectory if one of them has data, and none has the cluster's metadata
 */
export function checkBootstrap(voters: readonly DataDirectories[]): void {
  if (voters.some(hasMetadata)) return;
  for (const found of voters.map(findEarlierData))
    if (found !== null) throw new UnusableLogDirectory(`${found.evidence}. ${LOST_METADATA_ADVICE}`);
}

/** Whether this node would bootstrap a cluster without asking any other node. */
export function isAlone({ nodeId, roles, voters, mayBootstrap }: NodeConfig): boolean {
  return roles.controller && mayBootstrap && voters.length === 1 && voters[0]?.id === nodeId;
}

export function hasMetadata({ quorum }: DataDirectories): boolean {
  return quorum !== null && ownerOf(readDirectoryViewOrEmpty(quorum)).clusterId !== null;
}

/** The name is not enough, because `backup-2026` or `node-1` has the same form. */
function isPartitionDirectory(parent: string, name: string): boolean {
  const files = parsePartitionDirName(name) === null ? [] : (listDirectory(`${parent}/${name}`) ?? []);
  return files.some((file) => file === PARTITION_METADATA || parseSegmentName(file)?.suffix === "log");
}
