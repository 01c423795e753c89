/**
 * The tree of nodes: a pure function of the transactions so far, the same on each server. Nodes are immutable and are
 * replaced, so that a snapshot is a list of the current ones, and a failed multi is rolled back by restoring the
 * previous ones.
 */
import { assert, unreachable } from "../../../platform/base/assert.js";
import type { Change, ChangeResult, MultiOutcome, Stat, WatchEvent, ZkError } from "../wire/messages.js";
import { nameOf, parentOf, pathError, ROOT } from "../wire/paths.js";
import { addTo, removeFrom } from "./watches.js";

export interface TreeNode {
  readonly path: string;
  readonly data: Uint8Array;
  readonly czxid: bigint;
  readonly mzxid: bigint;
  /** The zxid of the last change to the znode's list of children. */
  readonly pzxid: bigint;
  readonly ctime: number;
  readonly mtime: number;
  readonly version: number;
  /** The number of children ever created, which is the sequence number of the next sequential child. */
  readonly creates: number;
  /** The session of an ephemeral node, or 0. */
  readonly owner: bigint;
}

export interface TransactionContext {
  readonly zxid: bigint;
  /** Wall time of the leader. */
  readonly timeMs: number;
  readonly sessionId: bigint;
}

export interface TreeOutcome {
  readonly outcome: MultiOutcome;
  /** The watch events, in order. Child-list events are omitted, because each creation and deletion implies one. */
  readonly events: readonly WatchEvent[];
}

const NOTHING = new Uint8Array(0);
const NO_OWNER = 0n;
const SEQUENCE_DIGITS = 10;
/** The znodes that always exist and cannot be deleted. */
const BUILT_IN: readonly string[] = [ROOT, "/zookeeper", "/zookeeper/config", "/zookeeper/quota"];

export class DataTree {
  readonly #nodes = new Map<string, TreeNode>();
  /** Names of children, for nodes that have any. */
  readonly #children = new Map<string, Set<string>>();
  readonly #ephemerals = new Map<bigint, Set<string>>();
  /** The previous znodes that the current transaction has replaced, for a rollback. */
  #replaced: { readonly path: string; readonly node: TreeNode | undefined }[] = [];
  #events: WatchEvent[] = [];
  #dataBytes = 0;
  #ephemeralCount = 0;

