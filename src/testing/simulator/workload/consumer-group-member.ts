/**
 * A member of a KIP-848 consumer group, which receives its assignment in heartbeat responses. It commits the offsets of
 * revoked partitions before it reports their release, and reads new partitions from their committed offsets. It
 * randomly crashes, leaves, or pauses beyond its session timeout and then continues as if nothing had happened.
 */
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from "../../../protocol/wire/messages/68-consumer-group-heartbeat.js";
import type { Partition } from "../oracle/client-operation-types.js";
import type { ClientPlan } from "../plan/plan-schema.js";
import { indexesByTopic } from "./request-building-helpers.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";
import { CoordinatorClient } from "./coordinator-client.js";
import { Fetcher } from "./fetcher.js";

const BEAT_MS = 1_000;
const RETRY_MS = 200;
const REBALANCE_MS = 10_000;
const LEAVES = -1;

export class ConsumerGroupMember implements Actor {
  readonly #view: MetadataCache;
  readonly #coordinator: CoordinatorClient;
  readonly #fetcher: Fetcher;
  readonly #read = new Map<Partition, number>();
  #life = 0;
  #epoch = 0;
  #held: readonly Partition[] = [];
  /** Whether the next heartbeat must list the owned partitions, because they changed or a response was lost. */
  #hasNews = true;

  constructor(
    readonly body: ClientProcess,
    readonly plan: ClientPlan<"consumers">,
  ) {
    this.#view = new MetadataCache(body, plan.topics);
    this.#coordinator = new CoordinatorClient(body, this.#view, plan.group);
    this.#fetcher = new Fetcher(body, this.#view, {
      maxWaitMs: 250,
      maxBytes: 100_000,
      pauseMs: 150,
      rack: plan.rack,
      onPoll: ({ partition, position, last }) => {
        if (last >= position) this.#read.set(partition, last + 1);
      },
    });
  }

  async run(): Promise<void> {
    const { world, draws, context } = this.body;
    await this.#view.learn();
    world.own(this.#fetcher.run(), "reading for a group");
    let commitMs = 0;
    for (;;) {
      const isHeard = await this.#beat();
      const fresh = this.#held.filter((one) => !this.#fetcher.positions.has(one));
      if (fresh.length > 0) await this.#coordinator.resume(this.#fetcher, fresh);
      if (context.nowMs() >= commitMs) {
        await this.#commit([...this.#read.keys()]);
        commitMs = context.nowMs() + (context.stopping ? BEAT_MS : draws.around(this.plan.commitEveryMs));
      }
      await this.#upset();
      await world.clock.sleep(!isHeard || this.#hasNews ? draws.between(RETRY_MS / 2, RETRY_MS) : BEAT_MS);
    }
  }

  died(): void {
    this.#fetcher.stop();
    this.#coordinator.died();
    this.#hold([], 0);
  }

  get #memberId(): string {
    return `${this.body.name}.${this.#life}`;
  }

  // ---- membership

  /** Sends a heartbeat. @returns whether it succeeded */
  async #beat(epoch = this.#epoch): Promise<boolean> {
    const { context } = this.body;
    const joins = epoch === 0;
    const invokedMs = context.nowMs();
    const response = await this.#coordinator.ask(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, 1, {
      groupId: this.plan.group,
      memberId: this.#memberId,
      memberEpoch: epoch,
      ...(joins || this.#hasNews
        ? {
            rebalanceTimeoutMs: REBALANCE_MS,
            subscribedTopicNames: this.plan.topics,
            topicPartitions: joins ? [] : indexesByTopic(this.#held),
          }
        : {}),
    });
    context.tally(!response.ok ? "info" : response.body.errorCode === 0 ? "ok" : "fail");
    if (!response.ok) {
      this.#hasNews = true;
      return false;
    }
    const error = await this.#coordinator.handleError(response.body.errorCode);
    if (error === "FENCED_MEMBER_EPOCH" || error === "UNKNOWN_MEMBER_ID") this.#fall();
    this.#hasNews = error !== "NONE"; // the coordinator may have changed the assignment despite the error
    if (error !== "NONE" || epoch === LEAVES) return error === "NONE";
    this.#epoch = response.body.memberEpoch;
    const { assignment } = response.body;
    if (assignment === null) this.#hold(this.#held, invokedMs);
    else await this.#take(assignment.topicPartitions, invokedMs);
    return true;
  }

  async #take(
    assignment: NonNullable<ConsumerGroupHeartbeatResponse["assignment"]>["topicPartitions"],
    invokedMs: number,
  ): Promise<void> {
    const wanted = assignment.flatMap(({ topicId, partitions }) =>
      this.plan.topics
        .flatMap((topic) => this.#view.partitions(topic))
        .filter((one) => one.topicId === topicId && partitions.includes(one.index)),
    );
    const lost = this.#held.filter((one) => !wanted.includes(one));
    this.#hasNews = lost.length > 0 || wanted.some((one) => !this.#held.includes(one));
    for (const one of lost) this.#fetcher.positions.delete(one);
    await this.#commit(lost);
    for (const one of lost) this.#read.delete(one);
    this.#hold(wanted, invokedMs);
  }

  /** Drops all partitions, which other members may already own, and prepares to rejoin as a new member. */
  #fall(): void {
    for (const one of this.#held) this.#fetcher.positions.delete(one);
    this.#read.clear();
    this.#hold([], 0);
    this.#epoch = 0;
    this.#life++;
    this.#hasNews = true;
  }

  #hold(partitions: readonly Partition[], heardMs: number): void {
    const { context } = this.body;
    this.#held = partitions;
    context.add({ f: "held", held: { member: this.#coordinator.member, partitions, heardMs } });
  }

  async #upset(): Promise<void> {
    const { context, draws, world } = this.body;
    if (!context.mayDisrupt || !draws.chance(this.plan.churn)) return;
    const what = draws.pick(["dies", "leaves", "falls silent"] as const);
    if (what === "dies") this.body.crash();
    else if (what === "leaves") {
      const before = this.#held;
      this.#fall();
      this.#life--;
      if (before.length > 0) await this.#beat(LEAVES);
      this.#life++;
    } else await world.clock.sleep(draws.between(1_000, 15_000));
  }

  async #commit(partitions: readonly Partition[]): Promise<void> {
    const offsets = new Map<Partition, number>();
    for (const partition of partitions) {
      const offset = this.#read.get(partition);
      if (offset !== undefined) offsets.set(partition, offset);
      this.#read.delete(partition);
    }
    if (offsets.size === 0) return;
    const { failed } = await this.#coordinator.commit(offsets, { memberId: this.#memberId, generation: this.#epoch });
    // The next commit retries this offset.
    for (const { partition, offset } of failed)
      if (this.#held.includes(partition) && !this.#read.has(partition)) this.#read.set(partition, offset);
  }
}
