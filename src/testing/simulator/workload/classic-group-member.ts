/**
 * A member of a classic consumer group. It joins, reads its assigned partitions from their committed offsets, commits
 * its progress, and rejoins on a rebalance. It randomly crashes, leaves, or pauses beyond its session timeout and then
 * continues as if nothing had happened. A plan may also make all members leave temporarily.
 */
import { errorName, type ErrorName } from "../../../protocol/wire/errors.js";
import { JoinGroupRequest, JoinGroupResponse } from "../../../protocol/wire/messages/11-join-group.js";
import { HeartbeatRequest, HeartbeatResponse } from "../../../protocol/wire/messages/12-heartbeat.js";
import { LeaveGroupRequest, LeaveGroupResponse } from "../../../protocol/wire/messages/13-leave-group.js";
import { SyncGroupRequest, SyncGroupResponse } from "../../../protocol/wire/messages/14-sync-group.js";
import type { Partition } from "../oracle/client-operation-types.js";
import type { ClientPlan } from "../plan/plan-schema.js";
import { MetadataCache } from "./metadata-cache.js";
import { assigned, assignment, deal, subscription } from "./classic-assignment-protocol.js";
import type { Actor, ClientProcess } from "./client-context.js";
import { CoordinatorClient } from "./coordinator-client.js";
import { Fetcher } from "./fetcher.js";

interface Joined {
  readonly joinedMs: number;
  readonly as: JoinGroupResponse;
}

const RETRY_MS = 200;
const JOIN_SLACK_MS = 6_000;
const UPSET_EVERY_MS = 1_000;
const REBALANCE_MS = 6_000;
const LATE = 0.3; // The probability that, after a rebalance, the member commits an offset with the previous generation.
// The probability that a heartbeat is followed by an OffsetFetch to the cached coordinator.
const OFFSET_FETCH_PROBABILITY = 0.4;
/** Errors after which the member rejoins. After the first two, it rejoins with a new member id. */
const REJOINS: readonly ErrorName[] = [
  "UNKNOWN_MEMBER_ID",
  "FENCED_INSTANCE_ID",
  "ILLEGAL_GENERATION",
  "REBALANCE_IN_PROGRESS",
];

export class ClassicGroupMember implements Actor {
  readonly #view: MetadataCache;
  readonly #coordinator: CoordinatorClient;
  readonly #instance: string | null;
  #memberId = "";
  #generation = -1;
  /** The previous generation. */
  #before = -1;
  /** The coordinator from which the member received its assignment. */
  #sharedBy: number | null = null;
  #fetcher: Fetcher | null = null;
  #read = new Map<Partition, number>();

  constructor(
    readonly body: ClientProcess,
    readonly plan: ClientPlan<"group">,
  ) {
    this.#view = new MetadataCache(body, plan.topics);
    this.#coordinator = new CoordinatorClient(body, this.#view, plan.group);
    this.#instance = plan.static ? body.client : null;
  }

  async run(): Promise<void> {
    const { world, draws } = this.body;
    for (;;) {
      if (this.#isAway) await world.clock.sleep((this.plan.away?.untilMs ?? 0) - this.body.context.nowMs());
      await this.#view.learn();
      const joined = await this.#join();
      const partitions = joined === null ? null : await this.#sync(joined);
      if (partitions !== null) await this.#consume(partitions);
      else await world.clock.sleep(draws.between(RETRY_MS / 2, RETRY_MS));
    }
  }

  died(): void {
    this.#fetcher?.stop();
    this.#coordinator.died();
  }

  get #isAway(): boolean {
    const { away } = this.plan;
    const nowMs = this.body.context.nowMs();
    return away !== undefined && nowMs >= away.fromMs && nowMs < away.untilMs;
  }

  // ---- membership

