/**
 * One connection to a leader: sends the session token, then one fetch at a time. A fetch that waits at the leader can
 * be ended early.
 */
import type { BufferPool } from "../../../platform/base/buffer-pool.js";
import { BrokerConnection, ConnectionLost } from "../../../client/connection/connection.js";
import { type ClientSoftware, handshake } from "../../../client/connection/handshake.js";
import { FetchRequest, FetchResponse } from "../../../protocol/wire/messages/01-fetch.js";
import { ListOffsetsRequest, ListOffsetsResponse } from "../../../protocol/wire/messages/02-list-offsets.js";
import type { Input, Message } from "../../../protocol/wire/message.js";
import { NetworkFault } from "../../../platform/world/network.js";
import type { TlsClientOptions } from "../../../platform/world/tls-option-types.js";
import type { World } from "../../../platform/world/world.js";
import { fromMessage, toMessage, type FetchReply, type FollowerFetch } from "./fetch-messages.js";
import { FIRST_RESPONSE_BYTES, nextResponseBytes } from "./adaptive-fetch-size-timeouts.js";
import { REPLICA_SOFTWARE, tokenAsVersion } from "./replica-handshake.js";

export { ConnectionLost };

const FETCH_VERSION = 17;
const LIST_OFFSETS_VERSION = 7;
const CONNECT_MS = 2_000;
const RESPONSE_MAX_BYTES = 256 * 1024 * 1024;

/** A broker's own and trusted certificates, for other brokers' listeners with TLS. Null: none are configured. */
export type PeerTls = ((host: string) => TlsClientOptions) | null;

/** Another broker's registered listener. */
export interface PeerAddress {
  readonly host: string;
  readonly port: number;
  /** The Kafka security protocol name. Defaults to PLAINTEXT. */
  readonly protocol?: string;
  /** Requires a fresh DNS lookup. Needed when any broker could serve the request, which would hide a stale address. */
  readonly forceNew?: boolean;
}

export class ReplicaClient {
  #lastFrame: Uint8Array | null = null;
  #responseBytes = FIRST_RESPONSE_BYTES;

  private constructor(
    readonly connection: BrokerConnection,
    readonly software: ClientSoftware,
    /** The duration of the handshake, to which a broker responds immediately. */
    readonly roundTripMs: number,
  ) {}

  get ended(): boolean {
    return !this.connection.isOpen;
  }

  /** @throws NetworkFault, ConnectionLost */
  static async connect(
    world: World,
    to: PeerAddress,
    who: {
      readonly clientId: string;
      readonly token: string;
      readonly frames: BufferPool;
      readonly tls: PeerTls;
      /** The client software name that identifies the connection's purpose. Defaults to replica fetching. */
      readonly software?: string;
      readonly timeoutMs?: number;
    },
  ): Promise<ReplicaClient> {
    const { host, port, forceNew = false } = to;
    const { timeoutMs = CONNECT_MS } = who;
    const tls = diallingOf(to, who.tls);
    const connection = await BrokerConnection.open(
      world,
      { host, port, timeoutMs, forceNew, ...(tls === null ? {} : { tls }) },
      { clientId: who.clientId, responseMaxBytes: RESPONSE_MAX_BYTES, memory: who.frames },
    );
    const software: ClientSoftware = { name: who.software ?? REPLICA_SOFTWARE, version: tokenAsVersion(who.token) };
    const begunMs = world.clock.nowMs();
    try {
      await handshake(connection, software, timeoutMs);
    } catch (error) {
      if (tls === null || !(error instanceof ConnectionLost)) throw error;
      // With TLS 1.3 the client's handshake ends before the server has verified the client's certificate.
      throw new ConnectionLost(
        error.reason,
        "immediately after the TLS handshake: check the remote broker's log for a rejection of this broker's certificate",
      );
    }
    return new ReplicaClient(connection, software, world.clock.nowMs() - begunMs);
  }

  /** Sizes the response to the link. @param silenceMs the longest time without a received byte */
  async fetch(request: FollowerFetch, silenceMs: number): Promise<FetchReply> {
    const { connection } = this;
    const { clock, receivedBytes, receivedForMs } = connection;
    const sentMs = clock.nowMs();
    const maxBytes = Math.min(request.maxBytes, this.#responseBytes);
    const message = toMessage({ ...request, maxBytes });
    const response = await this.ask(FetchRequest, FetchResponse, FETCH_VERSION, message, silenceMs);
    const bytes = connection.receivedBytes - receivedBytes;
    const receivingMs = connection.receivedForMs - receivedForMs;
    const idleMs = clock.nowMs() - sentMs - receivingMs;
    this.#responseBytes = nextResponseBytes(maxBytes, { bytes, receivingMs, idleMs }, this.roundTripMs);
    return fromMessage(response);
  }

  /**
   * Makes the leader complete a waiting fetch, so that the next fetch can list more partitions. A leader responds as
   * soon as another request arrives on the connection, so this repeats the handshake. Older builds keep the fetch
   * waiting.
   */
  hurry(): void {
    // If the connection ends, the fetch fails too.
    void handshake(this.connection, this.software, Infinity).catch(() => undefined);
  }

  /** Whether a response has been partially received. */
  get isReceiving(): boolean {
    return this.connection.isReceiving;
  }

  listOffsets(request: Input<typeof ListOffsetsRequest>, deadlineMs: number): Promise<ListOffsetsResponse> {
    return this.ask(ListOffsetsRequest, ListOffsetsResponse, LIST_OFFSETS_VERSION, request, deadlineMs);
  }

  /** Returns the last response's buffer to the pool. The caller must no longer use that response. */
  recycle(): void {
    if (this.#lastFrame !== null) this.connection.recycle(this.#lastFrame);
    this.#lastFrame = null;
  }

  close(): void {
    this.connection.close();
  }

  /** Sends an inter-broker request. Only one may be in flight. @throws ConnectionLost, ProtocolError */
  ask<Q, QIn, R, RIn>(
    request: Message<Q, QIn>,
    response: Message<R, RIn>,
    version: number,
    value: QIn,
    deadlineMs: number,
  ): Promise<R> {
    return new Promise((resolve, reject) => {
      const keep = (body: R, frame: Uint8Array) => {
        this.#lastFrame = frame;
        resolve(body);
      };
      this.connection.send(request, response, version, value, deadlineMs, keep, reject);
    });
  }
}

/**
 * Returns the TLS options for the protocol that the remote broker registered. That protocol may differ from ours during
 * a rolling change.
 */
function diallingOf({ host, protocol = "PLAINTEXT" }: PeerAddress, tls: PeerTls): TlsClientOptions | null {
  if (protocol !== "SSL" && protocol !== "SASL_SSL") return null;
  if (tls === null)
    throw new NetworkFault(
      "untrusted",
      "the remote listener uses TLS, but this node has no certificates: set ssl.keystore.* and ssl.truststore.*",
    );
  return tls(host);
}
