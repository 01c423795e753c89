/**
 * Connections between brokers for requests about transactions, share groups and events. There is one for each broker and purpose. It is opened when it is needed, and closed
 * after some idle time.
 */
import { BufferPool } from "../../../platform/base/buffer-pool.js";
import type { NodeId } from "../../../platform/base/ids.js";
import type { Coordination } from "../../../controller/coordination/coordination.js";
import { ProtocolError } from "../../../protocol/wire/frame.js";
import type { Message } from "../../../protocol/wire/schema.js";
import { PeerTimeouts } from "../../replication/follower/link-limits.js";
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
  /** The response has bytes, which are views into its frame: that must not be reused. */
  readonly keepsFrame?: boolean;
}

interface Link {
  readonly connected: Promise<ReplicaClient>;
  /** Null while it connects. */
  client: ReplicaClient | null;
  inFlight: number;
  /** The registrations of both brokers, for which the token is valid. */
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

  /** Requests of one purpose are sent in the order of the calls. @returns null without a response: the request may have arrived or not */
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

  /** Is this the connection of another broker of this cluster? "late" if that broker has replaced it by a newer link, so that its requests are out of date. */
  linkState(connection: ConnectionContext): "no-peer" | "peer" | "late" {
    const claim = claimOf(connection);
    if (claim === null) return "no-peer";
    const { from, brokerEpoch, purpose, link, token } = claim;
    if (!this.parts.coordination.checkSessionToken(from, brokerEpoch, token)) return "late"; // it has registered again, or it is no broker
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
    const brokerEpoch = image.broker(nodeId)?.epoch ?? null; // the token is made with the same one, even if a newer registration is on its way here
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
      if (this.#links.get(key) !== link) client.close(); // dropped meanwhile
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
