/**
 * A minimal ZooKeeper client, with only the operations that cluster coordination needs. Paths are relative to the
 * chroot of the connect string.
 *
 *     client.ts      operations, the chroot
 *     session.ts     one session over many connections: request-queue.ts, watches.ts, server-selector.ts
 *     connection.ts  one connection: frames, pings, timeouts
 */
import type { World } from "../../../platform/world/world.js";
import { JuteError, type JuteReader, type JuteWriter } from "../wire/jute.js";
import {
  type Change,
  type ChangeResult,
  OPCODES,
  readMultiOutcome,
  readStat,
  type Stat,
  WATCH_MODES,
  type WatchEvent,
  type WatchMode,
  writeChange,
  writeMulti,
  type ZkError,
} from "../wire/messages.js";
import { pathError } from "../wire/paths.js";
import type { Counters } from "./connection.js";
import type { Reply } from "./request-queue.js";
import { Session, type ZkState, type ZooKeeperConfig } from "./session.js";

/** After `connection-loss`, a write may have been executed. `zxid` is the server's last applied transaction. */
export type ZkResult<T> =
  { readonly ok: true; readonly value: T; readonly zxid: bigint } | { readonly ok: false; readonly error: ZkError };

export type ZkMultiResult =
  | { readonly ok: true; readonly value: readonly ChangeResult[]; readonly zxid: bigint }
  /** `at` is the index of the failed operation, or -1 if the whole request failed. */
  | { readonly ok: false; readonly error: ZkError; readonly at: number };

/** The client's public interface, so that tests can substitute an implementation. */
export type ZooKeeper = Pick<ZooKeeperClient, keyof ZooKeeperClient>;

const ANY_VERSION = -1;
const NO_DATA = new Uint8Array(0);
const nothing = (): null => null;

/** Starts connecting immediately, and retries until the client is closed. */
export function connectZooKeeper(world: World, config: ZooKeeperConfig): ZooKeeper {
  return new ZooKeeperClient(world, config);
}

/**
 * Replies arrive in order. When the connection is lost, all pending requests fail with `connection-loss`, so that no
 * request is executed after an earlier one was lost. Requests made while disconnected wait indefinitely, and fail with
 * `session-expired` once the session has expired. Some requests are rejected locally: with `bad-arguments` for an
 * invalid path or a size above 1 MiB, and with `throttled` if too many are queued.
 */
class ZooKeeperClient {
  readonly #chroot: string;
  readonly #session: Session;
  readonly #eventListeners: ((event: WatchEvent) => void)[] = [];
  readonly #stateListeners: ((state: ZkState) => void)[] = [];

