/** Intercepts one request and its response, applies matching faults, and records the exchange. */
import type { Clock } from "../../../platform/world/clock.js";
import type { Exchange } from "../recorded-traffic-types.js";
import type { Faults, LiveFault } from "./injected-fault-registry.js";
import type { FetchSessions } from "./fetch-sessions.js";
import { requestDespite, responseWith } from "./injected-errors.js";
import { isKnownByResponse, levelsOf } from "./resource-field-paths.js";
import type { Members, Peer } from "./group-member-tracker.js";
import type { Fate, Outcome, Interception, RequestState } from "./interceptor-interfaces.js";
import type { Rebalances } from "./endless-rebalance-fault.js";
import type { Recording } from "./traffic-recorder.js";
import { type Request, withoutLength } from "./lazily-decoded-request.js";
import { type Naming, rootOf, type Target, targetsIn } from "./find-and-edit-resources.js";
import type { FaultMatch } from "./fault-matching.js";

/** State shared by all connections. */
export interface Shared {
  readonly clock: Clock;
  readonly naming: Naming;
  readonly faults: Faults;
  readonly recording: Recording;
  readonly members: Members;
  readonly sessions: FetchSessions;
  readonly rebalances: Rebalances;
}

export interface Origin extends Pick<Exchange, "connection" | "broker"> {
  readonly peer: Peer;
}

export interface Arrival {
  readonly request: Request;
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
  readonly #request: Request;
  readonly #hasResponse: boolean;
  readonly #exchange: Exchange;
  /** The number of the latest fault that has already been matched against this request. */
  readonly #judgedBy: number;
  #verdict: FaultMatch<LiveFault> | null = null;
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
    const isJudged = (state === "open" || state === "silent") && !isKnownByResponse(request.api);
    this.#judgedBy = isJudged ? shared.faults.latest : 0;
    if (isJudged) this.#judge(null, state, 0);

    const { errors = [], loss = null } = this.#verdict ?? {};
    // No response can follow a dropped response, so this request is not forwarded.
    const wouldOvertake = state === "silent" && isJudged && loss === null && this.#hasResponse;
    const isLost = wouldOvertake || state === "closing" || loss?.rule.isHandled === false;
    this.forward = isLost ? null : requestDespite(errors, request, frame);
    this.awaitsBroker = this.forward !== null && this.#hasResponse;
    this.fate = wouldOvertake || state === "closing" ? "close" : fateOf(this.#verdict, this.#hasResponse);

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
    const { errors = [], struck = [], loss = null } = this.#verdict ?? {};
    const isEndless = this.#rebalance !== undefined;
    const rebalanced = original === null ? null : this.shared.rebalances.respond(request, original, { isEndless });
    const response = this.#hasResponse ? responseWith(errors, request, rebalanced) : null;
    this.#exchange.isInjected = response !== original || (!this.#hasResponse && errors.length > 0);
    this.#land();
    return {
      fate: this.fate === "send" ? fateOf(this.#verdict, this.#hasResponse) : this.fate,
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
    return this.#verdict?.struck.find(({ rule }) => rule.effect.is === "rebalance");
  }

  get #brokerKey(): string {
    return `${this.origin.broker.id}/${this.origin.broker.start}`;
  }

  #onResponse(response: Buffer, state: RequestState): void {
    const { members, sessions, clock } = this.shared;
    const request = this.#request;
    // Match faults added while a Fetch was waiting, so that its records do not bypass them.
    if (this.#verdict === null && (request.api === "Fetch" || isKnownByResponse(request.api)))
      this.#judge(request.api === "Fetch" ? null : response, state, this.#judgedBy);
    sessions.onResponse(request, response, this.#brokerKey);
    members.onResponse(request, response, this.origin.peer, clock.nowMs());
  }

  #judge(response: Buffer | null, state: RequestState, after: number): void {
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
    this.#verdict = this.shared.faults.strike(facts, (fault) => fault.number > after && isVisible(fault));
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
    for (const fault of this.#verdict?.struck ?? []) fault.land();
  }
}

function fateOf(verdict: FaultMatch<LiveFault> | null, hasResponse: boolean): Fate {
  const loss = verdict?.loss?.rule.effect.is;
  if (hasResponse) return loss === "drop" || loss === "close" || loss === "cut" ? loss : "send";
  // With acks=0, an error closes the connection, as in Kafka, and there is no response to drop.
  return loss === "close" || loss === "cut" || (verdict?.errors.length ?? 0) > 0 ? "close" : "send";
}
