/** A client that operates directly on an in-memory tree, for tests about znodes rather than connections. */
import type { ZkResult, ZkMultiResult, ZooKeeper } from "../../../src/controller/zookeeper/client/client.js";
import { Counters } from "../../../src/controller/zookeeper/client/connection.js";
import type { ZkState } from "../../../src/controller/zookeeper/client/session.js";
import { DataTree } from "../../../src/controller/zookeeper/server/data-tree.js";
import type { Change, ChangeResult, Stat, ZkError } from "../../../src/controller/zookeeper/wire/messages.js";

export class TreeClient implements ZooKeeper {
  readonly state: ZkState = "connected";
  readonly sessionId = 1n;
  readonly negotiatedMs = 2_000;
  readonly lastContactMs = 0;
  readonly awaits = null;
  readonly connected = null;
  readonly counters = new Counters();
  zxid = 0n;

  constructor(readonly tree = new DataTree()) {}

  /** Applies the changes synchronously. */
  now(changes: readonly Change[]): ZkMultiResult {
    const { outcome } = this.tree.transact(changes, { zxid: ++this.zxid, timeMs: 0, sessionId: this.sessionId });
    if (outcome.ok) return { ok: true, value: outcome.results, zxid: this.zxid };
    const at = outcome.errors.findIndex((one) => one !== null);
    return { ok: false, error: outcome.errors[at] ?? "system-error", at };
  }

  get(path: string): Promise<ZkResult<{ readonly data: Uint8Array; readonly stat: Stat }>> {
    const node = this.tree.node(path);
    return this.#answer(node === undefined ? "no-node" : { data: node.data, stat: this.tree.stat(node) });
  }

  exists(path: string): Promise<ZkResult<Stat | null>> {
    const node = this.tree.node(path);
    return this.#answer(node === undefined ? null : this.tree.stat(node));
  }

  children(path: string): Promise<ZkResult<{ readonly names: readonly string[]; readonly stat: Stat }>> {
    const node = this.tree.node(path);
    return this.#answer(
      node === undefined ? "no-node" : { names: [...this.tree.children(path)], stat: this.tree.stat(node) },
    );
  }

  create(
    path: string,
    data: Uint8Array,
    { ephemeral = false, sequential = false } = {},
  ): Promise<ZkResult<{ readonly path: string; readonly stat: Stat }>> {
    return this.#one({ kind: "create", path, data, ephemeral, sequential }, (done) =>
      done.kind === "create" && done.stat !== null ? { path: done.path, stat: done.stat } : "system-error",
    );
  }

  set(path: string, data: Uint8Array, version = -1): Promise<ZkResult<Stat>> {
    return this.#one({ kind: "setData", path, data, version }, (done) =>
      done.kind === "setData" ? done.stat : "system-error",
    );
  }

  delete(path: string, version = -1): Promise<ZkResult<null>> {
    return this.#one({ kind: "delete", path, version }, () => null);
  }

  multi(changes: readonly Change[]): Promise<ZkMultiResult> {
    return Promise.resolve(this.now(changes));
  }

  sync(): Promise<ZkResult<null>> {
    return this.#answer(null);
  }

  watch(): Promise<ZkResult<null>> {
    return this.#answer(null);
  }

  onEvent(): void {
    // No other client changes the tree, so there are no events.
  }

  onState(): void {
    // This client is always connected.
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  abandon(): void {
    // There are no resources to release.
  }

  #one<T>(change: Change, take: (result: ChangeResult) => T | ZkError): Promise<ZkResult<T>> {
    const answer = this.now([change]);
    const [result] = answer.ok ? answer.value : [];
    return this.#answer<T>(answer.ok ? (result === undefined ? "system-error" : take(result)) : answer.error);
  }

  #answer<T>(value: T | ZkError): Promise<ZkResult<T>> {
    return Promise.resolve(
      // Successful values are never strings.
      typeof value === "string" ? { ok: false, error: value as ZkError } : { ok: true, value, zxid: this.zxid },
    );
  }
}
