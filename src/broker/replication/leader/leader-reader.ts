/** Serves fetches: finds each partition's available records within the KIP-74 size limits, and waits for `minBytes`. */
import { isCrowded } from "../../../platform/world/disk.js";
import { offset as toOffset, type NodeId, type Offset } from "../../../platform/base/branded-id-types.js";
import { CoalescedTask } from "../../../platform/base/coalesced-task.js";
import { SyncPromise, type Eventually } from "../../../platform/base/sync-promise.js";
import { isPromise } from "../../../platform/base/cross-realm-type-checks.js";
import type { ErrorName } from "../../../protocol/wire/errors.js";
import { LogError, type LentBytes, type ReadPlan } from "../../log/partition-log.js";
import type { World } from "../../../platform/world/world.js";
import type { ReadRecords } from "../../log/read/read-records.js";
import type { Tier } from "../tier-interface.js";
import { isCorruption, onCorruption, readIntact } from "./corrupt-batch-read-handling.js";
import {
  isAwaited,
  isCatchingUp,
  onFollowerFetch,
  onUnsyncedFetch,
  divergence,
  type Divergence,
} from "./isr-and-watermark-rules.js";
import { atEnd, failed, fetched, isEnough, redirected, served, stillHolds } from "./fetch-results-and-completion.js";
import type { FetchedPartition, FetchItem, FetchOptions, FetchOutcome, Lookup } from "../request-types.js";
import type { Coordination } from "../../../controller/coordination/broker-facing-interface.js";
import type { LocalReplicas } from "../local-replicas.js";
import type { LogDirectories } from "../log-directories.js";
import type { RackReads } from "../rack-reads.js";
import type { Replica } from "../replica.js";
import { unsyncedAcknowledgedEnd, type RequestHolds } from "../request-holds.js";
import type { Throttle } from "../throttle.js";
import { countReads } from "./count-client-reads.js";
import { ANY_MOVE, type Awaited, type Purgatory } from "../purgatory.js";
import { isUnverifiable, restartFollower } from "./restart-follower.js";
import { ResumePointQueue } from "./resume-point-queue.js";
import { checkedRestart, MOVED, planFromTier, restartOffset } from "./tiered-reads.js";

/** The response's remaining byte budgets and the request state at the time a partition is looked up. */
interface Limits {
  readonly left: number;
  readonly throttledLeft: number;
  readonly first: boolean;
  readonly confirmed: boolean;
}

type Read = ReadRecords | ErrorName;

interface Wanted {
  readonly from: number;
  readonly upTo: Offset;
  readonly maxBytes: number;
  readonly wholeFirstBatch: boolean;
  readonly throttled: boolean;
}

/** The maximum response size, regardless of the requested limit. */
export const RESPONSE_MAX_BYTES = 55 * 1024 * 1024;

/**
 * How long a reader waits for the controller to confirm this broker's leadership. Without a confirmation, the reader
 * must look up the leader again.
 */
export const CONFIRM_MS = 1_000;

export class LeaderReader {
  /** Readers share one confirmation: a client that is out of range may retry many times. */
  readonly #confirmed: CoalescedTask<boolean>;
  readonly #resumePoints: ResumePointQueue;

  constructor(
    readonly world: World,
    readonly replicas: Pick<LocalReplicas, "findLeader">,
    readonly waiting: Purgatory,
    readonly coordination: Pick<Coordination, "image" | "confirmLease">,
    readonly throttle: Throttle,
    readonly directories: Pick<LogDirectories, "absorbs" | "attend">,
    readonly racks: RackReads,
    readonly holds: Pick<RequestHolds, "whenCommitted">,
    readonly tier?: Tier,
  ) {
    this.#confirmed = new CoalescedTask(() => coordination.confirmLease(CONFIRM_MS));
    this.#resumePoints = new ResumePointQueue(world, directories);
  }

