/** Picks the next server to connect to, with backoff, and remembers why the others failed. */
import { backoffMs } from "../../../platform/base/backoff.js";
import { addressText } from "../../../platform/world/host-port-format.js";
import { NetworkFault, type Remote } from "../../../platform/world/network.js";
import type { Random } from "../../../platform/world/random.js";

const BACKOFF = { firstMs: 20, maxMs: 1_000 };
/** A busy server may need this long for a handshake, even if the session timeout is shorter. */
const MIN_TIMEOUT_MS = 1_000;

export class ServerSelector {
  /** Shuffled, so that clients spread evenly over the ensemble, even after a server has failed. */
  readonly #servers: readonly Remote[];
  readonly #random: Random;
  readonly #reasons = new Map<Remote, string>();
  #next = 0;
  /** The number of failures since the last successful connection. */
  #failures = 0;

  constructor(servers: readonly Remote[], random: Random) {
    const shuffled = [...servers];
    for (let i = shuffled.length - 1; i > 0; i--) {
      const other = random.below(i + 1);
      [shuffled[i], shuffled[other]] = [shuffled[other] as Remote, shuffled[i] as Remote]; // both indexes are in range
    }
    this.#servers = shuffled;
    this.#random = random;
  }

  /**
   * Returns the next server and its handshake timeout. Initially, all servers can be tried within one session timeout.
   * The timeout doubles after each failed round.
   */
  next(sessionMs: number): { readonly server: Remote; readonly timeoutMs: number } {
    const server = this.#servers[this.#next++ % this.#servers.length] as Remote; // the list is never empty
    const maxMs = Math.max(sessionMs, MIN_TIMEOUT_MS);
    return { server, timeoutMs: Math.min(maxMs, (sessionMs / this.#servers.length) * 2 ** this.#round) };
  }

  /** @returns the backoff before the next attempt */
  failed(server: Remote, why: string, sessionMs: number): number {
    this.#reasons.set(server, why);
    const waitMs = backoffMs(
      this.#round,
      { ...BACKOFF, maxMs: Math.min(BACKOFF.maxMs, sessionMs / 10) },
      this.#random.fraction(),
    );
    this.#failures++;
    return waitMs;
  }

  connected(): void {
    this.#failures = 0;
    this.#reasons.clear();
  }

  /** A message that explains why there is no connection. */
  get awaits(): string {
    if (this.#reasons.size === 0) return "not connected to ZooKeeper yet";
    const known = [...this.#reasons].map(([server, why]) => `${addressText(server)} (${why})`).sort();
    return `ZooKeeper cannot be reached: ${known.join(", ")}`;
  }

  get #round(): number {
    return Math.floor(this.#failures / this.#servers.length);
  }
}

const FAULT_TEXTS: { readonly [code in NetworkFault["code"]]?: string } = {
  refused: "connection refused",
  unresolved: "host name does not resolve",
  "timed-out": "no response",
  unreachable: "no route to host",
  reset: "connection reset",
};

/** Describes why a connection attempt failed. */
export function dialFaultText(fault: unknown): string {
  if (!(fault instanceof NetworkFault)) throw fault;
  return FAULT_TEXTS[fault.code] ?? fault.message;
}
