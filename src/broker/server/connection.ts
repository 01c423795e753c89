/**
 * One client connection: reads requests, and sends the responses in order. A request that cannot be parsed closes this
 * connection only.
 *
 *   bytes ─▶ FrameSplitter ─┬▶ RequestQueue ─▶ dispatch ─▶ RequestQueue ─┬▶ bytes
 *                           └▶ a follower's TailPusher ──────────────────┘
 */
import { assert } from "../../platform/base/assert.js";
import { SyncPromise } from "../../platform/base/sync-promise.js";
import { FrameSplitter, ProtocolError } from "../../protocol/wire/frame.js";
import { decodeReport } from "../../protocol/wire/internal/tail-replication-frames.js";
import { ProduceRequest } from "../../protocol/wire/messages/00-produce.js";
import type { TailPusher } from "../replication/leader/tail-pusher.js";
import { OPEN_LISTENER, type ListenerSecurity } from "../../protocol/security/listener-security.js";
import type { SaslServerOptions } from "../../protocol/security/sasl/server-options.js";
import type { Timer } from "../../platform/world/clock.js";
import type { Lease } from "../../platform/world/memory-backpressure-pool.js";
import type { Connection, ConnectionEnd } from "../../platform/world/network.js";
import { ConnectionOpening, principalOf } from "./connection-opening.js";
import { type ClientSide, type ConnectionPhase, laterPhase, PHASES } from "./connection-phase.js";
import { dispatch, type RejectionFacts } from "./dispatch.js";
import { GroupCommit, ROUND_REQUESTS } from "./group-commit.js";
import { apiKeyOf } from "./memory/per-api-budget-classes.js";
import { ConnectionMemory } from "./memory/connection-memory.js";
import type { RequestReservation } from "./memory/request-reservation.js";
import { NO_REPLY, type Reply } from "./reply.js";
import { provesReplica } from "./peers/node-authentication.js";
import type { RejectionLog } from "./rejection-log.js";
import type { ConnectionContext } from "./request-context.js";
import { RequestQueue, type Slot } from "./request-queue.js";
import type { AuthenticationGate } from "./sasl/authentication-gate.js";
import { isUnacknowledged } from "./unacknowledged-produce.js";
import type { BrokerServices } from "./api-handler-dependencies.js";

const FRAME_LIMIT = "socket.request.max.bytes";
/** The maximum number of running or queued requests per connection. */
const PIPELINE_MAX = 64;
/** Reading from the connection pauses when queued requests reach this size. */
const WAITING_MAX_BYTES = 1 << 20;
/** How long a closing connection waits for its responses to be sent. */
const LINGER_MS = 1_000;
const NO_BYTES = new Uint8Array(0);

