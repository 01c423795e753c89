/** Intercepts one request and its response, applies matching faults, and records the exchange. */
import type { Clock } from "../../../platform/world/clock.js";
import type { Exchange } from "../recorded-traffic-types.js";
import type { Faults, LiveFault } from "./injected-fault-registry.js";
import type { FetchSessions } from "./fetch-sessions.js";
import { requestDespite, responseWith } from "./injected-errors.js";
import { isKnownByResponse, levelsOf } from "./resource-field-paths.js";
import type { MemberTracker, Peer } from "./member-tracker.js";
import type { Fate, Outcome, Interception, RequestState } from "./interceptor-interfaces.js";
import type { EndlessRebalances } from "./endless-rebalances.js";
import type { TrafficRecorder } from "./traffic-recorder.js";
import { type LazyRequest, withoutLength } from "./lazy-request.js";
import { type Naming, rootOf, type Target, targetsIn } from "./find-and-edit-resources.js";
import type { FaultMatch } from "./fault-matching.js";

/** State shared by all connections. */
export interface Shared {
  readonly clock: Clock;
  readonly naming: Naming;
  readonly faults: Faults;
  readonly recording: TrafficRecorder;
  readonly members: MemberTracker;
  readonly sessions: FetchSessions;
  readonly rebalances: EndlessRebalances;
}

export interface Origin extends Pick<Exchange, "connection" | "broker"> {
  readonly peer: Peer;
}

export interface Arrival {
  readonly request: LazyRequest;
  /** The request frame, including the length prefix. */
  readonly frame: Buffer;
  readonly state: RequestState;
  /** Called with the response that the client receives. */
  readonly onClientResponse?: (response: Uint8Array) => void;
}

export class InterceptedRequest implements Interception {
  readonly forward: Buffer | null;
  readonly awaitsBroker: boolean;
  readonly fate: Fate;
  readonly #request: LazyRequest;
  readonly #hasResponse: boolean;
  readonly #exchange: Exchange;
  /** The number of the latest fault that has already been matched against this request. */
  readonly #matchedBy: number;
  #faultMatch: FaultMatch<LiveFault> | null = null;
  #hasLanded = false;

