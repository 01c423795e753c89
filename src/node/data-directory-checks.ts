/**
 * Checks a node's data directories before startup: which node owns them, whether they are writable, and their log
 * count.
 */
import { quoted } from "../platform/format/shell-quoting.js";
import { MORE_FILES } from "../platform/host/disk/file-error-mapping.js";
import { listDirectory } from "../platform/host/disk/temporary-directories.js";
import { locationProblem } from "../platform/host/object-store/location.js";
import { mountPoints, type WriteObstacle, writeObstacle } from "../platform/host/process/container-file-helpers.js";
import { pathBeside } from "../platform/host/process/args-env-stdio.js";
import { UnusableLogDirectory, ownershipProblem } from "../broker/log/directory/directory-owner.js";
import { parsePartitionDirName } from "../broker/log/files/file-names.js";
import type { Coordinator } from "../controller/metadata/setting-layers.js";
import type { BrokerConfig } from "./config.js";
import { IGNORE_KAFKA, findExistingKafkaData } from "./detect-kafka-data.js";
import { checkBootstrap, dataDirectoriesOf, isAlone } from "./find-earlier-data.js";
import { readDirectoryView, readDirectoryViewOrEmpty } from "./read-directory-view.js";
import type { ProcessConfig } from "./process-config.js";
import { SettingsError } from "./settings.js";
import { findTakenOver, takeoverProblem } from "./kafka-migration-marker-file.js";

/**
 * Checks ownership without writing anything.
 * @throws `UnusableLogDirectory` if the directories belong to another node, or if this node would bootstrap a new
 *   cluster over their data
 */
export function checkDirectories(config: ProcessConfig): void {
  const { nodeId, dataDirectory } = config;
  const metadataDirectory = config.coordinator === "raft" ? config.metadataDirectory : dataDirectory;
  if (config.roles.broker) checkRemoteLocation(config, [...config.dataDirectories, metadataDirectory]);
  const taken = findTakenOver([...config.dataDirectories, metadataDirectory]);
  const unfinished = taken === null ? null : takeoverProblem(taken);
  if (unfinished !== null) throw new UnusableLogDirectory(unfinished);
  const quorum = readDirectoryView(`${metadataDirectory}/quorum`);
  if (config.coordinator === "zookeeper" && quorum.meta !== null)
    throw new UnusableLogDirectory(
      `${dataDirectory} contains the metadata of a cluster that does not use ZooKeeper: start this node without kontiki.coordination=zookeeper, or set log.dirs to an empty directory`,
    );
  const readFirst = config.dataDirectories.length > 1 ? readDirectoryViewOrEmpty : readDirectoryView;
  const voter = { quorum: config.roles.controller ? quorum : null };
  const rejection = ownershipProblem({
    node: nodeId,
    data: readFirst(dataDirectory),
    metadata: (config.roles.controller ? readDirectoryView : readFirst)(metadataDirectory),
    above: (taken === null ? [dataDirectory, metadataDirectory] : []).map((path) =>
      readDirectoryView(pathBeside(path, "..")),
    ),
    ...voter,
  });
  if (rejection !== null) throw new UnusableLogDirectory(rejection);
  for (const path of config.dataDirectories.slice(1)) {
    const data = readDirectoryViewOrEmpty(path);
    const problem = ownershipProblem({ node: nodeId, data, metadata: data, above: [], ...voter });
    if (problem !== null) throw new UnusableLogDirectory(problem);
  }
  if (config.coordinator === "raft" && isAlone(config)) checkBootstrap([dataDirectoriesOf(config)]);
}

function checkRemoteLocation({ settings }: BrokerConfig, directories: readonly string[]): void {
  const url = settings.text("remote.log.storage.url") ?? "";
  const problem = url === "" ? null : locationProblem(url, directories);
  if (problem !== null) throw new SettingsError(`remote.log.storage.url: ${problem}`);
}

