/**
 * Manages the streams to other quorum members. Each node opens a stream to every peer for its own messages, and
 * reconnects indefinitely, with a fresh DNS lookup each time. If only the peer can connect, for example because its DNS
 * name is not published until it is ready, messages use the peer's stream. Both sides start with a handshake (`Hello`).
 * Other clusters, unexpected nodes and outdated processes are rejected.
 */
import { backoffMs } from "../../platform/base/backoff.js";
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { MissingNode } from "../../platform/world/unreachable-nodes-message.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { Timer } from "../../platform/world/clock.js";
import type { RpcAddress, RpcEnd, RpcStream } from "../../platform/world/rpc.js";
import type { World } from "../../platform/world/world.js";
import type { Message } from "./core/messages.js";
import { EnvelopeReader, inParts, PART_BYTES, type WholeEnvelope } from "./envelope-reader.js";
import { memberKey, type MemberKey } from "./types.js";
import { encodeEnvelope, METHOD, WireError, type Hello } from "./wire.js";

const REDIAL = { firstMs: 25, maxMs: 500 };
/** A shorter backoff during bootstrap, when all nodes are waiting for the last one to start. */
const REDIAL_FOUNDING = { firstMs: 25, maxMs: 60 };
/**
 * The reconnect delay after a peer's process has exited. The peer connects by itself when it restarts, and earlier
 * attempts, at milliseconds each, would only slow down the failover.
 */
const REDIAL_ENDED_MS = 250;
/** The send queue limit per peer. Further messages are dropped, and Raft retries them. */
const QUEUE_MAX_BYTES = 32 << 20;
const INCOMING_MAX = 64;
const REJECTIONS_MAX = 100;

export interface PeerEvents {
  hello(): Hello;
  /** This node's cluster id, or empty before it belongs to a cluster. */
  clusterId(): string;
  /** Whether that node may connect. */
  isExpected(id: NodeId): boolean;
  onHello(hello: Hello): void;
  onMessage(from: MemberKey, message: Message): void;
  onConnected(peer: MemberKey): void;
  onDisconnected(peer: MemberKey, refused: boolean): void;
  /** Called after a failed connection attempt. `absent` then includes the node. */
  onUnreached?(): void;
}

interface Link {
  readonly id: NodeId;
  /** The addresses from the configuration and from the log, which are tried in turn. */
  addresses: readonly RpcAddress[];
  stream: RpcStream | null;
  redial: Timer | null;
  /** The peer's latest handshake on this stream. */
  hello: Hello | null;
  /** The peer's member key, once both nodes belong to the same cluster. */
  peer: MemberKey | null;
  /** The address of the last successful handshake. Only there does a refused connection prove that the peer exited. */
  handshakeAddress: RpcAddress | null;
  /** The member whose stream broke, until the next connection attempt shows whether its process has ended. */
  lost: MemberKey | null;
  attempt: number;
  /** A message that explains why the node at this address is not the expected member. */
  conflict: string | null;
  /** The last failed connection attempt. */
  failed: Pick<MissingNode, "address" | "end" | "conflict"> | null;
}

export class PeerConnections {
  readonly #links = new Map<NodeId, Link>();
  readonly #incoming = new Map<RpcStream, Hello | null>();
  /** The stream for messages to each connected member. */
  readonly #paths = new Map<MemberKey, RpcStream>();
  /** The newest process on each disk: late messages of an earlier one are ignored. */
  readonly #newest = new Map<MemberKey, Pick<Hello, "starts" | "parts">>();
  readonly #envelopes = new EnvelopeReader<RpcStream>();
  readonly #rejections = new Set<string>();
  #closed = false;
  /** For metrics: requests sent, and responses received. */
  readonly traffic = { bytesIn: 0, bytesOut: 0, asked: 0, responses: 0 };

