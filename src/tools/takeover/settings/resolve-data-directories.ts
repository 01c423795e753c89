/** Finds Kafka's directories from a node's settings, their owner, and the Kontiki directories that replace them. */
import { isKafkas } from "../../../broker/log/directory/directory-owner.js";
import { META_PROPERTIES, metaValues } from "../../../broker/log/directory/meta-properties.js";
import { listOf } from "../../../controller/metadata/parse-setting-value.js";
import { SettingsError } from "../../../node/settings.js";
import { directoriesIn, ourDirectoryIn } from "../../../node/kafka-migration-marker-file.js";
import { absolutePath } from "../../../platform/host/process/args-env-stdio.js";
import type { Disk } from "../../../platform/world/disk.js";
import { METADATA_DIRECTORY } from "../logs/kafka-directory.js";
import { allDirectories, readText } from "../state-file.js";
import type { Origin, TakeoverSetup } from "../types.js";

export type TakeoverDirectories = Pick<TakeoverSetup, "folders" | "metadata">;
export type Given = ReadonlyMap<string, string>;
type Environment = Readonly<Record<string, string | undefined>>;

const FROM = "kontiki.takeover.from";

/** @param kafka Kafka's settings, if they are separate from the node's @throws SettingsError */
export async function resolveDirectories(
  disk: Disk,
  own: Given,
  environment: Environment,
  kafka: Given | null,
): Promise<TakeoverDirectories> {
  const { data, metadata } = directoriesIn(own, environment);
  const [first] = data;
  if (first === undefined) throw new SettingsError("log.dirs is required: set it to Kafka's log directories");
  const sources = listOf(own.get(FROM) ?? "").map((path) => absolutePath(path));
  const [firstSource] = sources;
  if (firstSource === undefined) {
    const inside = (from: string) => ({ from, into: ourDirectoryIn(from) });
    return { folders: data.map(inside), metadata: inside(metadata ?? first) };
  }
  if (new Set(sources).size !== data.length || sources.length !== data.length)
    throw new SettingsError(
      `${FROM} and log.dirs list ${new Set(sources).size} and ${data.length} directories: specify one Kafka log directory for each entry of log.dirs, in the same order`,
    );
  const apart = kafka === null ? null : directoriesIn(kafka, environment).metadata;
  const candidates = apart === null ? sources : [...sources, apart];
  for (const from of candidates) {
    const into = [...data, metadata ?? first].find((path) => isWithin(path, from) || isWithin(from, path));
    if (into !== undefined)
      throw new SettingsError(`${FROM}: ${from} and ${into} overlap: use a directory that is separate from Kafka's`);
  }
  let from = firstSource;
  for (const path of candidates) if (await disk.exists(`${path}/${METADATA_DIRECTORY}`)) from = path;
  return {
    folders: sources.map((source, i) => ({ from: source, into: data[i] ?? first })),
    metadata: { from, into: metadata ?? first },
  };
}

const isWithin = (path: string, directory: string) =>
  `${path}/`.replaceAll("\\", "/").startsWith(`${directory}/`.replaceAll("\\", "/"));

export interface Owner {
  readonly path: string;
  readonly nodeId: number | null;
  readonly writer: "kafka-zookeeper" | "kafka-kraft" | "kontiki";
  readonly hasMetadataLog: boolean;
}

/** Reads the first `meta.properties` found. Returns null if no directory has one. */
export async function ownerOf(disk: Disk, directories: TakeoverDirectories): Promise<Owner | null> {
  for (const { from: path } of allDirectories(directories)) {
    const meta = await readText(disk, `${path}/${META_PROPERTIES}`);
    if (meta === null) continue;
    const values = metaValues(meta);
    const id = values.get("node.id") ?? values.get("broker.id") ?? "";
    const names = (await disk.list(path, (name) => !/-\d+$/.test(name) || name === METADATA_DIRECTORY)).map(
      ({ name }) => name,
    );
    const kafka = values.get("version") === "0" ? "kafka-zookeeper" : "kafka-kraft";
    return {
      path,
      nodeId: /^\d+$/.test(id) ? Number(id) : null,
      writer: isKafkas({ path, names, meta }) ? kafka : "kontiki",
      hasMetadataLog: await disk.exists(`${directories.metadata.from}/${METADATA_DIRECTORY}`),
    };
  }
  return null;
}

/**
 * The directories take precedence over the settings: a container image may have added settings, and the user may
 * already have added quorum settings.
 */
export function originOf(owner: Owner | null, kafka: Given): Origin {
  const has = (name: string) => (kafka.get(name) ?? "").trim() !== "";
  // A broker that was migrated to KRaft keeps the meta.properties that it had on ZooKeeper.
  if (owner?.writer === "kafka-zookeeper") return owner.hasMetadataLog && has("process.roles") ? "kraft" : "zookeeper";
  if (owner?.writer === "kafka-kraft") return "kraft";
  if (!has("zookeeper.connect")) return "kraft";
  if (kafka.get("kontiki.coordination")?.trim().toLowerCase() === "zookeeper") return "kontiki-zookeeper";
  if (owner === null) return "zookeeper";
  return has("process.roles") ? "kraft" : "kontiki-zookeeper";
}
