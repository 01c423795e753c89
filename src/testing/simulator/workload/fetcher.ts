/**
 * Fetches partitions for readers and group members, with one loop per broker and optional fetch sessions. Like Kafka's
 * Java client, a consumer with a rack reads from the preferred read replica, and returns to the leader after an error
 * or when that preference expires.
 */
import { errorName } from "../../../protocol/wire/errors.js";
import { FetchRequest, FetchResponse } from "../../../protocol/wire/messages/01-fetch.js";
import type { Poll } from "../oracle/client-operation-history.js";
import type { Partition } from "../oracle/client-operation-types.js";
import { byTopic, indexesByTopic } from "./request-building-helpers.js";
import type { MetadataCache } from "./metadata-cache.js";
import type { ClientProcess } from "./client-context.js";
import type { BrokerLink } from "./broker-link.js";
import { listOffset } from "./list-offset.js";
import { InterruptibleSleeps } from "./interruptible-sleeps.js";
import { readAll } from "./decode-fetched-records.js";

export interface FetcherOptions {
  readonly maxWaitMs: number;
  readonly maxBytes: number;
  /** The pause between a response and the next request to the same broker, which simulates processing time. */
  readonly pauseMs: number;
  /** Uses fetch sessions. */
  readonly sessions?: boolean;
  readonly readCommitted?: boolean;
  readonly rack?: string | undefined;
  /** Called when a response contains records, a new high watermark or a new leader epoch. */
  readonly onPoll?: (poll: Poll) => void;
}

interface Position {
  readonly partition: Partition;
  at: number;
  /** The leader epoch of the last batch that was read. */
  epoch: number;
  /** After an error, the partition is not fetched again before this time. */
  restUntilMs: number;
  /** The last high watermark that a response had, and its leader epoch. */
  end: number;
  endEpoch: number;
  /** The preferred read replica. */
  preferred: { readonly node: number; readonly untilMs: number } | null;
}

type Shown = FetchResponse["responses"][number]["partitions"][number];

interface Session {
  link: BrokerLink;
  id: number;
  epoch: number;
  /** The partitions and positions that the broker has cached in the fetch session. */
  readonly known: Map<Position, Question>;
}

/** The offset and leader epoch with which a partition was requested. */
interface Question {
  /** The follower that received the request, or null if it was sent to the leader. */
  readonly follower: number | null;
  readonly at: number;
  readonly epoch: number;
  readonly invokedMs: number;
}

const REST_MS = 120;
const LEADERLESS_MS = 400;
const IDLE_MS = 10_000; // a loop without partitions is woken when it gets some
const SLACK_MS = 4_000; // the request timeout is maxWaitMs plus this
const PREFERRED_MS = 8_000; // typical time with a follower, like metadata.max.age.ms

export class Fetcher {
  readonly positions = new Map<Partition, Position>();
  #stopped = false;
  /** Interruptible sleeps for loops that have nothing to fetch. */
  readonly #naps: InterruptibleSleeps;

  constructor(
    readonly body: ClientProcess,
    readonly view: MetadataCache,
    readonly options: FetcherOptions,
  ) {
    this.#naps = new InterruptibleSleeps(body.world.clock);
    view.onChange = () => this.wake();
  }

  add(partition: Partition, at: number): void {
    this.positions.set(partition, {
      partition,
      at,
      epoch: -1,
      restUntilMs: -Infinity,
      end: -1,
      endEpoch: -1,
      preferred: null,
    });
    this.wake();
  }

  wake(): void {
    this.#naps.wake();
  }

  stop(): void {
    this.#stopped = true;
    this.wake();
  }

