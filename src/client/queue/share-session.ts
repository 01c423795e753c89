/**
 * The share session with one broker. It sends one request at a time on one connection, and loses all its locks if that
 * connection closes.
 *
 * An acknowledgement cannot overtake a fetch that is waiting on the broker. Fetches therefore long-poll only while no
 * locks are held. Otherwise they return immediately, and the client waits between them.
 */
import { assert } from "../../platform/base/assert.js";
import { groupBy } from "../../platform/base/group-by.js";
import type { BrokerClient } from "../connection/broker-client.js";
import { errorName } from "../../protocol/wire/errors.js";
import { ShareFetchRequest, ShareFetchResponse } from "../../protocol/wire/messages/78-share-fetch.js";
import {
  ShareAcknowledgeRequest,
  ShareAcknowledgeResponse,
} from "../../protocol/wire/messages/79-share-acknowledge.js";
import { addressText } from "../../platform/world/host-port-format.js";
import type { Timer } from "../../platform/world/clock.js";
import type { Remote } from "../../platform/world/network.js";
import { type Acknowledgements, acknowledgementsOf } from "./acknowledgements.js";
import { brokerError, connectionError, type Rejection } from "./error-messages.js";
import type { BrokerConnections } from "./broker-connections.js";
import { type Context, OutageTracker } from "./outage-tracker.js";
import { deliveriesOf } from "./extract-acquired-records.js";
import { type Fetched, HeldLocks } from "./held-locks.js";
import { keyOf, type PartitionRef } from "./acquisition-lock.js";
import { QueueError } from "./queue-error.js";
import type { QueueDefaultsCheck } from "./queue-defaults-check.js";

const REQUEST_MS = 30_000;
/**
 * The maximum fetch wait. It is short, because a partition that moves to this broker is added only by the next fetch.
 */
const WAIT_MS = 100;
/** The maximum fetch wait while partition leaders may be changing. */
const UNSETTLED_WAIT_MS = 10;
/** How long a new leader may return empty responses while it loads the share state, even if records are available. */
const LOAD_MS = 250;
/** The delay between empty fetches that cannot long-poll. */
const POLL_MS = 50;
/** After this time without a response, the client checks with other brokers whether this broker is still a leader. */
const OVERDUE_MS = 1_000;
const FETCH_MAX_BYTES = 16 * 1024 * 1024;
const RECORD_LIMIT = 1;
const OPEN = 0;
const CLOSE = -1;

/** A "poll" pause also ends when the last lock ends, because the next fetch can then long-poll. */
type Pause = "fetch" | "poll" | "acknowledge";

export interface SessionHost {
  readonly memberId: string;
  readonly brokers: BrokerConnections;
  readonly defaults: QueueDefaultsCheck;
  readonly isUnsettled: () => boolean;
  /** Signals that a session may have a request to send. */
  readonly wake: () => void;
  /** Triggers a metadata refresh, because leaders may have moved. */
  readonly suspect: () => void;
  readonly deliver: (jobs: readonly Fetched[]) => void;
}

export class ShareSession {
  readonly held: HeldLocks;
  /** The number of records that the in-flight fetch is expected to return. */
  expected = 0;
  fetchedMs = -Infinity;
  /** Whether the last fetch returned no records. */
  #isDry = false;
  /** Until this time, an empty response may only mean that the leader is still loading. */
  #loadsUntilMs = -Infinity;
  #assigned: ReadonlyMap<string, PartitionRef> = new Map();
  /** The partitions in the broker's side of the session. */
  #subscribed: ReadonlyMap<string, PartitionRef> = new Map();
  #client: BrokerClient | null = null;
  #epoch = OPEN;
  #running: Promise<void> | null = null;
  #isOverdue = false;
  #hasAcknowledgedLast = false;
  readonly #pauses = new Map<Pause, Timer>();
  readonly #outage: OutageTracker;

  constructor(
    private readonly context: Context,
    private readonly host: SessionHost,
    private readonly broker: number,
  ) {
    this.held = new HeldLocks(context, host.wake);
    this.#outage = new OutageTracker(context);
  }

  /** Whether the next fetch will probably return no records. */
  get isDry(): boolean {
    return this.#isDry && this.context.world.clock.nowMs() >= this.#loadsUntilMs;
  }

