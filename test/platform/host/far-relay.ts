/**
 * A loopback relay that simulates a distant server: data arrives delayed, in order, and limited to the link's
 * bandwidth.
 *
 *     client ── relay: half a round trip each way ── server
 */
import * as net from "node:net";

export interface Link {
  /** The round-trip delay that the link adds, excluding processing time at both ends. */
  readonly roundTripMs: number;
  /** The bandwidth in each direction, shared by all connections. Unlimited by default. */
  readonly bytesPerSecond?: number;
}

/** The bytes that may be queued in one direction before the sender gets backpressure, like a router's queue. */
const QUEUE_BYTES = 256 << 10;
/** On a slow link the first bytes of a read arrive long before its last. */
const PACKET_BYTES = 1_500;

export class FarRelay {
  readonly #sockets = new Set<net.Socket>();
  readonly #server: net.Server;
  /** The total since the relay was created. */
  bytes = 0;
  readonly there: Direction;
  readonly back: Direction;

  private constructor(
    readonly link: Link,
    target: () => number,
  ) {
    this.there = new Direction(link);
    this.back = new Direction(link);
    this.#server = net.createServer({ noDelay: true, allowHalfOpen: true }, (near) => {
      const far = net.connect({ host: "127.0.0.1", port: target(), noDelay: true, allowHalfOpen: true });
      this.#carry(near, far, this.there);
      this.#carry(far, near, this.back);
    });
  }

  /** @param target returns the local port to forward to, and is called for each connection */
  static async start(link: Link, target: () => number, port = 0, host = "127.0.0.1"): Promise<FarRelay> {
    const relay = new FarRelay(link, target);
    await new Promise<void>((resolve, reject) => {
      relay.#server.once("error", reject);
      relay.#server.listen(port, host, resolve);
    });
    return relay;
  }

  get port(): number {
    return (this.#server.address() as net.AddressInfo).port;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #carry(from: net.Socket, to: net.Socket, way: Direction): void {
    this.#sockets.add(from);
    let queued = 0;
    const pass = (chunk: Buffer) => {
      this.bytes += chunk.length;
      queued += chunk.length;
      if (queued > QUEUE_BYTES && this.link.bytesPerSecond !== undefined) from.pause();
      way.pass(
        chunk.length,
        () => {
          queued -= chunk.length;
          if (queued <= QUEUE_BYTES) from.resume();
        },
        () => void (to.destroyed || to.write(chunk)),
      );
    };
    from.on("data", (read: Buffer) => {
      const most = this.link.bytesPerSecond === undefined ? read.length : PACKET_BYTES;
      for (let at = 0; at < read.length; at += most) pass(read.subarray(at, at + most));
    });
    from.on("end", () =>
      way.pass(
        0,
        () => undefined,
        () => void to.end(),
      ),
    );
    from.on("error", () => undefined); // The close event handles the failure.
    from.on("close", () => {
      this.#sockets.delete(from);
      way.pass(
        0,
        () => undefined,
        () => void to.destroy(),
      );
    });
  }
}

class Direction {
  /** The time at which the link will have transmitted all queued bytes. */
  #freeAtMs = 0;
  readonly #underWay: (() => void)[] = [];
  #held: (() => void)[] | null = null;

  constructor(readonly link: Link) {}

  /** Holds back all data until `release`. */
  hold(): void {
    this.#held ??= [];
  }

  release(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const arrived of held) arrived();
  }

  /** @param sent called when the link has transmitted the bytes @param arrived called half a round trip later */
  pass(bytes: number, sent: () => void, arrived: () => void): void {
    const { bytesPerSecond = Infinity, roundTripMs } = this.link;
    // Read the clock only once: a second reading would turn 10 ms into 9.999, which timers truncate to 9.
    const nowMs = performance.now();
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + (bytes * 1000) / bytesPerSecond;
    const waitMs = this.#freeAtMs - nowMs;
    if (waitMs < 1) sent();
    else setTimeout(sent, waitMs);
    this.#underWay.push(arrived);
    setTimeout(() => this.#arrive(), waitMs + roundTripMs / 2);
  }

  /** Timers that are due in the same millisecond fire in any order, so each one delivers the oldest. */
  #arrive(): void {
    const arrived = this.#underWay.shift();
    if (arrived === undefined) return;
    if (this.#held === null) arrived();
    else this.#held.push(arrived);
  }
}
