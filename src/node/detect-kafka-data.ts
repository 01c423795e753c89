/**
 * Detects Apache Kafka data on the same volume as a node's directory. A user who mounts Kafka's volume expects its
 * topics, so an empty cluster serving Kafka's clients would look like total data loss. General-purpose file systems
 * such as / and /tmp are skipped, because neighboring directories there are unrelated.
 */
import { type DirectoryView, isKafkas, ownerOf } from "../broker/log/directory/directory-owner.js";
import { META_PROPERTIES } from "../broker/log/directory/meta-properties.js";
import { DiskFault, type Disk } from "../platform/world/disk.js";
import { parseTakenOver, TAKEOVER_FILE, type TakenOver } from "./kafka-migration-marker-file.js";
import { SettingsError } from "./settings.js";

export const IGNORE_KAFKA = "kontiki.ignore.kafka.data";

/** The default data directory names of Bitnami, Confluent, Strimzi, wurstmeister and Apache Kafka. */
const KAFKAS_NAMES = /^(data|logs|kafka-log\d+|kafka-logs(-.+)?)$/;
/** Bitnami's data directory, if the volume was mounted at /bitnami. */
const BELOW = "kafka/data";
const SHARED = /^(\/|\/(tmp|var|var\/tmp|dev\/shm|opt|srv|usr|root)|(\/var)?\/home(\/[^/]+)?|\/mnt\/[a-z])$/;

export interface Volumes {
  readonly mounts: readonly string[];
  /** Lists a directory. An unreadable directory appears empty. */
  inspect(path: string): DirectoryView;
}

export interface ExistingKafkaData {
  /** The node has no data of its own yet, and must not start. Otherwise the message is a warning. */
  readonly isRejected: boolean;
  readonly message: string;
}

/** @param directories the absolute paths of the node's directories */
export function findExistingKafkaData(directories: readonly string[], volumes: Volumes): ExistingKafkaData | null {
  const kafkas = directories
    .flatMap((directory) => neighbours(directory, volumes))
    .filter((path) => !directories.includes(path));
  const found = kafkas.map((path) => volumes.inspect(path)).find(isKafkas);
  if (found === undefined) return null;
  const { nodeId, clusterId } = ownerOf(found);
  const what = `${found.path} contains Apache Kafka data (node ${nodeId ?? "unknown"} of cluster ${clusterId ?? "unknown"})`;
  const hasOwn = directories
    .flatMap((directory) => [directory, `${directory}/quorum`])
    .some((path) => volumes.inspect(path).names.includes(META_PROPERTIES));
  if (hasOwn)
    return {
      isRejected: false,
      message: `${what}, which this node does not use: see docs/start/takeover.md to migrate the data. Set ${IGNORE_KAFKA}=true to suppress this warning`,
    };
  return {
    isRejected: true,
    message: `${what}, but this node would start in ${directories[0]} without any of Kafka's topics. To keep Kafka's records, run a takeover: set the Helm value takeover.settings, or KONTIKI_TAKEOVER=true in other containers (docs/start/takeover.md). To start an empty node, set ${IGNORE_KAFKA}=true. Nothing was written, so Kafka can still start on this data`,
  };
}

/** Returns candidate paths for Kafka's data, if the directory is a volume's root or a direct child of it. */
function neighbours(directory: string, { mounts, inspect }: Volumes): readonly string[] {
  const root = [directory, directory.replace(/\/[^/]*$/, "")].find((path) => mounts.includes(path));
  if (root === undefined || SHARED.test(root)) return [];
  return [...inspect(root).names.filter((name) => KAFKAS_NAMES.test(name)), BELOW].map((name) => `${root}/${name}`);
}

const areKept = (record: TakenOver | null) => record !== null && record.state !== "finished";

/**
 * Returns a function that checks whether a log directory still has Kafka's files from a takeover. It rereads the
 * takeover record on each call, because another process finishes the takeover.
 *
 * @param atStart the takeover record at node startup
 */
export function keptKafkaFiles(disk: Pick<Disk, "readFile">, atStart: TakenOver | null) {
  return async (directory: string): Promise<boolean> => {
    if (!areKept(atStart) || !atStart?.folders.some(({ into }) => into === directory)) return false;
    const path = `${directory}/${TAKEOVER_FILE}`;
    try {
      const bytes = await disk.readFile(path);
      return bytes !== null && areKept(parseTakenOver(Buffer.from(bytes).toString(), path));
    } catch (error) {
      if (error instanceof DiskFault || error instanceof SettingsError) return true; // assume no change since startup
      throw error;
    }
  };
}
