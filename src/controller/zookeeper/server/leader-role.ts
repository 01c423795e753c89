/** The leader appends the requests of each event loop iteration to the log as one entry, and expires sessions. */
import { bytesTotal } from "../../../platform/base/bytes.js";
import { CoalescedTask } from "../../../platform/base/coalesced-task.js";
import type { Quorum, ReadPoint } from "../../raft/quorum-interfaces.js";
import type { RpcStream } from "../../../platform/world/rpc.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { World } from "../../../platform/world/world.js";
import { OPCODES } from "../wire/messages.js";
import type { Counters } from "./mntr-metrics.js";
import { SessionExpiry, type Session } from "./session-expiry.js";
import { encodeEntry, encodeRequest, NO_CONNECTION } from "./log-entry.js";
import { decodeToLeader, encodeSynced, encodeAccepted } from "./leader-follower-messages.js";
import { batchLength, type MemberRole, TurnBatch } from "./member-role.js";

/**
 * The limit for requests queued while the quorum is busy. If the disks fall further behind, clients are disconnected.
 */
const QUEUE_MAX_BYTES = 64 << 20;
const RETRY_MS = 5;

export class LeaderRole implements MemberRole {
  readonly serving = true;
  readonly #turn: TurnBatch;
  readonly #expiry: SessionExpiry;
  /** Coalesces all waiting sync requests into one `readIndex` call. */
  readonly #position: CoalescedTask<ReadPoint>;
  #queue: Uint8Array[] = [];
  #followers = new Set<RpcStream>();
  #tick: Timer;
  #retry: Timer | null = null;
  #over = false;

  /** @param onLost this server is no longer the leader, which the quorum may not have reported yet */
  constructor(
    readonly world: World,
    readonly quorum: Quorum,
    readonly counters: Counters,
    options: { readonly tickMs: number; readonly sessions: Iterable<Session> },
    readonly onLost: () => void,
  ) {
    this.#position = new CoalescedTask(() => quorum.readIndex());
    this.#expiry = new SessionExpiry(options.tickMs, options.sessions);
    this.#turn = new TurnBatch(world, (requests) => this.#take(requests));
    this.#tick = this.#nextTick(options.tickMs);
  }

  submit(request: Uint8Array): void {
    this.#turn.add(request);
  }

  sync(done: () => void): void {
    this.#committed(done);
  }

  touch(sessionId: bigint): void {
    this.#expiry.touch(sessionId);
  }

  applied(): void {
    if (this.#queue.length > 0) this.#propose();
  }

  onSession(change: "opened" | "closed", session: Session): void {
    if (change === "opened") this.#expiry.opened(session);
    else this.#expiry.closed(session.id);
  }

  /** Accepts a follower's stream, on which it forwards its clients' requests. */
  follow(stream: RpcStream): void {
    this.#followers.add(stream);
    stream.onMessage((message) => this.#onMessage(stream, message));
    stream.onDrain(() => undefined);
    stream.onEnd(() => this.#followers.delete(stream));
    stream.send(encodeAccepted());
  }

  end(): void {
    this.#over = true;
    this.#tick.cancel();
    this.#retry?.cancel();
    for (const stream of this.#followers) stream.close();
  }

  #onMessage(stream: RpcStream, message: Uint8Array): void {
    if (this.#over || !this.#followers.has(stream)) return;
    const request = decodeToLeader(message);
    if (request === null) return stream.close();
    if (request.kind === "requests") return this.#turn.add(request.bytes);
    if (request.kind === "active") {
      for (const id of request.sessions) this.#expiry.touch(id);
      return;
    }
    this.#committed((index) => void stream.send(encodeSynced(request.id, index)));
  }

  /** Calls back with the committed index, once a majority has confirmed the leadership. */
  #committed(done: (index: number) => void): void {
    const found = this.#position.run().then((point) => {
      if (this.#over) return;
      if (point.ok) done(point.index);
      else this.onLost();
    });
    this.world.own(found, "reading the committed index");
  }

  #take(requests: readonly Uint8Array[]): void {
    if (this.#over) return;
    this.#queue.push(...requests);
    this.#propose();
  }

  #propose(): void {
    while (this.#queue.length > 0 && !this.#over) {
      const count = batchLength(this.#queue);
      const requests = this.#queue.slice(0, count);
      const proposal = this.quorum.propose(encodeEntry(this.world.clock.wallMs(), requests));
      if (proposal.ok) {
        this.#queue = this.#queue.slice(count);
        this.counters.batches++;
        this.counters.batched += count;
      } else if (proposal.error === "busy" && bytesTotal(this.#queue) <= QUEUE_MAX_BYTES) {
        this.#retry ??= this.world.clock.after(RETRY_MS, () => {
          this.#retry = null;
          this.#propose();
        });
        return;
      } else return this.onLost();
    }
  }

  /**
   * Expires sessions only after reading pending data. Otherwise all clients would seem inactive after a process pause.
   */
  #nextTick(tickMs: number): Timer {
    return this.world.clock.after(tickMs, () => {
      this.#tick = this.#nextTick(tickMs);
      this.world.clock.soon(() => {
        if (this.#over) return;
        for (const sessionId of this.#expiry.tick()) {
          this.world.logger.info({ session: sessionId.toString(16) }, "session expired");
          this.submit(
            encodeRequest({ connection: NO_CONNECTION, sessionId, opcode: OPCODES.closeSession, body: NO_BODY }),
          );
        }
      });
    });
  }
}

const NO_BODY = new Uint8Array(0);
