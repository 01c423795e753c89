/**
 * The kernel's side of a stream between two processes: ordered packets with random latencies, a window, FIN and RST.
 * Connections and RPC streams are built on it. Packets in flight still arrive after the process is killed or the
 * connection is closed, possibly later than the packets of the next connection.
 *
 *     user ─ send ▶ [window] ═══ link ═══▶ user of the peer
 *
 * After a kill, the peer receives the in-flight bytes and then RST. After a power loss, it receives the in-flight
 * bytes, and RST only when the machine is running again.
 */
import type { Transmission } from "./bottleneck.js";
import type { LinkUser } from "./network-link.js";
import type { SimLifetime } from "./sim-lifetime.js";
import type { SimEvent } from "./scheduler.js";
import { digestOf } from "./event-trace.js";
import type { SocketPairOptions } from "./socket-pair-options.js";

export type { Keepalive, Sent, Watch, SocketPairOptions } from "./socket-pair-options.js";

const GIVE_UP_MS = 300_000; // the kernel closes a connection whose data stays unacknowledged for this long

export type SocketFailure = "reset" | "timed-out";

/** A socket's callbacks. They run on the owner's thread, and only while the socket is open. */
export interface SocketUser {
  received(bytes: Uint8Array): void;
  /** Called when the peer's FIN arrives. */
  finished(): void;
  /** The peer has received all data and the FIN. */
  finishDelivered(): void;
  failed(end: SocketFailure): void;
  /** Called when a full send window has capacity again. */
  onWritable(): void;
}

interface Parcel {
  /** The payload, or null for FIN. */
  readonly bytes: Uint8Array | null;
  /** Earliest time of arrival. */
  atMs: number;
  /** Set while the packet waits for bandwidth. */
  unsent: Transmission | null;
}

// "gone" means that the machine lost power. "mute" is the dead end of a half-open connection, which never responds.
type State = "open" | "closed" | "gone" | "mute";

export class Socket implements LinkUser {
  #user: SocketUser | null = null;
  /** A failure that happened before a user was attached. */
  #missed: SocketFailure | null = null;
  #peer: Socket | null = null;
  #state: State = "open";
  readonly #parcels: Parcel[] = [];
  #head: SimEvent | null = null;
  #lastMs = 0;
  #inFlightBytes = 0;
  #awaitsWritable = false;
  #paused = false;
  #finishing = false;
  #suspects = false;
  #giveUp: SimEvent | null = null;

  private constructor(
    readonly owner: SimLifetime,
    private readonly wires: SocketPairOptions,
  ) {
    wires.link.users.add(this);
    wires.back.users.add(this);
  }

  static pair(near: SimLifetime, far: SimLifetime, wires: SocketPairOptions): readonly [Socket, Socket] {
    const one = new Socket(near, wires);
    const other = new Socket(far, { ...wires, link: wires.back, back: wires.link });
    one.#peer = other;
    other.#peer = one;
    return [one, other];
  }

  get isOpen(): boolean {
    return this.#state === "open";
  }

  /** Whether both ends of the stream are open. */
  get isShared(): boolean {
    return this.#state === "open" && this.#peer !== null && this.#peer.#state === "open";
  }

  get user(): SocketUser | null {
    return this.#user;
  }

  set user(user: SocketUser | null) {
    this.#user = user;
    const missed = this.#missed;
    if (user === null || missed === null) return;
    this.#missed = null;
    this.wires.scheduler.at(this.wires.scheduler.nowMs, this.owner.thread, () => user.failed(missed));
  }

  /** Delays the arrival of packets sent from now on until at least `atMs`. */
  notBefore(atMs: number): void {
    this.#lastMs = Math.max(this.#lastMs, atMs);
  }

  /**
   * How many bytes can be sent now. A packet larger than the window is accepted when the window is empty. If less than
   * wanted, `room` is called later.
   */
  writableBytes(wanted: number): number {
    const freeBytes =
      this.#inFlightBytes === 0
        ? Math.max(wanted, this.wires.windowBytes)
        : this.wires.windowBytes - this.#inFlightBytes;
    if (freeBytes < wanted) this.#awaitsWritable = true;
    return Math.max(0, freeBytes);
  }

