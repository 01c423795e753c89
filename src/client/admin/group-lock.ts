/**
 * Mutual exclusion between runs of a command. A run joins a group with a protocol name of its own. The coordinator
 * admits only members that share a protocol, so it rejects other runs until this one leaves or its session expires.
 */
import type { Timer } from "../../platform/world/clock.js";
import { errorName } from "../../protocol/wire/errors.js";
import { ConsumerProtocolSubscription } from "../../protocol/wire/internal/consumer-protocol.js";
import { encodeVersioned } from "../../protocol/wire/internal/version-prefix.js";
import { JoinGroupRequest, JoinGroupResponse } from "../../protocol/wire/messages/11-join-group.js";
import { HeartbeatRequest, HeartbeatResponse } from "../../protocol/wire/messages/12-heartbeat.js";
import { LeaveGroupRequest, LeaveGroupResponse } from "../../protocol/wire/messages/13-leave-group.js";
import { SyncGroupRequest, SyncGroupResponse } from "../../protocol/wire/messages/14-sync-group.js";
import { commitOffsets, type CommittedOffset } from "./committed-offsets.js";
import type { ClusterClient } from "../cluster/cluster-client.js";
import { errorOf, permissionFor, type Rejection } from "../cluster/error-responses.js";
import { isRejectedWith, nullOnError, Retriable, UserError } from "../cluster/errors.js";
import { LONG, type RetryPolicy } from "../cluster/retry.js";
import type { KafkaClient } from "../cluster/kafka-client.js";

/** How long a crashed run blocks the next one. It is doubled while the coordinator rejects it as too short. */
const SESSION_MS = 10_000;
const SESSION_MAX_MS = 1_800_000;
const HEARTBEAT_MS = 1_000;
/** A run stops producing this long before its session can expire, so that its last requests precede the next run. */
const MARGIN_MS = 5_000;
const ONCE: RetryPolicy = { forMs: 0, everyMs: 0 };
/** The first version of LeaveGroup with a list of members. */
const MEMBERS_SINCE = 3;

const mustRejoin = (error: unknown): boolean =>
  isRejectedWith(error, "REBALANCE_IN_PROGRESS", "ILLEGAL_GENERATION", "UNKNOWN_MEMBER_ID");
const lockLost = (): UserError =>
  new UserError("the command has stopped, because it was suspended or lost contact with the group coordinator");

export class GroupLock {
  #memberId = "";
  #generationId = -1;
  #sessionMs = SESSION_MS;
  /** When the last request that extended the session was sent. Only the wall clock advances while a machine sleeps. */
  #renewed = { nowMs: -Infinity, wallMs: -Infinity };
  /** Null unless heartbeats are being sent. */
  #timer: Timer | null = null;

  constructor(
    readonly cluster: ClusterClient,
    readonly groupId: string,
    readonly topic: string,
  ) {}

