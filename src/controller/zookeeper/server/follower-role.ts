/** A follower forwards the changes of its clients to the leader, and reports which of their sessions are active. */
import { backoffMs } from "../../../platform/base/backoff.js";
import type { Timer } from "../../../platform/world/clock.js";
import type { RpcAddress, RpcStream } from "../../../platform/world/rpc.js";
import type { World } from "../../../platform/world/world.js";
import {
  decodeFromLeader,
  encodeActive,
  encodeRequests,
  encodeSync,
  MEMBERS,
  type FromLeader,
} from "./leader-follower-messages.js";
import { batchLength, type MemberRole, TurnBatch } from "./member-role.js";

const BACKOFF = { firstMs: 10, maxMs: 200 };
const QUEUE_MAX_BYTES = 64 << 20;

interface Sync {
  /** Infinity until the leader has responded. */
  index: number;
  readonly done: () => void;
}

export class FollowerRole implements MemberRole {
  #stream: RpcStream;
  #isAccepted = false;
  #attempt = 0;
  readonly #turn: TurnBatch;
  #active = new Set<bigint>();
  readonly #syncs = new Map<number, Sync>();
  #nextSync = 1;
  #applied: number;
  #timer: Timer;
  #reconnect: Timer | null = null;
  #over = false;

  /** @param onLink on "down", all clients must be disconnected, since their last requests may be lost */
  constructor(
    readonly world: World,
    readonly leader: RpcAddress,
    options: { readonly tickMs: number; readonly applied: number },
    readonly onLink: (change: "up" | "down") => void,
  ) {
    this.#applied = options.applied;
    this.#turn = new TurnBatch(world, (requests) => this.#forward(requests));
    this.#stream = this.#connect();
    this.#timer = this.#report(options.tickMs / 2);
  }

  get serving(): boolean {
    return this.#isAccepted && !this.#over;
  }

  submit(request: Uint8Array): void {
    this.#turn.add(request);
  }

  sync(done: () => void): void {
    const id = this.#nextSync;
    this.#nextSync = (id + 1) >>> 0;
    this.#syncs.set(id, { index: Infinity, done });
    this.#stream.send(encodeSync(id));
  }

  touch(sessionId: bigint): void {
    this.#active.add(sessionId);
  }

  applied(index: number): void {
    this.#applied = index;
    for (const [id, sync] of this.#syncs) {
      if (sync.index > index) continue;
      this.#syncs.delete(id);
      sync.done();
    }
  }

  onSession(): void {
    // Only the leader tracks session expiry.
  }

  end(): void {
    this.#over = true;
    this.#timer.cancel();
    this.#reconnect?.cancel();
    this.#syncs.clear();
    this.#stream.close();
  }

  #forward(requests: readonly Uint8Array[]): void {
    for (let rest = requests; rest.length > 0 && this.serving;) {
      const count = batchLength(rest);
      this.#stream.send(encodeRequests(rest.slice(0, count)));
      rest = rest.slice(count);
    }
    // The leader does not keep up: clients are disconnected.
    if (this.#stream.queuedBytes() > QUEUE_MAX_BYTES) this.#stream.close();
  }

  #connect(): RpcStream {
    const stream = this.world.rpc.open(this.leader, MEMBERS);
    stream.onMessage((message) => {
      const decoded = decodeFromLeader(message);
      if (decoded === null) stream.close();
      else if (!this.#over) this.#onMessage(decoded);
    });
    stream.onDrain(() => undefined);
    stream.onEnd(() => this.#onEnd());
    return stream;
  }

  #onMessage(message: FromLeader): void {
    if (message.kind === "accepted") {
      this.#isAccepted = true;
      this.#attempt = 0;
      return this.onLink("up");
    }
    const sync = this.#syncs.get(message.id);
    if (sync === undefined) return;
    sync.index = message.index;
    this.applied(this.#applied);
  }

  /** Reconnects to the leader. The stream also ends if the leader is not ready yet. */
  #onEnd(): void {
    if (this.#over) return;
    const wasAccepted = this.#isAccepted;
    this.#isAccepted = false;
    this.#syncs.clear();
    this.#reconnect = this.world.clock.after(backoffMs(this.#attempt++, BACKOFF, this.world.random.fraction()), () => {
      this.#stream = this.#connect();
    });
    if (wasAccepted) this.onLink("down");
  }

  #report(everyMs: number): Timer {
    return this.world.clock.after(everyMs, () => {
      this.#timer = this.#report(everyMs);
      if (!this.#isAccepted || this.#active.size === 0) return;
      this.#stream.send(encodeActive([...this.#active]));
      this.#active = new Set();
    });
  }
}