  /** Takes ownership of `bytes`. */
  send(bytes: Uint8Array): void {
    if (this.#state !== "open") return;
    this.#inFlightBytes += bytes.length;
    this.#push(bytes);
  }

  finish(): void {
    if (this.#state !== "open" || this.#finishing) return;
    this.#finishing = true;
    this.#push(null);
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    if (this.#peer !== null) this.#peer.#arm();
  }

  /** Closes the socket on behalf of the process. Packets in flight still arrive, followed by FIN or RST. */
  close(how: "finish" | "reset"): void {
    if (this.#state !== "open") return;
    if (how === "finish") this.finish();
    else this.#discardUnsent();
    const before = this.#state;
    this.#state = "closed";
    this.#settleDown();
    if (how === "reset" && before === "open") this.#resetPeerLater(Math.max(this.#lastMs, this.wires.scheduler.nowMs));
  }

  /** Discards the socket without notifying the peer, because its machine has lost power. */
  vanish(): void {
    if (this.#state === "mute") return;
    this.#state = "gone";
    this.#discardUnsent();
    this.#settleDown();
  }

  /** This side sees a reset; the other side does not. */
  halfOpen(): void {
    if (this.#state !== "open") return;
    this.wires.onEffect("connection-half-open");
    this.#fail("reset", "mute");
    this.#peer?.linkDown();
  }

  /** An RST arrived. */
  reset(): void {
    if (this.#state !== "open") return;
    this.wires.onEffect("connection-reset");
    this.#fail("reset", "closed");
  }

  linkUp(): void {
    const peer = this.#peer;
    if (peer !== null && (peer.#state === "gone" || peer.#state === "closed")) this.#probeForgotten();
    if (this.#head !== null || this.#parcels.length === 0) return;
    this.#stopGivingUp();
    const atMs = this.wires.scheduler.nowMs + this.wires.link.retransmitMs();
    for (const parcel of this.#parcels) parcel.atMs = Math.max(parcel.atMs, atMs);
    this.notBefore(atMs);
    this.#arm();
  }

  /** Keepalive probes may fail from now on, so this schedules a check for when they would time out. */
  linkDown(): void {
    if (this.#state !== "open" || this.#suspects) return;
    this.#suspects = true;
    const { keepalive, link } = this.wires;
    const deadMs = keepalive.deadMs * (0.6 + link.below(400) / 1000);
    this.#checkAgain(deadMs, deadMs);
  }

  #checkAgain(afterMs: number, deadMs: number): void {
    const { scheduler } = this.wires;
    scheduler.at(scheduler.nowMs + afterMs, this.owner.thread, () => {
      if (this.#state !== "open") return;
      const silentMs = this.#silentForMs();
      if (silentMs >= deadMs) return this.#fail("timed-out", "closed");
      this.#suspects = silentMs > 0;
      // A rounding error must still advance time.
      if (silentMs > 0) this.#checkAgain(Math.max(1, deadMs - silentMs), deadMs);
    });
  }

  /** Schedules the RST with which a peer that has lost this stream's state responds to the next keepalive probe. */
  #probeForgotten(): void {
    if (this.#state === "open")
      this.#later(() => this.reset(), this.wires.keepalive.everyMs * (this.wires.link.below(1000) / 1000));
  }

  #silentForMs(): number {
    const peer = this.#peer;
    const frozenSinceMs = peer === null || peer.#state !== "open" ? null : peer.owner.thread.frozenSinceMs;
    const frozenMs = frozenSinceMs === null ? 0 : this.wires.scheduler.nowMs - frozenSinceMs;
    const goneMs = peer !== null && peer.#state === "mute" ? Infinity : 0;
    return Math.max(this.wires.link.downForMs(), this.wires.back.downForMs(), frozenMs, goneMs);
  }

  #push(bytes: Uint8Array | null): void {
    const { scheduler, link } = this.wires;
    if (link.faults.slowness > 1) this.wires.onEffect("bytes-slow");
    const watch = this.wires.watch();
    const heldMs =
      watch === null ? 0 : watch({ ...this.wires.describe, from: link.from.name, to: link.to.name, bytes });
    if (heldMs > 0) this.wires.onEffect("bytes-held");
    this.#lastMs = Math.max(
      this.#lastMs,
      Math.max(scheduler.nowMs, this.owner.thread.nowMs) + link.latencyMs() + heldMs,
    );
    const { burstBytes } = link.bottleneck;
    if (bytes === null || burstBytes === Infinity) this.#parcels.push({ bytes, atMs: this.#lastMs, unsent: null });
    else if (this.wires.describe.kind === "rpc") this.#transmit(bytes);
    else for (let at = 0; at < bytes.length; at += burstBytes) this.#transmit(bytes.subarray(at, at + burstBytes));
    this.#arm();
  }

  /** The bytes arrive together, one latency after the last of them has passed the link's bottleneck. */
  #transmit(bytes: Uint8Array): void {
    const { scheduler, link, connection } = this.wires;
    const onSent = () => {
      parcel.unsent = null;
      parcel.atMs = Math.max(parcel.atMs, scheduler.nowMs + link.latencyMs());
      this.notBefore(parcel.atMs);
      this.#arm();
    };
    const unsent = { remainingBytes: bytes.length, onSent };
    const parcel: Parcel = { bytes, atMs: this.#lastMs, unsent };
    this.#parcels.push(parcel);
    link.bottleneck.enqueue(connection, unsent);
  }

  /** A reset or a power loss empties the send buffer. */
  #discardUnsent(): void {
    const first = this.#parcels.findIndex(({ unsent }) => unsent !== null);
    if (first < 0) return;
    for (const { unsent } of this.#parcels.splice(first)) if (unsent !== null) unsent.remainingBytes = 0;
  }

  #arm(): void {
    const parcel = this.#parcels[0];
    const peer = this.#peer;
    if (this.#head !== null || parcel === undefined || parcel.unsent !== null || peer === null) return;
    if (peer.#paused && peer.#state === "open") return;
    if (!this.wires.link.carries(this.#state === "gone")) return this.#hold();
    this.#head = this.wires.scheduler.at(parcel.atMs, peer.#state === "open" ? peer.owner.thread : null, () => {
      this.#head = null;
      this.#arrive(peer);
    });
  }

  /** Holds packets until the link recovers. The connection times out after `GIVE_UP_MS`. */
  #hold(): void {
    this.wires.onEffect("bytes-held");
    const { scheduler } = this.wires;
    if (this.#giveUp !== null || this.#state !== "open") return;
    this.#giveUp = scheduler.at(scheduler.nowMs + GIVE_UP_MS, this.owner.thread, () =>
      this.#fail("timed-out", "closed"),
    );
  }

  #stopGivingUp(): void {
    if (this.#giveUp !== null) this.wires.scheduler.cancel(this.#giveUp);
    this.#giveUp = null;
  }

  #arrive(peer: Socket): void {
    if (!this.wires.link.carries(this.#state === "gone")) return this.#hold();
    if (peer.#paused && peer.#state === "open") return;
    const parcel = this.#parcels.shift();
    if (parcel === undefined) return;
    this.#inFlightBytes -= parcel.bytes?.length ?? 0;
    if (peer.#state !== "open") return this.#arriveAtClosed(peer, parcel.bytes === null);
    const { scheduler } = this.wires;
    scheduler.trace.note(
      "deliver",
      peer.owner.thread.id,
      scheduler.nowMs,
      parcel.bytes === null ? -1 : digestOf(parcel.bytes),
    );
    if (parcel.bytes !== null) peer.#user?.received(parcel.bytes);
    else {
      peer.#user?.finished();
      this.#later(() => this.#user?.finishDelivered());
    }
    if (this.#awaitsWritable && this.#inFlightBytes * 2 <= this.wires.windowBytes) {
      this.#awaitsWritable = false;
      this.#later(() => this.#user?.onWritable());
    }
    this.#arm();
    this.#leaveLinkIfDone();
  }

  #arriveAtClosed(peer: Socket, isFinish: boolean): void {
    if (peer.#state === "mute") return this.#hold(); // the peer never responds, so the connection will time out
    const wasClosedToo = isFinish && peer.#state === "closed" && peer.#finishing;
    this.#discardUnsent();
    this.#parcels.length = 0;
    if (wasClosedToo) this.#later(() => this.#user?.finishDelivered());
    else this.#later(() => this.reset());
    this.#leaveLinkIfDone();
  }

  /**
   * Runs `act` on this side's thread when the peer's reply arrives. The reply is retransmitted while the link is down.
   */
  #later(act: () => void, delayMs = 0): void {
    const { scheduler, back } = this.wires;
    if (this.#state !== "open") return;
    const waitMs = back.carries() ? back.latencyMs() : back.retransmitMs() * 4;
    const sent = back.carries();
    scheduler.at(scheduler.nowMs + delayMs + waitMs, sent ? this.owner.thread : null, () => {
      if (this.#state !== "open") return;
      if (sent) act();
      else this.#later(act);
    });
  }

  #resetPeerLater(atMs: number): void {
    const peer = this.#peer;
    const { scheduler, link } = this.wires;
    if (peer === null || peer.#state !== "open" || !link.passesPacket()) return;
    scheduler.at(atMs + link.latencyMs(), peer.owner.thread, () => peer.reset());
  }

  #fail(end: SocketFailure, state: State): void {
    if (this.#state !== "open") return;
    this.#state = state;
    this.#discardUnsent();
    this.#parcels.length = 0;
    if (this.#head !== null) this.wires.scheduler.cancel(this.#head);
    this.#head = null;
    this.#settleDown();
    const peer = this.#peer;
    // The peer detects the failure with its next keepalive probe, even if the cause was a frozen process and not the
    // link.
    if (end === "timed-out" && peer !== null) peer.#probeForgotten();
    if (this.#user === null) this.#missed = end;
    else this.#user.failed(end);
  }

  /** Cleans up after a close. Packets that arrive later are handled by the kernel instead of the owner's thread. */
  #settleDown(): void {
    this.#stopGivingUp();
    if (this.wires.back !== this.wires.link) this.wires.back.users.delete(this);
    const peer = this.#peer;
    if (peer !== null) {
      if (peer.#head !== null) this.wires.scheduler.cancel(peer.#head);
      peer.#head = null;
      peer.#arm();
    }
    this.#leaveLinkIfDone();
  }

  #leaveLinkIfDone(): void {
    if (this.#state !== "open" && this.#parcels.length === 0) this.wires.link.users.delete(this);
  }
}
