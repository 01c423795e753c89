/**
 * Checks that the data folders belong to this node, before anything is written there. Apache Kafka refuses to start in a folder with an entry that it does not know, and two nodes
 * in one folder would mix up their records.
 */
import type { NodeId } from "../../../platform/base/ids.js";
import { metaValues } from "./meta-properties.js";

export class LogDirectoryRefused extends Error {
  override readonly name = "LogDirectoryRefused";
}

export interface FolderView {
  readonly path: string;
  /** Its entries; none if the folder does not exist yet. */
  readonly names: readonly string[];
  /** The text of its `meta.properties`; null without one. */
  readonly meta: string | null;
}

export interface NodeFolders {
  readonly node: NodeId;
  readonly data: FolderView;
  /** Where the quorum's folder is, or will be; the same as `data` unless the settings say otherwise. */
  readonly metadata: FolderView;
  /** The parent folders of those two. */
  readonly above: readonly FolderView[];
  /** The quorum's own folder; null without the controller role. */
  readonly quorum: FolderView | null;
  /** This node is the only voter: without the quorum's folder it would bootstrap a new cluster. */
  readonly alone: boolean;
}

/** Why this node must not start there, and what to do; null if it may. */
export function ownershipProblem({ node, data, metadata, above, quorum, alone }: NodeFolders): string | null {
  for (const folder of [data, metadata, ...above]) {
    if (isKafkas(folder)) {
      const { nodeId, clusterId } = ownerOf(folder);
      return `${folder.path} belongs to Apache Kafka (node ${nodeId ?? "unknown"} of cluster ${clusterId ?? "unknown"}), but this is Kontiki node ${node}: set log.dirs to a separate, empty directory, or migrate Kafka's data as described in "kontiki takeover --help" (in a container: KONTIKI_TAKEOVER=true). Nothing was written, so Kafka can still use the directory`;
    }
  }
  for (const folder of [data, metadata, ...(quorum === null ? [] : [quorum])]) {
    const { nodeId } = ownerOf(folder);
    if (nodeId !== null && nodeId !== String(node))
      return `${folder.path} belongs to node ${nodeId}, but this is node ${node}: set log.dirs to a separate directory for each node, or restore node.id=${nodeId}`;
  }
  const cluster = ownerOf(data).clusterId;
  if (cluster === null || quorum === null) return null;
  const other = ownerOf(quorum).clusterId;
  if (other !== null && other !== cluster)
    return `${data.path} belongs to cluster ${cluster}, but ${quorum.path} belongs to cluster ${other}: set log.dirs and metadata.log.dir to directories of the same cluster, or to empty directories`;
  if (quorum.meta === null && alone)
    return `${data.path} belongs to cluster ${cluster}, whose metadata is not in ${quorum.path}, so this node would bootstrap a new cluster. Restore the metadata directory (metadata.log.dir), or set log.dirs to an empty directory`;
  return null;
}

/** Entries that only Kafka creates. Its meta.properties differs from ours by a date comment from Java, and by the old key broker.id. */
const KAFKAS: ReadonlySet<string> = new Set([
  "__cluster_metadata-0",
  "bootstrap.checkpoint",
  "cleaner-offset-checkpoint",
]);

export function isKafkas({ names, meta }: FolderView): boolean {
  return (
    names.some((name) => KAFKAS.has(name)) ||
    (meta !== null && (/^#(\s*$|\w{3} \w{3} \d\d )/m.test(meta) || metaValues(meta).has("broker.id")))
  );
}

export function ownerOf({ meta }: FolderView): { readonly nodeId: string | null; readonly clusterId: string | null } {
  const values = metaValues(meta ?? "");
  return {
    nodeId: values.get("node.id") ?? values.get("broker.id") ?? null,
    clusterId: values.get("cluster.id") ?? null,
  };
}
