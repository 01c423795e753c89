/** Keeps a session with the leader of each assigned partition, and lets them take turns at fetching. */
import { groupBy } from "../../platform/base/group-by.js";
import type { Timer } from "../../platform/world/clock.js";
import type { BrokerConnections } from "./broker-connections.js";
import { type Context, OutageTracker } from "./outage-tracker.js";
import type { Demand } from "./demand.js";
import type { Fetched } from "./held-locks.js";
import type { PartitionRef } from "./acquisition-lock.js";
import { Membership } from "./membership.js";
import { SkippedJobsWarning } from "./skipped-jobs-warning.js";
import { QueueError } from "./queue-error.js";
import { ShareSession, type SessionHost } from "./share-session.js";
import { QueueDefaultsCheck } from "./queue-defaults-check.js";
import { missingText } from "./startup-checks.js";

/** The minimum interval between metadata lookups. */
const LOOKUP_PAUSE_MS = 10;
/** How long after an error the partition leaders are assumed to be changing. */
const UNSETTLED_MS = 1_500;
/**
 * If lookups on one broker have not resolved the errors within this time, its metadata may be stale and another is
 * used.
 */
const SAME_GUIDE_MS = 3_000;

interface Customer {
  readonly demand: () => Demand;
  readonly deliver: (jobs: readonly Fetched[]) => void;
}

export class ShareSessionScheduler {
  readonly #membership: Membership;
  readonly #host: SessionHost;
  readonly #sessions = new Map<number, ShareSession>();
  readonly #outage: OutageTracker;
  readonly #newPartitions: SkippedJobsWarning;
  #isWoken = false;
  #isClosing = false;
  #isStale = false;
  /** "running" during a metadata lookup, then the timer of the backoff after it. */
  #lookup: Timer | "running" | null = null;
  #suspectedMs = -Infinity;
  #guidedSinceMs = 0;

  constructor(
    private readonly context: Context,
    private readonly brokers: BrokerConnections,
    private readonly customer: Customer,
  ) {
    this.#outage = new OutageTracker(context);
    this.#newPartitions = new SkippedJobsWarning(context, brokers);
    this.#membership = new Membership(context, brokers, () => this.#route() !== null && this.#suspect());
    this.#host = {
      memberId: this.#membership.id,
      brokers,
      defaults: new QueueDefaultsCheck(context, brokers),
      isUnsettled: () => this.#isUnsettled(),
      wake: () => this.wake(),
      suspect: () => this.#suspect(),
      deliver: (jobs) => {
        this.#newPartitions.noteDelivered(jobs);
        customer.deliver(jobs);
      },
    };
    context.world.own(this.#membership.run(), "heartbeats");
  }

  /** Schedules requests for the end of the tick, so that all acknowledgements of one tick are batched. */
  wake(): void {
    if (this.#isWoken || this.#isClosing) return;
    this.#isWoken = true;
    this.context.world.clock.soon(() => {
      this.#isWoken = false;
      if (!this.#isClosing) this.#step();
    });
  }

  /** Lets the coordinator reassign the partitions to other members. The sessions and their locks remain valid. */
  unsubscribe(): void {
    this.#membership.unsubscribe();
  }

  /** Sends all pending acknowledgements, and leaves the group. */
  async close(): Promise<void> {
    this.#isClosing = true;
    await Promise.all([...this.#sessions.values()].map((one) => one.close()));
    await this.#membership.leave();
  }

  /** Marks all locks as lost without any I/O, so it works after the World has halted. */
  abandon(why: string): void {
    this.#isClosing = true;
    this.#newPartitions.close();
    for (const { held } of this.#sessions.values()) held.loseAll(why);
  }

  /**
   * Divides the demand among the sessions. A fetch from a broker that had no records may wait long, so it requests few
   * records and does not reduce the other sessions' share.
   */
  #step(): void {
    const sessions = [...this.#sessions.values()].sort((a, b) => Math.sign(a.fetchedMs - b.fetchedMs) || 0);
    const { needed, wanted } = this.customer.demand();
    for (const session of sessions) {
      const left = wanted - sessions.reduce((sum, one) => sum + one.expected, 0);
      session.step(session.isDry ? Math.min(wanted, Math.max(1, needed)) : left);
    }
  }

  /** @returns why some assigned partition has no session; null if all have one */
  #route(): QueueError | null {
    const { metadata } = this.brokers;
    const names = new Map(this.context.settings.topics.map((name) => [metadata.topic(name)?.id, name]));
    const partitionRefs = this.#membership.assignment.flatMap(({ topicId, partitions }) =>
      partitions.map((partition): PartitionRef => ({ topic: names.get(topicId) ?? topicId, topicId, partition })),
    );
    const led = groupBy(partitionRefs, ({ topic, partition }) => metadata.leader(topic, partition)?.id ?? -1);
    for (const id of led.keys())
      if (id >= 0 && !this.#sessions.has(id)) this.#sessions.set(id, new ShareSession(this.context, this.#host, id));
    for (const [id, session] of this.#sessions) session.assign(led.get(id) ?? []);
    this.wake();
    const [lost] = led.get(-1) ?? [];
    if (lost === undefined) return null;
    return new QueueError("unreachable", `${lost.topic}-${lost.partition} has no leader; "kontiki status" shows why`);
  }

  #isUnsettled(): boolean {
    return this.context.world.clock.nowMs() - this.#suspectedMs < UNSETTLED_MS && this.#outage.lastedMs < SAME_GUIDE_MS;
  }

  #suspect(): void {
    const { world } = this.context;
    if (world.clock.nowMs() - this.#suspectedMs > UNSETTLED_MS) this.#guidedSinceMs = world.clock.nowMs();
    this.#suspectedMs = world.clock.nowMs();
    this.#isStale = true;
    if (this.#lookup === null && !this.#isClosing) world.own(this.#lookUp(), "looking up leaders");
  }

  async #lookUp(): Promise<void> {
    const { clock } = this.context.world;
    [this.#lookup, this.#isStale] = ["running", false];
    if (clock.nowMs() - this.#guidedSinceMs > SAME_GUIDE_MS) {
      this.#guidedSinceMs = clock.nowMs();
      this.brokers.avoid();
    }
    let trouble: QueueError | null;
    try {
      const [missing] = await this.brokers.refresh(this.context.settings);
      this.#newPartitions.check();
      const unrouted = this.#route();
      trouble = missing === undefined ? unrouted : new QueueError("unreachable", missingText(missing));
    } catch (error) {
      if (!(error instanceof QueueError)) throw error;
      trouble = error;
    }
    if (trouble === null) this.#outage.end();
    this.#lookup = clock.after(trouble === null ? LOOKUP_PAUSE_MS : this.#outage.failed(trouble), () => {
      this.#lookup = null;
      if (trouble !== null || this.#isStale) this.#suspect();
    });
  }
}