  async #join(): Promise<Joined | null> {
    const { context, versions } = this.body;
    const joinedMs = context.nowMs();
    const response = await this.#coordinator.ask(
      JoinGroupRequest,
      JoinGroupResponse,
      versions.join,
      {
        groupId: this.plan.group,
        sessionTimeoutMs: this.plan.sessionMs,
        rebalanceTimeoutMs: REBALANCE_MS,
        memberId: this.#memberId,
        groupInstanceId: this.#instance,
        protocolType: "consumer",
        protocols: [{ name: "range", metadata: subscription(this.plan.topics) }],
      },
      REBALANCE_MS + JOIN_SLACK_MS,
    );
    context.tally(
      !response.ok
        ? "info"
        : response.body.errorCode === 0 || errorName(response.body.errorCode) === "MEMBER_ID_REQUIRED"
          ? "ok"
          : "fail",
    );
    if (!response.ok) return null;
    const { body } = response;
    const error = await this.#handleError(body.errorCode);
    if (error === "NONE" || error === "MEMBER_ID_REQUIRED") this.#memberId = body.memberId;
    if (error !== "NONE") return null;
    if (body.generationId !== this.#generation) this.#before = this.#generation;
    this.#generation = body.generationId;
    return { joinedMs, as: body };
  }

  async #sync({ joinedMs, as }: Joined): Promise<readonly Partition[] | null> {
    const { context, versions } = this.body;
    const invokedMs = context.nowMs();
    const isLeader = as.leader === as.memberId && !as.skipAssignment;
    const shares = deal(
      isLeader ? as.members.map(({ memberId }) => memberId).sort() : [],
      this.plan.topics.map((topic) => ({ topic, partitions: this.#view.partitions(topic).length })),
    );
    const response = await this.#coordinator.ask(
      SyncGroupRequest,
      SyncGroupResponse,
      versions.sync,
      {
        groupId: this.plan.group,
        generationId: as.generationId,
        memberId: this.#memberId,
        groupInstanceId: this.#instance,
        protocolType: "consumer",
        protocolName: as.protocolName,
        assignments: [...shares].map(([memberId, share]) => ({ memberId, assignment: assignment(share) })),
      },
      REBALANCE_MS + JOIN_SLACK_MS,
    );
    context.tally(!response.ok ? "info" : response.body.errorCode === 0 ? "ok" : "fail");
    if (!response.ok) return null;
    if ((await this.#handleError(response.body.errorCode)) !== "NONE") return null;
    this.#sharedBy = this.#coordinator.lastResponder;
    const partitions = assigned(response.body.assignment).flatMap(({ topic, index }) =>
      this.#view.partitions(topic).filter((one) => one.index === index),
    );
    context.add({
      f: "assigned",
      assigned: {
        member: this.#coordinator.member,
        memberId: this.#memberId,
        instance: this.#instance,
        generation: as.generationId,
        joinedMs,
        invokedMs,
        partitions,
      },
    });
    return partitions;
  }

  // ---- reading

  /** Consumes the partitions until the member has to rejoin. */
  async #consume(partitions: readonly Partition[]): Promise<void> {
    const { context, world, draws } = this.body;
    const late = draws.chance(LATE) ? new Map([...this.#read].slice(0, 1)) : new Map<Partition, number>();
    this.#read = new Map();
    await this.#commit(late, this.#before);
    const fetcher = new Fetcher(this.body, this.#view, {
      maxWaitMs: 250,
      maxBytes: 100_000,
      pauseMs: 150,
      rack: this.plan.rack,
      onPoll: ({ partition, position, last }) => {
        if (last >= position) this.#read.set(partition, last + 1);
      },
    });
    this.#fetcher = fetcher;
    const beatEveryMs = this.plan.sessionMs / 3;
    let beatMs = world.clock.nowMs() + beatEveryMs;
    let commitMs = world.clock.nowMs() + draws.around(this.plan.commitEveryMs);
    let upsetMs = world.clock.nowMs() + UPSET_EVERY_MS;
    let begun = partitions.length === 0;
    if (begun) world.own(fetcher.run(), "reading for a group");
    for (;;) {
      if (!begun) {
        begun = await this.#coordinator.resume(fetcher, partitions);
        if (begun) world.own(fetcher.run(), "reading for a group");
      }
      const nowMs = world.clock.nowMs();
      // A random commit interval can be much longer than the final read waits.
      if (context.stopping) commitMs = Math.min(commitMs, nowMs + this.plan.commitEveryMs);
      const next = Math.min(beatMs, commitMs, upsetMs, begun ? Infinity : nowMs + RETRY_MS);
      if (next > nowMs) await world.clock.sleep(next - nowMs);
      const atMs = world.clock.nowMs();
      let stays = true;
      if (atMs >= beatMs) {
        stays = await this.#heartbeat();
        if (stays && begun && draws.chance(OFFSET_FETCH_PROBABILITY)) await this.#coordinator.committed(partitions);
        beatMs = world.clock.nowMs() + beatEveryMs;
      }
      if (stays && atMs >= commitMs) {
        stays = await this.#commit();
        commitMs = world.clock.nowMs() + draws.around(this.plan.commitEveryMs);
      }
      if (stays && atMs >= upsetMs) {
        stays = await this.#upset(fetcher);
        upsetMs = world.clock.nowMs() + UPSET_EVERY_MS;
      }
      if (!stays) break;
    }
    if (draws.chance(0.5)) await this.#commit(); // tries to commit before the partitions are reassigned
    fetcher.stop();
    this.#fetcher = null;
  }

  /** @returns false if the member has to rejoin */
  async #heartbeat(): Promise<boolean> {
    const { versions } = this.body;
    const response = await this.#coordinator.ask(HeartbeatRequest, HeartbeatResponse, versions.heartbeat, {
      groupId: this.plan.group,
      generationId: this.#generation,
      memberId: this.#memberId,
      groupInstanceId: this.#instance,
    });
    if (!response.ok) return true;
    if (response.body.errorCode === 0 && this.#coordinator.lastResponder !== this.#sharedBy)
      this.body.context.site.cover("group lives on with another coordinator");
    return !REJOINS.includes(await this.#handleError(response.body.errorCode));
  }

  /**
   * @param what the offsets to commit. They are removed from the map unless their commit fails.
   * @returns false if the member has to rejoin
   */
  async #commit(what = this.#read, generation = this.#generation): Promise<boolean> {
    if (what.size === 0) return true;
    const offsets = new Map(what);
    what.clear();
    const { failed, lastError } = await this.#coordinator.commit(offsets, {
      generation,
      memberId: this.#memberId,
      groupInstanceId: this.#instance,
    });
    // Failed offsets are retried with the next commit.
    for (const { partition, offset } of failed) if (!what.has(partition)) what.set(partition, offset);
    return !REJOINS.includes(await this.#handleError(lastError));
  }

  async #handleError(code: number): Promise<ErrorName> {
    const error = await this.#coordinator.handleError(code);
    if (error === "UNKNOWN_MEMBER_ID" || error === "FENCED_INSTANCE_ID") this.#memberId = "";
    return error;
  }

  async #upset(fetcher: Fetcher): Promise<boolean> {
    const { context, world, draws } = this.body;
    if (this.#isAway) {
      await this.#commit();
      await this.#leave();
      return false;
    }
    if (!context.mayDisrupt || !draws.chance(this.plan.churn)) return true;
    const what = draws.pick(["die", "pause", "pause", "leave"] as const);
    if (what === "die") this.body.crash();
    else if (what === "pause") {
      const frozen = [...fetcher.positions.values()];
      for (const one of frozen) one.restUntilMs = Infinity;
      await world.clock.sleep(this.plan.sessionMs * draws.between(0.5, 2));
      for (const one of frozen) one.restUntilMs = -Infinity;
      fetcher.wake();
    } else if (this.#instance === null) {
      await this.#leave();
      await world.clock.sleep(draws.between(500, 8_000));
      return false;
    }
    return true;
  }

  /** A static member sends no LeaveGroup, so its session has to time out. */
  async #leave(): Promise<void> {
    this.#read.clear();
    if (this.#instance !== null) return;
    await this.#coordinator.ask(
      LeaveGroupRequest,
      LeaveGroupResponse,
      this.body.versions.leave,
      this.body.versions.leave >= 3
        ? { groupId: this.plan.group, members: [{ memberId: this.#memberId }] }
        : { groupId: this.plan.group, memberId: this.#memberId },
    );
    this.#memberId = "";
  }
}
