/**
 * A member of a share group (KIP-932). It receives its assignment in heartbeat responses, and runs one worker per
 * broker to consume records. It randomly crashes, rejoins with a new id, or stops heartbeating beyond its session
 * timeout while its workers continue.
 */
import { uuidFromBytes } from "../../../platform/base/branded-id-types.js";
import {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from "../../../protocol/wire/messages/76-share-group-heartbeat.js";
import { MetadataCache } from "./metadata-cache.js";
import type { Actor, ClientProcess } from "./client-context.js";
import { CoordinatorClient } from "./coordinator-client.js";
import { InterruptibleSleeps } from "./interruptible-sleeps.js";
import type { ShareGroupPlan } from "./share-group-settings.js";
import { type Membership, ShareWorker } from "./share-worker.js";

const BEAT_MS = 1_000;
const RETRY_MS = 200;
const LEAVES = -1;

export class ShareMember implements Actor {
  readonly #view: MetadataCache;
  readonly #coordinator: CoordinatorClient;
  readonly #naps: InterruptibleSleeps;
  #workers: readonly ShareWorker[] = [];
  #epoch = 0;
  /** Whether the last heartbeat succeeded. After a failure, the next heartbeat includes all fields. */
  #isHeard = false;

  constructor(
    readonly body: ClientProcess,
    readonly plan: ShareGroupPlan,
  ) {
    this.#view = new MetadataCache(body, plan.topics);
    this.#coordinator = new CoordinatorClient(body, this.#view, plan.group);
    this.#naps = new InterruptibleSleeps(body.world.clock);
    this.#view.onChange = () => this.#naps.wake();
  }

  async run(): Promise<void> {
    const { context, draws } = this.body;
    await this.#view.learn();
    for (;;) {
      const membership: Membership = { memberId: uuidFromBytes(draws.bytes(16)), assigned: [], isLeaving: false };
      this.#workers = context.nodes.map(
        (node) => new ShareWorker(this.body, this.plan, { node, view: this.#view, naps: this.#naps }, membership),
      );
      this.#epoch = 0;
      await Promise.all([this.#stay(membership), ...this.#workers.map((worker) => worker.run())]);
      await this.#beat(membership, LEAVES);
    }
  }

  died(): void {
    for (const worker of this.#workers) worker.died();
  }

  async #stay(membership: Membership): Promise<void> {
    const { context, draws, world } = this.body;
    for (;;) {
      await this.#beat(membership, this.#epoch);
      const isLeaderless = membership.assigned.some((one) => this.#view.leader(one) === null);
      if (isLeaderless) await this.#view.refresh();
      await world.clock.sleep(this.#isHeard && !isLeaderless ? BEAT_MS : draws.between(RETRY_MS / 2, RETRY_MS));
      if (!this.#isHeard || !context.mayDisrupt || !draws.chance(this.plan.churn)) continue;
      const what = draws.pick(["dies", "leaves", "falls silent"] as const);
      if (what === "leaves") break;
      if (what === "dies") this.body.crash();
      else await world.clock.sleep(draws.between(1_000, 10_000));
    }
    membership.isLeaving = true;
    this.#naps.wake();
  }

  async #beat(membership: Membership, memberEpoch: number): Promise<void> {
    const isFull = memberEpoch === 0 || (memberEpoch > 0 && !this.#isHeard);
    const response = await this.#coordinator.ask(ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, 1, {
      groupId: this.plan.group,
      memberId: membership.memberId,
      memberEpoch,
      subscribedTopicNames: isFull ? this.plan.topics : null,
    });
    this.body.context.tally(!response.ok ? "info" : response.body.errorCode === 0 ? "ok" : "fail");
    const error = response.ok ? await this.#coordinator.handleError(response.body.errorCode) : null;
    this.#isHeard = error === "NONE";
    if (error === "FENCED_MEMBER_EPOCH" || error === "UNKNOWN_MEMBER_ID") {
      this.#epoch = 0;
      membership.assigned = [];
    }
    if (!response.ok || error !== "NONE") return;
    this.#epoch = response.body.memberEpoch;
    const { assignment } = response.body;
    if (assignment === null) return;
    membership.assigned = this.plan.topics
      .flatMap((topic) => this.#view.partitions(topic))
      .filter(({ topicId, index }) =>
        assignment.topicPartitions.some((one) => one.topicId === topicId && one.partitions.includes(index)),
      );
    this.#naps.wake();
  }
}