  constructor(
    readonly world: World,
    readonly events: PeerEvents,
  ) {
    world.rpc.serve(METHOD, (stream) => this.#accept(stream));
  }

  /** Keeps a link to exactly these nodes from now on. */
  keep(wanted: ReadonlyMap<NodeId, readonly RpcAddress[]>): void {
    for (const [id, link] of this.#links) {
      if (wanted.has(id)) continue;
      this.#links.delete(id);
      link.redial?.cancel();
      link.stream?.close();
      if (link.peer !== null) this.#route(link.peer);
    }
    for (const [id, addresses] of wanted) {
      const known = this.#links.get(id);
      if (known !== undefined) known.addresses = addresses;
      else {
        const link: Link = {
          id,
          addresses,
          stream: null,
          redial: null,
          hello: null,
          peer: null,
          handshakeAddress: null,
          lost: null,
          attempt: 0,
          conflict: null,
          failed: null,
        };
        this.#links.set(id, link);
        this.#dial(link);
      }
    }
  }

  /** Repeats the handshake on every stream, after this node has joined a cluster. */
  sendHello(): void {
    const bytes = encodeEnvelope({ hello: this.events.hello() });
    for (const link of this.#links.values()) link.stream?.send(bytes);
    for (const stream of this.#incoming.keys()) stream.send(bytes);
    for (const link of this.#links.values()) this.#identify(link);
    for (const hello of this.#incoming.values()) this.#routeTo(hello);
  }

  /**
   * Sends a message, or drops it if the member is not connected.
   *
   * @param heartbeat returns a heartbeat to send between the parts of a large message, or null for none
   */
  send(to: MemberKey, message: Message, heartbeat: () => Message | null = () => null): void {
    const stream = this.#paths.get(to);
    if (stream === undefined || stream.queuedBytes() >= QUEUE_MAX_BYTES) return;
    const bytes = encodeEnvelope({ message });
    this.traffic.bytesOut += bytes.length;
    if (!message.kind.endsWith("answer")) this.traffic.asked++;
    const between = bytes.length > PART_BYTES && this.#newest.get(to)?.parts === true ? heartbeat() : null;
    if (between === null) stream.send(bytes);
    else for (const one of inParts(bytes, encodeEnvelope({ message: between }))) stream.send(one);
  }

  /** Whether the node has completed a handshake on any open stream. */
  isConnected(id: NodeId): boolean {
    return (this.#links.get(id)?.hello ?? null) !== null || this.hasDialed(id);
  }

  /** Whether the node has an incoming stream to this node. */
  hasDialed(id: NodeId): boolean {
    return [...this.#incoming.values()].some((hello) => hello?.nodeId === id);
  }

  /** Whether this node has an outgoing stream to the node. */
  isReachable(id: NodeId): boolean {
    return (this.#links.get(id)?.peer ?? null) !== null;
  }

  /** The nodes that have not completed a handshake on any open stream. */
  absent(): readonly MissingNode[] {
    const speaking = new Set([...this.#incoming.values()].map((hello) => hello?.nodeId));
    const silent = [...this.#links.values()].filter((link) => link.hello === null && !speaking.has(link.id));
    return silent.map(({ id, addresses, failed }) => ({
      id,
      ...(failed ?? { address: addresses[0] ?? { host: "", port: 0 }, end: null }),
    }));
  }

  get openStreams(): number {
    return this.#incoming.size + [...this.#links.values()].filter((link) => link.stream !== null).length;
  }

  close(): void {
    this.#closed = true;
    for (const link of this.#links.values()) {
      link.redial?.cancel();
      link.stream?.close();
    }
    for (const stream of this.#incoming.keys()) stream.close();
  }

  // ------------------------------------------------------------------------------------------------ outgoing streams

  #dial(link: Link): void {
    const address =
      (link.lost === null ? null : link.handshakeAddress) ?? link.addresses[link.attempt % link.addresses.length];
    if (this.#closed || address === undefined || this.#links.get(link.id) !== link) return;
    const stream = this.world.rpc.open(address, METHOD);
    link.redial = null;
    link.conflict = null;
    link.stream = stream;
    stream.onMessage((bytes) => {
      const envelope = this.#read(stream, bytes);
      if (envelope === null || link.stream !== stream) return;
      if ("hello" in envelope) this.#onHello(link, address, envelope.hello);
      else if (link.hello !== null) this.#onMessage(link.hello, envelope.message);
    });
    stream.onDrain(() => undefined);
    stream.onEnd((end) => this.#onOutgoingEnd(link, stream, address, end));
    stream.send(encodeEnvelope({ hello: this.events.hello() }));
  }

  #onHello(link: Link, address: RpcAddress, hello: Hello): void {
    if (this.#closed) return;
    const where = addressText(address);
    if (hello.nodeId !== link.id) {
      link.conflict = `node ${hello.nodeId} responds at this address`;
      return this.#reject(
        link.stream,
        { address: where, expected: link.id, found: hello.nodeId },
        "connection closed: a different node responded at the quorum member's address",
      );
    }
    if (!this.#sameCluster(link.stream, hello)) {
      link.conflict = `it belongs to cluster ${hello.clusterId}, but this node's data belongs to cluster ${this.events.clusterId()}`;
      return;
    }
    this.#rememberProcess(hello);
    link.hello = hello;
    link.handshakeAddress = address;
    link.attempt = 0;
    this.events.onHello(hello);
    this.#identify(link);
  }

  /**
   * Identifies the peer as a member. Called after each handshake, since either side may have just joined the cluster.
   */
  #identify(link: Link): void {
    const peer = this.#memberOf(link.hello);
    if (peer === null) return;
    link.lost = null;
    const before = link.peer;
    link.peer = peer;
    if (before !== null && before !== peer) this.#route(before);
    this.#route(peer);
  }

  #onOutgoingEnd(link: Link, stream: RpcStream, address: RpcAddress, end: RpcEnd): void {
    this.#envelopes.forget(stream);
    if (link.stream !== stream) return;
    link.stream = null;
    link.failed = { address, end, conflict: link.conflict };
    link.hello = null;
    if (this.#closed || this.#links.get(link.id) !== link) return;
    const { peer, lost } = link;
    link.peer = null;
    if (peer !== null) {
      link.lost = peer;
      this.#route(peer);
      return this.#dial(link); // reconnect immediately, since a refused connection proves that the process has exited
    }
    const speaks = lost !== null && this.#paths.has(lost);
    const hasEnded = end === "refused" && lost !== null && !speaks;
    if (hasEnded) this.events.onDisconnected(lost, true);
    // An exiting process closes its sockets one by one, so its listener or its outgoing stream may briefly remain open.
    // In that case, the next attempt detects the exit.
    const mayBeEnding = speaks || end === "hung-up" || end === "reset";
    link.lost = mayBeEnding && link.attempt === 0 ? lost : null;
    const limits = this.events.clusterId() === "" ? REDIAL_FOUNDING : REDIAL;
    const delayMs = backoffMs(link.attempt++, limits, this.world.random.fraction());
    link.redial = this.world.clock.after(hasEnded ? REDIAL_ENDED_MS : delayMs, () => this.#dial(link));
    this.events.onUnreached?.();
  }

  // ------------------------------------------------------------------------------------------------ incoming streams

  #accept(stream: RpcStream): void {
    stream.onMessage((bytes) => this.#onIncomingMessage(stream, bytes));
    stream.onDrain(() => undefined);
    stream.onEnd(() => this.#onIncomingEnd(stream));
    if (this.#closed || this.#incoming.size >= INCOMING_MAX) return stream.close();
    this.#incoming.set(stream, null);
    stream.send(encodeEnvelope({ hello: this.events.hello() }));
  }

  #onIncomingMessage(stream: RpcStream, bytes: Uint8Array): void {
    if (this.#closed || !this.#incoming.has(stream)) return;
    const envelope = this.#read(stream, bytes);
    if (envelope === null) return;
    if ("hello" in envelope) return this.#onIncomingHello(stream, envelope.hello);
    const from = this.#incoming.get(stream) ?? null;
    if (from === null)
      return this.#reject(
        stream,
        { from: stream.remote.host },
        "connection closed: raft stream did not start with a handshake",
      );
    this.#onMessage(from, envelope.message);
  }

  #onIncomingHello(stream: RpcStream, hello: Hello): void {
    if (!this.events.isExpected(hello.nodeId))
      return this.#reject(
        stream,
        { node: hello.nodeId, directory: hello.directoryId, from: stream.remote.host },
        "connection rejected: node is not an expected member",
      );
    if (!this.#sameCluster(stream, hello)) return;
    this.#incoming.set(stream, hello);
    this.#rememberProcess(hello);
    this.events.onHello(hello);
    this.#routeTo(hello);
    // The node is up, so reconnect without waiting for the backoff.
    const link = this.#links.get(hello.nodeId);
    if (link === undefined || link.redial === null) return;
    link.redial.cancel();
    link.attempt = 0;
    this.#dial(link);
  }

  #onIncomingEnd(stream: RpcStream): void {
    this.#envelopes.forget(stream);
    const hello = this.#incoming.get(stream) ?? null;
    this.#incoming.delete(stream);
    if (!this.#closed) this.#routeTo(hello);
  }

  // ---- both directions

  #onMessage(from: Hello, message: Message): void {
    if (message.kind.endsWith("answer")) this.traffic.responses++;
    const member = this.#memberOf(from); // if null, the peer repeats its handshake after joining this cluster
    if (member !== null && from.starts >= (this.#newest.get(member)?.starts ?? 0))
      this.events.onMessage(member, message);
  }

  /** Null until both nodes belong to the same cluster. */
  #memberOf(hello: Hello | null): MemberKey | null {
    const clusterId = this.events.clusterId();
    return hello === null || clusterId === "" || hello.clusterId !== clusterId
      ? null
      : memberKey({ id: hello.nodeId, directoryId: hello.directoryId });
  }

  #routeTo(hello: Hello | null): void {
    const member = this.#memberOf(hello);
    if (member !== null) this.#route(member);
  }

  /** Messages on the old stream may be lost, so a change of streams counts as a disconnect and a reconnect. */
  #route(member: MemberKey): void {
    this.#tellIfOlderCopy(member);
    const before = this.#paths.get(member) ?? null;
    const now = this.#pathTo(member);
    if (now === before) return;
    if (now === null) this.#paths.delete(member);
    else this.#paths.set(member, now);
    if (before !== null) this.events.onDisconnected(member, false);
    if (now !== null) this.events.onConnected(member);
  }

  /** The outgoing stream, else the newest incoming one. */
  #pathTo(member: MemberKey): RpcStream | null {
    for (const link of this.#links.values()) if (link.peer === member && link.stream !== null) return link.stream;
    const theirs = [...this.#incoming].filter(([, hello]) => this.#memberOf(hello) === member);
    return theirs.at(-1)?.[0] ?? null;
  }

  /**
   * A process with fewer starts that outlives the newest one runs on an older copy of the disk. Its messages are
   * ignored until it has suspended its vote, and repeats the handshake with a higher count.
   */
  #tellIfOlderCopy(member: MemberKey): void {
    const startsSeen = this.#newest.get(member)?.starts ?? 0;
    const outgoing = [...this.#links.values()].map(({ stream, hello }) => [stream, hello] as const);
    const open = [...outgoing, ...this.#incoming].filter(([, hello]) => this.#memberOf(hello) === member);
    if (open.some(([, hello]) => hello?.starts === startsSeen)) return;
    for (const [stream] of open) stream?.send(encodeEnvelope({ hello: { ...this.events.hello(), startsSeen } }));
  }

  #rememberProcess(hello: Hello): void {
    const key = memberKey({ id: hello.nodeId, directoryId: hello.directoryId });
    if (hello.starts >= (this.#newest.get(key)?.starts ?? 0)) this.#newest.set(key, hello);
  }

  #sameCluster(stream: RpcStream | null, hello: Hello): boolean {
    const clusterId = this.events.clusterId();
    if (clusterId === "" || hello.clusterId === "" || clusterId === hello.clusterId) return true;
    this.#reject(
      stream,
      { node: hello.nodeId, theirs: hello.clusterId, ours: clusterId },
      "connection rejected: node belongs to another cluster",
    );
    return false;
  }

  #read(stream: RpcStream, bytes: Uint8Array): WholeEnvelope | null {
    this.traffic.bytesIn += bytes.length;
    try {
      return this.#envelopes.read(stream, bytes);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#reject(
        stream,
        { from: stream.remote.host, detail: error.message },
        "connection closed: invalid raft message",
      );
      return null;
    }
  }

  /** Closes a stream. Each distinct reason is logged only once, since the peer keeps reconnecting. */
  #reject(stream: RpcStream | null, fields: { readonly [name: string]: unknown }, reason: string): void {
    const line = `${reason} ${JSON.stringify(fields)}`;
    if (!this.#rejections.has(line)) {
      if (this.#rejections.size >= REJECTIONS_MAX) this.#rejections.clear();
      this.#rejections.add(line);
      this.world.logger.error(fields, reason);
    }
    if (stream === null) return;
    this.#onIncomingEnd(stream);
    stream.close();
  }
}
