/** An in-memory copy of ZooKeeper's tree, from a running server or from its files. */
import { TakeoverRejected } from "../types.js";

export interface Znode {
  data: Uint8Array;
  /** Incremented by each write of the data. */
  version: number;
  /** The session of an ephemeral node, or 0. */
  readonly owner: bigint;
  readonly children: Map<string, Znode>;
}

export interface ZnodeTree {
  /** The node of the chroot; null if there is none. */
  readonly root: Znode | null;
  /** The last transaction that the tree includes. */
  readonly zxid: bigint;
  /** Whether the tree came from a running server. Ephemeral znodes in files may have outlived their sessions. */
  readonly isLive: boolean;
}

export function znode(data: Uint8Array = new Uint8Array(0), version = 0, owner = 0n): Znode {
  return { data, version, owner, children: new Map() };
}

export function find(root: Znode, path: string): Znode | null {
  let node: Znode | undefined = root;
  for (const name of path.split("/")) if (name !== "") node = node?.children.get(name);
  return node ?? null;
}

/** Returns the children sorted by name, or an empty list if the znode does not exist. */
export function childrenOf(root: Znode, path: string): (readonly [name: string, node: Znode])[] {
  return [...(find(root, path)?.children ?? [])].sort(([a], [b]) => (a < b ? -1 : 1));
}

/** @returns false if the znode already exists, or its parent does not */
export function insert(root: Znode, path: string, node: Znode): boolean {
  const { siblings, name } = resolveParent(root, path);
  if (siblings === undefined || siblings.has(name)) return false;
  siblings.set(name, node);
  return true;
}

export function remove(root: Znode, path: string): void {
  const { siblings, name } = resolveParent(root, path);
  siblings?.delete(name);
}

function resolveParent(root: Znode, path: string) {
  const slash = path.lastIndexOf("/");
  return { siblings: find(root, path.slice(0, slash))?.children, name: path.slice(slash + 1) };
}

export function rejectTakeover(code: string, message: string): never {
  throw new TakeoverRejected([{ code, message }]);
}
