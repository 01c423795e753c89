/**
 * A pool of one user's connections, for long-running programs that execute commands repeatedly. The commands connect
 * and close as usual, but a lease's connect options give them connections that are already authenticated. Each
 * connection has one borrower at a time, so a slow request delays no other command.
 *
 *   const lease = pool.lease.connectOptions);
 *   try { await view(await KafkaClient.connect(lease.connectOptions, …)); } finally { lease.end(); }
 */
import type { BrokerClient } from "../connection/broker-client.js";
import { type BrokerConnection, ConnectionLost } from "../connection/connection.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { Clock, Timer } from "../../platform/world/clock.js";
import { UserError } from "./errors.js";
import type { Address, ConnectionLease, KafkaClient, ConnectOptions } from "./kafka-client.js";

/**
 * Older connections are not reused. Brokers check a password only during authentication, so this age limits how long a
 * revoked password continues to work.
 */
export const CONNECTION_MAX_AGE_MS = 30_000;
const IDLE_PER_BROKER_MAX = 8;

export class ConnectionPool {
  /** The idle connections by address, each with its expiry timer. */
  readonly #idle = new Map<string, Map<BrokerClient, Timer>>();
  /** When each connection was first seen by the pool. */
  readonly #sinceMs = new WeakMap<BrokerConnection, number>();
  #isClosed = false;

  constructor(readonly clock: Clock) {}

  /** @param connectOptions must contain the same credentials in every call */
  lease(connectOptions: ConnectOptions): Lease {
    return new Lease(this, connectOptions);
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

  /** Returns the connection's age, measured from the first call of this method for that connection. */
  ageMs({ connection }: BrokerClient): number {
    const nowMs = this.clock.nowMs();
    const sinceMs = this.#sinceMs.get(connection) ?? nowMs;
    this.#sinceMs.set(connection, sinceMs);
    return nowMs - sinceMs;
  }

  /** Stores a connection for reuse, or closes it if it is unusable or the pool is full. */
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

  /** Closes the idle connections. Borrowed connections are closed when they are returned. */
  close(): void {
    this.#isClosed = true;
    for (const [broker, expiry] of [...this.#idle.values()].flatMap((idle) => [...idle])) {
      expiry.cancel();
      broker.connection.close();
    }
    this.#idle.clear();
  }
}

/** The connections borrowed for one task. The task uses `reach`, `transferMs` and `end`; KafkaClient uses the rest. */
export class Lease implements ConnectionLease {
  readonly connectOptions: ConnectOptions;
  /** The clients that currently borrow a connection. */
  readonly #held = new Set<KafkaClient>();
  #hasEnded = false;
  /** The latest `transferMs` of the connections that were already returned. */
  #transferMs = -Infinity;

  constructor(
    readonly pool: ConnectionPool,
    connectOptions: ConnectOptions,
  ) {
    this.connectOptions = { ...connectOptions, lease: this };
  }

  /** The last time at which a slow transfer made progress on any connection of this lease. */
  get transferMs(): number {
    return Math.max(this.#transferMs, ...Array.from(this.#held, ({ broker }) => broker.connection.transferMs));
  }

  /** Closes the lease's clients. Requests in flight fail, and so does any further attempt to connect. */
  end(): void {
    this.#hasEnded = true;
    for (const client of this.#held) client.close();
  }

  /** @throws UserError, which is not retriable, if the lease has ended */
  check(): void {
    if (this.#hasEnded) throw new UserError("the request was cancelled");
  }

  /**
   * Borrows an idle connection and repeats the handshake, to detect a frozen broker as fast as a new connection would.
   * @returns null if the caller has to open a new connection
   * @throws ConnectionLost
   */
  async take(address: Address, timeoutMs: number, withinMs: number): Promise<BrokerClient | null> {
    const idle = this.pool.take(address);
    if (idle === null) return null;
    try {
      return await idle.reuse(timeoutMs, withinMs, this.connectOptions.softwareVersion);
    } catch (error) {
      idle.connection.close();
      // The broker has restarted, or the SASL session has expired.
      if (error instanceof ConnectionLost && error.isRemote) return null;
      throw error;
    }
  }

  /** Adds an authenticated client to the lease. */
  hold(client: KafkaClient): void {
    this.pool.ageMs(client.broker);
    this.#held.add(client);
    if (this.#hasEnded) client.close();
  }

  /** Returns a client's connection to the pool. @returns false if the client does not belong to this lease */
  giveBack(client: KafkaClient): boolean {
    if (!this.#held.delete(client)) return false;
    this.#transferMs = Math.max(this.#transferMs, client.broker.connection.transferMs);
    this.pool.put(client.address, client.broker);
    return true;
  }
}