/**
 * Looks for Apache Kafka data on the node's volumes, without writing anything.
 *
 * @returns a warning, or null
 * @throws `UnusableLogDirectory` if the node would start empty next to Kafka's data
 */
export function checkVolumes(config: ProcessConfig, mounts = mountPoints()): string | null {
  const directories = [...config.dataDirectories, ...(config.coordinator === "raft" ? [config.metadataDirectory] : [])];
  if (config.settings.flag(IGNORE_KAFKA) || findTakenOver(directories) !== null) return null;
  const beside = findExistingKafkaData(directories, { mounts, inspect: readDirectoryViewOrEmpty });
  if (beside?.isRejected === true) throw new UnusableLogDirectory(beside.message);
  return beside?.message ?? null;
}

/**
 * A broker needs only one writable log directory, since the others count as failed disks.
 * @throws UnusableLogDirectory
 */
export function checkWritable(config: ProcessConfig, obstacleOf = writeObstacle): void {
  const reject = (directory: string, checked = directory) => {
    const obstacle = obstacleOf(checked);
    if (obstacle !== null) throw new UnusableLogDirectory(obstacleMessage(obstacle, directory));
  };
  if (config.coordinator === "raft" && config.roles.controller)
    reject(config.metadataDirectory, `${config.metadataDirectory}/quorum`);
  if (config.roles.broker && config.dataDirectories.every((path) => obstacleOf(path) !== null))
    reject(config.dataDirectory);
}

function obstacleMessage(obstacle: WriteObstacle, directory: string): string {
  const { path } = obstacle;
  switch (obstacle.code) {
    case "ENOTDIR":
      return `ENOTDIR: the node cannot store data in ${directory}, because ${path} is a file. Choose a directory`;
    case "EROFS":
      return `EROFS: the node cannot write to ${path}, which is on a read-only file system. Mount it read-write, or choose another directory. If it was writable before, check the kernel log for disk errors`;
    case "EACCES": {
      const { owner, user } = obstacle;
      const target = quoted(directory);
      return `EACCES: the node runs as user ${user} and cannot write to ${path}, which belongs to ${owner}. As root, run "mkdir -p ${target} && chown -R ${user} ${target}". For a container, do that to the mounted directory on the host, or use a named volume`;
    }
  }
}

/**
 * Detects the coordination mode from the `node-N` subdirectories. Returns null if there are none or the mode is
 * unclear, since a single node may store its metadata elsewhere.
 */
export function coordinatorBelow(directory: string): Coordinator | null {
  const names = listDirectory(directory) ?? [];
  if (names.includes(OWN_ZOOKEEPER)) return "zookeeper";
  const nodes = names
    .filter((name) => /^node-\d+$/.test(name))
    .map((name) => readDirectoryView(`${directory}/${name}`));
  if (nodes.some((node) => node.names.includes("quorum"))) return "raft";
  return nodes.filter(({ meta }) => /^cluster\.id=./m.test(meta ?? "")).length > 1 ? "zookeeper" : null;
}

/** The built-in ZooKeeper server's directory, a sibling of the nodes' directories. */
export const OWN_ZOOKEEPER = "zookeeper";

/** The file descriptors needed in addition to the logs, for other files and some client connections. */
const FILES_BESIDE_LOGS = 500;

/** Returns a startup warning if the open file limit is too low for the number of logs. */
export function fewFiles(limit: number | null, logs: number): string | null {
  const needed = FILES_BESIDE_LOGS + logs;
  if (limit === null || limit >= needed) return null;
  return `the open file limit of this process is ${limit}, but ${logs} logs and their client connections require about ${needed}: ${MORE_FILES}`;
}

export function countLogs({ dataDirectories }: BrokerConfig): number {
  return dataDirectories
    .flatMap((path) => listDirectory(path) ?? [])
    .filter((name) => parsePartitionDirName(name) !== null).length;
}
