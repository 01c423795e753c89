/**
 * Apache Kafka's data beside a node's folder, on the same volume. Whoever mounts Kafka's volume expects its topics: an
 * empty cluster there would answer Kafka's clients, and look as if all was lost. Folders on a file system that the whole
 * machine shares are not looked at, since they have nothing to do with each other.
 */
import { type FolderView, isKafkas, ownerOf } from "../broker/log/directory/folder-owner.js";
import { META_PROPERTIES } from "../broker/log/directory/meta-properties.js";
import { DiskFault, type Disk } from "../platform/world/disk.js";
import { parseTakenOver, TAKEOVER_FILE, type TakenOver } from "./taken-over.js";
import { SettingsError } from "./settings.js";

export const IGNORE_KAFKA = "kontiki.ignore.kafka.data";

/** Bitnami's, Confluent's, Strimzi's, and wurstmeister's or Kafka's default. */
const KAFKAS_NAMES = /^(data|logs|kafka-log\d+|kafka-logs(-.+)?)$/;
/** Where Bitnami's is if the volume was mounted at /bitnami. */
const BELOW = "kafka/data";
const SHARED = /^(\/|\/(tmp|var|var\/tmp|dev\/shm|opt|srv|usr|root)|(\/var)?\/home(\/[^/]+)?|\/mnt\/[a-z])$/;

export interface Volumes {
  readonly mounts: readonly string[];
  /** A folder that cannot be read is empty. */
  look(path: string): FolderView;
}

export interface KafkaBeside {
  /** The node has no data of its own yet, and must not start. Otherwise the message is a warning. */
  readonly isRefused: boolean;
  readonly message: string;
}

/** @param folders the node's own, as absolute paths */
export function kafkaBeside(folders: readonly string[], volumes: Volumes): KafkaBeside | null {
  const kafkas = folders.flatMap((folder) => neighbours(folder, volumes)).filter((path) => !folders.includes(path));
  const found = kafkas.map((path) => volumes.look(path)).find(isKafkas);
  if (found === undefined) return null;
  const { nodeId, clusterId } = ownerOf(found);
  const what = `${found.path} contains Apache Kafka data (node ${nodeId ?? "unknown"} of cluster ${clusterId ?? "unknown"})`;
  const hasOwn = folders
    .flatMap((folder) => [folder, `${folder}/quorum`])
    .some((path) => volumes.look(path).names.includes(META_PROPERTIES));
  if (hasOwn)
    return {
      isRefused: false,
      message: `${what}, which this node does not use: see docs/start/takeover.md to migrate the data. Set ${IGNORE_KAFKA}=true to suppress this warning`,
    };
  return {
    isRefused: true,
    message: `${what}, but this node would start in ${folders[0]} without any of Kafka's topics. To keep Kafka's records, run a takeover: set the Helm value takeover.settings, or KONTIKI_TAKEOVER=true in other containers (docs/start/takeover.md). To start an empty node, set ${IGNORE_KAFKA}=true. Nothing was written, so Kafka can still start on this data`,
  };
}

/** Where Kafka's data would be, if this folder is the root of a volume or lies in that root. */
function neighbours(folder: string, { mounts, look }: Volumes): readonly string[] {
  const root = [folder, folder.replace(/\/[^/]*$/, "")].find((path) => mounts.includes(path));
  if (root === undefined || SHARED.test(root)) return [];
  return [...look(root).names.filter((name) => KAFKAS_NAMES.test(name)), BELOW].map((name) => `${root}/${name}`);
}

const areKept = (record: TakenOver | null) => record !== null && record.state !== "finished";

/**
 * Tells for a folder of a running node whether Kafka's files are still kept. Another process finishes the takeover, so
 * the record is read anew each time.
 *
 * @param atStart the record with which the node has started
 */
export function keptKafkaFiles(disk: Pick<Disk, "readFile">, atStart: TakenOver | null) {
  return async (folder: string): Promise<boolean> => {
    if (!areKept(atStart) || !atStart?.folders.some(({ into }) => into === folder)) return false;
    const path = `${folder}/${TAKEOVER_FILE}`;
    try {
      const bytes = await disk.readFile(path);
      return bytes !== null && areKept(parseTakenOver(Buffer.from(bytes).toString(), path));
    } catch (error) {
      if (error instanceof DiskFault || error instanceof SettingsError) return true; // as it was at the start
      throw error;
    }
  };
}
