/**
 * Follows the quorum's leadership: this server is the ensemble's leader, a follower, or serves no clients. Without a
 * reachable leader its clients are disconnected and connect to another server, as with ZooKeeper, so that no request
 * from before a change of leaders arrives after it.
 */
import type { ExpectedPeer, Leadership, Quorum } from "../../raft/quorum-interfaces.js";
import type { World } from "../../../platform/world/world.js";
import type { Counters } from "./mntr-metrics.js";
import { FollowerRole } from "./follower-role.js";
import { LeaderRole } from "./leader-role.js";
import type { ZooKeeperStateMachine } from "./zookeeper-state-machine.js";
import { MEMBERS } from "./leader-follower-messages.js";
import type { MemberRole } from "./member-role.js";

export interface EnsembleMemberConfig {
  readonly tickMs: number;
  readonly peers: readonly ExpectedPeer[];
}

const RETRY_MS = 100;

export class EnsembleMember {
  #quorum: Quorum | null = null;
  #leadership: Leadership = { leader: null, term: 0, self: false, ready: false };
  /** This server's leader or follower role, or null without a reachable leader. */
  role: MemberRole | null = null;
  #applied = 0;
  #closed = false;

  /** @param onServing called with false when all clients must be disconnected */
  constructor(
    readonly world: World,
    readonly config: EnsembleMemberConfig,
    readonly counters: Counters,
    readonly machine: () => ZooKeeperStateMachine,
    readonly onServing: (serving: boolean) => void,
  ) {
    world.rpc.serve(MEMBERS, (stream) => {
      if (this.role instanceof LeaderRole) return this.role.follow(stream);
      stream.onMessage(() => undefined);
      stream.onEnd(() => undefined);
      stream.close();
    });
  }

  attach(quorum: Quorum): void {
    this.#quorum = quorum;
    this.onLeadership(this.#leadership); // a leader may have been reported before this call
  }

  get serving(): boolean {
    return this.role?.serving === true;
  }

  get mode(): "leader" | "follower" | null {
    return !this.serving ? null : this.role instanceof LeaderRole ? "leader" : "follower";
  }

  applied(index: number): void {
    this.#applied = index;
    this.role?.applied(index);
  }

  onLeadership(change: Leadership): void {
    this.#leadership = change;
    this.#leave();
    const quorum = this.#quorum;
    if (quorum === null || this.#closed || change.leader === null) return;
    if (change.self) {
      if (!change.ready) return;
      const options = { tickMs: this.config.tickMs, sessions: this.machine().sessions.values() };
      this.role = new LeaderRole(this.world, quorum, this.counters, options, () => this.#lost());
      return this.onServing(true);
    }
    const leader = [...quorum.voters(), ...this.config.peers].find((peer) => peer.id === change.leader);
    if (leader === undefined) return;
    this.role = new FollowerRole(
      this.world,
      { host: leader.host, port: leader.port },
      { tickMs: this.config.tickMs, applied: this.#applied },
      (link) => this.onServing(link === "up"),
    );
  }

  close(): void {
    this.#closed = true;
    this.#leave();
  }

  /** Leaves the leader role. The quorum sends no notification if this member is in fact still the leader, so retry. */
  #lost(): void {
    this.#leave();
    this.world.clock.after(RETRY_MS, () => {
      if (this.role === null) this.onLeadership(this.#leadership);
    });
  }

  #leave(): void {
    const { role } = this;
    if (role === null) return;
    this.role = null;
    const { serving } = role;
    role.end();
    if (serving) this.onServing(false);
  }
}
