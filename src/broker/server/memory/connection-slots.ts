/**
 * Limits the number of connections by their memory. A peer is unidentified until its first request, so connections
 * beyond the limit get a spare slot, which suffices for other brokers, heartbeats and `kontiki status`. To produce or
 * fetch, a connection must take a regular slot from the host with the most connections.
 */
import type { MemoryClient, MemoryShare } from "../../../platform/world/memory-budget.js";

const KIB = 1024;
/** `paused`: received bytes that wait in our buffers, and in those of Node and OpenSSL. */
export const CONNECTION_BYTES = {
  plain: { open: 16 * KIB, paused: 64 * KIB },
  tls: { open: 60 * KIB, paused: 192 * KIB },
};
export const SPARE_SLOTS = 128;
/** This many connections may wait for request memory even if the share is full. */
const PAUSED_MIN = 64;

export interface SlotOwner {
  readonly isTls: boolean;
  isNode(): boolean;
  client(): MemoryClient;
  evict(detail: string, message?: string): void;
}

const costOf = ({ isTls }: SlotOwner) => CONNECTION_BYTES[isTls ? "tls" : "plain"];

export class ConnectionSlots {
  /** By host, oldest first. */
  readonly #regular = new Map<string, Set<SlotOwner>>();
  /** Least recently used first. */
  readonly #spare = new Set<SlotOwner>();
  readonly #paused = new Set<SlotOwner>();
  #regularBytes = 0;

  constructor(private readonly share: MemoryShare) {}

  /**
   * A TLS socket permanently keeps a buffer as large as its largest write, so writes shrink as connections are added.
   */
  get tlsWriteBytes(): number {
    return this.share.freeBytes / 8 / Math.max(1, this.#regularBytes / CONNECTION_BYTES.tls.open);
  }

  open(owner: SlotOwner): void {
    this.share.add(costOf(owner).open);
    this.#spare.add(owner);
    if (this.#promote(owner, false) || this.#spare.size <= SPARE_SLOTS) return;
    const [oldest = owner] = this.#spare;
    this.#reject(oldest);
  }

  /** Called before each request. @returns false if the connection was closed instead */
  use(owner: SlotOwner, purpose: "node" | "records" | "other"): boolean {
    if (this.#spare.size === 0 || !this.#spare.has(owner) || this.#promote(owner, purpose === "node")) return true;
    if (purpose === "records") return this.#displace(owner) ? this.#promote(owner, true) : this.#reject(owner);
    this.#spare.delete(owner);
    this.#spare.add(owner);
    return true;
  }

  /** @returns false if the connection was closed instead */
  pause(owner: SlotOwner): boolean {
    if (this.#paused.has(owner)) return true;
    if (this.#paused.size >= PAUSED_MIN && this.share.freeBytes < costOf(owner).paused) return this.#reject(owner);
    this.#paused.add(owner);
    this.share.add(costOf(owner).paused);
    return true;
  }

  resume(owner: SlotOwner): void {
    if (this.#paused.delete(owner)) this.share.add(-costOf(owner).paused);
  }

  /** Called once the client id is known. */
  attribute(owner: SlotOwner): void {
    this.share.attribute(owner.client(), costOf(owner).open);
  }

  close(owner: SlotOwner): void {
    this.resume(owner);
    const { host } = owner.client();
    if (this.#regular.get(host)?.delete(owner) === true) this.#regularBytes -= costOf(owner).open;
    else if (!this.#spare.delete(owner)) return;
    if (this.#regular.get(host)?.size === 0) this.#regular.delete(host);
    this.share.add(-costOf(owner).open);
  }

  #promote(owner: SlotOwner, isForced: boolean): boolean {
    if (!isForced && this.#regularBytes >= this.share.limitBytes) return false;
    this.#spare.delete(owner);
    const { host } = owner.client();
    this.#regular.set(host, (this.#regular.get(host) ?? new Set<SlotOwner>()).add(owner));
    this.#regularBytes += costOf(owner).open;
    return true;
  }

  /**
   * Closes the oldest connection of the busiest host, if that host has over twice as many as the owner's host would.
   */
  #displace(owner: SlotOwner): boolean {
    const largest = [...this.#regular.values()].reduce((max, one) => (one.size > max.size ? one : max), new Set());
    if (largest.size <= 2 * ((this.#regular.get(owner.client().host)?.size ?? 0) + 1)) return false;
    for (const oldest of largest) if (!oldest.isNode()) return !this.#reject(oldest);
    return false;
  }

  #reject(owner: SlotOwner): false {
    this.share.noteRejection(owner.client());
    this.close(owner);
    owner.evict("too many connections for this broker's memory");
    return false;
  }
}