export class ClientConnection {
  readonly #splitter: FrameSplitter;
  readonly #queue = new RequestQueue<RequestReservation, Reply>(
    { slots: PIPELINE_MAX, waitingBytes: WAITING_MAX_BYTES },
    ({ frame }) => frame.length,
  );
  readonly #context: ConnectionContext;
  readonly #memory: ConnectionMemory;
  /** Cleanup callbacks that run when the connection closes. */
  readonly #closers = new Set<() => void>();
  /** Callbacks that end a delayed request early when another request arrives or the client half-closes. */
  readonly #onNext = new Set<() => void>();
  readonly #groupCommit = new GroupCommit();
  /** The timer for the next round of small Produce requests. */
  #roundTimer: Timer | null = null;
  /** Null once the protocol is recognised. */
  #opening: ConnectionOpening | null;
  /** The tail replication feed, which is created when a follower sends its first report. */
  #tail: TailPusher | null = null;
  #phase: ConnectionPhase = "open";
  #client: ClientSide = "sending";
  /** True while `#run` is starting a request, so that a synchronous completion does not re-enter `#run`. */
  #isBeginning = false;
  /** Reading from the socket is paused. */
  #paused = false;
  /** The send buffer is full. No request starts until it drains. */
  #congested = false;
  /** The number of active quota throttles. While throttled, the connection only sends responses (KIP-219). */
  #throttles = 0;
  /** When the last bytes arrived, for connections.max.idle.ms. */
  lastActiveMs: number;

  constructor(
    readonly services: BrokerServices,
    readonly connection: Connection,
    {
      listener,
      number,
      security = OPEN_LISTENER,
      ...dialled
    }: Pick<ConnectionContext, "listener" | "number" | "dialledHost" | "onNode"> & {
      readonly security?: ListenerSecurity;
    },
    readonly rejectionLog: RejectionLog,
    readonly onEnd: () => void,
  ) {
    this.#opening = new ConnectionOpening(services, security, rejectionLog);
    this.#splitter = new FrameSplitter(services.settings.number(FRAME_LIMIT), services.frames);
    this.lastActiveMs = services.world.clock.nowMs();
    this.#memory = new ConnectionMemory(services, connection, {
      context: () => this.#context,
      canBegin: () => this.#mayBegin && this.#throttles === 0 && !this.#queue.hasNext,
      isPaused: () => this.#paused,
      lastActiveMs: () => this.lastActiveMs,
      resume: this.#run,
      close: (message, detail) => {
        this.#logRejection({ api: undefined, version: undefined, detail }, message);
        this.close();
      },
    });
    this.#splitter.reserve = this.#memory.requests.reserve;
    this.#splitter.willRecycle = (received) => apiKeyOf(received) === ProduceRequest.key;
    this.#context = {
      memory: this.#memory.responses,
      clientId: null,
      listener,
      number,
      ...dialled,
      sinceMs: this.lastActiveMs,
      remoteHost: connection.remote.host,
      remotePort: connection.remote.port,
      protocol: security.protocol,
      tls: connection.tls ?? null,
      principal: principalOf(connection.tls ?? null, security),
      gate: null,
      softwareName: "",
      softwareVersion: "",
      isFinished: false,
      onClose: (callback) => {
        this.#closers.add(callback);
        // The connection may have closed while the request was held.
        if (this.#phase === "closed") services.world.clock.soon(() => this.#closers.delete(callback) && callback());
        return () => this.#closers.delete(callback);
      },
      onNext: (callback) => {
        this.#onNext.add(callback);
        this.#notifyNext();
        return () => this.#onNext.delete(callback);
      },
    };
    if (security.sasl !== null) this.#context.gate = this.#gate(security.sasl);
    connection.onData((chunk) => this.#receive(chunk));
    connection.onFinish(() => {
      if (this.#client === "sending") this.#client = "half-closed";
      this.#context.isFinished = true;
      this.#context.onFinish?.();
      this.#notifyNext();
      this.#flush();
    });
    connection.onDrain(() => {
      this.#congested = false;
      this.#tail?.onDrain();
      this.#run();
    });
    connection.onEnd((end) => this.#onSocketEnd(end));
    this.#memory.open();
  }

  /** Until the client has authenticated, only small requests are accepted. */
  #gate(serving: SaslServerOptions): AuthenticationGate {
    const { authenticator, settings } = this.services;
    this.#splitter.limit(serving.receiveMaxBytes, "sasl.server.max.receive.size");
    const gate = authenticator.gate(serving, this.#context, {
      opened: (principal) => {
        this.#context.principal = principal;
        this.#splitter.limit(settings.number(FRAME_LIMIT), FRAME_LIMIT);
      },
      drop: () => this.close(),
      isOpen: () => this.#phase !== "closed",
    });
    this.#closers.add(() => gate.close());
    return gate;
  }

  get busy(): boolean {
    return !this.#queue.idle || this.#memory.requests.isDeferring || this.#memory.responses.isStreaming;
  }

  /** Whether the connection has waited too long for its client to send or to receive. */
  hasExpired(nowMs: number, idleMaxMs: number, followerStalledMaxMs: number): boolean {
    const { responses } = this.#memory;
    const stalledMaxMs = this.#context.isFollower === true ? Math.min(idleMaxMs, followerStalledMaxMs) : idleMaxMs;
    if (this.connection.queuedBytes() > 0) return responses.stalledMs(nowMs) > stalledMaxMs;
    return !this.busy && nowMs - Math.max(this.lastActiveMs, responses.progressMs) > idleMaxMs;
  }

  /** A response has not been sent yet. */
  get hasPending(): boolean {
    return this.busy || this.connection.queuedBytes() > 0;
  }

  close(): void {
    this.#phase = laterPhase(this.#phase, "rejecting");
    if (this.#client !== "reset") return this.connection.destroy();
    this.services.world.clock.soon(() => this.#phase === "closed" || this.#end());
  }

  #receive(chunk: Uint8Array): void {
    if (PHASES[this.#phase] > PHASES.open) return;
    this.lastActiveMs = this.services.world.clock.nowMs();
    if (this.#opening?.isComplete === true) this.#opening = null;
    if (this.#opening?.isForeign(chunk, this.#context) === true) this.#phase = laterPhase(this.#phase, "unreadable");
    else this.#splitFrames(chunk);
    if (this.#tail === null || this.#queue.hasNext || this.#phase === "unreadable") this.#run();
  }

  #splitFrames(chunk: Uint8Array): void {
    try {
      for (const frame of this.#splitter.push(chunk)) {
        const report = this.#context.isFollower === true ? decodeReport(frame) : null;
        if (report !== null) {
          this.#memory.requests.discardNext();
          (this.#tail ??= this.#openTail()).onReport(report);
          continue;
        }
        this.services.tracing.recorder?.came(frame);
        this.#groupCommit.onArrival(this.lastActiveMs);
        this.#queue.push(this.#memory.requests.onFrame(frame));
      }
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#logRejection(
        { api: undefined, version: undefined, detail: error.message },
        "connection closed: invalid request",
      );
      this.#phase = laterPhase(this.#phase, "unreadable");
      this.#memory.requests.discardNext();
    }
  }

  #openTail(): TailPusher {
    const { replicas, coordination, times } = this.services;
    const tail = replicas.feedTail({
      isCongested: () => this.#congested,
      send: (parts, release) => {
        if (!this.connection.write(parts, release)) this.#congested = true;
      },
      onDelivered: (waitedMs) => times.followers.record(waitedMs),
      proves: (id, brokerEpoch) => provesReplica(coordination, this.#context, id, brokerEpoch),
    });
    this.#closers.add(() => tail.close());
    return tail;
  }

  get #mayBegin(): boolean {
    return (
      PHASES[this.#phase] < PHASES.rejecting &&
      !this.#congested &&
      this.#queue.hasFreeSlot &&
      !this.#memory.responses.isBacklogged
    );
  }

  /**
   * Whether a quota delays the next request. A request is exempt if it holds memory that other connections are waiting
   * for, but it still counts against the quota.
   */
  get #isThrottled(): boolean {
    return this.#throttles > 0 && !this.#memory.requests.delaysOthers;
  }

  /** Begins requests, sends responses, and pauses the connection while too many requests wait. */
  readonly #run = (): void => {
    const { requests } = this.#memory;
    for (;;) {
      if (!this.#queue.hasFreeSlot) this.#flush();
      if (requests.shouldRetry) this.#splitFrames(NO_BYTES);
      const first = this.#queue.waiting[0];
      if (first === undefined || !this.#mayBegin || this.#isThrottled) break;
      const next = this.#memory.mayBegin(first) && !this.#waitsForRound() ? this.#queue.take() : null;
      if (next === null) break;
      this.#isBeginning = true;
      this.#begin(next.frame, next.slot);
      this.#isBeginning = false;
    }
    this.#notifyNext();
    this.#flush();
    if (this.#phase === "closed") return;
    const shouldPause = this.#queue.full || this.#congested || this.#isThrottled || requests.isDeferring;
    if (shouldPause === this.#paused) return;
    this.#paused = shouldPause;
    if (shouldPause) return this.connection.pause();
    this.lastActiveMs = this.services.world.clock.nowMs(); // paused time does not count as client inactivity
    this.connection.resume();
  };

  #waitsForRound(): boolean {
    if (!this.#groupCommit.isActive) return false;
    const { clock } = this.services.world;
    const { waiting, waitingBytes: bytes, inFlight } = this.#queue;
    const canGrow = !this.#memory.requests.isDeferring && waiting.slice(0, ROUND_REQUESTS).every(isProduce);
    const delayMs = this.#groupCommit.delayMs(clock.nowMs(), { requests: waiting.length, bytes, canGrow, inFlight });
    if (delayMs > 0) this.#roundTimer ??= clock.after(delayMs, this.#onRoundTimer);
    else this.#cancelRoundTimer();
    return delayMs > 0;
  }

  readonly #onRoundTimer = (): void => {
    this.#roundTimer = null;
    this.#run();
  };

  #cancelRoundTimer(): void {
    this.#roundTimer?.cancel();
    this.#roundTimer = null;
  }

  get #hasNext(): boolean {
    return this.#queue.hasNext || this.#memory.requests.isDeferring;
  }

  #notifyNext(): void {
    if (this.#onNext.size === 0 || (!this.#hasNext && this.#client === "sending")) return;
    // The set is copied, because a callback may start a request that registers another callback.
    const callbacks = [...this.#onNext];
    this.#onNext.clear();
    for (const callback of callbacks) callback();
  }

  #begin(held: RequestReservation, slot: Slot<Reply>, granted: Lease | null = null): void {
    const { world, replicas } = this.services;
    if (this.#client === "reset" && !isUnacknowledged(held)) return this.#complete(held, slot, NO_REPLY, granted);
    const begun = dispatch(this.services, held.frame, {
      held,
      connection: this.#context,
      admit: () => {
        this.#queue.admit(slot);
        if (!this.#isBeginning && this.#hasNext) world.clock.soon(this.#run);
      },
      rejectionLog: this.rejectionLog,
      logRejection: this.#logRejection,
    });
    if (!(begun instanceof SyncPromise || "api" in begun)) return this.#complete(held, slot, begun, granted);
    const beganMs = isProduce(held) ? world.clock.nowMs() : null;
    const complete = (reply: Reply) => {
      if (beganMs !== null) this.#groupCommit.onCommit(world.clock.nowMs() - beganMs, replicas.syncMs);
      this.#complete(held, slot, reply, granted);
      if (!this.#isBeginning) this.#run();
    };
    if (begun instanceof SyncPromise) begun.take(complete);
    else world.own(begun.reply.then(complete), `handling api ${begun.api}`);
  }

  #complete(held: RequestReservation, slot: Slot<Reply>, built: Reply, granted: Lease | null): void {
    const { responses } = this.#memory;
    const reply = responses.hold(held.apiKey, built, granted);
    if (reply === null) {
      const repeated = responses.waitToRepeat(built).then((lease) => {
        if (lease === null) return this.#memory.finish(held);
        this.#begin(held, slot, lease);
        this.#run();
      });
      return this.services.world.own(repeated, "repeating a request");
    }
    this.#memory.finish(held);
    if (this.#phase === "closed") return reply.release?.(); // the client is gone
    if (reply.drop) this.#phase = laterPhase(this.#phase, "rejecting");
    if (reply.throttleMs > 0) this.#throttle(reply.throttleMs);
    this.#queue.respond(slot, reply);
  }

  /** Logs why the connection is closed. */
  readonly #logRejection = (facts: RejectionFacts, message: string): void => {
    const { listener, remoteHost: client } = this.#context;
    if (this.rejectionLog.isDue(client, `${message} ${facts.api} ${facts.version}`))
      this.services.world.logger.info({ client, listener, ...facts }, message);
  };

  /** Closes the connection, even if the client keeps its side open. Queued responses get LINGER_MS to be sent. */
  #drop(): void {
    if (this.#client === "reset") return this.close();
    this.#phase = laterPhase(this.#phase, "rejecting");
    const { isStreaming } = this.#memory.responses;
    if (this.#phase !== "lingering" && !isStreaming && this.connection.queuedBytes() === 0)
      return this.connection.destroy();
    if (!isStreaming) this.connection.finish();
    if (this.#phase === "lingering") return;
    this.#phase = laterPhase(this.#phase, "lingering");
    const timer = this.services.world.clock.after(LINGER_MS, () => this.close());
    this.#closers.add(() => timer.cancel());
  }

  #flush(): void {
    if (this.#phase === "closed") return;
    if (this.#phase === "lingering") return this.#drop();
    const { responses } = this.#memory;
    const replies = this.#queue.ready();
    for (const reply of replies) {
      if (reply.drop) {
        if (reply.parts.length > 0) responses.send(reply);
        else reply.release?.();
        for (const unsent of replies.slice(replies.indexOf(reply) + 1)) unsent.release?.();
        return this.#drop();
      }
      if (reply.parts.length === 0) continue;
      reply.trace?.sent();
      if (!responses.send(reply)) this.#congested = true;
    }
    if (this.#client === "reset" && !this.#hasNext) return this.close();
    if (this.busy) return;
    if (this.#phase === "unreadable") this.#drop();
    else if (this.#client === "half-closed") this.connection.finish();
  }

  #throttle(ms: number): void {
    this.#throttles++;
    const timer = this.services.world.clock.after(ms, () => {
      this.#closers.delete(cancel);
      this.#throttles--;
      this.#run();
    });
    const cancel = () => timer.cancel();
    this.#closers.add(cancel);
  }

  /**
   * A producer with acks=0 never learns of a discarded request, so its requests still run. Others are discarded: their
   * clients retry, and running them would only cause duplicates.
   */
  #onSocketEnd(end: ConnectionEnd): void {
    const isRejecting = PHASES[this.#phase] >= PHASES.rejecting;
    if (end === "closed" || isRejecting || !this.#queue.waiting.some(isUnacknowledged)) return this.#end();
    this.#client = "reset";
    this.#context.isFinished = true;
    this.#congested = false;
    this.#run();
  }

  #end(): void {
    assert(this.#phase !== "closed", "a connection ends once");
    this.#phase = "closed";
    this.#context.isFinished = true;
    this.#cancelRoundTimer();
    this.#memory.close(this.#queue.waiting);
    for (const closer of [...this.#closers]) closer();
    this.#closers.clear();
    for (const reply of this.#queue.abandon()) reply.release?.();
    this.onEnd();
  }
}

const isProduce = ({ apiKey }: RequestReservation) => apiKey === ProduceRequest.key;
