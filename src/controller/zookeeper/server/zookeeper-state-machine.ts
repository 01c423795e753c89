/**
 * The Raft state machine for the znode tree and the sessions. Each request in an entry is a transaction with its own
 * zxid, even if it fails. Its outcome is delivered before the next request is executed, so a client's read reflects its
 * earlier requests and no later ones.
 */
import { bytesEqual } from "../../../platform/base/bytes.js";
import type { Leadership, StateMachine } from "../../raft/quorum-interfaces.js";
import { JuteError, JuteReader } from "../wire/jute.js";
import {
  CHANGE_KINDS,
  OPCODES,
  readChange,
  readMulti,
  type Change,
  type MultiOutcome,
  type WatchEvent,
  type ZkError,
} from "../wire/messages.js";
import { DataTree } from "./data-tree.js";
import { MEMBER_OPCODES, NO_CONNECTION, readEntry, type LoggedRequest } from "./log-entry.js";
import type { ConnectionKey, Session } from "./session-expiry.js";
import { readSnapshot, snapshotBlocks } from "./snapshot.js";

export type Outcome =
  /** The opened or resumed session, or null if it has expired or the password is wrong. */
  | { readonly kind: "session"; readonly session: Session | null }
  /** The opcodes of a multi's operations determine how their results are encoded. */
  | { readonly kind: "changes"; readonly outcome: MultiOutcome; readonly opcodes: readonly number[] }
  | { readonly kind: "closed" }
  | { readonly kind: "refused"; readonly error: ZkError };

export interface MachineHooks {
  /** Delivers a watch event, before the outcome of the request that caused it. */
  onEvent(event: WatchEvent): void;
  onOutcome(connection: ConnectionKey, outcome: Outcome): void;
  onSession(change: "opened" | "closed", session: Session): void;
  /** The session has expired, or was resumed on another connection. */
  onDetached(connection: ConnectionKey): void;
  /** Called when all entries up to `index` have been applied. */
  onApplied(index: number): void;
  /** A snapshot has replaced the state: no events were raised for its changes. */
  onRestored(): void;
  onLeadership(change: Leadership): void;
}

/** The term is the upper half of a zxid, as the epoch is in ZooKeeper. */
const TERM_BITS = 32n;

export class ZooKeeperStateMachine implements StateMachine {
  #tree = new DataTree();
  #sessions = new Map<bigint, Session>();
  #zxid = 0n;

  constructor(readonly hooks: MachineHooks) {}

  get tree(): DataTree {
    return this.#tree;
  }

  get sessions(): ReadonlyMap<bigint, Session> {
    return this.#sessions;
  }

  /** The zxid of the last transaction. */
  get zxid(): bigint {
    return this.#zxid;
  }

  apply(entry: {
    readonly index: number;
    readonly term: number;
    readonly kind: string;
    readonly payload: Uint8Array;
  }): void {
    if (entry.kind === "data") this.#execute(entry);
    this.hooks.onApplied(entry.index);
  }

  #execute(entry: { readonly term: number; readonly payload: Uint8Array }): void {
    const first = BigInt(entry.term) << TERM_BITS;
    if (first > this.#zxid) this.#zxid = first;
    const { timeMs, requests } = readEntry(entry.payload);
    for (const request of requests) {
      this.#zxid++;
      this.hooks.onOutcome(request.connection, this.#perform(request, timeMs));
    }
  }

  #perform(request: LoggedRequest, timeMs: number): Outcome {
    const { connection, sessionId, opcode, body } = request;
    if (opcode === MEMBER_OPCODES.openSession || opcode === MEMBER_OPCODES.resumeSession)
      return { kind: "session", session: this.#begin(request) };
    const session = this.#sessions.get(sessionId);
    if (session === undefined) return { kind: "refused", error: "session-expired" };
    if (connection === NO_CONNECTION && opcode === OPCODES.closeSession) {
      this.#end(session);
      this.hooks.onDetached(session.connection);
      return { kind: "closed" };
    }
    if (session.connection !== connection) return { kind: "refused", error: "session-moved" };
    if (opcode === OPCODES.closeSession) {
      this.#end(session);
      return { kind: "closed" };
    }
    const operations = readOperations(opcode, body);
    if (operations === null) return { kind: "refused", error: "marshalling-error" };
    const changes = operations.map(({ change }) => change);
    const { outcome, events } = this.#tree.transact(changes, { zxid: this.#zxid, timeMs, sessionId });
    for (const event of events) this.hooks.onEvent(event);
    return { kind: "changes", outcome, opcodes: operations.map((one) => one.opcode) };
  }

  #begin({ connection, sessionId, opcode, body }: LoggedRequest): Session | null {
    const from = new JuteReader(body);
    const requested = { timeoutMs: from.int(), password: from.buffer() ?? new Uint8Array(0), connection };
    const isNew = opcode === MEMBER_OPCODES.openSession;
    const before = isNew ? undefined : this.#sessions.get(sessionId);
    if (!isNew && (before === undefined || !bytesEqual(before.password, requested.password))) return null;
    const session = { id: before?.id ?? this.#zxid, ...requested }; // a zxid is unique
    this.#sessions.set(session.id, session);
    if (before !== undefined) this.hooks.onDetached(before.connection);
    this.hooks.onSession("opened", session);
    return session;
  }

  #end(session: Session): void {
    this.#sessions.delete(session.id);
    for (const event of this.#tree.endSession(session.id, this.#zxid)) this.hooks.onEvent(event);
    this.hooks.onSession("closed", session);
  }

  snapshot(): Iterator<Uint8Array> {
    return snapshotBlocks({ zxid: this.#zxid, sessions: [...this.#sessions.values()], nodes: this.#tree.nodes() });
  }

  async restore(point: { readonly index: number }, blocks: AsyncIterable<Uint8Array>): Promise<void> {
    const { zxid, sessions, nodes } = await readSnapshot(blocks);
    this.#zxid = zxid;
    this.#sessions = new Map(sessions.map((session) => [session.id, session]));
    this.#tree = new DataTree(nodes);
    this.hooks.onRestored();
    this.hooks.onApplied(point.index);
  }

  leadership(change: Leadership): void {
    this.hooks.onLeadership(change);
  }
}

/** Decodes a write request, or returns null if it is malformed. Every server decodes it here, with the same result. */
function readOperations(
  opcode: number,
  body: Uint8Array,
): readonly { readonly opcode: number; readonly change: Change }[] | null {
  try {
    const from = new JuteReader(body);
    if (opcode === OPCODES.multi) return readMulti(from);
    const kind = CHANGE_KINDS.get(opcode);
    return kind === undefined ? null : [{ opcode, change: readChange(from, kind) }];
  } catch (error) {
    if (error instanceof JuteError) return null;
    throw error;
  }
}