  constructor(
    private readonly shared: Shared,
    private readonly origin: Origin,
    private readonly arrival: Arrival,
  ) {
    const { request, frame, state } = arrival;
    const { connection, broker, peer } = origin;
    this.#request = request;
    this.#hasResponse = request.hasResponse;
    const isCheckable = (state === "open" || state === "silent") && !isKnownByResponse(request.api);
    this.#matchedBy = isCheckable ? shared.faults.latest : 0;
    if (isCheckable) this.#matchFaults(null, state, 0);

    const { errors = [], loss = null } = this.#faultMatch ?? {};
    // No response can follow a dropped response, so this request is not forwarded.
    const wouldOvertake = state === "silent" && isCheckable && loss === null && this.#hasResponse;
    const isLost = wouldOvertake || state === "closing" || loss?.rule.isHandled === false;
    this.forward = isLost ? null : requestDespite(errors, request, frame);
    this.awaitsBroker = this.forward !== null && this.#hasResponse;
    this.fate = wouldOvertake || state === "closing" ? "close" : fateOf(this.#faultMatch, this.#hasResponse);

    const sentMs = shared.clock.nowMs();
    const open = { response: null, endedMs: Infinity, isForwarded: false, isInjected: false };
    this.#exchange = { connection, broker, request: request.frame, sentMs, ...open };
    shared.recording.add(request.api, this.#exchange);
    if (this.forward !== null) shared.members.onRequest(request, peer);
    if (this.isHeld()) this.#land();
  }

  isHeld(): boolean {
    return this.#request.api === "JoinGroup" && this.#rebalance?.state === "active";
  }

  onForwarded(): void {
    this.#exchange.isForwarded = true;
    this.shared.members.onForwarded(this.#request, this.origin.peer, this.shared.clock.nowMs());
  }

  outcome(original: Buffer | null, state: "open" | "silent"): Outcome {
    const request = this.#request;
    if (original !== null) this.#onResponse(withoutLength(original), state);
    const { errors = [], struck = [], loss = null } = this.#faultMatch ?? {};
    const isEndless = this.#rebalance !== undefined;
    const rebalanced = original === null ? null : this.shared.rebalances.respond(request, original, { isEndless });
    const response = this.#hasResponse ? responseWith(errors, request, rebalanced) : null;
    this.#exchange.isInjected = response !== original || (!this.#hasResponse && errors.length > 0);
    this.#land();
    return {
      fate: this.fate === "send" ? fateOf(this.#faultMatch, this.#hasResponse) : this.fate,
      response,
      delayMs: () => struck.reduce((sum, fault) => sum + (fault.state === "cleared" ? 0 : fault.rule.delayMs), 0),
      isCleared: () => loss?.state === "cleared",
    };
  }

  onDone(frame: Buffer | null): void {
    const response = frame === null ? null : withoutLength(frame);
    this.#land();
    this.shared.members.onDone(this.#request);
    this.shared.recording.end(this.#exchange, response, this.shared.clock.nowMs());
    if (response !== null) this.arrival.onClientResponse?.(response);
  }

  get #rebalance(): LiveFault | undefined {
    return this.#faultMatch?.struck.find(({ rule }) => rule.effect.is === "rebalance");
  }

  get #brokerKey(): string {
    return `${this.origin.broker.id}/${this.origin.broker.start}`;
  }

  #onResponse(response: Buffer, state: RequestState): void {
    const { members, sessions, clock } = this.shared;
    const request = this.#request;
    // Match faults added while a Fetch was waiting, so that its records do not bypass them.
    if (this.#faultMatch === null && (request.api === "Fetch" || isKnownByResponse(request.api)))
      this.#matchFaults(request.api === "Fetch" ? null : response, state, this.#matchedBy);
    sessions.onResponse(request, response, this.#brokerKey);
    members.onResponse(request, response, this.origin.peer, clock.nowMs());
  }

  #matchFaults(response: Buffer | null, state: RequestState, after: number): void {
    const { api, version, header } = this.#request;
    let targets: readonly Target[] | undefined;
    const facts = {
      api,
      version,
      broker: this.origin.broker.id,
      clientId: header.clientId ?? "",
      hasResponse: this.#hasResponse,
      targets: () => (targets ??= this.#targets(response)),
    };
    // After a dropped response, a client that expects a response can observe no effect other than another drop.
    const isVisible = ({ rule }: LiveFault) => state !== "silent" || !this.#hasResponse || rule.effect.is === "drop";
    this.#faultMatch = this.shared.faults.strike(facts, (fault) => fault.number > after && isVisible(fault));
  }

  /** Returns the request's groups, topics or partitions. A malformed request has none, and is left to the broker. */
  #targets(response: Buffer | null): readonly Target[] {
    const { naming, sessions } = this.shared;
    const request = this.#request;
    const { api, version, body } = request;
    if (body === null) return [];
    const levels = levelsOf(api, version);
    if (response !== null)
      return targetsIn(request.readResponse(response) ?? {}, "response", levels, rootOf(body), naming);
    return sessions.targetsOf(request, this.#brokerKey) ?? targetsIn(body, "request", levels, rootOf(body), naming);
  }

  #land(): void {
    if (this.#hasLanded) return;
    this.#hasLanded = true;
    for (const fault of this.#faultMatch?.struck ?? []) fault.land();
  }
}

function fateOf(match: FaultMatch<LiveFault> | null, hasResponse: boolean): Fate {
  const loss = match?.loss?.rule.effect.is;
  if (hasResponse) return loss === "drop" || loss === "close" || loss === "cut" ? loss : "send";
  // With acks=0, an error closes the connection, as in Kafka, and there is no response to drop.
  return loss === "close" || loss === "cut" || (match?.errors.length ?? 0) > 0 ? "close" : "send";
}
