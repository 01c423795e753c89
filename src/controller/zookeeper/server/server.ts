/**
 * The built-in ZooKeeper server, which implements ZooKeeper's protocol and design on Kontiki's Raft quorum, without
 * Java. It is meant for development, tests, the simulator, and comparisons that separate the design from the runtime.
 * Every write is durable on a majority before its response is sent.
 *
 *     client ──▶ connection ──change──▶ members ──▶ (leader) log ──▶ quorum
 *                    │ ▲                                               │
 *                 read │ outcome, events                             apply
 *                    ▼ │                                               ▼
 *                   tree, sessions, watches ◀──────────────────────  machine
 */
import type { QuorumConfig } from "../../raft/quorum-interfaces.js";
import { startQuorum } from "../../raft/quorum-implementation.js";
import { Signal } from "../../../platform/world/signal.js";
import type { World } from "../../../platform/world/world.js";
import { encodeEvent } from "./responses.js";
import { ClientConnection, type ServerSide } from "./connection.js";
import { countedWorld, Counters } from "./mntr-metrics.js";
import type { DataTree } from "./data-tree.js";
import { handleFourLetterWord, type ServerCounters, type ServerFacts, type ServerMode } from "./four-letter-words.js";
import { ZooKeeperStateMachine } from "./zookeeper-state-machine.js";
import { EnsembleMember } from "./ensemble-member.js";
import type { ConnectionKey } from "./session-expiry.js";
import { Watches } from "./watches.js";

export interface ZooKeeperServerConfig {
  /** The client listener's address. Port 0 selects any free port. */
  readonly listen: { readonly host: string; readonly port: number };
  /** ZooKeeper's tickTime. Session timeouts range from 2 to 20 ticks. */
  readonly tickMs: number;
  /** For a standalone server, `peers` lists only the server itself. */
  readonly quorum: QuorumConfig;
}

export interface ZooKeeperServer {
  readonly host: string;
  readonly port: number;
  /** `mode` is null while the server does not accept clients. */
  status(): { readonly mode: ServerMode | null; readonly connections: number };
  /** Returns internal state for read-only use by simulators. */
  inspect(): { readonly zxid: bigint; readonly tree: DataTree };
  /** What `mntr` reports. */
  counters(): ServerCounters;
  /** Resolves once the server accepts clients, which requires a majority of the ensemble. */
  serving(): Promise<void>;
  /** Transfers leadership, and then shuts down. Sessions remain valid until they expire. */
  close(): Promise<void>;
}

/** `Signal.wait` requires a timeout, so an indefinite wait repeats this one. */
const LONG_MS = 600_000;

/** Resolves once the port is open, before a leader is elected. @throws NetworkFault */
export async function startZooKeeperServer(world: World, config: ZooKeeperServerConfig): Promise<ZooKeeperServer> {
  const counters = new Counters();
  const connections = new Map<ConnectionKey, ClientConnection>();
  const changed = new Signal(world);
  const dropAll = () => {
    for (const connection of [...connections.values()]) connection.drop();
  };

  const watches = new Watches<ClientConnection>((watchers, event) => {
    const frame = encodeEvent(event);
    for (const watcher of watchers) watcher.send(frame);
  });
  const machine: ZooKeeperStateMachine = new ZooKeeperStateMachine({
    onEvent: (event) => watches.changed(event),
    onOutcome: (key, outcome) => connections.get(key)?.onOutcome(outcome),
    onSession: (change, session) => members.role?.onSession(change, session),
    onDetached: (key) => connections.get(key)?.drop(),
    onApplied: (index) => members.applied(index),
    onRestored: dropAll,
    onLeadership: (change) => members.onLeadership(change),
  });
  const members = new EnsembleMember(
    world,
    { tickMs: config.tickMs, peers: config.quorum.peers },
    counters,
    () => machine,
    (serving) => {
      if (!serving) dropAll();
      changed.notify();
    },
  );

  const isAlone = config.quorum.peers.length === 1;
  const mode = (): ServerMode | null => (members.mode !== null && isAlone ? "standalone" : members.mode);
  const facts = (): ServerFacts => ({ mode: mode(), zxid: machine.zxid, latency: counters.latency, counters: read() });
  const read = (): ServerCounters => ({
    packets_received: counters.packetsReceived,
    packets_sent: counters.packetsSent,
    num_alive_connections: connections.size,
    outstanding_requests: [...connections.values()].reduce((sum, one) => sum + one.outstanding, 0),
    znode_count: machine.tree.size,
    watch_count: watches.size,
    ephemerals_count: machine.tree.ephemeralCount,
    approximate_data_size: machine.tree.dataBytes,
    global_sessions: machine.sessions.size,
    cnt_fsynctime: counters.fsyncs.count,
    sum_fsynctime: Math.round(counters.fsyncs.totalMs),
    cnt_sync_processor_batch_size: counters.batches,
    sum_sync_processor_batch_size: counters.batched,
    bytes_received: counters.bytesReceived,
    bytes_sent: counters.bytesSent,
  });

  const side: ServerSide = {
    tickMs: config.tickMs,
    counters,
    watches,
    get tree() {
      return machine.tree;
    },
    get zxid() {
      return machine.zxid;
    },
    get serving() {
      return members.serving;
    },
    submit: (request) => members.role?.submit(request),
    sync: (done) => members.role?.sync(done),
    touch: (sessionId) => members.role?.touch(sessionId),
    handleFourLetterWord: (word) => handleFourLetterWord(word, facts),
    onEnd: (connection) => connections.delete(connection.key),
  };
  const quorum = await startQuorum(countedWorld(world, counters), config.quorum, machine);
  members.attach(quorum);
  const listener = await world.network.listen(config.listen, (connection) => {
    const key = drawKey(world);
    connections.set(key, new ClientConnection(world, connection, side, key));
  });

  return {
    host: listener.host,
    port: listener.port,
    status: () => ({ mode: mode(), connections: connections.size }),
    inspect: () => ({ zxid: machine.zxid, tree: machine.tree }),
    counters: read,
    async serving() {
      while (!members.serving) await changed.wait(LONG_MS);
    },
    async close() {
      await listener.close();
      members.close();
      dropAll();
      await quorum.close();
    },
  };
}

/** Generates a random connection key. It is never 0, which is `NO_CONNECTION`. */
function drawKey({ random }: World): ConnectionKey {
  return (1 + random.below(2 ** 21 - 1)) * 2 ** 32 + random.below(2 ** 32);
}
