/**
 * The brokers' sessions with the active controller: which broker is registered on which stream, and the response to each request. A quorum's brokers open the streams. With
 * ZooKeeper the controller does: it knows which broker it has called, and sends the metadata on the same stream.
 */
import { unreachable } from "../../platform/base/assert.js";
import type { NodeId } from "../../platform/base/ids.js";
import type { RpcStream } from "../../platform/world/rpc.js";
import type { World } from "../../platform/world/world.js";
import type { BrokerState, ClusterImage } from "../metadata/cluster-image.js";
import { BrokerHeartbeats, type BrokerProgress, type HeartbeatParts } from "./broker-heartbeats.js";
import { decideInPieces } from "./calls/decide-in-pieces.js";
import { decodeCall, encodeCall, WireError } from "./calls/envelope.js";
import { PacedStream } from "./calls/paced-stream.js";
import type { TopicIdPartition } from "./coordination.js";
import { keepsRegistration } from "./decide/brokers.js";
import type { DecideContext } from "./decide/context.js";
import { decideIsr } from "./decide/isr.js";
import { decideProducerIds } from "./decide/producer-ids.js";
import { decideConditions } from "./decide/replica-conditions.js";
import type { Outcome } from "./decision-log.js";
import { fromOlder } from "./older-commands.js";
import { unreachableMs } from "./peer-reports.js";
import type { VoterCommand } from "./quorum-administration.js";
import {
  checkedRequest,
  type BrokerRequest,
  type ControllerAddress,
  type ControllerResponse,
  type RequestOf,
} from "./wire.js";

export interface SessionParts extends HeartbeatParts {
  readonly context: DecideContext;
  readonly host: SessionHost;
}

/** What differs between a controller of a quorum and one on ZooKeeper. */
export interface SessionHost {
  /** Resolves at once, or when an election that is under way has ended. */
  elected(): Promise<void>;
  /** Whether a majority has confirmed this controller so lately that a broker may rely on its response to a heartbeat. */
  mayRenew(): boolean;
  /** To a request that reaches another than the active controller. */
  notActive(leader: NodeId | null): ControllerResponse;
  /** The same list as long as nothing has changed. */
  voters(): readonly ControllerAddress[];
  answerOnQuorum(request: QuorumRequest): ControllerResponse | Promise<ControllerResponse>;
  /** The broker is alive. `host`: where its session comes from. */
  onAlive(broker: NodeId, epoch: bigint, host: string | null): void;
  /** @param isClean it said goodbye */
  onEnd(broker: NodeId, epoch: bigint, isClean: boolean): void;
}

/** Requests about the quorum itself: to describe it, and to change its voters. */
export type QuorumRequest = RequestOf<"describe-quorum"> | VoterCommand;

/** A broker that the controller has called, by its node in ZooKeeper. */
export interface CalledBroker {
  readonly id: NodeId;
  readonly epoch: bigint;
  onRegistered(): void;
  onEnd(): void;
}

interface Session extends BrokerProgress {
  readonly stream: PacedStream;
  readonly called: CalledBroker | null;
  broker: NodeId | null;
  /** As this broker was sent them last. */
  voters: readonly ControllerAddress[] | null;
  saidGoodbye: boolean;
  hasEnded: boolean;
  stopFeed: () => void;
  open: number;
}

/** Requests of one session without a response yet. */
const SESSION_OPEN_MAX = 10_000;
const REQUEST_MAX_BYTES = 64 * 1024 * 1024;

export class BrokerSessions {
  readonly #sessions = new Map<NodeId, Session>();
  readonly #heartbeats: BrokerHeartbeats;

  constructor(
    readonly world: World,
    readonly parts: SessionParts,
  ) {
    this.#heartbeats = new BrokerHeartbeats(world, parts, this.#sessions);
  }

  /** This controller has become the active one. */
  begin(): void {
    this.#heartbeats.begin();
  }

