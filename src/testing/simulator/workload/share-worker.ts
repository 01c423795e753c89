/**
 * A share group member's consume loop for one broker. It acquires records from the assigned partitions that the broker
 * leads, processes them, and acknowledges each record. It randomly exceeds the lock duration, with or without a
 * renewal, or closes its session. At the end of the run, it accepts every record.
 */
import { getOrInsert } from "../map-helpers.js";
import { MARKER } from "../oracle/client-operation-history.js";
import type { Partition } from "../oracle/client-operation-types.js";
import type { AcquiredRecord, Delivery, AcknowledgeType } from "../oracle/share-history.js";
import type { MetadataCache } from "./metadata-cache.js";
import type { ClientProcess } from "./client-context.js";
import type { InterruptibleSleeps } from "./interruptible-sleeps.js";
import { type FetchLimits, ShareSession, type AcknowledgementsByPartition } from "./share-session.js";
import { shareGroupOf, type ShareGroupPlan } from "./share-group-settings.js";

/** A client's state from joining the group until leaving it. */
export interface Membership {
  readonly memberId: string;
  assigned: readonly Partition[];
  isLeaving: boolean;
}

const REST_MS = 120;
const IDLE_MS = 10_000; // an idle worker is woken early when it gets partitions
const MAX_WAIT_MS = 500;
const DRAIN_RECORDS = 500;
const ALONE = 0.25; // the probability of a separate ShareAcknowledge instead of acknowledging in the next fetch
const GOLDEN = 0.618_033_988_75; // spreads poison records evenly over the offsets, identically for all members
const NONE: ReadonlyMap<Partition, never> = new Map<Partition, never>();

export class ShareWorker {
  #session: ShareSession | null = null;
  /** The acknowledgements that have not been sent yet. */
  #acknowledgeTypes: AcknowledgementsByPartition = NONE;

  constructor(
    readonly body: ClientProcess,
    readonly plan: ShareGroupPlan,
    readonly on: { readonly node: number; readonly view: MetadataCache; readonly naps: InterruptibleSleeps },
    readonly membership: Membership,
  ) {}

  /** Consumes records until the member leaves the group. */
  async run(): Promise<void> {
    const { world, draws } = this.body;
    const { node, view, naps } = this.on;
    while (!this.membership.isLeaving) {
      const mine = this.membership.assigned.filter((one) => view.leader(one)?.id === node);
      if (mine.length === 0) await (this.#session === null ? naps.take(IDLE_MS) : this.#close());
      else if (!(await this.#round(mine))) {
        await view.refresh();
        await world.clock.sleep(draws.between(20, REST_MS));
      }
    }
    await this.#close();
  }

  died(): void {
    this.#session?.died();
  }

  /** @returns false after an error */
  async #round(mine: readonly Partition[]): Promise<boolean> {
    const session = await this.#open();
    if (session === null) return false;
    const hasOthers = [...this.#acknowledgeTypes.keys()].some((one) => !mine.includes(one));
    if (hasOthers || (this.#acknowledgeTypes.size > 0 && this.body.draws.chance(ALONE))) {
      await session.acknowledge(this.#due());
      if (!session.isOpen) return false;
    }
    const { deliveries, isStale } = await session.fetch(mine, this.#due(), this.#limits());
    if (deliveries.length > 0) await this.#work(session, deliveries);
    return !isStale && (session.isOpen || this.#session === null);
  }

  /**
   * Returns an open session. Unsent acknowledgements of an ended session are dropped, because they are no longer valid.
   */
  async #open(): Promise<ShareSession | null> {
    if (this.#session?.isOpen === true) return this.#session;
    this.#acknowledgeTypes = NONE;
    const link = await this.on.view.live(this.on.node, "share");
    const { memberId } = this.membership;
    this.#session = link === null ? null : new ShareSession(this.body, link, shareGroupOf(this.plan), memberId);
    return this.#session;
  }

  async #close(): Promise<void> {
    await this.#session?.close(this.#due());
    this.#session = null;
  }

  #due(): AcknowledgementsByPartition {
    const due = this.#acknowledgeTypes;
    this.#acknowledgeTypes = NONE;
    return due;
  }

  #limits(): FetchLimits {
    const { context, draws } = this.body;
    const maxRecords = context.stopping ? DRAIN_RECORDS : this.plan.maxRecords;
    return {
      maxWaitMs: MAX_WAIT_MS,
      maxBytes: context.stopping || draws.chance(0.8) ? 1_000_000 : 1_000,
      maxRecords,
      batchSize: draws.pick([maxRecords, Math.ceil(maxRecords / 3)]),
      shareAcquireMode: this.plan.acquire === "record-limit" ? 1 : 0,
    };
  }

  async #work(session: ShareSession, deliveries: readonly Delivery[]): Promise<void> {
    const { context, draws, world, versions } = this.body;
    const { workMs, lockMs, slow, churn } = this.plan;
    let left = deliveries;
    if (!context.stopping) await world.clock.sleep(draws.around(workMs, lockMs));
    if (context.mayDisrupt && draws.chance(slow)) {
      await world.clock.sleep(lockMs * draws.between(0.3, 0.7));
      if (versions.share >= 2 && draws.chance(0.6)) left = await this.#renew(session, deliveries);
      await world.clock.sleep(lockMs * draws.between(0.6, 0.9));
    }
    this.#acknowledgeTypes = acknowledgementsOf(left, (record) => this.#chooseAcknowledgement(record));
    if (context.mayDisrupt && draws.chance(churn / 4)) {
      if (draws.chance(0.5)) this.#acknowledgeTypes = NONE;
      await this.#close();
    }
  }

  /** Renews some locks, and acknowledges the other records. @returns the records whose locks were renewed */
  async #renew(session: ShareSession, deliveries: readonly Delivery[]): Promise<readonly Delivery[]> {
    const { draws } = this.body;
    const share = draws.pick([0.3, 1]);
    const renewed = new Set(deliveries.flatMap(({ records }) => records.filter(() => draws.chance(share))));
    const acknowledgements = acknowledgementsOf(deliveries, (record) =>
      renewed.has(record) ? "renew" : this.#chooseAcknowledgement(record),
    );
    if (session.isOpen)
      await (renewed.size > 0 && draws.chance(0.5)
        ? session.renew(acknowledgements)
        : session.acknowledge(acknowledgements));
    return deliveries.map((one) => ({ ...one, records: one.records.filter((record) => renewed.has(record)) }));
  }

  /** Chooses the acknowledgement type for a record, or null to leave the record unacknowledged. */
  #chooseAcknowledgement({ offset, value }: AcquiredRecord): AcknowledgeType | null {
    const { context, draws } = this.body;
    const { released, rejected, abandoned, poisoned } = this.plan.records;
    if (value === null || value === MARKER) return "gap";
    if (context.stopping) return "accept";
    if ((offset * GOLDEN) % 1 < poisoned || draws.chance(released)) return "release";
    if (draws.chance(abandoned)) return null;
    return draws.chance(rejected) ? "reject" : "accept";
  }
}

function acknowledgementsOf(
  deliveries: readonly Delivery[],
  choose: (record: AcquiredRecord) => AcknowledgeType | null,
): AcknowledgementsByPartition {
  const acknowledgements = new Map<
    Partition,
    { readonly offset: number; readonly acknowledgeType: AcknowledgeType }[]
  >();
  for (const { partition, records } of deliveries) {
    for (const record of records) {
      const acknowledgeType = choose(record);
      if (acknowledgeType !== null)
        getOrInsert(acknowledgements, partition, () => []).push({ offset: record.offset, acknowledgeType });
    }
  }
  return acknowledgements;
}
