/**
 * The controller's side of broker sessions: tracks which broker is registered on which stream, and handles requests. In
 * Raft mode, brokers open the streams. In ZooKeeper mode, the controller opens a stream to each known broker, and also
 * sends the metadata on it.
 */
import { unreachable } from "../../platform/base/assert.js";
import type { NodeId } from "../../platform/base/branded-id-types.js";
import type { RpcStream } from "../../platform/world/rpc.js";
import type { World } from "../../platform/world/world.js";
import type { BrokerState, ClusterImage } from "../metadata/image-implementation.js";
import { BrokerHeartbeats, type BrokerProgress, type HeartbeatParts } from "./broker-heartbeats.js";
import { decideInPieces } from "./calls/large-admin-commands.js";
import { decodeCall, encodeCall, WireError } from "./calls/envelope.js";
import { PacedStream } from "./calls/paced-stream.js";
import type { IsrChange, TopicIdPartition } from "./broker-facing-interface.js";
import { keepsRegistration } from "./decide/broker-lifecycle-records.js";
import type { DecideContext } from "./decide/context.js";
import { decideIsr } from "./decide/isr.js";
import { decideProducerIds } from "./decide/producer-ids.js";
import { decideConditions } from "./decide/replica-disk-conditions.js";
import type { Outcome } from "./metadata-storage-interface.js";
import { fromOlder } from "./legacy-admin-commands.js";
import type { LogComparisons } from "./lifecycle/log-comparisons.js";
import { DRAIN_MS, PlannedChanges, type DrainChannel } from "./lifecycle/planned-changes.js";
import { unreachableMs } from "./peer-reports.js";
import type { VoterCommand } from "./quorum-administration.js";
import {
  checkedRequest,
  type BrokerRequest,
  type ComparisonRequest,
  type ControllerAddress,
  type ControllerResponse,
  type RequestOf,
} from "./broker-controller-messages.js";

export interface SessionParts extends HeartbeatParts {
  readonly context: DecideContext;
  readonly host: SessionHost;
  readonly comparisons: LogComparisons;
}

/** The controller behaviour that differs between Raft and ZooKeeper mode. */
export interface SessionHost {
  /** Waits for any election in progress to end. */
  elected(): Promise<void>;
  /** Whether a majority has confirmed this controller's leadership recently enough for it to renew broker leases. */
  mayRenew(): boolean;
  /** Builds the response for a request that arrives while this controller is not active. */
  notActive(leader: NodeId | null): ControllerResponse;
  /** Returns the same array instance until the voters change. */
  voters(): readonly ControllerAddress[];
  handleQuorumRequest(request: QuorumRequest): ControllerResponse | Promise<ControllerResponse>;
  /** Records that the broker is alive. `host` is the source address of its session. */
  onAlive(broker: NodeId, epoch: bigint, host: string | null): void;
  /** @param isClean whether the broker sent "goodbye" before the session ended */
  onEnd(broker: NodeId, epoch: bigint, isClean: boolean): void;
}

/** Requests about the quorum itself: to describe it, and to change its voters. */
export type QuorumRequest = RequestOf<"describe-quorum"> | VoterCommand;

/** A broker that the controller has connected to after finding its registration znode. */
export interface CalledBroker {
  readonly id: NodeId;
  readonly epoch: bigint;
  onRegistered(): void;
  onEnd(): void;
}

interface Session extends BrokerProgress, DrainChannel {
  readonly stream: PacedStream;
  readonly called: CalledBroker | null;
  broker: NodeId | null;
  /** The voter list that was last sent to this broker. */
  voters: readonly ControllerAddress[] | null;
  saidGoodbye: boolean;
  hasEnded: boolean;
  stopFeed: () => void;
  open: number;
}

/** The maximum number of in-flight requests per session. */
const SESSION_OPEN_MAX = 10_000;
/** A broker without a heartbeat timeout of its own, as with ZooKeeper, sends a heartbeat at least this often. */
const HEARD_MS = 3_100;
const REQUEST_MAX_BYTES = 64 * 1024 * 1024;

export class BrokerSessionServer {
  readonly #sessions = new Map<NodeId, Session>();
  readonly #heartbeats: BrokerHeartbeats;
  readonly planned: PlannedChanges;

