/**
 * Stores a disk's cluster, node and directory ids in Kafka's `meta.properties` format, with a start counter that
 * distinguishes process incarnations. A disk of another cluster or node is rejected, with both ids in the error.
 */
import { crc32c } from "../../../platform/base/crc32c.js";
import { nodeId, uuid, type NodeId, type Uuid } from "../../../platform/base/branded-id-types.js";
import { makeDirectoryDurably, writeFileAtomically } from "../../../platform/world/atomic-file.js";
import type { World } from "../../../platform/world/world.js";
import type { QuorumDiskSpace } from "./quorum-disk-space.js";

export interface Identity {
  /** Empty until the disk belongs to a cluster. */
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly directoryId: Uuid;
  /** Number of starts on this disk: a later process has a higher one. */
  readonly starts: number;
  /** The directory has a log, but no `meta.properties`. This identity is new, and not stored yet. */
  readonly isLost?: true;
}

export class IdentityError extends Error {
  override readonly name = "IdentityError";
}

/**
 * Reads the disk's identity, or assigns an empty disk to this node, and increments the start counter.
 * @throws IdentityError if the disk belongs to another node
 */
export async function openIdentity(world: World, directory: string, node: NodeId): Promise<Identity> {
  await makeDirectoryDurably(world.disk, directory);
  const bytes = await world.disk.readFile(`${directory}/meta.properties`);
  const found =
    bytes === null
      ? { clusterId: "", nodeId: node, directoryId: world.random.uuid(), starts: 0 }
      : parse(bytes, directory, node);
  const identity = { ...found, starts: found.starts + 1 };
  // With a new file, the next start would mistake the log for that of an interrupted bootstrap.
  if (bytes === null && (await world.disk.exists(`${directory}/log`))) return { ...identity, isLost: true };
  await writeIdentity(world, directory, identity);
  return identity;
}

/**
 * Reads the disk's identity without checking the node id or writing. Returns null if there is none.
 * @throws IdentityError if the file is corrupt
 */
export async function readIdentity(world: World, directory: string): Promise<Identity | null> {
  const bytes = await world.disk.readFile(`${directory}/meta.properties`);
  return bytes === null ? null : parse(bytes, directory, null);
}

export async function writeIdentity(world: World, directory: string, identity: Identity): Promise<void> {
  const lines = [
    "version=1",
    ...(identity.clusterId === "" ? [] : [`cluster.id=${identity.clusterId}`]),
    `node.id=${identity.nodeId}`,
    `directory.id=${identity.directoryId}`,
    `quorum.starts=${identity.starts}`,
  ];
  await writeFileAtomically(
    world.disk,
    `${directory}/meta.properties`,
    Buffer.from(`${[...lines, `${CHECKSUM}=${checksumOf(lines)}`].join("\n")}\n`, "utf8"),
  );
}

/** Stores a start count above the one that another node has seen from this disk. */
export async function raiseStarts(
  { directory, diskSpace }: { readonly directory: string; readonly diskSpace: QuorumDiskSpace },
  identity: Identity,
  startsSeen: number,
): Promise<Identity> {
  const raised = { ...identity, starts: startsSeen + 1 };
  await diskSpace.retryWhileFull(() => writeIdentity(diskSpace.world, directory, raised));
  return raised;
}

const CHECKSUM = "quorum.checksum";

function checksumOf(lines: readonly string[]): string {
  return crc32c(Buffer.from(lines.join("\n"), "utf8"))
    .toString(16)
    .padStart(8, "0");
}

/** Verifies the checksum. A disk that lost its cluster id but kept its directory id could vote twice in a term. */
function isIntact(lines: readonly string[]): boolean {
  const said = lines.at(-1) ?? "";
  return said === `${CHECKSUM}=${checksumOf(lines.slice(0, -1))}`;
}

/** @param node the expected node; null for any */
function parse(bytes: Uint8Array, directory: string, node: NodeId | null): Identity {
  const values = new Map<string, string>();
  const lines = Buffer.from(bytes)
    .toString("utf8")
    .split("\n")
    .filter((line) => line !== "");
  for (const line of lines) {
    const at = line.indexOf("=");
    if (at > 0 && !line.startsWith("#")) values.set(line.slice(0, at).trim(), line.slice(at + 1).trim());
  }
  const directoryId = values.get("directory.id") ?? "";
  const id = Number(values.get("node.id"));
  if (values.has("node.id") && node !== null && id !== node)
    throw new IdentityError(
      `${directory} belongs to node ${values.get("node.id") ?? ""}, but this is node ${node}: use a separate directory for each node`,
    );
  if (!isIntact(lines) || !/^[A-Za-z0-9_-]{22}$/.test(directoryId) || !Number.isInteger(id) || id < 0) {
    throw new IdentityError(
      `${directory}/meta.properties is not valid for ${node === null ? "any node" : `node ${node}`}: start the node with an empty directory to rejoin as a new member`,
    );
  }
  return {
    clusterId: values.get("cluster.id") ?? "",
    nodeId: nodeId(id),
    directoryId: uuid(directoryId),
    starts: Number(values.get("quorum.starts") ?? 0),
  };
}
