/** Reads and writes `meta.properties`, which stores the cluster, node and directory ids in Kafka's version 1 format. */
import { uuid, type Uuid } from "../../../platform/base/branded-id-types.js";
import { writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { Disk } from "../../../platform/world/disk.js";

export const META_PROPERTIES = "meta.properties";

export interface MetaProperties {
  /** Null until this node knows which cluster it belongs to. */
  readonly clusterId: string | null;
  readonly nodeId: number;
  readonly directoryId: Uuid;
}

/** Keys and values of the file. */
export function metaValues(text: string): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  for (const line of text.split("\n")) {
    const match = /^\s*([a-z.]+)\s*[=:]\s*(.*?)\s*$/.exec(line);
    if (match !== null && !line.startsWith("#")) values.set(match[1] ?? "", match[2] ?? "");
  }
  return values;
}

/** Returns null if the file does not exist. @throws Error if it is invalid, which an operator must resolve */
export async function readMetaProperties(disk: Disk, directory: string): Promise<MetaProperties | null> {
  const path = `${directory}/${META_PROPERTIES}`;
  const bytes = await disk.readFile(path);
  if (bytes === null) return null;
  const values = metaValues(Buffer.from(bytes).toString("utf8"));
  const node = values.get("node.id") ?? values.get("broker.id") ?? "";
  const directoryId = values.get("directory.id") ?? "";
  if (!/^\d+$/.test(node) || !/^[A-Za-z0-9_-]{22}$/.test(directoryId))
    throw new Error(`${path} does not contain a valid node.id and directory.id`);
  return { clusterId: values.get("cluster.id") ?? null, nodeId: Number(node), directoryId: uuid(directoryId) };
}

export async function writeMetaProperties(disk: Disk, directory: string, meta: MetaProperties): Promise<void> {
  const cluster = meta.clusterId === null ? "" : `cluster.id=${meta.clusterId}\n`;
  await writeFileAtomically(
    disk,
    `${directory}/${META_PROPERTIES}`,
    Buffer.from(`version=1\n${cluster}node.id=${meta.nodeId}\ndirectory.id=${meta.directoryId}\n`),
  );
}