  constructor(
    readonly world: World,
    readonly parts: SessionParts,
  ) {
    this.#heartbeats = new BrokerHeartbeats(world, parts, this.#sessions);
    this.planned = new PlannedChanges(world, parts.log, (id) => this.#sessions.get(id));
  }

  /** Closes all sessions when this controller is deposed. The outcome of in-flight requests is unknown to brokers. */
  end(): void {
    const streams = [...this.#sessions.values()].map((session) => session.stream);
    this.#sessions.clear();
    // First send the responses to requests that just committed, one of which may have ended this leadership.
    this.world.clock.soon(() => streams.forEach((stream) => stream.close()));
  }

  has(id: NodeId): boolean {
    return this.#sessions.has(id);
  }

  /** Whether the broker has a session, and its heartbeat is not overdue. */
  isHeard(id: NodeId): boolean {
    const withinMs = this.parts.log.newest?.broker(id)?.patienceMs ?? HEARD_MS;
    return this.world.clock.nowMs() - (this.#sessions.get(id)?.reportedMs ?? -Infinity) <= withinMs;
  }

  /** Drops the request if the broker has no session. */
  send(id: NodeId, request: ComparisonRequest): void {
    this.#sessions.get(id)?.stream.send(encodeCall(0, request));
  }

  /** Whether broker `from` reports that it fails to connect to broker `to`. */
  cannotConnect(from: NodeId, to: NodeId): boolean {
    return unreachableMs(this.#sessions.get(from)?.report, to) !== null;
  }

  /** Records that the broker was fenced at `position`, which it must apply to be unfenced. */
  onFenced(id: NodeId, epoch: bigint, position: bigint): void {
    this.#heartbeats.onFenced(id, epoch, position);
  }

  /** Returns internal state for simulators and tests, without side effects. */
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
    return { sessions, waitingForEnds: this.parts.comparisons.size };
  }

  /** @param called the broker that the controller connected to, or null if the broker opened the stream */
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
      sendDrain: (request) => void stream.send(encodeCall(0, request)),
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

  /**
   * Streams metadata from `applied` if the broker has followed this controller before. Otherwise sends a snapshot,
   * because positions from different controllers are not comparable.
   */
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
    if (session.hasEnded) return null; // registering a closed session would hide the broker's death
    if (log.newest === null) return host.notActive(log.standing.leader);
    if (request.kind === "register") return this.#register(session, request);
    const { broker } = session;
    // A shutdown request from a controller-only node, which has no registration.
    if (broker === null && request.kind === "heartbeat" && request.wish?.node !== undefined)
      return stops.replyTo(request.wish.node, request);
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
        const { kind, changes, conditions, ends, waitsOf } = request;
        if (waitsOf !== undefined)
          return { kind, outcomes: [], waits: this.parts.comparisons.describe(log.newest ?? log.image, waitsOf) };
        if (ends !== undefined) {
          this.parts.comparisons.note(broker, ends);
          return { kind, outcomes: [] };
        }
        if (broker.fenced) return { kind, outcomes: changes.map(() => ({ ok: false, error: "STALE_BROKER_EPOCH" })) };
        // A leader that resigns has drained already, but it cannot know which change completes a reassignment.
        const isReassigning = ({ topicId, partition, successor }: IsrChange) =>
          successor === undefined && (log.newest?.topicById(topicId)?.partition(partition)?.removing.length ?? 0) > 0;
        const decided = await (changes.some(isReassigning)
          ? this.planned.decide(
              (image, isLagging) => decideIsr(image, id, changes, { ...context, isLagging }),
              DRAIN_MS.background,
            )
          : log.decide((image) =>
              conditions === undefined
                ? decideIsr(image, id, changes, context)
                : { records: decideConditions(image, id, conditions, context), reply: [] },
            ));
        return this.#map(decided, (outcomes) => ({ kind, outcomes }));
      }
      case "admin": {
        const { kind, command } = request;
        if (command.kind === "add-voter" || command.kind === "remove-voter") return host.handleQuorumRequest(command);
        const decided = await decideInPieces(this.planned, this.world.clock, fromOlder(command), context);
        return this.#map(decided, (reply, position) => ({ kind, reply, position }));
      }
      case "producer-ids":
        return this.#map(await log.decide((image) => decideProducerIds(image, id)), (block) => ({
          kind: "producer-ids",
          ...block,
        }));
      case "describe-quorum":
        return host.handleQuorumRequest(request);
      case "confirm": {
        const standing = await log.decide((image) => ({ records: [], reply: image.broker(id) }));
        // Not confirmed this time, but the session stays open.
        if (!standing.ok) return { kind: "confirm", ok: false, position: log.image.position };
        const now = standing.reply;
        return {
          kind: "confirm",
          ok: now?.epoch === session.epoch && !now.fenced,
          position: standing.position,
        };
      }
      case "drained":
        return this.planned.onDrained(id, request);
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
    if (request.ends.length > 0) this.parts.comparisons.note({ id, epoch: session.epoch }, request.ends);
    const mayRenew = host.mayRenew();
    let response = await this.#heartbeats.onHeartbeat(id, session, request);
    if (!mayRenew) {
      // On a saturated link, confirming leadership with the quorum can take longer than the broker's timeout.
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
    const registeredResponse = (epoch: bigint, fenced: boolean): ControllerResponse => ({
      kind: "registered",
      conditions: true,
      comparesAll: true,
      ...(parts && { parts }),
      ...(called === null ? { epoch } : {}), // otherwise the broker gets its epoch from ZooKeeper
      fenced,
    });
    const known = log.newest?.broker(id) ?? null;
    // In ZooKeeper mode, a matching epoch means that the broker is already registered, even if the response was lost.
    const isKnown =
      called === null
        ? keepsRegistration(known, broker)
        : known?.epoch === called.epoch && !isInSync(log.newest, id, broker.lost);
    if (known !== null && isKnown) {
      // A broker that has lost leadership must apply that change before it is unfenced.
      const isBehind = known.fenced || known.stopping;
      this.#adopt(session, id, known.epoch, isBehind ? (log.newest?.position ?? 0n) : 0n);
      // In ZooKeeper mode, brokers reject deposed controllers, so leadership needs no confirmation.
      if (called !== null) return registeredResponse(known.epoch, isBehind);
      const standing = await log.decide((image) => ({ records: [], reply: image.broker(id) }));
      return this.#map(standing, (now) => {
        if (now?.epoch !== known.epoch || (now.fenced && !known.fenced))
          return {
            kind: "refused",
            error: "STALE_BROKER_EPOCH",
            message: "the broker has been fenced and must register again",
          };
        return registeredResponse(known.epoch, now.fenced || now.stopping);
      });
    }
    return this.#map(await lifecycle.register(broker), (result, position) => {
      if (!result.ok) return { kind: "refused", error: result.error, message: result.message };
      const epoch = called?.epoch ?? position;
      if (!session.hasEnded) this.#adopt(session, id, epoch, position);
      this.world.logger.info({ event: "broker-registered", broker: id, epoch }, "broker registered");
      return registeredResponse(epoch, true);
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

  /** Converts an outcome to a response, including failures and unknown commit results. */
  #map<T>(outcome: Outcome<T>, ok: (reply: T, position: bigint) => ControllerResponse): ControllerResponse {
    if (outcome.ok) return ok(outcome.reply, outcome.position);
    if (!outcome.unknown) return this.parts.host.notActive(outcome.leader);
    return {
      kind: "refused",
      error: "REQUEST_TIMED_OUT",
      message:
        outcome.message ??
        "the active controller changed before the commit was confirmed: the change may or may not have been applied",
    };
  }
}

/**
 * Whether the broker is still in the ISR or ELR of a partition whose data it lost. This happens if a controller failed
 * before it had written the whole registration.
 */
function isInSync(image: ClusterImage | null, id: NodeId, lost: readonly TopicIdPartition[]): boolean {
  return lost.some(({ topicId, partition }) => {
    const found = image?.topicById(topicId)?.partition(partition) ?? null;
    return found !== null && (found.isr.includes(id) || found.elr.includes(id));
  });
}