  /** Sets the partitions to fetch. Locks on a removed partition remain valid, and are still acknowledged. */
  assign(partitionRefs: readonly PartitionRef[]): void {
    const before = this.#assigned;
    this.#assigned = new Map(partitionRefs.map((one) => [keyOf(one), one]));
    if (partitionRefs.some((one) => !before.has(keyOf(one)))) {
      if (this.host.isUnsettled()) this.#loadsUntilMs = this.context.world.clock.nowMs() + LOAD_MS;
      this.#pause("fetch", 0);
      this.#pause("poll", 0);
      this.#outage.end();
    }
    if (this.#isOverdue && !this.host.brokers.metadata.leads(this.broker)) this.#client?.connection.close();
  }

  /**
   * Sends the next request, unless one is in flight. Acknowledgements and fetches alternate.
   * @param wanted the number of records to fetch
   */
  step(wanted: number): void {
    if (this.#running !== null) return;
    if (this.held.locks.size === 0) this.#pause("poll", 0);
    const mayFetch = wanted > 0 && this.#assigned.size > 0 && !this.#pauses.has("fetch") && !this.#pauses.has("poll");
    const sent = (mayFetch && this.#hasAcknowledgedLast) || this.#pauses.has("acknowledge") ? null : this.#due();
    if (sent === null && !mayFetch) return;
    this.#hasAcknowledgedLast = sent !== null;
    this.#run(() => (sent === null ? this.#fetch(wanted) : this.#acknowledge(sent)));
  }

  /** Sends all pending acknowledgements, then closes the session. `step` must not be called afterwards. */
  async close(): Promise<void> {
    this.held.withholdNothing();
    for (;;) {
      await this.#running;
      const sent = this.#due();
      if (sent === null) break;
      if (this.#pauses.has("acknowledge")) await this.context.world.clock.sleep(POLL_MS);
      else this.#run(() => this.#acknowledge(sent));
    }
    if (this.#epoch === OPEN) return;
    const request = { ...this.#member(), shareSessionEpoch: CLOSE, topics: [] };
    this.#run(
      async () => void (await this.#open().request(ShareAcknowledgeRequest, ShareAcknowledgeResponse, request)),
    );
    await this.#running;
  }

  #due(): Acknowledgements | null {
    return acknowledgementsOf(this.held.locks, this.context.world.clock.nowMs());
  }

  #run(request: () => Promise<void>): void {
    const { world, settings } = this.context;
    const overdue = () => {
      [this.#isOverdue, this.expected] = [true, 0];
      timer = world.clock.after(OVERDUE_MS / 4, overdue);
      this.#suspect();
      this.host.wake();
    };
    let timer = world.clock.after(OVERDUE_MS, overdue);
    const running = request().catch((error: unknown) => {
      const address = this.#address();
      this.#reset(connectionError(error, address ? addressText(address) : `broker ${this.broker}`, settings));
      this.#suspect();
    });
    this.#running = running.then(() => {
      timer.cancel();
      [this.#running, this.#isOverdue, this.expected] = [null, false, 0];
      this.host.wake();
    });
    world.own(this.#running, "a share session");
  }

  async #fetch(wanted: number): Promise<void> {
    const { clock } = this.context.world;
    this.fetchedMs = clock.nowMs();
    if (this.#client === null) return this.#connect();
    this.expected = this.isDry ? 0 : wanted;
    const [assigned, subscribed] = [this.#assigned, this.#subscribed];
    const missing = (from: typeof assigned, other: typeof assigned) =>
      groupBy(
        [...from].flatMap(([key, partitionRef]) => (other.has(key) ? [] : [partitionRef])),
        ({ topicId }) => topicId,
      );
    const waits = this.#isDry && this.held.locks.size === 0;
    const askedMs = clock.nowMs();
    const response = await this.#client.request(ShareFetchRequest, ShareFetchResponse, {
      ...this.#member(),
      maxWaitMs: !waits ? 0 : this.host.isUnsettled() ? UNSETTLED_WAIT_MS : WAIT_MS,
      minBytes: 1,
      maxBytes: FETCH_MAX_BYTES,
      maxRecords: wanted,
      batchSize: wanted,
      shareAcquireMode: RECORD_LIMIT,
      asksDelays: true,
      isQueue: true,
      topics: [...missing(assigned, subscribed)].map(([topicId, partitionRefs]) => ({
        topicId,
        partitions: partitionRefs.map(({ partition }) => ({ partitionIndex: partition, acknowledgementBatches: [] })),
      })),
      forgottenTopicsData: [...missing(subscribed, assigned)].map(([topicId, partitionRefs]) => ({
        topicId,
        partitions: partitionRefs.map(({ partition }) => partition),
      })),
    });
    this.#advance(response);
    this.#subscribed = assigned;
    this.held.hasDelays = response.hasDelays;
    const grant = { askedMs, respondedMs: clock.nowMs(), lockMs: response.acquisitionLockTimeoutMs };
    let pauseMs: number | null = null;
    this.#isDry = true;
    for (const { topicId, partitions } of response.responses)
      for (const one of partitions) {
        const key = keyOf({ topicId, partition: one.partitionIndex });
        const partitionRef = assigned.get(key) ?? subscribed.get(key);
        if (partitionRef === undefined) continue;
        if (one.errorCode !== 0) pauseMs = this.#onPartitionError(partitionRef, one);
        if (one.acquiredRecords.length === 0) continue;
        [this.#isDry, this.#loadsUntilMs] = [false, -Infinity];
        this.host.deliver(this.held.acquire(partitionRef, deliveriesOf(one.records, one.acquiredRecords), grant));
      }
    if (pauseMs === null) this.#outage.end();
    if (!this.#isDry) return;
    // Avoid a busy loop if the broker returns an empty response without waiting.
    const isEarly = waits && grant.respondedMs - askedMs < UNSETTLED_WAIT_MS / 2;
    if (pauseMs === null && this.held.locks.size > 0) this.#pause("poll", POLL_MS);
    else this.#pause("fetch", pauseMs ?? (isEarly ? UNSETTLED_WAIT_MS : 0));
  }

  async #connect(): Promise<void> {
    const address = this.#address();
    if (address === undefined) throw new QueueError("unreachable", `broker ${this.broker} is not in the cluster`);
    const client = await this.host.brokers.open(address, REQUEST_MS);
    this.#client = client;
    await this.host.defaults.ensure(client);
    client.connection.onLost = () => {
      if (this.#client !== client || this.#running !== null) return; // An in-flight request reports a better error.
      this.#reset(new QueueError("unreachable", `${addressText(address)} has closed the connection`));
      this.#suspect();
    };
  }

  async #acknowledge(sent: Acknowledgements): Promise<void> {
    const { clock } = this.context.world;
    const askedMs = clock.nowMs();
    const request = { ...this.#member(), isRenewAck: sent.renewed.size > 0, topics: sent.topics };
    const response = await this.#open()
      .request(ShareAcknowledgeRequest, ShareAcknowledgeResponse, request)
      .then((response) => (this.#advance(response), response))
      .catch((error: unknown) => {
        for (const lock of [...sent.locks.values()].flat()) lock.mayBeStored ||= !sent.renewed.has(lock);
        throw error;
      });
    const grant = { askedMs, respondedMs: clock.nowMs(), lockMs: response.acquisitionLockTimeoutMs };
    const troubles = this.held.acknowledged(sent, response, grant);
    for (const { partitionRef, rejection } of troubles)
      this.#pause("acknowledge", this.#onPartitionError(partitionRef, rejection));
    if (troubles.length === 0) this.#outage.end();
  }

  /**
   * Increments the session epoch. After a request-level error the broker's epoch is unknown, so this throws to end the
   * session.
   */
  #advance(response: Rejection): void {
    const { settings } = this.context;
    if (errorName(response.errorCode) !== "NONE") throw brokerError(response, settings, settings.topics);
    this.#epoch = this.#epoch === 2 ** 31 - 1 ? 1 : this.#epoch + 1;
  }

  /** Handles a partition error. @returns the backoff in ms */
  #onPartitionError(partitionRef: PartitionRef, rejection: Rejection): number {
    if (this.held.loseIfMoved(partitionRef, rejection)) this.host.suspect();
    return this.#outage.failed(brokerError(rejection, this.context.settings, [partitionRef.topic]));
  }

  #reset(error: QueueError): void {
    const client = this.#client;
    [this.#client, this.#epoch, this.#subscribed, this.#isDry] = [null, OPEN, new Map(), false];
    client?.connection.close();
    this.held.loseAll(error.message);
    this.#pause("fetch", this.#outage.failed(error));
  }

  #suspect(): void {
    const address = this.#address();
    if (address !== undefined && this.#isOverdue) this.host.brokers.avoid(address);
    this.host.suspect();
  }

  #pause(what: Pause, ms: number): void {
    this.#pauses.get(what)?.cancel();
    this.#pauses.delete(what);
    if (ms === 0) return;
    const timer = this.context.world.clock.after(ms, () => {
      this.#pauses.delete(what);
      this.host.wake();
    });
    this.#pauses.set(what, timer);
  }

  #open(): BrokerClient {
    assert(this.#client !== null, "locks and sessions end with their connection");
    return this.#client;
  }

  #address(): Remote | undefined {
    return this.host.brokers.metadata.brokers.get(this.broker);
  }

  #member() {
    return { groupId: this.context.settings.group, memberId: this.host.memberId, shareSessionEpoch: this.#epoch };
  }
}
