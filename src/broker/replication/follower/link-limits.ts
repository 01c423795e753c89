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

  /** For opening a connection, and again for its first response. */
  get connectMs(): number {
    return Math.min(CONNECT.maxMs, CONNECT.firstMs * 2 ** this.#doublings);
  }

  /** How long a due response may deliver no bytes. @param maxMs replica.socket.timeout.ms */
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
/** The link is idle for one round trip per fetch, so a response must last many round trips. */
const TRANSFER = { minMs: 500, roundTrips: 10 };

/**
 * The size limit of the next fetch response: what the link carries in about half a second. Records of in-sync
 * partitions share the connection, so their producers wait for as long as a response takes.
 */
export function nextResponseBytes(
  limitBytes: number,
  last: { readonly bytes: number; readonly tookMs: number; readonly roundTripMs: number },
): number {
  const targetMs = Math.max(TRANSFER.minMs, TRANSFER.roundTrips * last.roundTripMs);
  const carriedBytes = Math.floor((last.bytes * targetMs) / Math.max(1, last.tookMs));
  // A response that is far from full has probably waited at the leader, so it only gives a lower bound.
  return Math.max(carriedBytes, last.bytes < limitBytes / 2 ? limitBytes : RESPONSE_MIN_BYTES);
}