  read(items: readonly FetchItem[], options: FetchOptions): Eventually<FetchOutcome> {
    if (options.replica !== null) this.#onFollower(items, options.replica);
    const first = this.#lookUpAll(items, options);
    const held = options.seesAcknowledged === true ? this.#afterCommit(first, items, options) : null;
    if (held !== null) return held;
    if (isEnough(first, options) || options.maxWaitMs <= 0 || items.length === 0)
      return this.#confirmAndRespond(first, items, options);
    options.trace?.waits();
    const found = this.waiting.until({
      tryComplete: () => {
        const lookups = this.#lookUpAll(items, options);
        return isEnough(lookups, options) ? lookups : null;
      },
      onExpiration: () => this.#lookUpAll(items, options),
      awaited: awaitedBy(first),
      timeoutMs: options.maxWaitMs,
      onCancel: options.onCancel,
    });
    const outcome = new SyncPromise<FetchOutcome>();
    found.take((lookups) => {
      options.trace?.found();
      const response = this.#confirmAndRespond(lookups, items, options);
      if (!isPromise(response)) return outcome.settle(response);
      const settled = response.then((read) => outcome.settle(read));
      this.world.own(settled, "answering a fetch");
    });
    return outcome;
  }

  /**
   * Repeats a read that would end short of acknowledged records, once they are committed. A consumer that is catching
   * up does not wait, because it fetches again anyway.
   */
  #afterCommit(lookups: readonly Lookup[], items: readonly FetchItem[], options: FetchOptions) {
    const short: Replica[] = [];
    for (let i = 0; i < lookups.length; i++) {
      const { replica, plan, highWatermark } = lookups[i] as Lookup;
      if (replica === null || unsyncedAcknowledgedEnd(replica) === null) continue;
      if (plan === null ? Number(items[i]?.fetchOffset) >= highWatermark : !plan.full) short.push(replica);
    }
    const committed = short.length === 0 ? null : this.holds.whenCommitted(short);
    if (committed === null) return null;
    const { clock } = this.world;
    const untilMs = clock.nowMs() + options.maxWaitMs;
    return committed.then((): Eventually<FetchOutcome> => {
      const maxWaitMs = Math.floor(untilMs - clock.nowMs());
      return this.read(items, { ...options, maxWaitMs, seesAcknowledged: false });
    });
  }

  #confirmAndRespond(lookups: readonly Lookup[], items: readonly FetchItem[], options: FetchOptions) {
    if (!lookups.some(isUnconfirmed)) return this.#respond(lookups, items, options);
    return this.#confirmed
      .run()
      .then((confirmed) => this.#respond(this.#lookUpAll(items, options, confirmed), items, options));
  }

  /**
   * Records a follower's fetch offsets as its synced ends, if its leader epoch matches and its log does not diverge.
   */
  #onFollower(items: readonly FetchItem[], replica: NonNullable<FetchOptions["replica"]>): void {
    this.racks.onFetch(replica.id);
    const from = { ...replica, registered: this.coordination.image.broker(replica.id)?.epoch ?? null };
    for (const item of items) {
      const found = this.replicas.findLeader(item.ref);
      if (!found.ok || found.replica.role.name !== "leader") continue;
      const { replica } = found;
      const { view } = found.replica.role;
      if (item.currentEpoch < 0) onUnsyncedFetch(view, from.id, Number(item.fetchOffset), this.world.clock.nowMs());
      if (item.currentEpoch !== view.epoch || this.#divergence(replica, item) !== null) continue;
      const at = Number(item.fetchOffset);
      if (at > replica.log.writtenEnd || at < replica.log.start) continue;
      if (replica.tier !== null && restartOffset(replica, item, from.id) !== null) continue;
      if (isUnverifiable(this.coordination, replica, item, from.id)) continue;
      const changed = onFollowerFetch(view, from, {
        offset: at,
        logStart: Number(item.logStart),
        leaderEnd: replica.log.writtenEnd,
        nowMs: this.world.clock.nowMs(),
      });
      if (changed) replica.progressed();
    }
  }

  #divergence(replica: Replica, item: FetchItem, compactedTo = 0): Divergence | null {
    const reader = { offset: Number(item.fetchOffset), epoch: item.lastFetchedEpoch };
    return divergence((epoch) => replica.log.endOfEpoch(epoch as Replica["log"]["lastEpoch"]), reader, compactedTo);
  }

  #lookUpAll(items: readonly FetchItem[], options: FetchOptions, confirmed = false): readonly Lookup[] {
    let left = Math.min(options.maxBytes, RESPONSE_MAX_BYTES, options.memory?.maxBytes ?? Infinity);
    let any = false;
    let throttledLeft = options.replica === null ? Infinity : this.throttle.left();
    const lookUp = (item: FetchItem): Lookup => {
      if (item.lastLookup != null && stillHolds(item.lastLookup, options)) return item.lastLookup;
      const lookup = this.#lookUp(item, options, { left, throttledLeft, first: !any, confirmed });
      if (lookup.plan !== null && lookup.plan.bytes > 0) {
        any ||= !lookup.plan.isEmpty;
        left = Math.max(0, left - lookup.plan.bytes);
        if (lookup.throttled === "counted") throttledLeft -= lookup.plan.bytes;
      }
      return lookup;
    };
    if (options.replica === null) return items.map(lookUp);
    // Partitions whose commits wait for this follower come first, or they would queue behind the backlog of all others.
    const { id } = options.replica;
    const awaited = items.map((item) => (this.#awaits(item, id) ? lookUp(item) : null));
    any = false; // the others still get at least one batch, so they cannot starve
    return items.map((item, i) => awaited[i] ?? lookUp(item));
  }

  #awaits({ ref }: FetchItem, follower: NodeId): boolean {
    const found = this.replicas.findLeader(ref);
    return found.ok && found.replica.role.name === "leader" && isAwaited(found.replica.role.view, follower);
  }

  #lookUp(item: FetchItem, options: FetchOptions, limits: Limits): Lookup {
    const found = this.replicas.findLeader(item.ref);
    if (!found.ok) {
      const near = options.rack == null ? null : this.racks.find(found.topicId, item.ref, options.rack);
      if (near?.role.name !== "follower") return failed(found.error, found.currentLeader);
      return this.#lookUpFollower(near, near.role, item, options, limits);
    }
    const { replica } = found;
    const { role, log } = replica;
    if (role.name !== "leader") return failed("NOT_LEADER_OR_FOLLOWER", null);
    const { view } = role;
    const hint = { id: view.self, epoch: view.epoch };
    if (item.currentEpoch >= 0 && item.currentEpoch < view.epoch) return failed("FENCED_LEADER_EPOCH", hint);
    if (item.currentEpoch > view.epoch) return failed("UNKNOWN_LEADER_EPOCH", null);
    if (options.replica !== null && !view.followers.has(options.replica.id))
      return failed("UNKNOWN_LEADER_EPOCH", null);

    const from = Number(item.fetchOffset);
    const restart =
      replica.tier === null || options.replica === null
        ? null
        : checkedRestart(this.tier, replica, item, options.replica.id);
    if (restart === "checking") return failed(MOVED, null);
    const isSkipping =
      options.replica !== null &&
      (from < log.visibleStart || isUnverifiable(this.coordination, replica, item, options.replica.id));
    if (options.replica !== null && (restart !== null || isSkipping))
      return restartFollower(this.#resumePoints, replica, options.replica.id, {
        tiered: restart,
        maxBytes: limits.left,
      });
    if (from < log.visibleStart) return failed("OFFSET_OUT_OF_RANGE", null, { replica });
    const diverging =
      item.lastFetchedEpoch < 0
        ? null
        : this.#divergence(replica, item, options.replica === null ? log.compactedTo : 0);
    // A follower would truncate what may be the only intact copy of the corrupt range.
    if (diverging !== null && log.repair.mayHideEpoch(diverging.end)) return failed("KAFKA_STORAGE_ERROR", null);
    // OFFSET_OUT_OF_RANGE makes a consumer reset its position. If this broker is a stale leader, its log may merely
    // lack records that the consumer has read, so the consumer must look up the leader unless leadership is confirmed.
    const beyond = diverging !== null || from > log.end;
    if (beyond && options.replica === null && !limits.confirmed)
      return failed("NOT_LEADER_OR_FOLLOWER", null, { unconfirmed: true });
    if (diverging !== null && diverging.epoch < 0)
      return failed(options.replica === null ? "OFFSET_OUT_OF_RANGE" : "UNKNOWN_LEADER_EPOCH", null);
    const ends = { highWatermark: replica.highWatermark, lastStable: replica.lastStable };
    if (diverging !== null) return served(replica, ends, null, diverging);
    if (from > log.end && options.replica !== null)
      return restartFollower(this.#resumePoints, replica, options.replica.id, { tiered: null, maxBytes: limits.left });
    if (from > log.end) return failed("OFFSET_OUT_OF_RANGE", null, { replica });
    const preferred = options.rack == null ? null : this.racks.preferred(view, from, options.rack);
    if (preferred !== null) return redirected(replica, preferred);
    const upTo =
      options.replica !== null
        ? log.writtenEnd
        : options.isolation === "read-committed"
          ? ends.lastStable
          : ends.highWatermark;
    const isPlain = options.replica === null && options.rack == null && item.lastLookup !== undefined;
    if (isPlain && from >= ends.highWatermark && ends.lastStable === ends.highWatermark) {
      item.lastLookup = atEnd(replica, ends.highWatermark, options);
      return item.lastLookup;
    }
    if (from >= upTo) return served(replica, ends, null);
    const maxBytes = Math.min(Math.max(0, item.maxBytes), limits.left);
    if (maxBytes === 0 && !limits.first) return served(replica, ends, null);
    const throttled =
      limits.throttledLeft < Infinity &&
      options.replica !== null &&
      isCatchingUp(view, options.replica.id) &&
      this.throttle.slows(replica.topic, replica.partition);
    if (throttled && limits.throttledLeft <= 0) return served(replica, ends, null, null, "held");
    return this.#plan(replica, ends, options, {
      from,
      upTo: item.upTo === undefined ? upTo : toOffset(Math.min(item.upTo, upTo)),
      maxBytes: throttled ? Math.min(maxBytes, Math.ceil(limits.throttledLeft)) : maxBytes,
      wholeFirstBatch: throttled || limits.first, // one batch may exceed the remaining throttle quota
      throttled,
    });
  }

  /**
   * Looks up a follower replica for a consumer in this broker's rack. A follower serves only records that it knows are
   * committed, and only the leader may report that an offset is out of range.
   */
  #lookUpFollower(
    replica: Replica,
    { leader, epoch }: { readonly leader: NodeId; readonly epoch: number },
    item: FetchItem,
    options: FetchOptions,
    { left, first }: Limits,
  ): Lookup {
    if (item.currentEpoch >= 0 && item.currentEpoch < epoch)
      return failed("FENCED_LEADER_EPOCH", { id: leader, epoch });
    if (item.currentEpoch > epoch) return failed("UNKNOWN_LEADER_EPOCH", null);
    const from = Number(item.fetchOffset);
    if (!this.racks.serves(replica, from) || this.#divergence(replica, item) !== null)
      return redirected(replica, leader);
    const ends = { highWatermark: replica.highWatermark, lastStable: replica.lastStable };
    const visibleEnd = options.isolation === "read-committed" ? ends.lastStable : ends.highWatermark;
    const maxBytes = Math.min(Math.max(0, item.maxBytes), left);
    if (from >= visibleEnd || (maxBytes === 0 && !first)) return served(replica, ends, null);
    return this.#plan(replica, ends, options, {
      from,
      upTo: visibleEnd,
      maxBytes,
      wholeFirstBatch: first,
      throttled: false,
    });
  }

  #plan(
    replica: Replica,
    ends: Pick<Lookup, "highWatermark" | "lastStable">,
    options: FetchOptions,
    wanted: Wanted,
  ): Lookup {
    const { from, upTo, maxBytes, wholeFirstBatch, throttled } = wanted;
    if (replica.tier !== null && from < replica.log.start) {
      const plan = planFromTier(this.tier, replica, wanted, options);
      return plan === "local"
        ? this.#plan(replica, ends, options, { ...wanted, from: replica.log.start })
        : served(replica, ends, plan);
    }
    // Only the search for aborted transactions needs the exact end.
    const roughNext = options.isolation !== "read-committed";
    const skipsEmpty = options.replica === null; // some clients never get past a batch without records
    try {
      const plan = replica.log.plan(toOffset(from), {
        maxBytes,
        upTo,
        wholeFirstBatch,
        roughNext,
        skipsEmpty,
        defersCold: true,
      });
      // A follower would reject a corrupt batch forever. If the leader finds it, an intact replica takes over.
      const isVerified = options.replica !== null && from < ends.highWatermark;
      return served(replica, ends, isVerified ? { ...plan, fromDisk: true } : plan, null, throttled ? "counted" : "no");
    } catch (error) {
      if (error instanceof LogError && error.code === "offset-out-of-range")
        return failed("OFFSET_OUT_OF_RANGE", null, { replica });
      if (!isCorruption(error)) return failed(this.#diskError(replica, error), null);
      return failed(onCorruption(this.world, replica, error, toOffset(from)), null);
    }
  }

  #readRecords(replica: Replica, plan: ReadPlan, options: Parameters<typeof readIntact>[3]): Read | Promise<Read> {
    try {
      const read = readIntact(this.world, replica, plan, options);
      return isPromise(read) ? read.catch((error: unknown) => this.#diskError(replica, error)) : read;
    } catch (error) {
      return this.#diskError(replica, error);
    }
  }

  /** Maps descriptor exhaustion and survivable disk failures to an error code. @throws any other error */
  #diskError({ log }: Replica, error: unknown): "KAFKA_STORAGE_ERROR" {
    if (!isCrowded(error) && !this.directories.absorbs(log, error)) throw error;
    return "KAFKA_STORAGE_ERROR";
  }

  /** Reads the planned records. A failed read affects only its own partition. */
  #respond(
    initial: readonly Lookup[],
    items: readonly FetchItem[],
    options: FetchOptions,
  ): FetchOutcome | Promise<FetchOutcome> {
    const isolated = options.isolation === "read-committed" && options.replica === null;
    const bytes = initial.reduce((sum, { plan }) => sum + (plan?.bytes ?? 0), 0);
    const storedFromBytes = bytes === 0 ? Infinity : (options.memory?.storedFromBytes(bytes) ?? Infinity);
    const reads = initial.map(({ plan, replica }, i) => {
      if (plan === null || plan.bytes === 0 || replica === null) return null;
      if (plan.loaded !== undefined) return plan.loaded;
      const from = toOffset(Number(items[i]?.fetchOffset));
      const onFault = (error: unknown) =>
        void (isCorruption(error) ? onCorruption(this.world, replica, error, from) : this.#diskError(replica, error));
      const client = options.replica === null ? { storedFromBytes, onFault } : null;
      return this.#readRecords(replica, plan, { from, isolated, client });
    });
    if (!reads.some(isPromise)) return this.#outcome(initial, reads as (Read | null)[], isolated, options);
    options.memory?.countColdRead(bytes);
    return Promise.all(reads.map((read) => Promise.resolve(read))).then((all) => {
      options.memory?.countColdRead(-bytes);
      return this.#outcome(initial, all, isolated, options);
    });
  }

  #outcome(
    lookups: readonly Lookup[],
    reads: readonly (Read | null)[],
    isolated: boolean,
    options: FetchOptions,
  ): FetchOutcome {
    const records: LentBytes[] = [];
    const throttle = options.replica === null ? null : this.throttle;
    let slow = 0;
    const partitions = lookups.map((lookup, i): FetchedPartition => {
      if (lookup.atEnd !== null) return lookup.atEnd.found;
      const read = reads[i] ?? null;
      if (typeof read === "string") return fetched(failed(read, null), null, null, throttle);
      if (read !== null) records.push(read);
      const aborted = isolated ? (read?.aborted ?? []) : null;
      const found = fetched(lookup, read, aborted, throttle);
      if (lookup.throttled === "counted") slow += found.bytes;
      return found;
    });
    if (slow > 0) this.throttle.record(slow);
    if (options.replica === null) countReads(lookups, reads, partitions, this.world.clock);
    return { partitions, release: () => records.forEach((lent) => lent.release()) };
  }
}

const isUnconfirmed = (lookup: Lookup) => lookup.unconfirmed;

/** The wake-up conditions of a delayed fetch. A caught-up consumer waits only for the high watermark to advance. */
function awaitedBy(lookups: readonly Lookup[]): readonly Awaited[] {
  const awaited: Awaited[] = [];
  for (const { replica, atEnd: quiet, highWatermark } of lookups)
    if (replica !== null) awaited.push({ replica, end: quiet === null ? ANY_MOVE : highWatermark + 1 });
  return awaited;
}
