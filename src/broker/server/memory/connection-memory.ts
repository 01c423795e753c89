/** Ties one connection to the broker's memory: its slot, its requests and its responses. */
import type { MemoryClient } from "../../../platform/world/memory-budget.js";
import type { Connection } from "../../../platform/world/network.js";
import { NODE } from "../../../protocol/security/principal.js";
import type { ConnectionContext } from "../request-context.js";
import type { BrokerServices } from "../api-handler-dependencies.js";
import { classOf } from "./per-api-budget-classes.js";
import { type ClientMemory, STALLED_MS } from "./client-memory.js";
import type { RequestReservation } from "./request-reservation.js";
import { type AccountOwner, RequestAccount } from "./request-account.js";
import { ResponseAccount } from "./response-account.js";

export interface ConnectionState {
  readonly context: () => ConnectionContext;
  readonly canBegin: () => boolean;
  readonly isPaused: () => boolean;
  readonly lastActiveMs: () => number;
  readonly resume: () => void;
  /** Closes the connection, and logs why. */
  readonly close: (message: string, detail: string) => void;
}

export class ConnectionMemory implements AccountOwner {
  readonly requests: RequestAccount;
  readonly responses: ResponseAccount;
  readonly isTls: boolean;
  readonly canBegin: () => boolean;
  readonly resume: () => void;
  readonly #memory: ClientMemory;
  #isAttributed = false;
  #isEvicted = false;

  constructor(
    { memory, frames }: Pick<BrokerServices, "memory" | "frames">,
    connection: Connection,
    private readonly state: ConnectionState,
  ) {
    this.#memory = memory;
    this.isTls = connection.tls !== undefined;
    this.canBegin = state.canBegin;
    this.resume = state.resume;
    this.requests = new RequestAccount(memory, this, frames);
    this.responses = new ResponseAccount(memory, this, connection, frames);
  }

  open(): void {
    this.#memory.reclaimers.add(this.#reclaim);
    this.#memory.connections.open(this);
  }

  isNode(): boolean {
    const { principal, isFollower } = this.state.context();
    return principal === NODE || isFollower === true;
  }

  isAuthenticated(): boolean {
    return this.state.context().gate?.isOpen !== false;
  }

  client(): MemoryClient {
    const { principal, clientId, remoteHost } = this.state.context();
    return { principal: `${principal.type}:${principal.name}`, clientId: clientId ?? "", host: remoteHost };
  }

  /** If this returns false, the connection is either resumed later or closed. */
  mayBegin({ apiKey }: RequestReservation): boolean {
    const { connections, pacer } = this.#memory;
    if (this.#isEvicted) return false;
    if (this.isNode()) return connections.use(this, "node");
    const api = classOf(apiKey);
    if (!connections.use(this, api === "produce" || api === "fetch" ? "records" : "other")) return false;
    return api === "heartbeat" || pacer.admits(this.resume);
  }

  /** Releases a completed request. The client id is now known, so the connection's memory is attributed to it. */
  finish(request: RequestReservation): void {
    this.requests.finish(request);
    if (this.#isAttributed || !this.isAuthenticated()) return;
    this.#isAttributed = true;
    if (this.isNode()) this.#memory.connections.use(this, "node");
    else this.#memory.connections.attribute(this);
  }

  evict(detail: string, message = "connection closed: out of memory for clients"): void {
    if (this.#isEvicted) return;
    this.#isEvicted = true;
    this.state.close(message, detail);
  }

  /** @param queued the requests that have not started; running requests keep their memory until they complete */
  close(queued: readonly RequestReservation[]): void {
    this.#memory.reclaimers.delete(this.#reclaim);
    this.#memory.connections.close(this);
    this.requests.discardNext();
    for (const request of queued) this.requests.finish(request);
    this.requests.reclaimLater();
    this.responses.close();
  }

  readonly #reclaim = (nowMs: number): void => {
    if (this.isNode()) return;
    const delaysOthers = this.responses.delaysOthers || this.requests.delaysOthers;
    if (delaysOthers && this.responses.stalledMs(nowMs) > STALLED_MS)
      return this.evict(`the client has not read its responses for ${STALLED_MS} ms`);
    if (!this.#memory.requests.isUnderPressure) return;
    this.requests.reclaim();
    if (this.state.isPaused())
      this.resume(); // a throttle may no longer apply
    else if (this.requests.isArriving && nowMs - this.state.lastActiveMs() > STALLED_MS)
      this.evict(`the client sent a partial request and no further data for ${STALLED_MS} ms`);
  };
}
