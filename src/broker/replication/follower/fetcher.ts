/**
 * Fetches all partitions that one broker leads, using one connection, one session and one fetch at a time. Records are
 * appended and synced before the partition is listed again, so its fetch offset is its synced end offset. A fetch waits
 * a limited time for the previous fetch's syncs: a partition whose sync hangs is omitted from requests and does not
 * delay the others. A replica that lacks committed records fetches without waiting for syncs, and the leader does not
 * count those offsets as acknowledged. Once a partition is in sync, tail.ts takes over on the same connection.
 *
 *   fetch-session-handler.ts ──request──▶ leader ──response─▶ process-partition-reply.ts
 *   (partition-fetch-readiness.ts decides)                    (fetch-response-rules.ts decides)
 */
import { backoffMs } from "../../../platform/base/backoff.js";
import { boundedDelayMs } from "../../../platform/base/clamp-timer-delay.js";
import type { NodeId } from "../../../platform/base/branded-id-types.js";
import { isPromise } from "../../../platform/base/cross-realm-type-checks.js";
import { isAlive } from "../../../controller/coordination/decide/context.js";
import { ProtocolError } from "../../../protocol/wire/frame.js";
import { decodeDelivery } from "../../../protocol/wire/internal/tail-replication-frames.js";
import type { Timer } from "../../../platform/world/clock.js";
import { NetworkFault } from "../../../platform/world/network.js";
import type { LogDirectories } from "../log-directories.js";
import type { ReplicaChangeNotifier } from "../replica-change-notifier.js";
import type { Replica } from "../replica.js";
import { CatchUpPace, type CatchUpParts } from "./catch-up-pace.js";
import type { FetchReply, PartitionReply } from "./fetch-messages.js";
import { FetchMemory } from "./fetch-memory.js";
import { FetchSessionHandler } from "./fetch-session-handler.js";
import { FollowedPartition } from "./followed-partition.js";
import { DeliveredBytes, PeerTimeouts } from "./adaptive-fetch-size-timeouts.js";
import { UNCOUNTED, UNREADY_WAIT_MS, type FetchPosition } from "./partition-fetch-readiness.js";
import { processPartitionReply, type Processed } from "./process-partition-reply.js";
import { ConnectionLost, ReplicaClient, type PeerTls } from "./replica-client.js";
import { positionOf, splitReply, type ReplyPiece } from "./split-reply.js";
import { Tail } from "./tail.js";
import { WriteBacklog } from "./write-backlog.js";

const REDIAL = { firstMs: 10, maxMs: 500 };
/**
 * How long, in addition to a round trip, the leader may take to respond when asked to complete a waiting fetch early.
 * Older builds ignore that request, so the follower then reconnects: a connection's first fetch lists all partitions.
 */
const HURRY_MS = 250;
const REDIAL_HURRIED_MS = 5;
/**
 * How long the next fetch waits for pending syncs, which bounds how long one hung file delays other partitions. The
 * wait is long because continuing with only the ready partitions is slower on both fast and slow disks: smaller fetches
 * mean more fetches and more syncs.
 */
const SYNC_WAIT_MS = 500;
const BYTES_PER_STEP = 256;

export interface FetcherParts extends CatchUpParts {
  /** The name of the inter-broker listener. */
  readonly listener: string;
  readonly tls?: PeerTls;
  readonly signal: ReplicaChangeNotifier;
  readonly directories: Pick<LogDirectories, "absorbs" | "attend">;
}

export class Fetcher {
  /** By `topic id/partition`. */
  readonly #partitions = new Map<string, FollowedPartition>();
  readonly #session: FetchSessionHandler;
  #client: ReplicaClient | null = null;
  #tail: Tail | null = null;
  readonly #backlog: WriteBacklog;
  readonly #catchUp: CatchUpPace;
  readonly #timeouts = new PeerTimeouts();
  #running = false;
  #stopped = false;
  #fetching = false;
  /** Whether the leader was already asked to complete the current fetch because a partition left tail replication. */
  #hasHurried = false;
  #wake: (() => void) | null = null;
  #attempt = 0;
  /** Kinds of failure that were logged since the last response. */
  readonly #faults = new Set<string>();
  #respondedMs = -Infinity;
  #connectedMs = -Infinity;
  /** Whether a connection attempt is due even if there are no partitions. */
  #isProbing = false;
  /** When the current series of failed connection attempts began. */
  #unreachableSinceMs: number | null = null;
  /** The timeout that starts when the leader is asked to complete the waiting fetch early. */
  #hurry: Timer | null = null;
  /** Whether the connection was closed because `#hurry` expired. */
  #hurryFailed = false;

