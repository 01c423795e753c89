/** A client with no automatic behavior, so that a test sees every message in the order of arrival. */
import type { Connection } from "../../../src/platform/world/network.js";
import type { World } from "../../../src/platform/world/world.js";
import { FrameSplitter } from "../../../src/protocol/wire/frame.js";
import { JuteReader, JuteWriter } from "../../../src/controller/zookeeper/wire/jute.js";
import {
  errorOf,
  OPCODES,
  readConnectResponse,
  readMultiOutcome,
  readStat,
  readWatchEvent,
  writeChange,
  writeConnectRequest,
  writeMulti,
  XIDS,
  type Change,
  type ConnectResponse,
  type MultiOutcome,
  type Stat,
  type ZkError,
} from "../../../src/controller/zookeeper/wire/messages.js";

export interface Reply {
  readonly xid: number;
  readonly zxid: bigint;
  readonly error: ZkError | null;
  readonly from: JuteReader;
}

type Write = (out: JuteWriter) => void;

export class RawClient {
  /** Received messages, in order: `#3` for the response to request 3, `deleted /a` for an event. */
  readonly log: string[] = [];
  session: ConnectResponse | null = null;
  ended = false;
  #next = 1;
  #greeted: ((response: ConnectResponse | null) => void) | null = null;
  readonly #waiting = new Map<number, (reply: Reply | null) => void>();
  readonly #splitter = new FrameSplitter(8 << 20);

  private constructor(readonly connection: Connection) {
    connection.onData((chunk) => {
      for (const frame of this.#splitter.push(chunk)) this.#onFrame(new JuteReader(frame));
    });
    connection.onDrain(() => undefined);
    connection.onFinish(() => connection.destroy());
    connection.onEnd(() => {
      this.ended = true;
      this.#greeted?.(null);
      for (const settle of this.#waiting.values()) settle(null);
    });
  }

  static async dial(world: World, at: { readonly host: string; readonly port: number }): Promise<RawClient> {
    return new RawClient(await world.network.connect({ ...at, timeoutMs: 5_000 }));
  }

  /** @returns null if the server closed the connection instead of responding */
  greet(timeoutMs: number, session: ConnectResponse | null = null, lastZxidSeen = 0n): Promise<ConnectResponse | null> {
    const out = new JuteWriter();
    const { sessionId, password } = session ?? { sessionId: 0n, password: new Uint8Array(16) };
    writeConnectRequest(out, { lastZxidSeen, timeoutMs, sessionId, password });
    this.connection.write([out.frame()]);
    return new Promise((resolve) => (this.#greeted = resolve));
  }

  /** Resolves to null if the connection closed before the response arrived. */
  ask(opcode: number, write: Write = () => undefined, xid = this.#next++): Promise<Reply | null> {
    const out = new JuteWriter().int(xid).int(opcode);
    write(out);
    if (this.ended) return Promise.resolve(null);
    this.connection.write([out.frame()]);
    return new Promise((resolve) => this.#waiting.set(xid, resolve));
  }

  async answered(opcode: number, write?: Write): Promise<Reply> {
    const reply = await this.ask(opcode, write);
    if (reply === null) throw new Error("the connection has ended");
    return reply;
  }

  async create(path: string, data = "", mode: { ephemeral?: boolean; sequential?: boolean } = {}): Promise<string> {
    const { ephemeral = false, sequential = false } = mode;
    const change: Change = { kind: "create", path, data: Buffer.from(data), ephemeral, sequential };
    const reply = await this.answered(OPCODES.create, (out) => writeChange(out, change));
    return reply.error ?? reply.from.text();
  }

  async set(path: string, data: string, version = -1): Promise<Stat | ZkError> {
    const change: Change = { kind: "setData", path, data: Buffer.from(data), version };
    const reply = await this.answered(OPCODES.setData, (out) => writeChange(out, change));
    return reply.error ?? readStat(reply.from);
  }

  async delete(path: string, version = -1): Promise<ZkError | null> {
    return (await this.answered(OPCODES.delete, (out) => writeChange(out, { kind: "delete", path, version }))).error;
  }

  async multi(changes: readonly Change[]): Promise<MultiOutcome> {
    return readMultiOutcome((await this.answered(OPCODES.multi, (out) => writeMulti(out, changes))).from);
  }

  async get(path: string, watch = false): Promise<{ data: string; stat: Stat } | ZkError> {
    const { error, from } = await this.answered(OPCODES.getData, (out) => out.text(path).bool(watch));
    return error ?? { data: Buffer.from(from.buffer() ?? []).toString(), stat: readStat(from) };
  }

  async exists(path: string, watch = false): Promise<Stat | ZkError> {
    const { error, from } = await this.answered(OPCODES.exists, (out) => out.text(path).bool(watch));
    return error ?? readStat(from);
  }

  async children(path: string, watch = false): Promise<readonly string[] | ZkError> {
    const { error, from } = await this.answered(OPCODES.getChildren2, (out) => out.text(path).bool(watch));
    return error ?? from.list(() => from.text()).sort();
  }

  async watch(path: string, mode: "persistent" | "recursive"): Promise<void> {
    await this.answered(OPCODES.addWatch, (out) => out.text(path).int(mode === "recursive" ? 1 : 0));
  }

  async sync(path = "/"): Promise<void> {
    await this.answered(OPCODES.sync, (out) => out.text(path));
  }

  /** Drops the connection, like a crashed process. */
  drop(): void {
    this.connection.destroy();
  }

  #onFrame(from: JuteReader): void {
    if (this.#greeted !== null) {
      this.session = readConnectResponse(from);
      this.#greeted(this.session);
      this.#greeted = null;
      return;
    }
    const xid = from.int();
    const zxid = from.long();
    const error = errorOf(from.int());
    if (xid === XIDS.notification) {
      const event = readWatchEvent(from);
      this.log.push(`${event?.kind ?? "?"} ${event?.path ?? ""}`);
      return;
    }
    this.log.push(`#${xid}`);
    this.#waiting.get(xid)?.({ xid, zxid, error, from });
    this.#waiting.delete(xid);
  }
}
