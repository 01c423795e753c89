/** What connects a pair of sockets, and how tests observe the packets between them. */
import type { Link, NetworkFaultEffect } from "./links.js";
import type { Scheduler } from "./scheduler.js";

/** Keepalive probes on an idle stream: of gRPC, or of TCP itself. */
export interface Keepalive {
  /** A peer that no longer knows the stream answers a probe with RST. */
  readonly everyMs: number;
  /** The stream fails after so long without an answer. */
  readonly deadMs: number;
}

/** A packet from one process to another, as `Watch` sees it. */
export interface Sent {
  /** Number of the stream, from 1 up. */
  readonly stream: number;
  readonly kind: "bytes" | "rpc";
  /** Machines. */
  readonly from: string;
  readonly to: string;
  /** Who dialled. */
  readonly dialler: string;
  /** The port that was dialled, and the rpc's method. */
  readonly port: number;
  readonly hello: string;
  /** Null: FIN. */
  readonly bytes: Uint8Array | null;
}

/** Sees each packet. @returns by how many milliseconds to delay it and all behind it */
export type Watch = (sent: Sent) => number;

export interface Wires {
  readonly describe: Pick<Sent, "stream" | "kind" | "dialler" | "port" | "hello">;
  /** Names the TCP connection, whose streams queue behind each other on a link with limited bandwidth. */
  readonly connection: string;
  /** Read for each packet, since it can change. */
  readonly watch: () => Watch | null;
  readonly scheduler: Scheduler;
  /** From this socket to its peer, and back. */
  readonly link: Link;
  readonly back: Link;
  readonly windowBytes: number;
  readonly keepalive: Keepalive;
  readonly onEffect: (effect: NetworkFaultEffect) => void;
}