  /** Runs one fetch loop per broker until `stop` is called. */
  async run(): Promise<void> {
    await Promise.all(this.body.context.nodes.map((id) => this.#loop(id)));
  }

  async #loop(node: number): Promise<void> {
    const { world, draws } = this.body;
    let session: Session | null = null;
    while (!this.#stopped) {
      // The loop for broker 1 also refreshes the metadata while any partition's leader is unknown.
      const needsMetadata = node === 1 && this.#hasLeaderless();
      if (needsMetadata) await this.view.refresh();
      const nowMs = world.clock.nowMs();
      for (const one of this.positions.values())
        if (one.preferred !== null && one.preferred.untilMs <= nowMs) this.#prefer(one, null);
      const here = [...this.positions.values()].filter(
        (one) => (one.preferred?.node ?? this.view.leader(one.partition)?.id) === node,
      );
      const mine = here.filter((one) => one.restUntilMs <= nowMs);
      if (mine.length === 0) {
        await this.#naps.take(
          Math.min(needsMetadata ? LEADERLESS_MS : IDLE_MS, ...here.map((one) => one.restUntilMs - nowMs)),
        );
        continue;
      }
      const link = await this.view.live(node, "fetch");
      if (link === null) {
        for (const one of mine) one.restUntilMs = world.clock.nowMs() + REST_MS;
        this.#fallBack(mine);
        await this.view.refresh();
        await world.clock.sleep(draws.between(20, REST_MS));
        continue;
      }
      if (session === null || session.link !== link)
        session = { link, id: 0, epoch: this.options.sessions === true ? 0 : -1, known: new Map() };
      if (!(await this.#ask(node, session, mine))) session = null;
      if (this.options.pauseMs > 0 && !this.#stopped && !this.body.context.stopping)
        await world.clock.sleep(draws.around(this.options.pauseMs));
    }
  }

  #hasLeaderless(): boolean {
    for (const { partition } of this.positions.values()) if (this.view.leader(partition) === null) return true;
    return false;
  }

  /** @param node the preferred read replica, or null to read from the leader */
  #prefer(one: Position, node: number | null): void {
    const { world, draws } = this.body;
    one.preferred = node === null ? null : { node, untilMs: world.clock.nowMs() + draws.around(PREFERRED_MS) };
    this.wake();
  }

  /** Switches these partitions back to their leaders after an error. */
  #fallBack(positions: readonly Position[]): void {
    for (const one of positions) {
      if (one.preferred === null) continue;
      this.body.context.site.cover("consumer fell back from a follower");
      this.#prefer(one, null);
    }
  }