  /**
   * Waits long enough for the session of a crashed run to expire.
   * @param run unique to this run
   * @returns false if another run holds the lock
   */
  async acquire(run: string): Promise<boolean> {
    const { clock } = this.cluster;
    for (const beganMs = clock.nowMs(); ;) {
      try {
        await this.cluster.atCoordinator(this.groupId, (coordinator) => this.#join(coordinator, run));
        this.#heartbeatLater();
        return true;
      } catch (error) {
        // An unused member id would delay the other run's join.
        await this.release();
        if (isRejectedWith(error, "INVALID_SESSION_TIMEOUT") && this.#sessionMs < SESSION_MAX_MS) this.#sessionMs *= 2;
        else if (!isRejectedWith(error, "INCONSISTENT_GROUP_PROTOCOL", "GROUP_MAX_SIZE_REACHED")) throw error;
        else if (clock.nowMs() - beganMs > this.#sessionMs + MARGIN_MS) return false;
        else await clock.sleep(HEARTBEAT_MS);
      }
    }
  }

  /** Errors are ignored, because the coordinator removes the member when its session expires. */
  async release(): Promise<void> {
    const { groupId, memberId } = this.#identity;
    this.#timer?.cancel();
    [this.#timer, this.#memberId] = [null, ""];
    if (memberId === "") return;
    const request = (version: number) => ({
      groupId,
      ...(version >= MEMBERS_SINCE ? { members: [{ memberId }] } : { memberId }),
    });
    await nullOnError(
      this.cluster.atCoordinator(groupId, (to) => to.ask(LeaveGroupRequest, LeaveGroupResponse, request), ONCE),
    );
  }

  /** The coordinator rejects the commit if this run no longer holds the lock. */
  commit(offset: CommittedOffset): Promise<void> {
    return this.#asMember((to) => commitOffsets(to, this.groupId, [offset], undefined, this.#identity), LONG);
  }

  /** The reason why this run must not send a Produce request now, or null. */
  lapse(): UserError | null {
    const { clock } = this.cluster;
    const sinceMs = Math.max(clock.nowMs() - this.#renewed.nowMs, clock.wallMs() - this.#renewed.wallMs);
    return sinceMs < this.#sessionMs - MARGIN_MS ? null : lockLost();
  }

  /** Resolves when this run may produce, which can take as long as a coordinator failover. @throws UserError */
  async confirm(): Promise<void> {
    if (this.lapse() !== null) await nullOnError(this.#heartbeat(LONG), Retriable);
    const lapse = this.lapse();
    if (lapse !== null) throw lapse;
  }

  get #identity() {
    return { groupId: this.groupId, generationId: this.#generationId, memberId: this.#memberId };
  }

  async #join(coordinator: KafkaClient, run: string): Promise<void> {
    const ask = () =>
      coordinator.ask(JoinGroupRequest, JoinGroupResponse, {
        groupId: this.groupId,
        sessionTimeoutMs: this.#sessionMs,
        rebalanceTimeoutMs: this.#sessionMs,
        memberId: this.#memberId,
        protocolType: "consumer",
        protocols: [
          { name: run, metadata: encodeVersioned(ConsumerProtocolSubscription, 0, { topics: [this.topic] }) },
        ],
      });
    try {
      let joined = await ask();
      if (errorName(joined.errorCode) === "MEMBER_ID_REQUIRED") {
        this.#memberId = joined.memberId;
        joined = await ask();
      }
      this.#check(joined);
      [this.#memberId, this.#generationId] = [joined.memberId, joined.generationId];
      const sync = { ...this.#identity, protocolType: "consumer", protocolName: run, assignments: [] };
      this.#check(await coordinator.ask(SyncGroupRequest, SyncGroupResponse, sync));
    } catch (error) {
      // A new coordinator does not know a member whose first generation was not stored.
      if (isRejectedWith(error, "UNKNOWN_MEMBER_ID")) this.#memberId = "";
      throw mustRejoin(error) ? new Retriable(`group ${this.groupId} is rebalancing`) : error;
    }
  }

  #heartbeatLater(): void {
    const timer = this.cluster.clock.after(HEARTBEAT_MS, () => {
      const next = () => (this.#timer === timer ? this.#heartbeatLater() : undefined);
      // `lapse` reports the consequence of failed heartbeats.
      void this.#heartbeat(ONCE).then(next, next);
    });
    this.#timer = timer;
  }

  #heartbeat(policy: RetryPolicy): Promise<void> {
    return this.#asMember(
      async (to) => this.#check(await to.ask(HeartbeatRequest, HeartbeatResponse, this.#identity)),
      policy,
    );
  }

  async #asMember(request: (coordinator: KafkaClient) => Promise<void>, policy: RetryPolicy): Promise<void> {
    const { clock } = this.cluster;
    const renew = async (coordinator: KafkaClient) => {
      const sent = { nowMs: clock.nowMs(), wallMs: clock.wallMs() };
      await request(coordinator).catch((error: unknown) => {
        throw mustRejoin(error) ? lockLost() : error;
      });
      if (sent.nowMs >= this.#renewed.nowMs) this.#renewed = sent;
    };
    await this.cluster.atCoordinator(this.groupId, renew, policy);
  }

  #check(response: Rejection): void {
    if (response.errorCode !== 0)
      throw errorOf(`group ${this.groupId}`, response, permissionFor(this.cluster, "OffsetCommit", this.groupId));
  }
}
