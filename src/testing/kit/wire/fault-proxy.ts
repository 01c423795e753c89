/**
 * The entry point of the proxy between clients and brokers, which records exchanges and injects faults. Its layers are:
 *
 * 1. `ProxyConnection` forwards bytes, preserves their order, and applies back-pressure.
 * 2. `Conversation` separates requests from SASL tokens.
 * 3. `InterceptedRequest` applies `Faults`, which validate-fault-rule.ts validates and fault-matching.ts matches. It
 *    also updates `TrafficRecorder`, `MemberTracker`, `FetchSessions` and `EndlessRebalances`.
 */
import type { Uuid } from "../../../platform/base/branded-id-types.js";
import type { Clock } from "../../../platform/world/clock.js";
import type { Connection } from "../../../platform/world/network.js";
import type { Exchange } from "../recorded-traffic-types.js";
import type { ActiveFault, Fault } from "../types.js";
import { AppendCopiedRequest } from "../../../protocol/wire/internal/append-mirrored-batches-api.js";
import { Faults } from "./injected-fault-registry.js";
import { FetchSessions } from "./fetch-sessions.js";
import { ProxyConnection } from "./proxy-connection.js";
import { MemberTracker } from "./member-tracker.js";
import { type Inspector, type Interception, type RequestState, untouched } from "./interceptor-interfaces.js";
import { EndlessRebalances } from "./endless-rebalances.js";
import { TrafficRecorder } from "./traffic-recorder.js";
import { type Shared, type Origin, InterceptedRequest } from "./intercepted-request.js";
import { apiKeyOf, LazyRequest, withoutLength } from "./lazy-request.js";
import { ruleOf } from "./validate-fault-rule.js";
import { matchFaults } from "./fault-matching.js";

export interface WireParts {
  /** The real clock. */
  readonly clock: Clock;
  /** The number of brokers, whose ids start at 1. */
  readonly brokers: number;
  topicName(id: Uuid): string | null;
}

export class FaultProxy {
  readonly #shared: Shared;
  readonly #links = new Set<ProxyConnection>();
  #connections = 0;

  constructor(private readonly parts: WireParts) {
    this.#shared = {
      clock: parts.clock,
      naming: parts,
      faults: new Faults(parts.clock, () => this.#links.forEach((link) => link.run())),
      recording: new TrafficRecorder(),
      members: new MemberTracker(),
      sessions: new FetchSessions(parts),
      rebalances: new EndlessRebalances(),
    };
  }

  /** Wraps a client connection for the broker. Must be called in the event loop iteration in which it was accepted. */
  between(client: Connection, broker: Exchange["broker"]): Connection {
    const origin = { connection: this.#connections++, broker, peer: { broker: broker.id, isClosedByClient: false } };
    const conversation = new Conversation(this.#shared, origin, () => this.#links.delete(link));
    const link: ProxyConnection = new ProxyConnection(client, conversation, this.parts.clock);
    this.#links.add(link);
    return link;
  }

  /** @throws TypeError, RangeError */
  fail(fault: Fault, site: string | null = null): ActiveFault {
    return this.#shared.faults.add(ruleOf(fault, this.parts.brokers, site));
  }

  /** Removes all faults and their timers. Returns a description of each removed fault that never triggered. */
  clearFaults(): readonly string[] {
    return this.#shared.faults.clear();
  }

  /**
   * Returns the exchanges since the last `forget`, excluding SASL. Idle exchanges are discarded periodically.
   * @throws RangeError if the recording limits were exceeded
   */
  exchanges(): readonly Exchange[] {
    return this.#shared.recording.exchanges();
  }

  forget(): void {
    this.#shared.recording.forget();
    this.#shared.members.forget();
  }

  /**
   * Whether the member's heartbeats would have reached the broker during skipped time. A fault that would have blocked
   * them counts as triggered. Faults with `times` are saved for real requests, because the client should observe them
   * and would have sent another heartbeat.
   */
  isAlive(group: string, memberId: string, sessionMs: number): boolean {
    const { members, faults, clock } = this.#shared;
    const heartbeat = members.nextHeartbeat(group, memberId, clock.nowMs() - sessionMs);
    if (heartbeat === null) return false;
    const lasting = faults.active.filter(({ rule }) => rule.times === Infinity);
    const { struck } = matchFaults(lasting, heartbeat);
    const fault = struck.find(({ rule }) => !rule.isHandled && rule.effect.is !== "rebalance");
    fault?.take();
    fault?.land();
    return fault === undefined;
  }
}

/** Handles one connection's frames: passes raw SASL tokens through, and intercepts each request. */
class Conversation implements Inspector {
  /** The number of headerless SASL token frames still expected after a SaslHandshake v0. */
  #tokensDue = 0;

  constructor(
    private readonly shared: Shared,
    private readonly origin: Origin,
    readonly onEnd: () => void,
  ) {}

  get needsWholeFrames(): boolean {
    return this.shared.faults.active.length > 0;
  }

  onRequest(frame: Buffer, state: RequestState): Interception {
    if (this.#tokensDue > 0) {
      this.#tokensDue--;
      return untouched(frame);
    }
    const request = LazyRequest.read(withoutLength(frame));
    if (request === null) {
      this.#recordCopy(withoutLength(frame));
      return untouched(frame);
    }
    const handshake = request.version === 0 ? request.as("SaslHandshake") : null;
    if (handshake === null) return new InterceptedRequest(this.shared, this.origin, { request, frame, state });
    this.#tokensDue = handshake.mechanism.startsWith("SCRAM") ? 2 : 1;
    const onClientResponse = (response: Uint8Array) => {
      if (request.responseAs("SaslHandshake", response)?.errorCode !== 0) this.#tokensDue = 0;
    };
    return new InterceptedRequest(this.shared, this.origin, { request, frame, state, onClientResponse });
  }

  /** Records AppendCopied requests. Faults do not apply to Kontiki's own APIs, but the history needs these records. */
  #recordCopy(request: Uint8Array): void {
    if (apiKeyOf(request) !== AppendCopiedRequest.key) return;
    const { connection, broker } = this.origin;
    const pending = { response: null, endedMs: Infinity, isForwarded: true, isInjected: false };
    const sentMs = this.shared.clock.nowMs();
    this.shared.recording.add("AppendCopied", { connection, broker, request, sentMs, ...pending });
  }

  onClientClose(): void {
    this.origin.peer.isClosedByClient = true;
  }
}
