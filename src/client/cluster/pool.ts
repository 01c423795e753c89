/**
 * Connections of one login, for programs that run the code of commands again and again. That code connects and closes as always: with the `reach` of a lease it gets
 * connections that are logged in already, each for itself, so that a slow request delays no other.
 *
 *   const lease = pool.lease(reach);
 *   try { await view(await KafkaClient.connect(lease.reach, …)); } finally { lease.end(); }
 */
import type { BrokerClient } from "../connection/broker-client.js";
import { type BrokerConnection, ConnectionLost } from "../connection/connection.js";
import { addressText } from "../../platform/world/address.js";
import type { Clock, Timer } from "../../platform/world/clock.js";
import { UserError } from "./errors.js";
import type { Address, ConnectionLease, KafkaClient, ConnectOptions } from "./kafka-client.js";

/** Older connections are not used again: brokers check a password only at the login, and this is how long a revoked one goes on working. */
export const CONNECTION_MAX_AGE_MS = 30_000;
const IDLE_PER_BROKER_MAX = 8;

export class ConnectionPool {
  readonly #idle = new Map<string, Map<BrokerClient, Timer>>();
  readonly #sinceMs = new WeakMap<BrokerConnection, number>();
  #isClosed = false;

  constructor(readonly clock: Clock) {}

  /** @param reach with the same login each time */
  lease(reach: ConnectOptions): Lease {
    return new Lease(this, reach);
  }

  take(address: Address): BrokerClient | null {
    const idle = this.#idle.get(addressText(address));
    for (const [broker, expiry] of idle ?? []) {
      idle?.delete(broker);
      expiry.cancel();
      if (broker.isOpen && this.ageMs(broker) < CONNECTION_MAX_AGE_MS) return broker;
      broker.connection.close();
    }
    return null;
  }

  /** Its age counts from the first call. */
  ageMs({ connection }: BrokerClient): number {
    const nowMs = this.clock.nowMs();
    const sinceMs = this.#sinceMs.get(connection) ?? nowMs;
    this.#sinceMs.set(connection, sinceMs);
    return nowMs - sinceMs;
  }

  /** Keeps the connection, or closes it. */
  put(address: Address, broker: BrokerClient): void {
    const key = addressText(address);
    const idle = this.#idle.get(key) ?? new Map<BrokerClient, Timer>();
    const leftMs = CONNECTION_MAX_AGE_MS - this.ageMs(broker);
    const isUsable = broker.isOpen && broker.connection.inFlight === 0 && leftMs > 0;
    if (!isUsable || this.#isClosed || idle.size >= IDLE_PER_BROKER_MAX) return broker.connection.close();
    const expire = () => {
      idle.delete(broker);
      if (idle.size === 0) this.#idle.delete(key);
      broker.connection.close();
    };
    this.#idle.set(key, idle.set(broker, this.clock.after(leftMs, expire)));
  }

  /** Connections that are in use are closed when they come back. */
  close(): void {
    this.#isClosed = true;
    for (const [broker, expiry] of [...this.#idle.values()].flatMap((idle) => [...idle])) {
      expiry.cancel();
      broker.connection.close();
    }
    this.#idle.clear();
  }
}

/** The connections of one piece of work. Only `reach`, `transferMs` and `end` are for its owner; KafkaClient calls the rest. */
export class Lease implements ConnectionLease {
  readonly reach: ConnectOptions;
  readonly #held = new Set<KafkaClient>();
  #hasEnded = false;
  /** `transferMs` of the connections that were given back. */
  #transferMs = -Infinity;

  constructor(
    readonly pool: ConnectionPool,
    reach: ConnectOptions,
  ) {
    this.reach = { ...reach, lease: this };
  }

  /** When a slow transfer on any of its connections last advanced. */
  get transferMs(): number {
    return Math.max(this.#transferMs, ...Array.from(this.#held, ({ broker }) => broker.connection.transferMs));
  }

  /** Closes its clients. Requests in flight fail, and so does any further attempt to connect. */
  end(): void {
    this.#hasEnded = true;
    for (const client of this.#held) client.close();
  }

  /** @throws UserError, which no loop retries, after `end` */
  check(): void {
    if (this.#hasEnded) throw new UserError("the request was cancelled");
  }

  /** The handshake finds a frozen broker as soon as that of a new connection would. @returns null: open a new one. @throws ConnectionLost */
  async take(address: Address, timeoutMs: number, withinMs: number): Promise<BrokerClient | null> {
    const idle = this.pool.take(address);
    if (idle === null) return null;
    try {
      return await idle.reuse(timeoutMs, withinMs);
    } catch (error) {
      idle.connection.close();
      if (error instanceof ConnectionLost && error.isRemote) return null; // it has restarted, or the login has expired
      throw error;
    }
  }

  /** @param client logged in */
  hold(client: KafkaClient): void {
    this.pool.ageMs(client.broker);
    this.#held.add(client);
    if (this.#hasEnded) client.close();
  }

  /** @returns false for a client that it does not hold */
  giveBack(client: KafkaClient): boolean {
    if (!this.#held.delete(client)) return false;
    this.#transferMs = Math.max(this.#transferMs, client.broker.connection.transferMs);
    this.pool.put(client.address, client.broker);
    return true;
  }
}