  constructor(world: World, config: ZooKeeperConfig) {
    this.#chroot = config.chroot;
    this.#session = new Session(world, config);
    this.#session.onState = (state) => {
      for (const listener of this.#stateListeners) listener(state);
    };
    this.#session.onEvent = ({ kind, path }) => {
      const event = { kind, path: withoutChroot(this.#chroot, path) };
      for (const listener of this.#eventListeners) listener(event);
    };
  }

  get state(): ZkState {
    return this.#session.state;
  }

  /** 0 before the first connection. */
  get sessionId(): bigint {
    return this.#session.id;
  }

  /** The session timeout that the servers have granted; 0 before the first connection. */
  get negotiatedMs(): number {
    return this.#session.negotiatedMs;
  }

  /**
   * The send time of the latest acknowledged request, or -Infinity if there is none. The session remains valid for at
   * least `negotiatedMs` after that.
   */
  get lastContactMs(): number {
    return this.#session.lastContactMs;
  }

  /** A message that explains why the client is disconnected, or null while it is connected. */
  get awaits(): string | null {
    return this.#session.awaits;
  }

  /** The connected server, and the highest zxid that the client has seen. */
  get connected(): Session["connected"] {
    return this.#session.connected;
  }

  get counters(): Readonly<Counters> {
    return this.#session.counters;
  }

  get(path: string): Promise<ZkResult<{ readonly data: Uint8Array; readonly stat: Stat }>> {
    return this.#read(OPCODES.getData, path, (from) => ({ data: from.buffer() ?? NO_DATA, stat: readStat(from) }));
  }

  exists(path: string): Promise<ZkResult<Stat | null>> {
    return this.#read<Stat | null>(OPCODES.exists, path, readStat, { "no-node": null });
  }

  children(path: string): Promise<ZkResult<{ readonly names: readonly string[]; readonly stat: Stat }>> {
    return this.#read(OPCODES.getChildren2, path, (from) => ({
      names: from.list(() => from.text()),
      stat: readStat(from),
    }));
  }

  /** @returns the created path, which includes the sequence number of a sequential znode */
  create(
    path: string,
    data: Uint8Array,
    { ephemeral = false, sequential = false } = {},
  ): Promise<ZkResult<{ readonly path: string; readonly stat: Stat }>> {
    return this.#change(OPCODES.create2, { kind: "create", path, data, ephemeral, sequential }, (from) => ({
      path: withoutChroot(this.#chroot, from.text()),
      stat: readStat(from),
    }));
  }

  set(path: string, data: Uint8Array, version = ANY_VERSION): Promise<ZkResult<Stat>> {
    return this.#change(OPCODES.setData, { kind: "setData", path, data, version }, readStat);
  }

  delete(path: string, version = ANY_VERSION): Promise<ZkResult<null>> {
    return this.#change(OPCODES.delete, { kind: "delete", path, version }, nothing);
  }

  /** Executes all operations, or none. */
  multi(changes: readonly Change[]): Promise<ZkMultiResult> {
    const invalid = changes.findIndex(isInvalid);
    if (invalid >= 0) return Promise.resolve({ ok: false, error: "bad-arguments", at: invalid });
    const write = (out: JuteWriter): void =>
      writeMulti(
        out,
        changes.map((change) => this.#withChroot(change)),
      );
    this.#session.counters.writes++;
    return this.#session.ask<ZkMultiResult>(OPCODES.multi, write, (reply) => {
      const response = parseReply(reply, readMultiOutcome);
      if (!response.ok) return { ...response, at: -1 };
      if (!response.value.ok) return multiError(response.value.errors);
      return {
        ok: true,
        value: response.value.results.map((result) => this.#withoutChroot(result)),
        zxid: response.zxid,
      };
    });
  }

  /** Later reads are at least as new as the leader's state at the time of this call. */
  sync(path: string): Promise<ZkResult<null>> {
    return this.#ask(OPCODES.sync, path, (out, fullPath) => out.text(fullPath), nothing);
  }

  /**
   * Sets a watch that persists across connections until the client is closed. Changes while disconnected raise no
   * event, so callers must read again on each `connected`. Events are ordered by transaction: an event precedes any
   * reply that reflects its change, and follows older replies. A server older than 3.6 responds with `unimplemented`,
   * and then closes the connection.
   */
  watch(path: string, mode: WatchMode): Promise<ZkResult<null>> {
    const write = (out: JuteWriter, fullPath: string) => out.text(fullPath).int(WATCH_MODES.indexOf(mode));
    return this.#ask(OPCODES.addWatch, path, write, () => {
      this.#session.watches.add(withChroot(this.#chroot, path), mode);
      return null;
    });
  }

  onEvent(listener: (event: WatchEvent) => void): void {
    this.#eventListeners.push(listener);
  }

  onState(listener: (state: ZkState) => void): void {
    this.#stateListeners.push(listener);
  }

  /**
   * Ends the session after pending requests have completed. Its ephemeral znodes are deleted immediately if a server
   * responds within a second.
   */
  close(): Promise<void> {
    return this.#session.close();
  }

  /** Closes only the connection. The session remains until it expires, as after a crash. */
  abandon(): void {
    if (this.#session.state !== "closed") this.#session.end("closed");
  }

  #read<T>(
    opcode: number,
    path: string,
    read: (from: JuteReader) => T,
    errorResults?: ErrorResults<T>,
  ): Promise<ZkResult<T>> {
    // The request sets no one-shot watch.
    return this.#ask(opcode, path, (out, fullPath) => out.text(fullPath).bool(false), read, errorResults);
  }

  #change<T>(opcode: number, change: Change, read: (from: JuteReader) => T): Promise<ZkResult<T>> {
    if (isInvalid(change)) return Promise.resolve({ ok: false, error: "bad-arguments" });
    this.#session.counters.writes++;
    const write = (out: JuteWriter): void => writeChange(out, this.#withChroot(change));
    return this.#session.ask(opcode, write, (reply) => parseReply(reply, read));
  }

  #ask<T>(
    opcode: number,
    path: string,
    write: (out: JuteWriter, fullPath: string) => void,
    read: (from: JuteReader) => T,
    errorResults: ErrorResults<T> = {},
  ): Promise<ZkResult<T>> {
    if (pathError(path) !== null) return Promise.resolve({ ok: false, error: "bad-arguments" });
    const fullPath = withChroot(this.#chroot, path);
    return this.#session.ask(
      opcode,
      (out) => write(out, fullPath),
      (reply) => parseReply(reply, read, errorResults),
    );
  }

  #withChroot<C extends Change>(change: C): C {
    return { ...change, path: withChroot(this.#chroot, change.path) };
  }

  #withoutChroot(result: ChangeResult): ChangeResult {
    return result.kind === "create" ? { ...result, path: withoutChroot(this.#chroot, result.path) } : result;
  }
}

/** @param chroot empty, or a path without a trailing slash */
function withChroot(chroot: string, path: string): string {
  return path === "/" && chroot !== "" ? chroot : chroot + path;
}

function withoutChroot(chroot: string, path: string): string {
  return path.startsWith(chroot) ? path.slice(chroot.length) || "/" : path;
}

/** Errors that are regular results of an operation. */
type ErrorResults<T> = { readonly [error in ZkError]?: T };

function parseReply<T>(reply: Reply, read: (from: JuteReader) => T, errorResults: ErrorResults<T> = {}): ZkResult<T> {
  const { zxid } = reply;
  if (!reply.ok) {
    const value = errorResults[reply.error];
    return value === undefined ? { ok: false, error: reply.error } : { ok: true, value, zxid };
  }
  try {
    return { ok: true, value: read(reply.body), zxid };
  } catch (error) {
    if (error instanceof JuteError) return { ok: false, error: "marshalling-error" };
    throw error;
  }
}

/** The path of a sequential node gets a number at its end, so it may end with a slash. */
function isInvalid(change: Change): boolean {
  const isNumbered = change.kind === "create" && change.sequential;
  return pathError(isNumbered ? `${change.path}0` : change.path) !== null;
}

/** The operations before the failed one have no error, those after it `runtime-inconsistency`. */
function multiError(errors: readonly (ZkError | null)[]): ZkMultiResult {
  const at = errors.findIndex((error) => error !== null && error !== "runtime-inconsistency");
  return { ok: false, error: errors[at] ?? "system-error", at };
}

/**
 * Creates the missing nodes of the chroot, in a separate session: nothing can be created below a chroot that does not
 * exist. Kafka's brokers do so at startup.
 */
export async function createChroot(world: World, config: ZooKeeperConfig): Promise<ZkResult<null>> {
  const names = config.chroot.split("/").slice(1);
  if (names.length === 0) return { ok: true, value: null, zxid: 0n };
  const root = connectZooKeeper(world, { ...config, chroot: "" });
  let zxid = 0n;
  try {
    for (let depth = 1; depth <= names.length; depth++) {
      const response = await root.create(`/${names.slice(0, depth).join("/")}`, new Uint8Array(0));
      if (response.ok) zxid = response.zxid;
      else if (response.error !== "node-exists") return response;
    }
    return { ok: true, value: null, zxid };
  } finally {
    await root.close();
  }
}