  constructor(nodes: Iterable<TreeNode> = BUILT_IN.map((path) => newNode(path))) {
    for (const node of nodes) this.#put(node.path, node);
    this.#replaced = [];
    assert(this.#nodes.has(ROOT), "a tree has a root");
  }

  get size(): number {
    return this.#nodes.size;
  }

  /** The approximate total size of all paths and data. */
  get dataBytes(): number {
    return this.#dataBytes;
  }

  get ephemeralCount(): number {
    return this.#ephemeralCount;
  }

  /** Returns a new array of all znodes, which are immutable. */
  nodes(): TreeNode[] {
    return [...this.#nodes.values()];
  }

  node(path: string): TreeNode | undefined {
    return this.#nodes.get(path);
  }

  /** The names of a znode's children, in no particular order. */
  children(path: string): ReadonlySet<string> {
    return this.#children.get(path) ?? NO_CHILDREN;
  }

  ephemeralsOf(sessionId: bigint): readonly string[] {
    return [...(this.#ephemerals.get(sessionId) ?? [])].sort();
  }

  stat(node: TreeNode): Stat {
    const numChildren = this.children(node.path).size;
    return {
      czxid: node.czxid,
      mzxid: node.mzxid,
      ctime: node.ctime,
      mtime: node.mtime,
      version: node.version,
      // Counts child creations and deletions, and starts at -1 for the root, as in ZooKeeper.
      cversion: (node.creates * 2 - numChildren) | 0,
      aversion: 0,
      ephemeralOwner: node.owner,
      dataLength: node.data.length,
      numChildren,
      pzxid: node.pzxid,
    };
  }

  /** Applies all changes, or none. */
  transact(changes: readonly Change[], context: TransactionContext): TreeOutcome {
    this.#replaced = [];
    this.#events = [];
    const results: ChangeResult[] = [];
    for (const change of changes) {
      const result = this.#change(change, context);
      if (typeof result !== "string") {
        results.push(result);
        continue;
      }
      this.#rollBack();
      const at = results.length;
      const errors = changes.map((_, i) => (i < at ? null : i === at ? result : "runtime-inconsistency"));
      return { outcome: { ok: false, errors }, events: [] };
    }
    return { outcome: { ok: true, results }, events: this.#events };
  }

  /** Deletes the session's ephemeral znodes in one transaction. */
  endSession(sessionId: bigint, zxid: bigint): readonly WatchEvent[] {
    this.#replaced = [];
    this.#events = [];
    for (const path of this.ephemeralsOf(sessionId)) this.#remove(path, zxid);
    return this.#events;
  }

  #change(change: Change, context: TransactionContext): ChangeResult | ZkError {
    if (change.kind === "create") return this.#create(change, context);
    const { path, version } = change;
    const isDeletion = change.kind === "delete"; // ZooKeeper validates the path of a deletion less strictly
    if (isDeletion && (BUILT_IN.includes(path) || !path.startsWith("/"))) return "bad-arguments";
    const node = this.#nodes.get(path);
    if (node === undefined) return isDeletion || pathError(path) === null ? "no-node" : "bad-arguments";
    if (version !== -1 && version !== node.version) return "bad-version"; // -1 matches any
    switch (change.kind) {
      case "delete":
        if (this.children(path).size > 0) return "not-empty";
        this.#remove(path, context.zxid);
        return { kind: "delete" };
      case "setData": {
        const { zxid: mzxid, timeMs: mtime } = context;
        const next = { ...node, data: change.data, version: (node.version + 1) | 0, mzxid, mtime };
        this.#put(path, next);
        this.#events.push({ kind: "changed", path });
        return { kind: "setData", stat: this.stat(next) };
      }
      case "check":
        return { kind: "check" };
      default:
        return unreachable(change);
    }
  }

  #create(change: Extract<Change, { kind: "create" }>, context: TransactionContext): ChangeResult | ZkError {
    if (!change.path.startsWith("/")) return "bad-arguments";
    const parentPath = parentOf(change.path);
    const parent = this.#nodes.get(parentPath);
    if (parent === undefined) return pathError(parentPath) === null ? "no-node" : "bad-arguments";
    const path =
      change.sequential === true ? change.path + String(parent.creates).padStart(SEQUENCE_DIGITS, "0") : change.path;
    if (pathError(path) !== null) return "bad-arguments";
    if (this.#nodes.has(path)) return "node-exists";
    if (parent.owner !== NO_OWNER) return "no-children-for-ephemerals";
    const node = newNode(path, change.data, context, change.ephemeral === true ? context.sessionId : NO_OWNER);
    this.#put(parentPath, { ...parent, creates: parent.creates + 1, pzxid: context.zxid });
    this.#put(path, node);
    this.#events.push({ kind: "created", path });
    return { kind: "create", path, stat: this.stat(node) };
  }

  #remove(path: string, zxid: bigint): void {
    const parentPath = parentOf(path);
    const parent = this.#nodes.get(parentPath);
    assert(parent !== undefined, "a node has a parent");
    this.#put(path, undefined);
    this.#put(parentPath, { ...parent, pzxid: zxid });
    this.#events.push({ kind: "deleted", path });
  }

  #rollBack(): void {
    const replaced = this.#replaced;
    this.#replaced = [];
    for (const { path, node } of replaced.reverse()) this.#put(path, node);
  }

  /** The only place where a node is added, replaced or removed. */
  #put(path: string, node: TreeNode | undefined): void {
    const was = this.#nodes.get(path);
    this.#replaced.push({ path, node: was });
    if (node === undefined) this.#nodes.delete(path);
    else this.#nodes.set(path, node);
    this.#dataBytes += (node === undefined ? 0 : bytesOf(node)) - (was === undefined ? 0 : bytesOf(was));
    if (was === undefined && node !== undefined) this.#link(node);
    else if (was !== undefined && node === undefined) this.#unlink(was);
  }

  #link({ path, owner }: TreeNode): void {
    if (path !== ROOT) addTo(this.#children, parentOf(path), nameOf(path));
    if (owner === NO_OWNER) return;
    addTo(this.#ephemerals, owner, path);
    this.#ephemeralCount++;
  }

  #unlink({ path, owner }: TreeNode): void {
    removeFrom(this.#children, parentOf(path), nameOf(path));
    if (owner === NO_OWNER) return;
    removeFrom(this.#ephemerals, owner, path);
    this.#ephemeralCount--;
  }
}

const NO_CHILDREN: ReadonlySet<string> = new Set<string>();

function newNode(
  path: string,
  data: Uint8Array = NOTHING,
  { zxid, timeMs } = { zxid: 0n, timeMs: 0 },
  owner = NO_OWNER,
): TreeNode {
  return {
    path,
    data,
    czxid: zxid,
    mzxid: zxid,
    pzxid: zxid,
    ctime: timeMs,
    mtime: timeMs,
    version: 0,
    creates: 0,
    owner,
  };
}

function bytesOf(node: TreeNode): number {
  return node.path.length + node.data.length;
}
