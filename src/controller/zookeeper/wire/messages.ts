/**
 * Encodes and decodes the ZooKeeper protocol messages that cluster coordination needs, for both the client and the
 * server. Persistent watches require ZooKeeper 3.6 or later.
 *
 *     frame: length │ header: xid, opcode │ request          client ──▶ server
 *     frame: length │ header: xid, zxid, error │ response    server ──▶ client; xid -1 is a watch event
 */
import { JuteError, type JuteReader, type JuteWriter } from "./jute.js";

export const OPCODES = {
  create: 1,
  delete: 2,
  exists: 3,
  getData: 4,
  setData: 5,
  getChildren: 8,
  sync: 9,
  ping: 11,
  getChildren2: 12,
  check: 13,
  multi: 14,
  create2: 15,
  setWatches: 101,
  setWatches2: 105,
  addWatch: 106,
  closeSession: -11,
} as const;

/** xids of messages outside the sequence of requests. */
export const XIDS = { notification: -1, ping: -2, setWatches: -8 } as const;

export const ERRORS = {
  ok: 0,
  "system-error": -1,
  "connection-loss": -4,
  "marshalling-error": -5,
  unimplemented: -6,
  "operation-timeout": -7,
  "bad-arguments": -8,
  "no-node": -101,
  "no-auth": -102,
  "bad-version": -103,
  "no-children-for-ephemerals": -108,
  "node-exists": -110,
  "not-empty": -111,
  "session-expired": -112,
  "invalid-acl": -114,
  "session-moved": -118,
  /** Not executed, due to overload. */
  throttled: -127,
  /** An operation in a multi was not executed, because another one failed. */
  "runtime-inconsistency": -2,
} as const;

export type ZkError = Exclude<keyof typeof ERRORS, "ok">;

/** Unknown codes are system errors. */
export function errorOf(code: number): ZkError | null {
  if (code === 0) return null;
  const found = Object.entries(ERRORS).find(([, value]) => value === code);
  return found === undefined ? "system-error" : (found[0] as ZkError);
}

/** The metadata of a znode. */
export interface Stat {
  /** The zxids of the znode's creation and of its last data change. */
  readonly czxid: bigint;
  readonly mzxid: bigint;
  readonly ctime: number;
  readonly mtime: number;
  /** Incremented with each change of the data, for compare-and-set. */
  readonly version: number;
  readonly cversion: number;
  readonly aversion: number;
  /** The session of an ephemeral node, or 0. */
  readonly ephemeralOwner: bigint;
  readonly dataLength: number;
  readonly numChildren: number;
  readonly pzxid: bigint;
}

export function writeStat(out: JuteWriter, stat: Stat): void {
  out.long(stat.czxid).long(stat.mzxid).long(BigInt(stat.ctime)).long(BigInt(stat.mtime));
  out.int(stat.version).int(stat.cversion).int(stat.aversion).long(stat.ephemeralOwner);
  out.int(stat.dataLength).int(stat.numChildren).long(stat.pzxid);
}

export function readStat(from: JuteReader): Stat {
  return {
    czxid: from.long(),
    mzxid: from.long(),
    ctime: Number(from.long()),
    mtime: Number(from.long()),
    version: from.int(),
    cversion: from.int(),
    aversion: from.int(),
    ephemeralOwner: from.long(),
    dataLength: from.int(),
    numChildren: from.int(),
    pzxid: from.long(),
  };
}

export interface ConnectRequest {
  readonly lastZxidSeen: bigint;
  readonly timeoutMs: number;
  /** 0 for a new session. */
  readonly sessionId: bigint;
  readonly password: Uint8Array;
}

export function writeConnectRequest(out: JuteWriter, request: ConnectRequest): void {
  out.int(0).long(request.lastZxidSeen).int(request.timeoutMs).long(request.sessionId).buffer(request.password);
  out.bool(false); // a read-only server is not acceptable
}

export function readConnectRequest(from: JuteReader): ConnectRequest {
  from.int();
  const request = {
    lastZxidSeen: from.long(),
    timeoutMs: from.int(),
    sessionId: from.long(),
    password: from.buffer() ?? new Uint8Array(16),
  };
  if (from.left > 0) from.bool(); // clients before 3.4 omit the read-only flag
  return request;
}

