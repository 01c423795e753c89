/**
 * The broker's `Persister` for share group state. Calls in the same tick are batched by coordinator, group and kind,
 * and requests are pipelined. A local coordinator is called directly.
 *
 * A call is retried as soon as a new metadata image arrives, even if its request is still in flight to the former
 * coordinator. A short timer covers failures that no new image resolves: a coordinator that is loading or has stale
 * metadata.
 */
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import type {
  CallOptions,
  InitialState,
  Persisted,
  Persister,
  SharePartitionKey,
  StateWrite,
} from "../../share/persister.js";
import { rejection, type ShareCoordinator, type StateOutcome } from "../../share/state/coordinator.js";
import type { StateRequest } from "../../share/state/state-transitions.js";
import { hasPartition, type StateView } from "../../share/state/share-state.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import { SHARE_COORDINATOR_FULL } from "../../../platform/base/stable-error-message-phrases.js";
import { askCoordinator, type StateItem, type StateLinks } from "./share-state-messages.js";

/** No attempt begins later than this after the call. */
export const PERSIST_DEADLINE_MS = 10_000;
/** A link is considered dead this long after the coordinator should have reported a timeout. */
const RESPONSE_MARGIN_MS = 2_000;
/** The retry delay is a fraction of the time since the call began or the last image arrived, whichever is later. */
const RETRY = { minMs: 2, maxMs: 250, share: 0.1 };
/** Maximum share partitions per request. */
const REQUEST_ITEMS_MAX = 1_000;
/** Maximum concurrent calls. Further calls are rejected. */
const CALLS_MAX = 200_000;
const THIS_BROKER = { linkedMs: Infinity };

interface Call extends StateItem {
  readonly sinceMs: number;
  readonly isWanted: (() => boolean) | undefined;
  readonly resolve: (outcome: Persisted<StateView>) => void;
  /** The attempt in flight. The outcome of any other is ignored. */
  attempt: { readonly to: NodeId } | null;
  /** Why the last attempt failed. */
  failure: string;
}

export interface PersisterParts {
  readonly nodeId: NodeId;
  readonly coordination: Pick<Coordination, "image" | "onImage">;
  readonly coordinator: Pick<ShareCoordinator, "coordinatorOf" | "serve" | "commitTimeoutMs">;
  readonly links: StateLinks;
}

export class ShareStatePersister implements Persister {
  readonly #calls = new Set<Call>();
  /** The calls to send to other brokers at the end of this tick. */
  readonly #outgoing = new Map<string, { readonly to: NodeId; readonly calls: Call[] }>();
  #waiting: Call[] = [];
  #retry: { readonly atMs: number; readonly timer: Timer } | null = null;
  #imageMs = -Infinity;
  #closed = false;

