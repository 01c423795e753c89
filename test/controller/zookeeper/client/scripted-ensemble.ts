/**
 * A fake ZooKeeper ensemble in simulated time, with only what a client connection can observe: sessions that any server
 * can resume, pings, watches, and a response to each request. It stores no tree: a znode's data is its path, and each
 * write is a transaction.
 */
import type { LiveSimulation } from "../../../testing/sim-host/live-simulation.js";
import type { SimWorld } from "../../../../src/testing/sim-host/sim-world.js";
import type { Connection } from "../../../../src/platform/world/network.js";
import { FrameSplitter } from "../../../../src/protocol/wire/frame.js";
import { JuteReader, JuteWriter } from "../../../../src/controller/zookeeper/wire/jute.js";
import {
  ERRORS,
  OPCODES,
  readConnectRequest,
  readSetWatches,
  type SetWatches,
  type WatchEvent,
  writeConnectResponse,
  writeStat,
  writeWatchEvent,
  XIDS,
} from "../../../../src/controller/zookeeper/wire/messages.js";

export const PORT = 2181;

export interface Asked {
  readonly server: string;
  readonly session: bigint;
  readonly opcode: number;
  /** Empty if the request has no path. */
  readonly path: string;
}

interface Session {
  readonly password: Uint8Array;
  readonly timeoutMs: number;
  expired: boolean;
}

interface Served {
  readonly server: string;
  readonly world: SimWorld;
  readonly connection: Connection;
  session: bigint;
  readonly watched: Set<string>;
}

/** How the server handles a request: it responds, returns an error, stays silent, or closes the connection. */
export type Fate = "answer" | "silence" | "close" | keyof typeof ERRORS;

export class ScriptedEnsemble {
  readonly asked: Asked[] = [];
  readonly watchesSet: SetWatches[] = [];
  readonly sessions = new Map<bigint, Session>();
  readonly open = new Set<Served>();
  zxid = 0n;
  /** The timeout of new sessions. */
  timeoutMs = 6_000;
  fate: (asked: Asked) => Fate = () => "answer";
  onAnswered: (asked: Asked) => void = () => undefined;
  readonly #sim: LiveSimulation;

  constructor(sim: LiveSimulation) {
    this.#sim = sim;
  }

  async start(...servers: readonly string[]): Promise<void> {
    for (const server of servers) {
      const world = this.#sim.world(server);
      await world.network.listen({ host: "", port: PORT }, (connection) => this.#serve(server, world, connection));
    }
  }

  /** The only server that has a client connection. */
  get server(): string {
    return [...this.open].map((one) => one.server).join();
  }

  expire(): void {
    for (const session of this.sessions.values()) session.expired = true;
  }

  /** Closes every connection. */
  cut(): void {
    for (const { connection } of this.open) connection.destroy();
  }

  /** Sends the event to the clients that watch its path or an ancestor. */
  tell(event: WatchEvent): void {
    for (const served of this.open) {
      if (![...served.watched].some((path) => event.path.startsWith(path))) continue;
      const out = header(XIDS.notification, -1n, 0);
      writeWatchEvent(out, event);
      served.connection.write([out.frame()]);
    }
  }

  #serve(server: string, world: SimWorld, connection: Connection): void {
    const served: Served = { server, world, connection, session: 0n, watched: new Set() };
    const splitter = new FrameSplitter(1 << 20);
    this.open.add(served);
    connection.onEnd(() => this.open.delete(served));
    connection.onFinish(() => connection.destroy());
    connection.onData((chunk) => {
      for (const frame of splitter.push(chunk)) {
        if (served.session === 0n) this.#greet(served, new JuteReader(frame));
        else this.#answer(served, new JuteReader(frame));
      }
    });
  }

  #greet(served: Served, from: JuteReader): void {
    const hello = readConnectRequest(from);
    let id = hello.sessionId;
    if (id === 0n) {
      id = BigInt(this.sessions.size + 1);
      const password = served.world.random.bytes(16);
      this.sessions.set(id, { password, timeoutMs: this.timeoutMs, expired: false });
    }
    const session = this.sessions.get(id);
    const isKnown = session?.expired === false && (hello.sessionId === 0n || equal(session.password, hello.password));
    served.session = id;
    const out = new JuteWriter();
    writeConnectResponse(out, {
      timeoutMs: isKnown ? session.timeoutMs : 0,
      sessionId: isKnown ? id : 0n,
      password: isKnown ? session.password : new Uint8Array(16),
    });
    served.connection.write([out.frame()]);
    if (!isKnown) served.connection.finish();
  }

  #answer(served: Served, from: JuteReader): void {
    const [xid, opcode] = [from.int(), from.int()];
    if (xid === XIDS.ping) return void served.connection.write([header(xid, this.zxid, 0).frame()]);
    if (xid === XIDS.setWatches) {
      const watches = readSetWatches(from);
      this.watchesSet.push(watches);
      for (const path of [...watches.persistent, ...watches.recursive]) served.watched.add(path);
      return void served.connection.write([header(xid, this.zxid, 0).frame()]);
    }
    const path = opcode === OPCODES.closeSession || opcode === OPCODES.multi ? "" : from.text();
    const asked = { server: served.server, session: served.session, opcode, path };
    this.asked.push(asked);
    const fate = this.fate(asked);
    if (fate === "silence") return;
    if (fate === "close") return served.connection.destroy();
    if (fate !== "answer") return void served.connection.write([header(xid, this.zxid, ERRORS[fate]).frame()]);
    const out = header(xid, this.zxid, 0);
    const stat = () => writeStat(out, { ...STAT, mzxid: this.zxid });
    if (opcode === OPCODES.getData) {
      out.buffer(Buffer.from(path));
      stat();
    } else if (opcode === OPCODES.create2) {
      out.text(path);
      stat();
    } else if (opcode === OPCODES.setData || opcode === OPCODES.exists) stat();
    else if (opcode === OPCODES.addWatch) served.watched.add(path);
    else if (opcode === OPCODES.closeSession) {
      const session = this.sessions.get(served.session);
      if (session !== undefined) session.expired = true;
    }
    served.connection.write([out.frame()]);
    this.onAnswered(asked);
    if (opcode === OPCODES.closeSession) served.connection.finish();
  }
}

const STAT = {
  ...{ czxid: 1n, mzxid: 1n, ctime: 0, mtime: 0, version: 0, cversion: 0, aversion: 0 },
  ...{ ephemeralOwner: 0n, dataLength: 0, numChildren: 0, pzxid: 1n },
};

function header(xid: number, zxid: bigint, error: number): JuteWriter {
  return new JuteWriter().int(xid).long(zxid).int(error);
}

function equal(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}