  constructor(
    readonly parts: FetcherParts,
    readonly leader: NodeId,
    readonly memory = new FetchMemory(parts.world, () => 1),
  ) {
    this.#backlog = new WriteBacklog(memory.share);
    this.#catchUp = new CatchUpPace(parts, this.#partitions);
    this.#session = new FetchSessionHandler(parts, this.#partitions);
  }

  get size(): number {
    return this.#partitions.size;
  }

  /** The number of partitions that use tail replication. */
  get tailing(): number {
    return this.#tail?.size ?? 0;
  }

  get receivingMs(): number {
    return this.#client?.connection.receivingMs ?? 0;
  }

  /** For how long connections to the leader have failed; null if the last one succeeded, or the leader is down. */
  get unreachableMs(): number | null {
    const sinceMs = this.#unreachableSinceMs;
    return sinceMs === null ? null : this.parts.world.clock.nowMs() - sinceMs;
  }

  /** When the broker last completed a handshake or responded to a fetch. */
  get reachedMs(): number {
    return Math.max(this.#connectedMs, this.#respondedMs);
  }

  /** Connects once, unless fetches or retries already show whether the broker is reachable. */
  probe(): void {
    if (this.#client !== null || this.size > 0 || this.#unreachableSinceMs !== null) return;
    this.#isProbing = true;
    this.#wake?.();
    this.#start();
  }

  respondedMs({ key }: Replica): number {
    return this.#partitions.get(key)?.isRejected === false ? this.#respondedMs : -Infinity;
  }

  /** Starts to fetch for this replica. */
  add(replica: Replica): void {
    let one = this.#partitions.get(replica.key);
    if (one?.replica !== replica) {
      if (one !== undefined) this.remove(one.replica);
      one = new FollowedPartition(replica, this.parts.signal, this.#onMove, this.#backlog);
      this.#partitions.set(replica.key, one);
    }
    one.delayedUntilMs = -Infinity;
    if (one.slot === null) this.#list(one);
    this.#start();
  }

  #start(): void {
    if (this.#running || this.#stopped) return;
    this.#running = true;
    this.parts.world.own(this.#run(), `following broker ${this.leader}`);
  }

  readonly #onMove = (one: FollowedPartition): void =>
    one.slot === null ? this.#session.mark(one) : this.#tail?.onMove(one.slot);

  /** Adds the partition to the next fetch, and asks the leader to complete a waiting fetch early. */
  #list(one: FollowedPartition): void {
    this.#session.mark(one);
    const client = this.#client;
    if (
      client !== null &&
      this.#fetching &&
      this.#hurry === null &&
      this.#session.sentPosition(one.replica.key) === undefined
    ) {
      client.hurry();
      this.#hurry = this.parts.world.clock.after(HURRY_MS + client.roundTripMs, () => {
        // The response is large or the network is slow. Reconnecting would take longer, and would prevent all progress
        // while partitions are being added.
        if (client.isReceiving) return;
        this.#hurryFailed = true;
        client.close();
      });
    }
    this.#wake?.();
  }

  /**
   * Returns a partition to Fetch. No reconnect timer is needed, because a leader that supports tail replication
   * completes a waiting fetch immediately on request.
   */
  #onDetached(one: FollowedPartition): void {
    this.#catchUp.forget(one);
    this.#session.mark(one);
    if (this.#fetching && !this.#hasHurried) this.#client?.hurry();
    this.#hasHurried = this.#fetching;
    this.#wake?.();
  }

  /** Called when the broker metadata changes. The leader's address or either broker's registration may now be known. */
  onBrokers(): void {
    if (!isAlive(this.parts.coordination.image, this.leader)) this.#unreachableSinceMs = null;
    if (this.#client === null) this.#wake?.();
  }

  remove(replica: Replica): void {
    const one = this.#partitions.get(replica.key);
    if (one?.replica !== replica) return;
    this.#partitions.delete(replica.key);
    if (one.slot !== null) this.#tail?.detach(one.slot);
    this.#session.remove(one);
    one.leave();
  }

  stop(): void {
    this.#stopped = true;
    for (const one of this.#partitions.values()) one.leave();
    this.#client?.close();
    this.#wake?.();
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      // Keep connecting to an unreachable broker after it has lost its leaderships. It regains them once it is reached.
      if (this.#partitions.size === 0 && this.#unreachableSinceMs === null && !this.#isProbing) {
        this.#drop();
        await this.#pause(null);
        continue;
      }
      try {
        this.#isProbing = false;
        if (await this.#fetch()) this.#onFetched();
      } catch (error) {
        if (!(error instanceof NetworkFault || error instanceof ConnectionLost || error instanceof ProtocolError))
          throw error;
        this.#drop();
        if (this.#stopped) break;
        const hurried = this.#hurryFailed;
        this.#hurryFailed = false;
        this.#timeouts.onFailure(error);
        if (!hurried) this.#logFailure(error);
        await this.#pause(hurried ? REDIAL_HURRIED_MS : this.#backoffMs());
      }
    }
    this.#drop();
    this.#running = false;
  }

  #onFetched(): void {
    this.#attempt = 0;
    this.#timeouts.onSuccess();
    if (this.#faults.size > 0) this.parts.world.events.note({ kind: "leader-reached", leader: this.leader });
    this.#faults.clear();
  }

  /**
   * Logs each kind of failure once. An untrusted certificate is an error because it needs an operator. Other failures,
   * such as a leader that is starting, resolve themselves.
   */
  #logFailure(error: Error): void {
    const { events, logger } = this.parts.world;
    const fault =
      error instanceof NetworkFault ? error.code : error instanceof ConnectionLost ? error.reason : "invalid";
    if (this.#faults.has(fault)) return;
    if (this.#faults.size === 0) events.note({ kind: "leader-unreachable", leader: this.leader, fault });
    this.#faults.add(fault);
    const facts = { leader: this.leader, partitions: this.#partitions.size, detail: error.message };
    if (error instanceof NetworkFault && error.code === "untrusted")
      logger.error(facts, "cannot fetch from leader: certificate not trusted by one of the two brokers");
    else logger.info(facts, "cannot fetch from leader, retrying");
  }

  #backoffMs(doubled = 0): number {
    return backoffMs(this.#attempt++ + doubled, REDIAL, this.parts.world.random.fraction());
  }

  #drop(): void {
    this.#client?.close();
    this.#client = null;
    this.#tail?.close();
    this.#tail = null;
    this.#session.reset();
  }

  /** Waits until woken, or until the delay is over. */
  #pause(delayMs: number | null): Promise<void> {
    return new Promise((resolve) => {
      const timer = delayMs === null ? null : this.parts.world.clock.after(delayMs, () => this.#wake?.());
      this.#wake = () => {
        timer?.cancel();
        this.#wake = null;
        resolve();
      };
    });
  }

  /** Sends one fetch and processes the response. @returns true if the leader responded, which resets the backoff */
  async #fetch(): Promise<boolean> {
    const client = this.#client ?? (await this.#connect());
    if (client === null) {
      await this.#pause(this.#backoffMs());
      return false;
    }
    if (this.#partitions.size === 0) return true;
    const request = this.#session.nextRequest(this.#tail);
    if (request === null) {
      await this.#pause(UNREADY_WAIT_MS);
      return false;
    }
    this.#fetching = true;
    let reply: FetchReply;
    try {
      const silenceMs = this.#timeouts.silenceMs(this.parts.settings.number("replica.socket.timeout.ms"));
      const maxBytes = Math.min(request.maxBytes, this.memory.responseMaxBytes, this.#catchUp.beginFetch());
      reply = await client.fetch({ ...request, maxBytes }, boundedDelayMs(request.maxWaitMs + silenceMs));
    } finally {
      this.#fetching = this.#hasHurried = false;
      this.#hurry?.cancel();
      this.#hurry = null;
    }
    if (reply.error !== "NONE") {
      this.parts.world.logger.info({ leader: this.leader, error: reply.error }, "leader rejected the replica fetch");
      this.#drop();
      // An error response gets a longer backoff than a failed connection to a leader that is starting.
      await this.#pause(this.#backoffMs(2));
      return false;
    }
    this.#respondedMs = this.parts.world.clock.nowMs();
    this.#session.onReply(reply.sessionId);
    const pending = await this.#process(reply);
    client.recycle(); // the logs have copied the records
    if (pending.length > 0) await this.#syncedSoon(Promise.all(pending));
    this.#session.onProcessed();
    const pauseMs = this.#catchUp.onFetched(reply, client.roundTripMs);
    if (pauseMs > 0 && !this.#stopped) await this.#pause(pauseMs);
    return true;
  }

  async #connect(): Promise<ReplicaClient | null> {
    const { world, coordination, listener, nodeId, tls = null } = this.parts;
    const where = coordination.image.broker(this.leader)?.listeners.find((one) => one.name === listener);
    const token = coordination.sessionToken(this.leader);
    if (where === undefined || token === null || coordination.brokerEpoch === null) return null;
    const beganMs = world.clock.nowMs();
    const client = await ReplicaClient.connect(world, where, {
      clientId: `replica-${nodeId}`,
      token,
      frames: this.memory.frames,
      tls,
      timeoutMs: this.#timeouts.connectMs,
    }).catch((error: unknown) => {
      if (isAlive(coordination.image, this.leader)) this.#unreachableSinceMs ??= beganMs;
      throw error;
    });
    this.#unreachableSinceMs = null;
    this.#connectedMs = world.clock.nowMs();
    if (this.#stopped) {
      client.close();
      throw new ConnectionLost("closed");
    }
    this.#client = client;
    this.#tail = this.#openTail(client);
    return client;
  }

  #openTail({ connection, roundTripMs }: ReplicaClient): Tail {
    const delivered = new DeliveredBytes(roundTripMs);
    const windowBytes = (unsynced: number) => this.memory.windowBytes(this.#backlog, delivered.linkBytes, unsynced);
    const send = (parts: readonly Uint8Array[]) => connection.sendFrame(parts);
    const tail = new Tail(this.parts, this.leader, send, (one) => this.#onDetached(one), windowBytes);
    connection.onFrame = (frame) => {
      const delivery = decodeDelivery(frame);
      if (delivery === null) return false;
      delivered.add(frame.length, this.parts.world.clock.nowMs());
      tail.onDelivery(delivery);
      connection.recycle(frame);
      return true;
    };
    return tail;
  }

  /**
   * Appends the records of all partitions, which sync concurrently.
   * @returns the promises that the next fetch awaits
   */
  async #process(reply: FetchReply): Promise<readonly Promise<unknown>[]> {
    const { world } = this.parts;
    const slice = world.slices.task("appending fetched records");
    const pending: Promise<unknown>[] = [];
    for (const piece of splitReply(reply, world.slices.stepsMax)) {
      if (slice.isOver(1 + (piece.reply.records?.length ?? 0) / BYTES_PER_STEP)) await slice.next();
      const wait = this.#processOne(piece);
      if (wait === null) continue;
      world.own(wait, "syncing fetched records");
      pending.push(wait);
    }
    for (const { key, records } of reply.partitions) {
      const served = records === null || records.length === 0 ? undefined : this.#partitions.get(key);
      if (served !== undefined) this.#session.markLast(served);
    }
    return pending;
  }

  #processOne({ reply, continues }: ReplyPiece): Promise<unknown> | null {
    const { key } = reply;
    const one = this.#partitions.get(key);
    const sent = positionOf(continues, this.#session.sentPosition(key));
    if (this.#stopped) return null;
    // The partition may have another leader, or another leader epoch, since the request was sent (KAFKA-13207).
    if (one === undefined) {
      this.#session.forget(key); // otherwise, each new record in the partition would complete a waiting fetch
      return null;
    }
    this.#session.mark(one); // listed again if its position has changed
    if (sent === undefined) return null; // also if an earlier piece was not appended
    const { replica } = one;
    const isFollowing = replica.role.name === "follower" && replica.role.leader === this.leader;
    const isCurrent = isFollowing && !replica.busy && (replica.epoch === sent.epoch || sent.epoch === UNCOUNTED);
    const expected = sent.isUnsynced === true ? replica.log.end : replica.nextFetch?.offset;
    if (!isCurrent || expected !== sent.offset) {
      this.#session.listAgain(key);
      return null;
    }
    const processed = this.#apply(one, reply, sent);
    if (processed === "delay") {
      one.onRejected(this.parts.world.logger, this.leader, reply.error);
      one.requireSync();
      one.delay(this.parts.world.clock.nowMs());
      this.#session.forget(key);
      return null;
    }
    one.onAccepted();
    if (one.hasDropped) this.#session.forget(key);
    // The log is being truncated. List it again afterwards, even if its offset is unchanged.
    if (replica.busy) this.#session.listAgain(key);
    return processed;
  }

  #apply(one: FollowedPartition, reply: PartitionReply, sent: FetchPosition): Processed {
    const { directories } = this.parts;
    const { log } = one.replica;
    one.hasDropped = false;
    try {
      const processed = processPartitionReply(this.parts, one, reply, sent);
      return isPromise(processed) ? directories.attend(log, processed) : processed;
    } catch (error) {
      if (!directories.absorbs(log, error)) throw error;
      return null; // the disk failed: the partition is removed at the end of this tick
    }
  }

  #syncedSoon(synced: Promise<unknown>): Promise<void> {
    const { world } = this.parts;
    return new Promise((resolve) => {
      const timer = world.clock.after(SYNC_WAIT_MS, resolve);
      const over = synced.then(() => {
        timer.cancel();
        resolve();
      });
      world.own(over, "syncing fetched records");
    });
  }
}