  constructor(
    readonly world: World,
    readonly parts: PersisterParts,
  ) {
    // Deferred within this tick, until the replicas have also applied the image.
    parts.coordination.onImage(() => void (this.#calls.size > 0 && world.clock.soon(() => this.#onImage())));
  }

  async initialize(key: SharePartitionKey, state: InitialState, options?: CallOptions): Promise<Persisted> {
    return withoutValue(await this.#call(key, { kind: "initialize", state }, options));
  }

  read(key: SharePartitionKey, leaderEpoch: number, options?: CallOptions): Promise<Persisted<StateView>> {
    return this.#call(key, { kind: "read", leaderEpoch }, options);
  }

  async write(key: SharePartitionKey, write: StateWrite, options?: CallOptions): Promise<Persisted> {
    return withoutValue(await this.#call(key, { kind: "write", write }, options));
  }

  async delete(key: SharePartitionKey, stateEpoch: number, options?: CallOptions): Promise<Persisted> {
    const outcome = await this.#call(key, { kind: "delete", stateEpoch }, options);
    return outcome.ok || outcome.error === "UNKNOWN_TOPIC_OR_PARTITION" ? DONE : outcome;
  }

  readSummary(key: SharePartitionKey, options?: CallOptions): Promise<Persisted<StateView>> {
    return this.#call(key, { kind: "summary" }, options);
  }

  close(): void {
    this.#closed = true;
    this.#retry?.timer.cancel();
    this.#outgoing.clear();
    for (const call of this.#calls) this.#end(call, STOPPING);
  }

  #call(key: SharePartitionKey, request: StateRequest, options?: CallOptions): Promise<Persisted<StateView>> {
    return new Promise((resolve) => {
      if (this.#closed) return resolve(STOPPING);
      if (this.#calls.size >= CALLS_MAX)
        return resolve(unavailable("Too many requests to share coordinators are pending."));
      const sinceMs = this.world.clock.nowMs();
      const call: Call = { key, request, sinceMs, isWanted: options?.isWanted, resolve, attempt: null, failure: "" };
      this.#calls.add(call);
      this.#attempt(call);
    });
  }

  #attempt(call: Call): void {
    const { coordinator, nodeId } = this.parts;
    const to = coordinator.coordinatorOf(call.key);
    if (typeof to === "string") return this.#wait(call, to);
    if (to === nodeId) {
      const attempt = (call.attempt = { to });
      const served = coordinator.serve(call.key, call.request, THIS_BROKER);
      const settled = served.then((outcome) => void (call.attempt === attempt && this.#onOutcome(call, outcome)));
      return this.world.own(settled, "a request to the share coordinator");
    }
    if (this.#outgoing.size === 0) this.world.clock.soon(() => this.#flush());
    const name = `${to} ${call.request.kind} ${call.key.groupId}`;
    const outgoing = this.#outgoing.get(name);
    if (outgoing === undefined) this.#outgoing.set(name, { to, calls: [call] });
    else outgoing.calls.push(call);
  }

  #flush(): void {
    const outgoing = [...this.#outgoing.values()];
    this.#outgoing.clear();
    for (const { to, calls } of outgoing)
      for (let first = calls.shift(); first !== undefined; first = calls.shift())
        this.world.own(
          this.#send(to, [first, ...calls.splice(0, REQUEST_ITEMS_MAX - 1)]),
          "asking a share coordinator",
        );
  }

  async #send(to: NodeId, calls: readonly [Call, ...Call[]]): Promise<void> {
    const { links, coordinator } = this.parts;
    const attempt = { to };
    for (const call of calls) call.attempt = attempt;
    const outcomes = await askCoordinator(links, to, calls, coordinator.commitTimeoutMs + RESPONSE_MARGIN_MS);
    calls.forEach((call, i) => {
      if (call.attempt === attempt) this.#onOutcome(call, outcomes[i] ?? rejection("UNKNOWN_SERVER_ERROR"));
    });
  }

  #onOutcome(call: Call, outcome: StateOutcome): void {
    call.attempt = null;
    if (outcome.ok) return this.#end(call, outcome);
    const { error, message } = outcome;
    // Do not retry, because retries would use up `CALLS_MAX` and block the writes of existing groups.
    if (message === SHARE_COORDINATOR_FULL) return this.#end(call, unavailable(message));
    switch (error) {
      case "UNKNOWN_TOPIC_OR_PARTITION":
        // Either this broker's or the coordinator's metadata is stale.
        if (hasPartition(this.parts.coordination.image, call.key)) return this.#wait(call, message);
        return this.#end(call, { ok: false, error, message });
      case "FENCED_LEADER_EPOCH":
      case "FENCED_STATE_EPOCH":
      case "INVALID_REQUEST":
      case "UNKNOWN_SERVER_ERROR":
        return this.#end(call, { ok: false, error, message });
      default:
        return this.#wait(call, message);
    }
  }

  #wait(call: Call, failure: string): void {
    const { clock } = this.world;
    call.failure = failure;
    this.#waiting.push(call);
    const nowMs = clock.nowMs();
    const waitedMs = nowMs - Math.max(call.sinceMs, this.#imageMs);
    const delayMs = Math.min(RETRY.maxMs, Math.max(RETRY.minMs, waitedMs * RETRY.share));
    if (this.#retry !== null && this.#retry.atMs <= nowMs + delayMs) return;
    this.#retry?.timer.cancel();
    this.#retry = { atMs: nowMs + delayMs, timer: clock.after(delayMs, () => this.#retryAll()) };
  }

  #onImage(): void {
    this.#imageMs = this.world.clock.nowMs();
    for (const call of this.#calls) {
      if (call.attempt === null || call.attempt.to === this.parts.coordinator.coordinatorOf(call.key)) continue;
      call.attempt = null;
      call.failure = "The share coordinator has moved.";
      this.#waiting.push(call);
    }
    this.#retryAll();
  }

  #retryAll(): void {
    if (this.#closed) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#retry?.timer.cancel();
    this.#retry = null;
    const nowMs = this.world.clock.nowMs();
    for (const call of waiting) {
      const isOver = nowMs - call.sinceMs >= PERSIST_DEADLINE_MS || call.isWanted?.() === false;
      if (isOver) this.#end(call, unavailable(call.failure));
      else this.#attempt(call);
    }
  }

  #end(call: Call, outcome: Persisted<StateView>): void {
    call.attempt = null;
    this.#calls.delete(call);
    call.resolve(outcome);
  }
}

const DONE = { ok: true, value: null } as const;
const STOPPING = unavailable("This broker is shutting down.");

function withoutValue(outcome: Persisted<unknown>): Persisted {
  return outcome.ok ? DONE : outcome;
}

function unavailable(message: string) {
  return { ok: false, error: "COORDINATOR_NOT_AVAILABLE", message } as const;
}