  /** Another controller takes over. Brokers look for it, and cannot know the outcome of requests without a response. */
  end(): void {
    const streams = [...this.#sessions.values()].map((session) => session.stream);
    this.#sessions.clear();
    this.world.clock.soon(() => streams.forEach((stream) => stream.close())); // responses to what was committed just now leave first: one may be why leadership ends
  }

  has(id: NodeId): boolean {
    return this.#sessions.has(id);
  }

  /** Whether broker `from` reports that it fails to connect to broker `to`. */
  cannotConnect(from: NodeId, to: NodeId): boolean {
    return unreachableMs(this.#sessions.get(from)?.report, to) !== null;
  }

  /** The broker was fenced at `position`, and is unfenced once it has applied that. */
  onFenced(id: NodeId, epoch: bigint, position: bigint): void {
    this.#heartbeats.onFenced(id, epoch, position);
  }

  /** Plain data for simulators and tests; no effects. */
  inspect() {
    const sessions = [...this.#sessions]
      .sort(([a], [b]) => a - b)
      .map(([broker, { epoch, applied, caughtUpAt, stopped, open }]) => ({
        broker,
        epoch,
        applied,
        caughtUpAt,
        stopped,
        open,
      }));
    return { sessions, waitingForEnds: this.#heartbeats.waitingForEnds };
  }

  /** @param called null where the broker has opened the stream */
  accept(transport: RpcStream, called: CalledBroker | null = null): void {
    const stream = new PacedStream(this.world.clock, transport);
    const session: Session = {
      stream,
      called,
      broker: null,
      epoch: -1n,
      voters: null,
      saidGoodbye: false,
      hasEnded: false,
      stopFeed: () => undefined,
      caughtUpAt: 0n,
      applied: 0n,
      stopped: null,
      unfencing: null,
      open: 0,
    };
    stream.onMessage((bytes) => {
      if (bytes.length > REQUEST_MAX_BYTES) return stream.close();
      try {
        const { id, message } = decodeCall<BrokerRequest>(bytes);
        const request = checkedRequest(message);
        if (session.open >= SESSION_OPEN_MAX) return stream.close();
        this.world.own(this.#respond(session, id, request), `responding to a broker's ${request.kind}`);
      } catch (error) {
        if (!(error instanceof WireError)) throw error;
        this.world.logger.warn(
          { from: stream.remote.host, detail: error.message },
          "invalid request from a broker: session closed",
        );
        stream.close();
      }
    });
    stream.onDrain(() => undefined);
    stream.onEnd(() => this.#onEnd(session));
  }

  #onEnd(session: Session): void {
    const { broker, called } = session;
    session.hasEnded = true;
    session.stopFeed();
    if (broker !== null && this.#sessions.get(broker) === session) {
      this.#sessions.delete(broker);
      if (this.parts.log.newest !== null) this.parts.host.onEnd(broker, session.epoch, session.saidGoodbye);
    }
    called?.onEnd();
  }

  async #respond(session: Session, id: number, request: BrokerRequest): Promise<void> {
    session.open++;
    const response = await this.#handle(session, request);
    session.open--;
    if (response === null) return;
    if (request.kind === "heartbeat") session.stream.sendUrgent(encodeCall(id, response));
    else session.stream.send(encodeCall(id, response));
    if (response.kind === "registered" && request.kind === "register" && session.called !== null)
      this.#feed(session, request.applied ?? -1n);
  }

  /** From where the broker is, if it has followed this controller before; else all of it, as positions of another controller mean nothing here. */
  #feed(session: Session, applied: bigint): void {
    const { stream, called } = session;
    if (session.hasEnded) return;
    called?.onRegistered();
    session.stopFeed();
    const follower = this.parts.log.publisher.follow(applied, (feed) => stream.send(encodeCall(0, feed)));
    stream.onDrain(() => follower.pump());
    session.stopFeed = () => follower.close();
  }

  async #handle(session: Session, request: BrokerRequest): Promise<ControllerResponse | null> {
    const { log, stops, host } = this.parts;
    if (request.kind === "stale") return null;
    if (request.kind === "applied") {
      session.applied = request.position;
      return null;
    }
    if (request.kind === "register") await host.elected();
    if (session.hasEnded) return null; // a session without a stream would hide that the broker has died
    if (log.newest === null) return host.notActive(log.standing.leader);
    if (request.kind === "register") return this.#register(session, request);
    const { broker } = session;
    if (broker === null && request.kind === "heartbeat" && request.wish?.node !== undefined)
      return stops.replyTo(request.wish.node, request); // from a controller that is no broker, and so has no registration
    if (broker === null || this.#sessions.get(broker) !== session)
      return { kind: "refused", error: "STALE_BROKER_EPOCH", message: "the broker must register first" };
    const known = log.newest.broker(broker);
    if (known === null || known.epoch !== session.epoch)
      return {
        kind: "refused",
        error: "STALE_BROKER_EPOCH",
        message: "another process has registered with this broker id",
      };
    return this.#handleRegistered(session, known, request);
  }

  async #handleRegistered(
    session: Session,
    broker: BrokerState,
    request: Exclude<BrokerRequest, { kind: "register" | "applied" | "stale" }>,
  ): Promise<ControllerResponse | null> {
    const { log, context, host } = this.parts;
    const { id } = broker;
    switch (request.kind) {
      case "heartbeat":
        return this.#heartbeat(session, id, request);
      case "alter-isr": {
        const { kind, changes, conditions } = request;
        if (broker.fenced) return { kind, outcomes: changes.map(() => ({ ok: false, error: "STALE_BROKER_EPOCH" })) };
        const decided = await log.decide((image) =>
          conditions === undefined
            ? decideIsr(image, id, changes, context)
            : { records: decideConditions(image, id, conditions, context), reply: [] },
        );
        return this.#map(decided, (outcomes) => ({ kind, outcomes }));
      }
      case "admin": {
        const { kind, command } = request;
        if (command.kind === "add-voter" || command.kind === "remove-voter") return host.answerOnQuorum(command);
        const decided = await decideInPieces(log, this.world.clock, fromOlder(command), context);
        return this.#map(decided, (reply, position) => ({ kind, reply, position }));
      }
      case "producer-ids":
        return this.#map(await log.decide((image) => decideProducerIds(image, id)), (block) => ({
          kind: "producer-ids",
          ...block,
        }));
      case "describe-quorum":
        return host.answerOnQuorum(request);
      case "confirm": {
        const standing = await log.decide((image) => ({ records: [], reply: image.broker(id) }));
        if (!standing.ok) return { kind: "confirm", ok: false, position: log.image.position }; // unconfirmed, for now: the session goes on
        const now = standing.reply;
        return {
          kind: "confirm",
          ok: now?.epoch === session.epoch && !now.fenced,
          position: standing.position,
        };
      }
      case "goodbye":
        session.saidGoodbye = true;
        return null;
      default:
        return unreachable(request);
    }
  }

  async #heartbeat(session: Session, id: NodeId, request: RequestOf<"heartbeat">): Promise<ControllerResponse> {
    const { log, host } = this.parts;
    host.onAlive(id, session.epoch, null);
    const mayRenew = host.mayRenew();
    let response = await this.#heartbeats.onHeartbeat(id, session, request);
    if (!mayRenew) {
      // Over a saturated link the quorum's answer can take longer than a broker waits.
      if (request.takesUnconfirmed === true) response = { ...response, unconfirmed: true };
      else if (!(await log.decide(() => ({ records: [], reply: null }))).ok) return host.notActive(null);
    }
    const voters = host.voters();
    if (voters.length === 0 || session.voters === voters) return response;
    session.voters = voters;
    return { ...response, controllers: voters.map(({ id: voter, host: at, port }) => ({ id: voter, host: at, port })) };
  }

  async #register(session: Session, { broker, parts }: RequestOf<"register">): Promise<ControllerResponse> {
    const { log, lifecycle } = this.parts;
    const { called } = session;
    const id = broker.nodeId;
    session.stream.isPaced = parts === true;
    if (broker.epoch !== called?.epoch || (called !== null && called.id !== id))
      return {
        kind: "refused",
        error: "STALE_BROKER_EPOCH",
        message: "the broker epoch does not match the broker's current registration",
      };
    const answer = (epoch: bigint, fenced: boolean): ControllerResponse => ({
      kind: "registered",
      conditions: true,
      ...(parts && { parts }),
      ...(called === null ? { epoch } : {}), // else the broker has it from ZooKeeper
      fenced,
    });
    const known = log.newest?.broker(id) ?? null;
    // ZooKeeper numbers registrations: one that is known by its epoch needs no other, though its response may have been lost.
    const isKnown =
      called === null
        ? keepsRegistration(known, broker)
        : known?.epoch === called.epoch && !isInSync(log.newest, id, broker.lost);
    if (known !== null && isKnown) {
      // Where others lead in its place, it has to apply that first.
      const isBehind = known.fenced || known.stopping;
      this.#adopt(session, id, known.epoch, isBehind ? (log.newest?.position ?? 0n) : 0n);
      if (called !== null) return answer(known.epoch, isBehind); // a broker follows no replaced controller: nothing needs to be confirmed
      const standing = await log.decide((image) => ({ records: [], reply: image.broker(id) }));
      return this.#map(standing, (now) => {
        if (now?.epoch !== known.epoch || (now.fenced && !known.fenced))
          return {
            kind: "refused",
            error: "STALE_BROKER_EPOCH",
            message: "the broker has been fenced and must register again",
          };
        return answer(known.epoch, now.fenced || now.stopping);
      });
    }
    return this.#map(await lifecycle.register(broker), (verdict, position) => {
      if (!verdict.ok) return { kind: "refused", error: verdict.error, message: verdict.message };
      const epoch = called?.epoch ?? position;
      if (!session.hasEnded) this.#adopt(session, id, epoch, position);
      this.world.logger.info({ event: "broker-registered", broker: id, epoch }, "broker registered");
      return answer(epoch, true);
    });
  }

  #adopt(session: Session, id: NodeId, epoch: bigint, caughtUpAt: bigint): void {
    const before = this.#sessions.get(id);
    this.#sessions.set(id, session);
    session.broker = id;
    session.epoch = epoch;
    session.caughtUpAt = caughtUpAt;
    this.parts.host.onAlive(id, epoch, session.stream.remote.host);
    if (before !== undefined && before !== session) before.stream.close();
  }

  /** Also where nothing was decided, and where it is unknown whether it was committed. */
  #map<T>(outcome: Outcome<T>, ok: (reply: T, position: bigint) => ControllerResponse): ControllerResponse {
    if (outcome.ok) return ok(outcome.reply, outcome.position);
    if (!outcome.unknown) return this.parts.host.notActive(outcome.leader);
    return {
      kind: "refused",
      error: "REQUEST_TIMED_OUT",
      message:
        "the active controller changed before the commit was confirmed: the change may or may not have been applied",
    };
  }
}

/** In sync where it has lost data: the controller that registered it has ended before all of that was written. */
function isInSync(image: ClusterImage | null, id: NodeId, lost: readonly TopicIdPartition[]): boolean {
  return lost.some(({ topicId, partition }) => {
    const found = image?.topicById(topicId)?.partition(partition) ?? null;
    return found !== null && (found.isr.includes(id) || found.elr.includes(id));
  });
}
