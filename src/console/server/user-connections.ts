/**
 * An account holds the broker connections and in-flight calls for one set of credentials, or for anonymous access. All
 * console sessions with the same credentials share an account.
 */
import type { ClusterAccess } from "../../node/console/worker-message-types.js";
import { BadCredentials, UserError, Retriable } from "../../client/cluster/errors.js";
import { type Address, KafkaClient, type ConnectOptions } from "../../client/cluster/kafka-client.js";
import { ConnectionPool } from "../../client/cluster/connection-pool.js";
import type { SaslLogin } from "../../protocol/security/sasl-client.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { Clock, Timer } from "../../platform/world/clock.js";
import { afterSilence } from "../../platform/world/progress-timeout.js";
import type { BrokerDialer } from "./broker-dialer.js";
import { HttpError } from "./responses.js";
import type { Call } from "./route-types.js";

const REQUEST_MS = 10_000;
export const CALL_MAX_MS = 30_000;
const KEPT_MS = 60_000;

interface Shared {
  readonly result: Promise<object>;
  readonly abort: AbortController;
  waiters: number;
}

export class UserConnections {
  readonly #pool: ConnectionPool;
  readonly #running = new Set<AbortController>();
  readonly #shared = new Map<string, Shared>();
  readonly #kept = new Map<unknown, object>();
  #forget: Timer | null = null;
  /** The address of the most recently connected broker, which is tried first. */
  #last = "";

  constructor(
    readonly dialler: BrokerDialer,
    readonly user: string | null,
    readonly login: SaslLogin | null,
  ) {
    this.#pool = new ConnectionPool(this.#clock);
  }

  get #clock(): Clock {
    return this.dialler.world.clock;
  }

  get running(): number {
    return this.#running.size;
  }

  /**
   * Joins the in-flight call with this key, or starts one. The call is aborted once all waiting browsers disconnect.
   */
  share(key: string, gone: AbortSignal, begin: (abort: AbortController) => Promise<object>): Promise<object> {
    const shared = this.#shared.get(key) ?? this.#begin(key, begin);
    shared.waiters++;
    gone.addEventListener("abort", () => {
      if (--shared.waiters > 0) return;
      this.#unshare(key, shared);
      shared.abort.abort(new HttpError(503, "the request was cancelled"));
    });
    return shared.result;
  }

  /** Invalidates cached and in-flight views after a change, so that later requests do not receive stale results. */
  dropViews(): void {
    this.#shared.clear();
    this.#kept.clear();
  }

  /**
   * @param abort cancels the call, which then fails with the abort reason
   * @throws BadCredentials if the cluster rejects the credentials
   */
  async run<T>(cluster: ClusterAccess, work: (call: Call) => Promise<T>, abort = new AbortController()): Promise<T> {
    const { signal } = abort;
    const lease = this.#pool.lease({
      ...this.dialler.connectOptions(cluster, this.login),
      ...(this.user !== null && { user: this.user }),
    });
    const late = afterSilence(
      this.#clock,
      CALL_MAX_MS,
      () => lease.transferMs,
      () => abort.abort(new HttpError(503, `the cluster did not respond within ${CALL_MAX_MS / 1000} s`)),
    );
    const aborted = new Promise<never>((_, reject) =>
      signal.addEventListener("abort", () => reject(signal.reason as UserError)),
    );
    const kept: Call["kept"] = (kind) => this.#keep(kind);
    this.#running.add(abort);
    try {
      const connected = this.#connect(lease.connectOptions, cluster.bootstrap);
      return await Promise.race([connected.then((client) => work({ client, signal, user: this.user, kept })), aborted]);
    } finally {
      this.#running.delete(abort);
      late.cancel();
      lease.end();
      this.#forget?.cancel();
      if (this.#kept.size > 0) this.#forget = this.#clock.after(KEPT_MS, () => this.#kept.clear());
    }
  }

  close(): void {
    for (const abort of this.#running) abort.abort(new HttpError(401, "the session has ended: log in again"));
    this.dropViews();
    this.#forget?.cancel();
    this.#pool.close();
  }

  #begin(key: string, begin: (abort: AbortController) => Promise<object>): Shared {
    const abort = new AbortController();
    const shared: Shared = { abort, waiters: 0, result: begin(abort).finally(() => this.#unshare(key, shared)) };
    this.#shared.set(key, shared);
    return shared;
  }

  #unshare(key: string, shared: Shared): void {
    if (this.#shared.get(key) === shared) this.#shared.delete(key);
  }

  #keep<T extends object>(kind: new () => T): T {
    if (!this.#kept.has(kind)) this.#kept.set(kind, new kind());
    return this.#kept.get(kind) as T; // the entry is an instance of `kind`
  }

  async #connect(connectOptions: ConnectOptions, bootstrap: readonly Address[]): Promise<KafkaClient> {
    const isLast = (address: Address) => Number(addressText(address) === this.#last);
    const ordered = [...bootstrap].sort((a, b) => isLast(b) - isLast(a));
    const client = await KafkaClient.connect(connectOptions, ordered, REQUEST_MS).catch((error: unknown) => {
      if (!(error instanceof UserError) || error instanceof BadCredentials || error.fault?.code === "no-broker")
        throw error;
      throw new Retriable(`no broker is responding: ${error.message}`, error.fault);
    });
    this.#last = addressText(client.address);
    return client;
  }
}
