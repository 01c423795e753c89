/** Serves reads from this server's tree. A watch is set synchronously with its read, so that no change is missed. */
import type { JuteReader } from "../wire/jute.js";
import { OPCODES, readSetWatches, WATCH_MODES, writeStat, type SetWatches, type WatchEvent } from "../wire/messages.js";
import { EMPTY, type Response } from "./responses.js";
import type { DataTree, TreeNode } from "./data-tree.js";
import type { Watches } from "./watches.js";

export interface Readable<Watcher> {
  readonly tree: DataTree;
  readonly watches: Watches<Watcher>;
}

/**
 * @param sendEvent for events that a client has missed while it was disconnected
 * @throws JuteError for a request that cannot be read
 */
export function handleRead<Watcher>(
  opcode: number,
  from: JuteReader,
  { tree, watches }: Readable<Watcher>,
  watcher: Watcher,
  sendEvent: (event: WatchEvent) => void,
): Response {
  switch (opcode) {
    case OPCODES.ping:
      return EMPTY;
    case OPCODES.sync: {
      const path = from.text();
      return (out) => out.text(path); // the connection has waited for the sync
    }
    case OPCODES.exists: {
      const path = from.text();
      const node = tree.node(path);
      if (from.bool()) watches.add("data", path, watcher); // even if the znode does not exist yet
      return node === undefined ? "no-node" : (out) => writeStat(out, tree.stat(node));
    }
    case OPCODES.getData: {
      const path = from.text();
      const node = tree.node(path);
      if (node === undefined) return "no-node";
      if (from.bool()) watches.add("data", path, watcher);
      return (out) => writeStat(out.buffer(node.data), tree.stat(node));
    }
    case OPCODES.getChildren:
    case OPCODES.getChildren2: {
      const path = from.text();
      const node = tree.node(path);
      if (node === undefined) return "no-node";
      if (from.bool()) watches.add("children", path, watcher);
      return (out) => {
        out.list([...tree.children(path)], (name) => out.text(name));
        if (opcode === OPCODES.getChildren2) writeStat(out, tree.stat(node));
      };
    }
    case OPCODES.addWatch: {
      const path = from.text();
      const mode = WATCH_MODES[from.int()];
      if (mode === undefined) return "bad-arguments";
      watches.add(mode, path, watcher);
      return (out) => out.int(0); // an error code, as in ZooKeeper
    }
    case OPCODES.setWatches:
    case OPCODES.setWatches2: {
      const set = readSetWatches(from);
      for (const event of missedEvents(set, tree, (kind, path) => watches.add(kind, path, watcher))) sendEvent(event);
      return EMPTY;
    }
    default:
      return "unimplemented";
  }
}

/**
 * Restores watches after a reconnect. One-shot watches that missed a change fire now, and the others are set again.
 * Persistent watches do not report missed changes, so their clients must read again.
 */
function missedEvents(
  set: SetWatches,
  tree: DataTree,
  add: (kind: "data" | "children" | "persistent" | "recursive", path: string) => void,
): readonly WatchEvent[] {
  const events: WatchEvent[] = [];
  const fireOrSet = (paths: readonly string[], table: "data" | "children", since: (node: TreeNode) => bigint) => {
    for (const path of paths) {
      const node = tree.node(path);
      if (node === undefined) events.push({ kind: "deleted", path });
      else if (since(node) > set.relativeZxid) events.push({ kind: table === "data" ? "changed" : "children", path });
      else add(table, path);
    }
  };
  fireOrSet(set.data, "data", (node) => node.mzxid);
  for (const path of set.exist) {
    if (tree.node(path) === undefined) add("data", path);
    else events.push({ kind: "created", path });
  }
  fireOrSet(set.child, "children", (node) => node.pzxid);
  for (const path of set.persistent) add("persistent", path);
  for (const path of set.recursive) add("recursive", path);
  return events;
}