export interface ConnectResponse {
  /** The negotiated session timeout, or 0 if the session has expired. */
  readonly timeoutMs: number;
  readonly sessionId: bigint;
  readonly password: Uint8Array;
}

export function writeConnectResponse(out: JuteWriter, response: ConnectResponse): void {
  out.int(0).int(response.timeoutMs).long(response.sessionId).buffer(response.password).bool(false);
}

export function readConnectResponse(from: JuteReader): ConnectResponse {
  from.int();
  return { timeoutMs: from.int(), sessionId: from.long(), password: from.buffer() ?? new Uint8Array(16) };
}

/** A change of the tree, alone or as a part of a multi. Version -1 matches any. */
export type Change =
  | {
      readonly kind: "create";
      readonly path: string;
      readonly data: Uint8Array;
      /** Deleted with the session. */
      readonly ephemeral?: boolean;
      /** A number of ten digits is appended to the path. */
      readonly sequential?: boolean;
    }
  | { readonly kind: "delete"; readonly path: string; readonly version: number }
  | { readonly kind: "setData"; readonly path: string; readonly data: Uint8Array; readonly version: number }
  /** Changes nothing, and fails if the version differs. */
  | { readonly kind: "check"; readonly path: string; readonly version: number };

/** Grants access to everyone, because ZooKeeper ACLs are not supported. */
const OPEN_ACL = [{ perms: 31, scheme: "world", id: "anyone" }] as const;
const EPHEMERAL = 1;
const SEQUENTIAL = 2;

export function writeChange(out: JuteWriter, change: Change): void {
  out.text(change.path);
  if (change.kind === "create") {
    out.buffer(change.data);
    out.list(OPEN_ACL, ({ perms, scheme, id }) => out.int(perms).text(scheme).text(id));
    out.int((change.ephemeral === true ? EPHEMERAL : 0) | (change.sequential === true ? SEQUENTIAL : 0));
    return;
  }
  if (change.kind === "setData") out.buffer(change.data);
  out.int(change.version);
}

export function readChange(from: JuteReader, kind: Change["kind"]): Change {
  const path = from.text();
  if (kind === "create") {
    const data = from.buffer() ?? new Uint8Array(0);
    from.list(() => [from.int(), from.text(), from.text()]);
    const flags = from.int();
    if ((flags & ~(EPHEMERAL | SEQUENTIAL)) !== 0) throw new JuteError(`create mode ${flags} is not supported`);
    return { kind, path, data, ephemeral: (flags & EPHEMERAL) !== 0, sequential: (flags & SEQUENTIAL) !== 0 };
  }
  if (kind === "setData") return { kind, path, data: from.buffer() ?? new Uint8Array(0), version: from.int() };
  return { kind, path, version: from.int() };
}

/** The result of a change: the created path, and the node's stat. */
export type ChangeResult =
  | { readonly kind: "create"; readonly path: string; readonly stat: Stat | null }
  | { readonly kind: "setData"; readonly stat: Stat }
  | { readonly kind: "delete" | "check" };

/** Maps each write opcode to its kind of change. */
export const CHANGE_KINDS: ReadonlyMap<number, Change["kind"]> = new Map([
  [OPCODES.create, "create"],
  [OPCODES.create2, "create"],
  [OPCODES.delete, "delete"],
  [OPCODES.setData, "setData"],
  [OPCODES.check, "check"],
]);

/** The result of `create` is the path alone, that of `create2` includes the stat. */
export function writeChangeResult(out: JuteWriter, opcode: number, result: ChangeResult): void {
  if (result.kind === "create") out.text(result.path);
  if ("stat" in result && result.stat !== null && opcode !== OPCODES.create) writeStat(out, result.stat);
}

export function writeMulti(out: JuteWriter, changes: readonly Change[]): void {
  for (const change of changes) {
    const opcode = change.kind === "create" ? OPCODES.create2 : OPCODES[change.kind];
    out.int(opcode).bool(false).int(-1);
    writeChange(out, change);
  }
  out.int(-1).bool(true).int(-1);
}

