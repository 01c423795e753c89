/** Adapts timeouts and fetch sizes to the link between two brokers. */
import { ConnectionLost } from "../../../client/connection/connection.js";
import { NetworkFault } from "../../../platform/world/network.js";

/** The limit is low because TCP retransmits a SYN ever less often: a long attempt would miss a link that recovers. */
const CONNECT = { firstMs: 2_000, maxMs: 8_000 };
const SILENCE_FIRST_MS = 5_000;
const DOUBLINGS_MAX = 16;

/**
 * Timeouts start short, so that a dead connection is replaced quickly. They double each time that one expires, so that
 * a slow link or a slow disk at the other broker cannot fail every attempt.
 */
export class PeerTimeouts {
  #doublings = 0;

  /** The timeout for opening a connection. It applies again to the first response. */
  get connectMs(): number {
    return Math.min(CONNECT.maxMs, CONNECT.firstMs * 2 ** this.#doublings);
  }

  /** How long to wait for an expected response without receiving a byte. @param maxMs replica.socket.timeout.ms */
  silenceMs(maxMs: number): number {
    return Math.max(SILENCE_FIRST_MS, Math.min(maxMs, SILENCE_FIRST_MS * 2 ** this.#doublings));
  }

  onFailure(error: Error): void {
    const hasExpired =
      (error instanceof NetworkFault && error.code === "timed-out") ||
      (error instanceof ConnectionLost && error.reason === "no-response");
    if (hasExpired) this.#doublings = Math.min(DOUBLINGS_MAX, this.#doublings + 1);
  }

  onSuccess(): void {
    this.#doublings = 0;
  }
}

export const FIRST_RESPONSE_BYTES = 1024 * 1024;
const RESPONSE_MIN_BYTES = 32 * 1024;
/** Small responses can arrive in one burst, which overstates the bandwidth. */
const GROWTH_MAX = 4;
/**
 * The link is idle for one round trip per fetch, so a response must last many round trips. The measured idle time also
 * covers congestion and slow reads at the leader. It has less weight, because it may be a wait for new records.
 */
const TRANSFER = { minMs: 500, roundTrips: 10, idleTimes: 3 };

/** The traffic that a connection received during one fetch, including tail replication. */
export interface Transfer {
  readonly bytes: number;
  readonly receivingMs: number;
  readonly idleMs: number;
}

/**
 * The size limit of the next fetch response: what the link carries in about half a second. Records of in-sync
 * partitions share the connection, so their producers wait for as long as a response takes.
 */
export function nextResponseBytes(limitBytes: number, last: Transfer, roundTripMs: number): number {
  const targetMs = Math.max(TRANSFER.minMs, TRANSFER.roundTrips * roundTripMs, TRANSFER.idleTimes * last.idleMs);
  const carriedBytes = Math.floor((last.bytes * targetMs) / Math.max(1, last.receivingMs));
  if (last.receivingMs > targetMs) return Math.max(RESPONSE_MIN_BYTES, carriedBytes);
  return Math.max(limitBytes, Math.min(carriedBytes, GROWTH_MAX * last.bytes));
}

/**
 * The bytes that tail replication has received in about half a second, or in ten round trips on a long link. A window
 * of this size grows quickly while it limits the throughput, and stops growing when the link or the disk does.
 */
export class DeliveredBytes {
  readonly #periodMs: number;
  #period = 0;
  #current = 0;
  #previous = 0;

  constructor(roundTripMs: number) {
    this.#periodMs = Math.max(TRANSFER.minMs, TRANSFER.roundTrips * roundTripMs);
  }

  get linkBytes(): number {
    return Math.max(FIRST_RESPONSE_BYTES, this.#current, this.#previous);
  }

  add(bytes: number, nowMs: number): void {
    const period = Math.floor(nowMs / this.#periodMs);
    if (period !== this.#period) [this.#period, this.#previous, this.#current] = [period, this.#current, 0];
    this.#current += bytes;
  }
}

const PARTITION_DEFAULT_BYTES = 1024 * 1024;

/**
 * The limit for a partition that is catching up. One replica.fetch.max.bytes per round trip would leave a long link
 * mostly idle, so the partition may fill the response, unless the operator has lowered that setting.
 */
export function catchUpBytes(partitionMaxBytes: number, responseMaxBytes: number): number {
  return partitionMaxBytes < PARTITION_DEFAULT_BYTES
    ? partitionMaxBytes
    : Math.max(partitionMaxBytes, responseMaxBytes);
}
