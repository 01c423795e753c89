/** A producer's or consumer's connections to each leader. Lost connections are reopened in the background. */
import { isRetriable } from "../../client/connection/retriable.js";
import { errorName } from "../../protocol/wire/errors.js";
import { errorOf, type Rejection, permissionFor } from "../../client/cluster/error-responses.js";
import { KafkaClient, type ConnectOptions } from "../../client/cluster/kafka-client.js";
import { nullOnError, UserError, Retriable } from "../../client/cluster/errors.js";
import type { Leaders } from "./leaders.js";
import type { Counters } from "./counters.js";

/** The timeout for one request, and for all retries of a partition combined. */
export const GIVE_UP_MS = 30_000;
export const RETRY_MS = 50;
/** A request that takes longer than this suggests a frozen broker. */
const SUSPECT_MS = 1_000;

export interface LeaderConnection {
  readonly client: KafkaClient;
  /** Oldest first. */
  readonly inFlight: { readonly sentMs: number; readonly partitions: readonly number[] }[];
  /** The end of the current quota throttle, before which no request is sent (KIP-219). */
  quietUntilMs: number;
}

export class LeaderConnections {
  readonly #open = new Map<number, LeaderConnection[]>();
  /** The earliest reconnect time, by broker id. */
  readonly #dialAtMs = new Map<number, number>();
  #isClosed = false;

  constructor(
    readonly leaders: Leaders,
    readonly limits: { readonly connections: number; readonly inFlight: number },
    readonly connectOptions: ConnectOptions = leaders.connectOptions,
  ) {}

  /** Opens the connections before a test, so that handshakes are not measured. */
  async open(): Promise<void> {
    await Promise.all([...this.leaders.byBroker.keys()].map((broker) => this.#dial(broker)));
  }

  /** Returns the least busy connection to a broker, or null if none can accept another request. */
  free(broker: number, nowMs: number): LeaderConnection | null {
    let best: LeaderConnection | null = null;
    for (const link of this.#open.get(broker) ?? [])
      if (link.inFlight.length < (best?.inFlight.length ?? this.limits.inFlight))
        if (!link.client.ended && link.quietUntilMs <= nowMs) best = link;
    return best;
  }

  /**
   * Replaces lost connections, and closes connections that are stalled on a former leader.
   * @throws UserError on a non-retriable error
   */
  mend(nowMs: number): void {
    const { leaders } = this;
    if (leaders.failure !== null) throw leaders.failure;
    for (const [broker, links] of this.#open)
      for (const { client, inFlight } of links) {
        const [oldest] = inFlight;
        if (oldest === undefined || nowMs - oldest.sentMs < SUSPECT_MS) continue;
        leaders.invalidate();
        const led = leaders.byBroker.get(broker) ?? [];
        if (!oldest.partitions.some((one) => led.includes(one))) client.broker.connection.close();
      }
    for (const broker of leaders.byBroker.keys()) {
      if (this.#lacking(broker) === 0) continue;
      leaders.invalidate();
      if (nowMs >= (this.#dialAtMs.get(broker) ?? 0))
        this.#dial(broker).catch((error: UserError) => (leaders.failure = error));
    }
  }

  /**
   * Whether a partition has waited for too long. A request that was sent in time may finish while it makes progress.
   */
  hasTimedOut(partition: number, sinceMs: number, nowMs: number): boolean {
    if (nowMs - sinceMs <= GIVE_UP_MS) return false;
    return ![...this.#open.values()].flat().some(({ client, inFlight }) => {
      const request = inFlight.find(({ partitions }) => partitions.includes(partition));
      if (request === undefined || request.sentMs - sinceMs > GIVE_UP_MS) return false;
      return client.broker.connection.progressMs > request.sentMs;
    });
  }

  /** Tracks a request as in flight until it settles, and records any throttling. */
  async track<T extends { readonly throttleTimeMs: number }>(
    link: LeaderConnection,
    { partitions, tally }: { readonly partitions: readonly number[]; readonly tally: Counters },
    request: Promise<T>,
  ): Promise<T> {
    const { clock } = this.connectOptions;
    link.inFlight.push({ sentMs: clock.nowMs(), partitions });
    try {
      const response = await request;
      if (response.throttleTimeMs > 0) {
        tally.throttled++;
        tally.throttledMs += response.throttleTimeMs;
        link.quietUntilMs = clock.nowMs() + response.throttleTimeMs;
      }
      return response;
    } finally {
      link.inFlight.shift();
    }
  }

  /** Counts a request whose connection was lost. @throws the error, unless it is retriable */
  noteLoss(error: unknown, tally: Counters): void {
    if (!(error instanceof Retriable)) throw error;
    tally.noteError("connection lost", error.message);
    this.leaders.invalidate();
  }

  /** Counts a partition-level error. @throws UserError unless it is retriable */
  noteRejection(api: "Produce" | "Fetch", partition: number, rejection: Rejection, tally: Counters): void {
    const { topic } = this.leaders;
    const name = errorName(rejection.errorCode);
    const advice = /^(MESSAGE|RECORD_LIST)_TOO_LARGE$/.test(name)
      ? "; lower --batch-size or --size, or raise the topic's max.message.bytes (--config)"
      : "";
    const right = permissionFor(this.leaders.cluster, api, topic);
    const { message, fault } = errorOf(`partition ${partition} of ${topic}`, rejection, right).append(advice);
    tally.noteError(name, message);
    if (!isRetriable(name)) throw new UserError(message, fault);
    this.leaders.invalidate();
  }

  close(): void {
    this.#isClosed = true;
    for (const { client } of [...this.#open.values()].flat()) client.broker.connection.close();
  }

  #lacking(broker: number): number {
    const links = this.#open.get(broker) ?? [];
    return links.reduce((lacking, { client }) => lacking - (client.ended ? 0 : 1), this.limits.connections);
  }

  async #dial(broker: number): Promise<void> {
    const address = this.leaders.addressOf(broker);
    if (address === undefined) return;
    this.#dialAtMs.set(broker, Infinity);
    const dial = async () => {
      const client = await nullOnError(KafkaClient.connect(this.connectOptions, [address], GIVE_UP_MS), Retriable);
      if (client === null || this.#isClosed) return client?.close();
      const others = (this.#open.get(broker) ?? []).filter((link) => !link.client.ended);
      this.#open.set(broker, [...others, { client, inFlight: [], quietUntilMs: 0 }]);
    };
    await Promise.all(Array.from({ length: this.#lacking(broker) }, dial));
    if (!this.#isClosed) this.#dialAtMs.set(broker, this.connectOptions.clock.nowMs() + RETRY_MS);
  }
}
