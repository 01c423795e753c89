/**
 * The share session with one broker: one request at a time, on one connection, with which all its locks end.
 *
 * An answer cannot overtake a fetch that waits at the broker. So a fetch only waits there while nothing is held; otherwise it returns at once, and the pause is here.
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
import { addressText } from "../../platform/world/address.js";
import type { Timer } from "../../platform/world/clock.js";
import type { Remote } from "../../platform/world/network.js";
import { type Acknowledgements, acknowledgementsOf } from "./acknowledgements.js";
import { brokerError, connectionError, type Refusal } from "./advice.js";
import type { Brokers } from "./brokers.js";
import { type Context, Outage } from "./context.js";
import { deliveriesOf } from "./deliveries.js";
import { type Fetched, HeldLocks } from "./held.js";
import { keyOf, type Place } from "./lock.js";
import { QueueError } from "./queue-error.js";

const REQUEST_MS = 30_000;
/** Short, since a partition that moves to this broker joins the session only with the next fetch. */
const WAIT_MS = 100;
/** The same while a partition is looking for its leader. */
const UNSETTLED_WAIT_MS = 10;
/** A leader that has just taken over has nothing while it loads the partition's state, though records have piled up. */
const LOAD_MS = 250;
/** Between fetches that find nothing and cannot wait at the broker. */
const POLL_MS = 50;
/** Without a response for so long, other brokers are asked whether this one still leads. */
const OVERDUE_MS = 1_000;
const FETCH_MAX_BYTES = 16 * 1024 * 1024;
const RECORD_LIMIT = 1;
const OPEN = 0;
const CLOSE = -1;

/** A "poll" pause also ends with the last lock: then a fetch can wait at the broker. */
type Pause = "fetch" | "poll" | "acknowledge";

export interface SessionHost {
  readonly memberId: string;
  readonly brokers: Brokers;
  readonly isUnsettled: () => boolean;
  /** Some session may have something to send. */
  readonly wake: () => void;
  /** Leaders may have moved. */
  readonly suspect: () => void;
  readonly deliver: (jobs: readonly Fetched[]) => void;
}

export class Session {
  readonly held: HeldLocks;
  /** How many records the fetch under way is expected to bring. */
  expected = 0;
  fetchedMs = -Infinity;
  /** Its last fetch found nothing. */
  #isDry = false;
  /** Until then that says nothing. */
  #loadsUntilMs = -Infinity;
  #assigned: ReadonlyMap<string, Place> = new Map();
  /** What the broker has in the session. */
  #subscribed: ReadonlyMap<string, Place> = new Map();
  #client: BrokerClient | null = null;
  #epoch = OPEN;
  #running: Promise<void> | null = null;
  #isOverdue = false;
  #hasAcknowledgedLast = false;
  readonly #pauses = new Map<Pause, Timer>();
  readonly #outage: Outage;

  constructor(
    private readonly context: Context,
    private readonly host: SessionHost,
    private readonly broker: number,
  ) {
    this.held = new HeldLocks(context, host.wake);
    this.#outage = new Outage(context);
  }

  /** Its next fetch will probably find nothing. */
  get isDry(): boolean {
    return this.#isDry && this.context.world.clock.nowMs() >= this.#loadsUntilMs;
  }