  /** Sends one Fetch request. @returns false if the fetch session must be discarded */
  async #ask(node: number, session: Session, mine: readonly Position[]): Promise<boolean> {
    const { context, versions, world } = this.body;
    const { maxWaitMs, maxBytes, readCommitted = false, sessions = false, rack = "" } = this.options;
    const invokedMs = context.nowMs();
    const asked = new Map(
      mine.map((one): [Position, Question] => {
        const leader = this.view.leader(one.partition);
        const follower = rack === "" || leader?.id === node ? null : node;
        return [one, { at: one.at, epoch: leader?.epoch ?? -1, follower, invokedMs }];
      }),
    );
    const incremental = session.id !== 0;
    const listed = mine.filter((one) => {
      const before = incremental ? session.known.get(one) : undefined;
      return before?.at !== one.at || before.epoch !== asked.get(one)?.epoch;
    });
    const forgotten = incremental ? [...session.known.keys()].filter((one) => !asked.has(one)) : [];
    const toFetch = (one: Position) => ({
      partition: one.partition.index,
      currentLeaderEpoch: asked.get(one)?.epoch ?? -1,
      fetchOffset: BigInt(one.at),
      lastFetchedEpoch: versions.fetch >= 12 ? one.epoch : -1,
      partitionMaxBytes: maxBytes,
    });
    const reply = await session.link.ask(
      FetchRequest,
      FetchResponse,
      versions.fetch,
      {
        maxWaitMs,
        minBytes: 1,
        maxBytes,
        isolationLevel: readCommitted ? 1 : 0,
        sessionId: session.id,
        sessionEpoch: session.epoch,
        topics: byTopic(listed.map((one) => [one.partition, toFetch(one)])),
        forgottenTopicsData: indexesByTopic(forgotten.map(({ partition }) => partition)),
        rackId: rack,
      },
      maxWaitMs + SLACK_MS,
    );
    if (this.#stopped) return false;
    if (!reply.ok) {
      session.link.close();
      this.#fallBack(mine);
      await this.view.refresh();
      return false;
    }
    const { errorCode, sessionId, responses } = reply.body;
    if (errorCode !== 0) {
      await world.clock.sleep(REST_MS / 4);
      return false;
    }
    if (sessions) {
      if (incremental) for (const one of forgotten) session.known.delete(one);
      else session.known.clear();
      for (const [one, now] of asked) session.known.set(one, now);
      session.id = sessionId;
      session.epoch = sessionId === 0 ? 0 : session.epoch + 1;
    }
    let stale = false;
    for (const response of responses) {
      for (const found of response.partitions) {
        const one = mine.find(
          ({ partition }) =>
            partition.index === found.partitionIndex &&
            (versions.fetch >= 13 ? partition.topicId === response.topicId : partition.topic === response.topic),
        );
        const question = one === undefined ? undefined : asked.get(one);
        if (one === undefined || question === undefined || this.positions.get(one.partition) !== one) continue;
        if (found.errorCode === 0 && found.preferredReadReplica >= 0) this.#prefer(one, found.preferredReadReplica);
        else if (found.errorCode === 0 && found.divergingEpoch.epoch < 0) this.#shown(one, question, found);
        else if (errorName(found.errorCode) === "OFFSET_OUT_OF_RANGE" || found.errorCode === 0)
          await this.#handleOutOfRange(one, question, found.errorCode === 0);
        else {
          if (errorName(found.errorCode) === "FENCED_LEADER_EPOCH") context.site.cover("fetch fenced by epoch");
          one.restUntilMs = world.clock.nowMs() + REST_MS;
          stale = true;
          if (errorName(found.errorCode) !== "UNKNOWN_LEADER_EPOCH") this.#fallBack([one]);
        }
      }
    }
    if (stale) await this.view.refresh();
    return true;
  }

  #shown(one: Position, { at, epoch, follower, invokedMs }: Question, found: Shown): void {
    const { context, name } = this.body;
    const end = Number(found.highWatermark);
    const bytes = found.records ?? new Uint8Array(0);
    if (bytes.length === 0 && one.end === end && one.endEpoch === epoch) return;
    one.end = end;
    one.endEpoch = epoch;
    const { hidden, ...read } = readAll(bytes, at, found.abortedTransactions ?? []);
    const poll: Poll = {
      reader: name,
      partition: one.partition,
      position: at,
      epoch,
      invokedMs,
      ...(follower === null ? {} : { follower }),
      ...read,
      highWatermark: end,
      logStart: Number(found.logStartOffset),
      ...(this.options.readCommitted === true
        ? { committed: { hidden, lastStable: Number(found.lastStableOffset) } }
        : {}),
    };
    if (follower !== null && read.offsets.length > 0) context.site.cover("records read from a follower");
    const isLate = at !== one.at; // an old leader responded after a new leader had returned the same records
    if (read.last >= one.at) {
      one.at = read.last + 1;
      one.epoch = read.batchEpoch;
    }
    context.add({ f: "poll", poll });
    if (!isLate) this.options.onPoll?.(poll);
  }

  /** Handles a fetch position that is out of range or has diverged from the broker's log. */
  async #handleOutOfRange(
    one: Position,
    { at, epoch, follower, invokedMs }: Question,
    diverged: boolean,
  ): Promise<void> {
    const { context, name: reader, world } = this.body;
    const { partition } = one;
    const start = await listOffset(this.body, this.view, partition, "earliest");
    if (this.#stopped || this.positions.get(partition) !== one) return;
    if (start === null) {
      one.restUntilMs = world.clock.nowMs() + REST_MS;
      return;
    }
    const rejected = { reader, partition, epoch, invokedMs, position: at, start: diverged ? 0 : start };
    context.add({ f: "out-of-range", refused: follower === null ? rejected : { ...rejected, follower } });
    if (follower !== null) return this.#fallBack([one]);
    one.at = start;
    one.epoch = -1;
  }
}
