/**
 * Sends changes to the connections that watch them. A watch ends with its connection: the client sets it again on the
 * next one.
 */
import type { WatchEvent } from "../wire/messages.js";
import { parentOf, ROOT } from "../wire/paths.js";

/** `data` and `children` fire once; `persistent` and `recursive` remain set. */
export type WatchKind = "data" | "children" | "persistent" | "recursive";

export class Watches<Watcher> {
  readonly #tables: { readonly [kind in WatchKind]: WatchTable<Watcher> } = {
    data: new WatchTable(),
    children: new WatchTable(),
    persistent: new WatchTable(),
    recursive: new WatchTable(),
  };

  constructor(readonly send: (watchers: ReadonlySet<Watcher>, event: WatchEvent) => void) {}

  /** The number of watches as ZooKeeper counts them: persistent ones are in both of its tables. */
  get size(): number {
    const { data, children, persistent, recursive } = this.#tables;
    return data.size + children.size + 2 * (persistent.size + recursive.size);
  }

  add(kind: WatchKind, path: string, watcher: Watcher): void {
    this.#tables[kind].add(path, watcher);
  }

  remove(watcher: Watcher): void {
    for (const table of Object.values(this.#tables)) table.remove(watcher);
  }

  /** Sends one event to each watcher of the node, and then to the watchers of its parent's children. */
  changed(event: WatchEvent): void {
    if (this.size === 0) return;
    const { data, children, persistent, recursive } = this.#tables;
    const { kind, path } = event;
    const watchers = [...data.take(path), ...persistent.at(path)];
    if (kind === "deleted") watchers.push(...children.take(path));
    if (recursive.size > 0) for (const above of withAncestors(path)) watchers.push(...recursive.at(above));
    if (watchers.length > 0) this.send(new Set(watchers), event);
    if (kind === "changed") return;
    const parent = parentOf(path);
    const listing = [...children.take(parent), ...persistent.at(parent)];
    if (listing.length > 0) this.send(new Set(listing), { kind: "children", path: parent });
  }
}

function* withAncestors(path: string): Iterable<string> {
  for (let at = path; at !== ROOT; at = parentOf(at)) yield at;
  yield ROOT;
}

class WatchTable<Watcher> {
  readonly #byPath = new Map<string, Set<Watcher>>();
  readonly #byWatcher = new Map<Watcher, Set<string>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(path: string, watcher: Watcher): void {
    if (this.#byPath.get(path)?.has(watcher) === true) return;
    this.#size++;
    addTo(this.#byPath, path, watcher);
    addTo(this.#byWatcher, watcher, path);
  }

  at(path: string): Iterable<Watcher> {
    return this.#byPath.get(path) ?? [];
  }

  /** Removes and returns a path's one-shot watchers, which are about to be notified. */
  take(path: string): Iterable<Watcher> {
    const watchers = this.#byPath.get(path);
    if (watchers === undefined) return [];
    this.#byPath.delete(path);
    this.#size -= watchers.size;
    for (const watcher of watchers) removeFrom(this.#byWatcher, watcher, path);
    return watchers;
  }

  remove(watcher: Watcher): void {
    for (const path of this.#byWatcher.get(watcher) ?? []) {
      removeFrom(this.#byPath, path, watcher);
      this.#size--;
    }
    this.#byWatcher.delete(watcher);
  }
}

// These two functions keep a map of sets, none of which is empty.

export function addTo<K, T>(sets: Map<K, Set<T>>, key: K, item: T): void {
  const set = sets.get(key);
  if (set === undefined) sets.set(key, new Set([item]));
  else set.add(item);
}

export function removeFrom<K, T>(sets: Map<K, Set<T>>, key: K, item: T): void {
  const set = sets.get(key);
  set?.delete(item);
  if (set?.size === 0) sets.delete(key);
}