  /** Locks of a partition that is taken away stay, and are answered. */
  assign(places: readonly Place[]): void {
    const before = this.#assigned;
    this.#assigned = new Map(places.map((one) => [keyOf(one), one]));
    if (places.some((one) => !before.has(keyOf(one)))) {
      if (this.host.isUnsettled()) this.#loadsUntilMs = this.context.world.clock.nowMs() + LOAD_MS;
      this.#pause("fetch", 0);
      this.#pause("poll", 0);
      this.#outage.end();
    }
    if (this.#isOverdue && !this.host.brokers.metadata.leads(this.broker)) this.#client?.connection.close();
  }

  /** Sends the next request, unless one is under way. Answers and fetches take turns. @param wanted records to fetch */
  step(wanted: number): void {
    if (this.#running !== null) return;
    if (this.held.locks.size === 0) this.#pause("poll", 0);
    const mayFetch = wanted > 0 && this.#assigned.size > 0 && !this.#pauses.has("fetch") && !this.#pauses.has("poll");
    const sent = (mayFetch && this.#hasAcknowledgedLast) || this.#pauses.has("acknowledge") ? null : this.#due();
    if (sent === null && !mayFetch) return;
    this.#hasAcknowledgedLast = sent !== null;
    this.#run(() => (sent === null ? this.#fetch(wanted) : this.#acknowledge(sent)));
  }

  /** Sends all answers, then ends the session. No `step` may follow. */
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
        [...from].flatMap(([key, place]) => (other.has(key) ? [] : [place])),
        ({ topicId }) => topicId,
      );
    const waits = this.#isDry && this.held.locks.size === 0;
    const askedMs = clock.nowMs();
    const answer = await this.#client.request(ShareFetchRequest, ShareFetchResponse, {
      ...this.#member(),
      maxWaitMs: !waits ? 0 : this.host.isUnsettled() ? UNSETTLED_WAIT_MS : WAIT_MS,
      minBytes: 1,
      maxBytes: FETCH_MAX_BYTES,
      maxRecords: wanted,
      batchSize: wanted,
      shareAcquireMode: RECORD_LIMIT,
      asksDelays: true,
      topics: [...missing(assigned, subscribed)].map(([topicId, places]) => ({
        topicId,
        partitions: places.map(({ partition }) => ({ partitionIndex: partition, acknowledgementBatches: [] })),
      })),
      forgottenTopicsData: [...missing(subscribed, assigned)].map(([topicId, places]) => ({
        topicId,
        partitions: places.map(({ partition }) => partition),
      })),
    });
    this.#advance(answer);
    this.#subscribed = assigned;
    this.held.hasDelays = answer.hasDelays;
    const grant = { askedMs, answeredMs: clock.nowMs(), lockMs: answer.acquisitionLockTimeoutMs };
    let pauseMs: number | null = null;
    this.#isDry = true;
    for (const { topicId, partitions } of answer.responses)
      for (const one of partitions) {
        const key = keyOf({ topicId, partition: one.partitionIndex });
        const place = assigned.get(key) ?? subscribed.get(key);
        if (place === undefined) continue;
        if (one.errorCode !== 0) pauseMs = this.#refused(place, one);
        if (one.acquiredRecords.length === 0) continue;
        [this.#isDry, this.#loadsUntilMs] = [false, -Infinity];
        this.host.deliver(this.held.acquire(place, deliveriesOf(one.records, one.acquiredRecords), grant));
      }
    if (pauseMs === null) this.#outage.end();
    if (!this.#isDry) return;
    const isEarly = waits && grant.answeredMs - askedMs < UNSETTLED_WAIT_MS / 2; // such a broker is not asked in a spin
    if (pauseMs === null && this.held.locks.size > 0) this.#pause("poll", POLL_MS);
    else this.#pause("fetch", pauseMs ?? (isEarly ? UNSETTLED_WAIT_MS : 0));
  }

  async #connect(): Promise<void> {
    const address = this.#address();
    if (address === undefined) throw new QueueError("unreachable", `broker ${this.broker} is not in the cluster`);
    const client = await this.host.brokers.open(address, REQUEST_MS);
    this.#client = client;
    client.connection.onLost = () => {
      if (this.#client !== client || this.#running !== null) return; // the request under way says more
      this.#reset(new QueueError("unreachable", `${addressText(address)} has closed the connection`));
      this.#suspect();
    };
  }

  async #acknowledge(sent: Acknowledgements): Promise<void> {
    const { clock } = this.context.world;
    const askedMs = clock.nowMs();
    const request = { ...this.#member(), isRenewAck: sent.renewed.size > 0, topics: sent.topics };
    const answer = await this.#open()
      .request(ShareAcknowledgeRequest, ShareAcknowledgeResponse, request)
      .then((response) => (this.#advance(response), response))
      .catch((error: unknown) => {
        for (const lock of [...sent.locks.values()].flat()) lock.mayBeStored ||= !sent.renewed.has(lock);
        throw error;
      });
    const grant = { askedMs, answeredMs: clock.nowMs(), lockMs: answer.acquisitionLockTimeoutMs };
    const troubles = this.held.acknowledged(sent, answer, grant);
    for (const { place, refusal } of troubles) this.#pause("acknowledge", this.#refused(place, refusal));
    if (troubles.length === 0) this.#outage.end();
  }

  /** After an error of the whole request it is unknown whether the broker has counted it, so the session ends. */
  #advance(answer: Refusal): void {
    const { settings } = this.context;
    if (errorName(answer.errorCode) !== "NONE") throw brokerError(answer, settings, settings.topics);
    this.#epoch = this.#epoch === 2 ** 31 - 1 ? 1 : this.#epoch + 1;
  }

  /** @returns how long to pause */
  #refused(place: Place, refusal: Refusal): number {
    if (this.held.loseIfMoved(place, refusal)) this.host.suspect();
    return this.#outage.failed(brokerError(refusal, this.context.settings, [place.topic]));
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
