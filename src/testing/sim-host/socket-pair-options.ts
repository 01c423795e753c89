/** The links and settings of a socket pair, and the hook through which tests observe its packets. */
import type { NetworkLink, NetworkFaultEffect } from "./network-link.js";
import type { Scheduler } from "./scheduler.js";

/** The timing of gRPC or TCP keepalive probes on an idle stream. */
export interface Keepalive {
  /** The probe interval. A peer that has lost the stream's state responds to a probe with RST. */
  readonly everyMs: number;
  /** The stream fails after this long without a response. */
  readonly deadMs: number;
}

/** A packet from one process to another, as `Watch` sees it. */
export interface Sent {
  /** The stream's number, starting at 1. */
  readonly stream: number;
  readonly kind: "bytes" | "rpc";
  /** The names of the sending and receiving machines. */
  readonly from: string;
  readonly to: string;
  /** The machine that opened the connection. */
  readonly dialler: string;
  /** The server's port, and the RPC method. */
  readonly port: number;
  readonly hello: string;
  /** The payload, or null for FIN. */
  readonly bytes: Uint8Array | null;
}

/** Called for each packet. @returns the delay in milliseconds for this packet and all later packets of its stream */
export type Watch = (sent: Sent) => number;

export interface SocketPairOptions {
  readonly describe: Pick<Sent, "stream" | "kind" | "dialler" | "port" | "hello">;
  /** Names the TCP connection, whose streams queue behind each other on a link with limited bandwidth. */
  readonly connection: string;
  /** Returns the current packet hook. Called for each packet, because the hook can change. */
  readonly watch: () => Watch | null;
  readonly scheduler: Scheduler;
  /** The link from this socket to its peer, and the reverse link. */
  readonly link: NetworkLink;
  readonly back: NetworkLink;
  readonly windowBytes: number;
  readonly keepalive: Keepalive;
  readonly onEffect: (effect: NetworkFaultEffect) => void;
}