/** Also returns each operation's opcode, because `create` and `create2` have different result formats. */
export function readMulti(from: JuteReader): { readonly opcode: number; readonly change: Change }[] {
  const changes: { readonly opcode: number; readonly change: Change }[] = [];
  for (;;) {
    const opcode = from.int();
    const done = from.bool();
    from.int();
    if (done) return changes;
    changes.push({ opcode, change: readChange(from, kindInMulti(opcode)) });
  }
}

/** Either all results, or the error of each operation, `null` for those that did not fail. */
export type MultiOutcome =
  | { readonly ok: true; readonly results: readonly ChangeResult[] }
  | { readonly ok: false; readonly errors: readonly (ZkError | null)[] };

/** @param opcodes the opcode of each operation in the request */
export function writeMultiOutcome(out: JuteWriter, outcome: MultiOutcome, opcodes: readonly number[]): void {
  if (outcome.ok) {
    outcome.results.forEach((result, i) => {
      const opcode = opcodes[i] ?? OPCODES.check;
      out.int(opcode).bool(false).int(0);
      writeChangeResult(out, opcode, result);
    });
  } else {
    for (const error of outcome.errors) {
      const code = error === null ? 0 : ERRORS[error];
      out.int(-1).bool(false).int(code).int(code);
    }
  }
  out.int(-1).bool(true).int(-1);
}

export function readMultiOutcome(from: JuteReader): MultiOutcome {
  const results: ChangeResult[] = [];
  const errors: (ZkError | null)[] = [];
  for (;;) {
    const opcode = from.int();
    const done = from.bool();
    from.int();
    if (done) return errors.length > 0 ? { ok: false, errors } : { ok: true, results };
    if (opcode === -1) {
      errors.push(errorOf(from.int()));
      continue;
    }
    const kind = kindInMulti(opcode);
    if (kind === "create")
      results.push({ kind, path: from.text(), stat: opcode === OPCODES.create2 ? readStat(from) : null });
    else if (kind === "setData") results.push({ kind, stat: readStat(from) });
    else results.push({ kind });
  }
}

/** @throws JuteError */
function kindInMulti(opcode: number): Change["kind"] {
  const kind = CHANGE_KINDS.get(opcode);
  if (kind === undefined) throw new JuteError(`opcode ${opcode} is not allowed in a multi`);
  return kind;
}

/**
 * `persistent` reports changes to a znode and to its list of children. `recursive` reports changes to a znode and all
 * its descendants, but no child-list events.
 */
export type WatchMode = "persistent" | "recursive";
export const WATCH_MODES: readonly WatchMode[] = ["persistent", "recursive"];

export type WatchEventKind = "created" | "deleted" | "changed" | "children";
const EVENT_KINDS: readonly (WatchEventKind | null)[] = [null, "created", "deleted", "changed", "children"];
const CONNECTED = 3;

export interface WatchEvent {
  readonly kind: WatchEventKind;
  readonly path: string;
}

export function writeWatchEvent(out: JuteWriter, { kind, path }: WatchEvent): void {
  out.int(EVENT_KINDS.indexOf(kind)).int(CONNECTED).text(path);
}

/** Returns null for a connection state event, which concerns no znode. */
export function readWatchEvent(from: JuteReader): WatchEvent | null {
  const kind = EVENT_KINDS[from.int()] ?? null;
  from.int();
  const path = from.text();
  return kind === null ? null : { kind, path };
}

/**
 * Sets one-shot and persistent watches again on a new connection. `relativeZxid`: the last transaction that the client
 * has seen.
 */
export interface SetWatches {
  readonly relativeZxid: bigint;
  readonly data: readonly string[];
  readonly exist: readonly string[];
  readonly child: readonly string[];
  readonly persistent: readonly string[];
  readonly recursive: readonly string[];
}

export function writeSetWatches(out: JuteWriter, watches: SetWatches): void {
  out.long(watches.relativeZxid);
  for (const paths of [watches.data, watches.exist, watches.child, watches.persistent, watches.recursive])
    out.list(paths, (path) => out.text(path));
}

export function readSetWatches(from: JuteReader): SetWatches {
  const paths = (): string[] => from.list(() => from.text());
  return {
    relativeZxid: from.long(),
    data: paths(),
    exist: paths(),
    child: paths(),
    persistent: from.left > 0 ? paths() : [], // absent in setWatches, the older request
    recursive: from.left > 0 ? paths() : [],
  };
}
