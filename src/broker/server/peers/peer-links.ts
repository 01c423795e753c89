/**
 * Inter-broker connections (links) for requests about transactions, share groups and events. Each broker and purpose
 * has its own link, which is opened on demand and closed when idle.
 */
import { BufferPool } from "../../../platform/base/buffer-pool.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import { ProtocolError } from "../../../protocol/wire/frame.js";
import type { Message } from "../../../protocol/wire/message.js";
import { PeerTimeouts } from "../../replication/follower/adaptive-fetch-size-timeouts.js";
import { ConnectionLost, ReplicaClient, type PeerTls } from "../../replication/follower/replica-client.js";
import type { Timer } from "../../../platform/world/clock.js";
import { NetworkFault } from "../../../platform/world/network.js";
import type { World } from "../../../platform/world/world.js";
import type { ConnectionContext } from "../request-context.js";
import { claimAsText, claimOf, PEER_SOFTWARE, type Purpose } from "./peer-handshake.js";

const IDLE_MS = 10_000;
const FRAMES = { keepMaxBytes: 1024 * 1024, largestBytes: 1024 * 1024 };

export interface PeerParts {
  readonly nodeId: NodeId;
  readonly coordination: Coordination;
  /** The inter-broker listener. */
  readonly listener: string;
  /** For an inter-broker listener with TLS. */
  readonly tls?: PeerTls;
}

export interface Question<Q, QIn, R, RIn> {
  readonly request: Message<Q, QIn>;
  readonly response: Message<R, RIn>;
  readonly version: number;
  readonly value: QIn;
  /** Set if the response's byte fields are views into its frame, so the frame must not be reused. */
  readonly keepsFrame?: boolean;
}

interface Link {
  readonly connected: Promise<ReplicaClient>;
  /** Null while it connects. */
  client: ReplicaClient | null;
  inFlight: number;
  /** The two broker epochs for which the token is valid. */
  readonly between: string;
  /** Runs while the link is idle. */
  idle: Timer | null;
}

export class PeerLinks {
  readonly #links = new Map<string, Link>();
  readonly #frames = new BufferPool(FRAMES);
  /** The newest incoming link of each broker and purpose. */
  readonly #newest = new Map<string, { readonly brokerEpoch: bigint; readonly link: number }>();
  readonly #timeouts = new Map<NodeId, PeerTimeouts>();
  #opened = 0;
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: PeerParts,
  ) {}

  /**
   * Requests with the same purpose are sent in call order.
   * @returns null if there was no response, in which case the request may or may not have arrived
   */
  async ask<Q, QIn, R, RIn>(
    to: NodeId,
    purpose: Purpose,
    { request, response, version, value, keepsFrame }: Question<Q, QIn, R, RIn>,
    deadlineMs: number,
  ): Promise<R | null> {
    const key = `${to} ${purpose}`;
    const link = this.#link(to, purpose, key);
    if (link === null) return null;
    link.inFlight++;
    try {
      const client = await link.connected;
      const reply = await client.ask(request, response, version, value, deadlineMs);
      if (keepsFrame !== true) client.recycle();
      if (--link.inFlight === 0 && this.#links.get(key) === link)
        link.idle = this.world.clock.after(IDLE_MS, () => this.#drop(key));
      return reply;
    } catch (error) {
      if (!(error instanceof NetworkFault || error instanceof ConnectionLost || error instanceof ProtocolError))
        throw error;
      if (this.#links.get(key) !== link) return null;
      if (link.client === null) this.#timeouts.get(to)?.onFailure(error);
      this.#drop(key);
      return null;
    }
  }

  /** The next request is sent over a new link. */
  renew(to: NodeId, purpose: Purpose): void {
    this.#drop(`${to} ${purpose}`);
  }

  /**
   * Whether the connection belongs to another broker of this cluster. "late" means that a newer link has replaced it,
   * so its requests are stale.
   */
  linkState(connection: ConnectionContext): "no-peer" | "peer" | "late" {
    const claim = claimOf(connection);
    if (claim === null) return "no-peer";
    const { from, brokerEpoch, purpose, link, token } = claim;
    // The peer has registered again, or is not a broker.
    if (!this.parts.coordination.checkSessionToken(from, brokerEpoch, token)) return "late";
    const key = `${from} ${purpose}`;
    const newest = this.#newest.get(key);
    if (newest?.brokerEpoch === brokerEpoch && newest.link > link) return "late";
    this.#newest.set(key, { brokerEpoch, link });
    return "peer";
  }

  close(): void {
    this.#closed = true;
    for (const key of [...this.#links.keys()]) this.#drop(key);
  }

  #link(to: NodeId, purpose: Purpose, key: string): Link | null {
    const { coordination, listener, nodeId, tls = null } = this.parts;
    const { image } = coordination;
    // The token uses this same epoch, even if a newer registration has yet to reach the image.
    const brokerEpoch = image.broker(nodeId)?.epoch ?? null;
    const peer = image.broker(to);
    const between = `${brokerEpoch} ${peer?.epoch}`;
    const known = this.#links.get(key);
    known?.idle?.cancel();
    if (known !== undefined && known.between === between && known.client?.ended !== true) return known;
    this.#drop(key);
    const where = peer?.listeners.find((one) => one.name === listener);
    const token = coordination.sessionToken(to);
    if (where === undefined || token === null || brokerEpoch === null || this.#closed) return null;
    const number = ++this.#opened;
    const timeouts = this.#timeouts.get(to) ?? new PeerTimeouts();
    this.#timeouts.set(to, timeouts);
    const connected = ReplicaClient.connect(this.world, where, {
      clientId: `broker-${nodeId}`,
      software: PEER_SOFTWARE,
      token: claimAsText({ from: nodeId, brokerEpoch, purpose, link: number, token }),
      frames: this.#frames,
      tls,
      timeoutMs: timeouts.connectMs,
    }).then((client) => {
      timeouts.onSuccess();
      if (this.#links.get(key) !== link) client.close(); // the link was dropped while connecting
      return (link.client = client);
    });
    const link: Link = { connected, client: null, inFlight: 0, between, idle: null };
    this.#links.set(key, link);
    return link;
  }

  #drop(key: string): void {
    const link = this.#links.get(key);
    link?.idle?.cancel();
    link?.client?.close();
    this.#links.delete(key);
  }
}
