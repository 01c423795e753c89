/**
 * TCP connections as byte streams with back-pressure and a typed close reason. Callers handle encoding, reconnects,
 * timeouts and response matching.
 */
import type { FileRegion } from "./disk.js";
import type { TlsClientOptions, TlsPeer, TlsServerOptions } from "./tls-option-types.js";

export interface Remote {
  readonly host: string;
  readonly port: number;
}

/**
 * Limits the kernel's buffers of each accepted connection to twice these sizes, as SO_RCVBUF does on Linux. A size of
 * zero or less keeps the system's default.
 */
export interface SocketBuffers {
  /** Written bytes that wait to be sent. Bytes in flight are not limited. */
  readonly unsentBytes: number;
  readonly receiveBytes: number;
  /** A connection with at least this round-trip time is distant. */
  readonly distantFromMs: number;
  /**
   * Memory for connections that exceed `receiveBytes`: distant ones whose buffer the kernel autotunes, and others with
   * an enlarged one. The listeners that share this object decrement it, and restore it when a connection closes.
   */
  readonly spareBytes: { autotuned: number; enlarged: number };
}

export interface ListenOptions extends Remote {
  readonly buffers?: SocketBuffers;
  readonly tls?: TlsServerOptions;
  /** Limits the memory of the connections that wait for their TLS handshake. */
  readonly handshakesMaxBytes?: number;
  readonly welcomes?: (remote: Remote) => boolean;
  readonly onRejected?: (remote: Remote, fault: NetworkFault, sent: Uint8Array | null) => void;
}

export interface Network {
  /**
   * @param options.host empty: all interfaces; `localhost`: both of its addresses
   * @param options.port 0 for any free port
   * @param options.tls  connections are handed over once their handshake is done
   * @param options.welcomes  called before the TLS handshake, which is expensive; false drops the connection
   * @param options.onRejected  called when a handshake fails, unless the peer has closed the connection. `sent`: its
   *   first bytes, if they were not a handshake
   * @throws NetworkFault "address-in-use", "failed"
   */
  listen(options: ListenOptions, onConnection: (connection: Connection) => void): Promise<Listener>;
  /**
   * During a DNS outage, the last known address of a name is used. Another host may have it by then: the caller has to
   * verify the peer's identity.
   *
   * @param options.forceNew resolve the name now, and do not fall back to its last known address
   * @throws NetworkFault "refused", "unresolved" (the name has no address, or no name server responded in time),
   *   "unreachable", "timed-out", "reset", "untrusted"
   */
  connect(options: {
    readonly host: string;
    readonly port: number;
    readonly timeoutMs: number;
    readonly tls?: TlsClientOptions;
    readonly forceNew?: boolean;
  }): Promise<Connection>;
  /** Sets the host names to keep resolved, so that connections to them need not wait for DNS, even during an outage. */
  prepare(hosts: readonly string[]): void;
}

export interface Listener {
  readonly host: string;
  readonly port: number;
  /** False if the system ignores `buffers`, and accepts only one connection per event loop turn. */
  readonly isTuned?: boolean;
  /** Exempts an accepted connection from the limits on clients. */
  exempt?(connection: Connection): void;
  /** Stops accepting. Accepted connections stay open. */
  close(): Promise<void>;
}

/**
 * "untrusted": the other side does not accept our certificate, or requires one. In TLS 1.3 a client learns this only
 * after the handshake.
 */
export type ConnectionEnd = "closed" | "reset" | "timed-out" | "untrusted";

/**
 * direct: the peer can connect to the local address of this connection. host: it came through a port that this
 * container's host has published. unknown: from another network, perhaps through address translation.
 */
export type Origin = "direct" | "host" | "unknown";

export interface Connection {
  readonly remote: Remote;
  readonly local: Remote;
  /** Undefined on a connection without TLS. */
  readonly tls?: TlsPeer;
  /** The name that a TLS client has asked for (SNI). */
  readonly serverName?: string;
  /** Whether `sendNow` works. */
  readonly sendsFiles?: boolean;
  /**
   * `chunk` is valid only until the callback returns. Set all three callbacks in the same turn in which the connection
   * was handed over; nothing is delivered before that turn ends.
   */
  onData(callback: (chunk: Uint8Array) => void): void;
  /** The other side has finished writing (FIN). The connection can still be written to. */
  onFinish(callback: () => void): void;
  /** Called once, when nothing more can be sent or received. */
  onEnd(callback: (end: ConnectionEnd) => void): void;
  /** The write queue has fallen below its low watermark after a write returned false. */
  onDrain(callback: () => void): void;
  /**
   * Queues bytes; all writes of one tick are sent together. The buffers must not be modified until `release` is called
   * (written, or the connection ended). Returns false when the queue is above its high watermark: wait for onDrain
   * before writing more.
   */
  write(parts: readonly Uint8Array[], release?: () => void): boolean;
  /**
   * Passes bytes to the kernel immediately, those of a file with sendfile. Requires an empty write queue.
   * @param hasMore further bytes follow immediately, and may share a packet with these
   * @returns the number of bytes accepted. An error counts as 0: it recurs when the caller writes the rest.
   */
  sendNow?(bytes: Uint8Array | FileRegion, hasMore: boolean): number;
  /** Bytes queued and not yet taken by the kernel. */
  queuedBytes(): number;
  /**
   * Estimate of the bytes written from memory that have not reached the peer. Unlike `queuedBytes`, it falls during a
   * large write. Costs a system call.
   */
  unacknowledgedBytes?(): number;
  /** A number that changes whenever the peer takes bytes, including those sent from files. Costs a system call. */
  sendProgress?(): number;
  /** Stops delivery of data (back-pressure to the sender) until resume. */
  pause(): void;
  resume(): void;
  /** Sends what is queued, then FIN. */
  finish(): void;
  /** Closes the connection immediately, and discards queued data. */
  destroy(): void;
}

/** The back-pressure thresholds of a write queue. */
export interface WaterMarks {
  /** `write` returns false above it. */
  readonly highBytes: number;
  /** `onDrain` is called below it. */
  readonly lowBytes: number;
}

export const CONNECTION_MARKS: WaterMarks = { highBytes: 1 << 20, lowBytes: 1 << 18 };

export type NetworkFaultCode =
  | "refused"
  | "unresolved"
  | "unreachable"
  | "timed-out"
  | "reset"
  | "address-in-use"
  | "failed"
  /** The TLS handshake failed, or one side does not trust the other: see the message. */
  | "untrusted";

export class NetworkFault extends Error {
  override readonly name = "NetworkFault";
  constructor(
    readonly code: NetworkFaultCode,
    readonly detail: string,
    options?: { cause?: unknown },
  ) {
    super(`${code}: ${detail}`, options);
  }
}

/** DNS reports that the name does not exist. A plain "unresolved" may also mean that no name server responded. */
export class NoSuchName extends NetworkFault {
  constructor(detail: string, options?: { cause?: unknown }) {
    super("unresolved", detail, options);
  }
}
