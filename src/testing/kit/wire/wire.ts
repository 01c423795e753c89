/**
 * The door of `wire/`: what sits between clients' connections and the brokers. It records exchanges, and injects
 * faults.
 *
 *   client ◀─▶ Link ◀─▶ broker         bytes, their order, back-pressure
 *               │
 *          Conversation                requests or SASL tokens
 *               │
 *         RequestPassage ─▶ Faults     rule.ts checks them, verdict.ts says which strike
 *               └─▶ Recording, Members, FetchSessions, Rebalances
 */
import type { Uuid } from "../../../platform/base/ids.js";
import type { Clock } from "../../../platform/world/clock.js";
import type { Connection } from "../../../platform/world/network.js";
import type { Exchange } from "../exchange.js";
import type { ActiveFault, Fault } from "../types.js";
import { AppendCopiedRequest } from "../../../protocol/wire/internal/append-copied.js";
import { Faults } from "./faults.js";
import { FetchSessions } from "./fetch-sessions.js";
import { Link } from "./link.js";
import { Members } from "./members.js";
import { type Inspector, type Passage, type RequestState, untouched } from "./passage.js";
import { Rebalances } from "./rebalance.js";
import { Recording } from "./recording.js";
import { type Shared, type Origin, RequestPassage } from "./request-passage.js";
import { apiKeyOf, Request, withoutLength } from "./request.js";
import { ruleOf } from "./rule.js";
import { judge } from "./verdict.js";

export interface WireParts {
  /** The clock of real time. */
  readonly clock: Clock;
  /** Their ids begin with 1. */
  readonly brokers: number;
  topicName(id: Uuid): string | null;
}

export class Wire {
  readonly #shared: Shared;
  readonly #links = new Set<Link>();
  #connections = 0;

  constructor(private readonly parts: WireParts) {
    this.#shared = {
      clock: parts.clock,
      naming: parts,
      faults: new Faults(parts.clock, () => this.#links.forEach((link) => link.run())),
      recording: new Recording(),
      members: new Members(),
      sessions: new FetchSessions(parts),
      rebalances: new Rebalances(),
    };
  }

  /** Called in the turn in which `client` was accepted. @returns the connection that the broker gets */
  between(client: Connection, broker: Exchange["broker"]): Connection {
    const origin = { connection: this.#connections++, broker, peer: { broker: broker.id, isClosedByClient: false } };
    const conversation = new Conversation(this.#shared, origin, () => this.#links.delete(link));
    const link: Link = new Link(client, conversation, this.parts.clock);
    this.#links.add(link);
    return link;
  }

  /** @throws TypeError, RangeError */
  fail(fault: Fault, site: string | null = null): ActiveFault {
    return this.#shared.faults.add(ruleOf(fault, this.parts.brokers, site));
  }

  /** Ends all faults, and their timers. @returns a description of each since the last call that never struck */
  clearFaults(): readonly string[] {
    return this.#shared.faults.clear();
  }

  /**
   * The exchanges since the last `forget`, without logins. Those of idle clients are removed from time to time.
   * @throws RangeError if they were too many
   */
  exchanges(): readonly Exchange[] {
    return this.#shared.recording.exchanges();
  }

  forget(): void {
    this.#shared.recording.forget();
    this.#shared.members.forget();
  }

  /**
   * Would this member's client have sent heartbeats while time was skipped? A fault that would have kept them from the
   * broker has struck. One with `times` is left for real requests: the client is to see it, and would have sent
   * another heartbeat.
   */
  isAlive(group: string, memberId: string, sessionMs: number): boolean {
    const { members, faults, clock } = this.#shared;
    const heartbeat = members.nextHeartbeat(group, memberId, clock.nowMs() - sessionMs);
    if (heartbeat === null) return false;
    const lasting = faults.active.filter(({ rule }) => rule.times === Infinity);
    const { struck } = judge(lasting, heartbeat);
    const fault = struck.find(({ rule }) => !rule.isHandled && rule.effect.is !== "rebalance");
    fault?.take();
    fault?.land();
    return fault === undefined;
  }
}

/** The requests of one connection: tells them from SASL tokens, and sends each on its way. */
class Conversation implements Inspector {
  /** After version 0 of SaslHandshake, so many frames are tokens without a header. */
  #tokensDue = 0;

  constructor(
    private readonly shared: Shared,
    private readonly origin: Origin,
    readonly onEnd: () => void,
  ) {}

  get needsWholeFrames(): boolean {
    return this.shared.faults.active.length > 0;
  }

  onRequest(frame: Buffer, state: RequestState): Passage {
    if (this.#tokensDue > 0) {
      this.#tokensDue--;
      return untouched(frame);
    }
    const request = Request.read(withoutLength(frame));
    if (request === null) {
      this.#recordCopy(withoutLength(frame));
      return untouched(frame);
    }
    const handshake = request.version === 0 ? request.as("SaslHandshake") : null;
    if (handshake === null) return new RequestPassage(this.shared, this.origin, { request, frame, state });
    this.#tokensDue = handshake.mechanism.startsWith("SCRAM") ? 2 : 1;
    const onAnswered = (response: Uint8Array) => {
      if (request.responseAs("SaslHandshake", response)?.errorCode !== 0) this.#tokensDue = 0;
    };
    return new RequestPassage(this.shared, this.origin, { request, frame, state, onAnswered });
  }

  /** Faults do not apply to Kontiki's own APIs, but the history needs the records that this one appends. */
  #recordCopy(request: Uint8Array): void {
    if (apiKeyOf(request) !== AppendCopiedRequest.key) return;
    const { connection, broker } = this.origin;
    const unanswered = { response: null, endedMs: Infinity, isForwarded: true, isInjected: false };
    const sentMs = this.shared.clock.nowMs();
    this.shared.recording.add("AppendCopied", { connection, broker, request, sentMs, ...unanswered });
  }

  onClientClose(): void {
    this.origin.peer.isClosedByClient = true;
  }
}
