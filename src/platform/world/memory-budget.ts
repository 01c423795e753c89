/**
 * The memory budget of a node. A share only counts: its owner decides whether to wait, evict or reject when it is full.
 * State that is already stored is always added, even beyond the limit, so that replication and restarts never fail.
 *
 * All kinds of state have one limit, and `MemoryShare.admits` is the one rule for it. Requests, responses and
 * connections borrow what state leaves unused.
 */
import { assert } from "../base/assert.js";
import { ClientMemoryUsage, type MemoryClient } from "./client-memory-usage.js";
import {
  OWN_NAMES,
  ownLimitBytes,
  type MemoryLimits,
  OPEN_FILL,
  REPLICA_BYTES,
  replicasMax,
  type ShareName,
  STATE_NAMES,
  stateLimitBytes,
  usableHeapBytes,
} from "./memory-budget-split.js";

export type { MemoryClient };

export type ShareLimits = { readonly [Name in ShareName]?: number };

/** The fraction of the limit up to which each kind of demand is accepted from a client that holds nothing. */
const LEVELS = {
  /** A producer, group or id that does not exist yet. */
  new: 0.9,
  /** More state for an existing producer, group or id. */
  growth: 0.95,
  /** State that an existing entity needs to keep working, such as a group member that replaces another. */
  upkeep: 1,
} as const;

/** Replicated state can fill a broker beyond `LEVELS.new`. Each kind of state may then still use this fraction. */
const GUARANTEED = 0.05;
/**
 * Only the registry's leader knows the size of the schemas. They must fit between OPEN_FILL and the level for new
 * state.
 */
const SCHEMAS_FRACTION = 0.12;

export type Demand = keyof typeof LEVELS;

/** Fractions of a limit. */
export interface Pressure {
  /** The usage of all kinds of state. */
  readonly fill: number;
  /** The usage of this share alone. */
  readonly ownFill: number;
}

/**
 * The fill at which a client that holds this fraction of the limit is rejected. The square root makes each further
 * client that leaks state take a smaller part of what is left, so that others can still start after many of them.
 */
const rejectedAt = (demand: Demand, held: number) => Math.max(OPEN_FILL, LEVELS[demand] - Math.sqrt(held) / 4);

/** A limit that does not depend on memory, such as the number of producers per partition. */
export interface FixedLimit {
  readonly name: string;
  readonly fillRatio: number;
}

export interface MemoryRejection {
  readonly client: MemoryClient;
  readonly atMs: number;
}

/** A share has no clock and no logger, so the node provides both. */
interface RejectionObserver {
  nowMs(): number;
  onRejection(rejection: MemoryRejection): void;
}

export class MemoryShare {
  readonly clients = new ClientMemoryUsage();
  #usedBytes = 0;
  /** Invariant: at least `#usedBytes`. */
  #peakBytes = 0;
  #rejections = 0;
  #waits = 0;
  /** The share's own limit, or the budget whose limit all kinds of state have in common. */
  #source: number | MemoryBudget;
  /** Replaces `#source`, in simulations. */
  #fixedBytes: number | null = null;
  /** An upper bound for the limit, whatever its source. */
  #maxBytes = Infinity;
  #loweredBy: string | null = null;
  #weight = 1;
  #fixedLimit: () => FixedLimit | null = () => null;
  #observer: RejectionObserver | null = null;
  #lastRejection: MemoryRejection | null = null;
  #ledger: object | null = null;

  constructor(
    readonly name: ShareName,
    source: number | MemoryBudget,
  ) {
    this.#source = source;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get peakBytes(): number {
    return this.#peakBytes;
  }

  get rejections(): number {
    return this.#rejections;
  }

  get lastRejection(): MemoryRejection | null {
    return this.#lastRejection;
  }

  get waits(): number {
    return this.#waits;
  }

  /** How many times `usedBytes` counts against the limit for state. Above 1, it reserves memory for a failover. */
  get weight(): number {
    return this.#weight;
  }

  get hasOverriddenLimit(): boolean {
    return this.#fixedBytes !== null;
  }

  /** Why the limit is below what this node's memory would allow. */
  get loweredBy(): string | null {
    const source = this.#fixedBytes ?? this.#source;
    const isShared = typeof source !== "number" && this.limitBytes < Math.min(this.#maxBytes, 0.9 * source.limitBytes);
    return this.#loweredBy ?? (isShared ? "other kinds of state" : null);
  }

  get isState(): boolean {
    return typeof this.#source !== "number";
  }

  /**
   * The current limit. For state, it is the memory that the other kinds of state leave free, so it changes over time.
   */
  get limitBytes(): number {
    const source = this.#fixedBytes ?? this.#source;
    if (typeof source === "number") return Math.min(this.#maxBytes, source);
    const bytes = source.limitBytes - source.claimedBytes + this.#usedBytes * this.#weight;
    return Math.min(this.#maxBytes, Math.round(Math.max(GUARANTEED * source.limitBytes, bytes)));
  }

  /** Overrides the limit for a simulation, so that no other kind of state affects it. Null restores it. */
  set limitBytes(bytes: number | null) {
    this.#fixedBytes = bytes;
  }

  get freeBytes(): number {
    return Math.max(0, this.limitBytes - this.#usedBytes);
  }

  /** The usage, scaled so that 1 is the level at which the first client would wait or be rejected. */
  fillRatio(): number {
    if (!this.isState) return this.#usedBytes / Math.max(1, this.limitBytes);
    const { fill, ownFill } = this.pressure();
    const ratio = ownFill / Math.max(ownFill + rejectedAt("new", ownFill) - fill, Math.min(ownFill || 1, OPEN_FILL));
    return Math.max(ratio, this.#usedBytes / this.#maxBytes, this.#fixedLimit()?.fillRatio ?? 0);
  }

  /** @param addedBytes additional usage, which is not multiplied by `weight` */
  pressure(addedBytes = 0): Pressure {
    const source = this.#fixedBytes ?? this.#source;
    const ownBytes = this.#usedBytes * this.#weight + addedBytes;
    if (typeof source === "number") return { fill: ownBytes / source, ownFill: ownBytes / source };
    const [fill, ownFill] = [(source.claimedBytes + addedBytes) / source.limitBytes, ownBytes / source.limitBytes];
    return fill > LEVELS.new && ownFill / GUARANTEED < fill
      ? { fill: ownFill / GUARANTEED, ownFill: ownFill / GUARANTEED }
      : { fill, ownFill };
  }

  /** Whether state may grow. Beyond OPEN_FILL, the more a client holds, the earlier it is rejected. */
  admits(demand: Demand, client: MemoryClient | null, { fill, ownFill } = this.pressure()): boolean {
    if (fill <= OPEN_FILL) return true;
    return fill <= rejectedAt(demand, client === null ? 0 : ownFill * this.clients.fractionOf(client, this.#usedBytes));
  }

  /** Counts memory that is now held; a negative number releases it. */
  add(bytes: number): void {
    this.#usedBytes += bytes;
    this.#peakBytes = Math.max(this.#peakBytes, this.#usedBytes);
  }

  /** Records that a client caused this much growth. Does not change `usedBytes`. */
  attribute(client: MemoryClient, bytes: number): void {
    this.clients.add(client, bytes, Math.max(this.#usedBytes, this.limitBytes / 64));
  }

  /** Records that a request was rejected for lack of memory. */
  noteRejection(client: MemoryClient): void {
    this.#rejections++;
    if (this.#observer === null) return;
    this.#lastRejection = { client, atMs: this.#observer.nowMs() };
    this.#observer.onRejection(this.#lastRejection);
  }

  /** Records that a request had to wait for memory. */
  noteWait(): void {
    this.#waits++;
  }

  observeRejections(observer: RejectionObserver): void {
    this.#observer = observer;
  }

  /** Changes the limit of a share that is not state. */
  resize(bytes: number): void {
    assert(!this.isState, "only a share with a limit of its own is resized");
    this.#source = bytes;
  }

  capAt(maxBytes: number): void {
    this.#maxBytes = maxBytes;
  }

  setLoweredBy(cause: string | null): void {
    this.#loweredBy = cause;
  }

  setWeight(weight: number): void {
    this.#weight = weight;
  }

  /** The memory-independent limit, if that is the limit that the share is closest to reaching. */
  fixedLimit(): FixedLimit | null {
    return this.#fixedLimit();
  }

  setFixedLimit(read: () => FixedLimit | null): void {
    this.#fixedLimit = read;
  }

  /** Returns the bookkeeping that all users of this share have in common, and creates it on first use. */
  ledger<Ledger extends object, Argument>(type: new (argument: Argument) => Ledger, argument: Argument): Ledger {
    return this.#ledger instanceof type ? this.#ledger : (this.#ledger = new type(argument));
  }
}

export class MemoryBudget {
  readonly shares: { readonly [Name in ShareName]: MemoryShare };
  /** The limit for state. */
  limitBytes = 0;
  readonly #state: readonly MemoryShare[];

  /** @param overrides limits in place of the derived ones, for simulations */
  constructor(
    readonly limits: MemoryLimits,
    overrides: ShareLimits = {},
  ) {
    this.#state = STATE_NAMES.map((name) => new MemoryShare(name, this));
    const all = [...OWN_NAMES.map((name) => new MemoryShare(name, ownLimitBytes(name, limits))), ...this.#state];
    for (const share of all) share.limitBytes = overrides[share.name] ?? null;
    this.shares = Object.fromEntries(all.map((share) => [share.name, share])) as MemoryBudget["shares"];
    this.adjust(Infinity, 0);
  }

  /** The state that this broker holds or reserves memory for, apart from its replicas. */
  get stateBytes(): number {
    let bytes = this.#borrowedByConnections;
    for (const { usedBytes, weight } of this.#state) bytes += usedBytes * weight;
    return Math.round(bytes);
  }

  /**
   * The usage that counts against the limit for state. Borrowed request and response memory is excluded, because it is
   * returned within seconds.
   */
  get claimedBytes(): number {
    return this.stateBytes + this.shares.partitions.usedBytes * this.shares.partitions.weight;
  }

  get #borrowedByConnections(): number {
    return Math.max(0, this.shares.connections.usedBytes - ownLimitBytes("connections", this.limits));
  }

  /** Limits state to what the smallest broker can hold, and lends what is unused. Called every few seconds. */
  adjust(smallestHeapBytes: number, replicas: number): void {
    const { partitions, schemas, requests, responses, connections, "record-cache": cache } = this.shares;
    const ownHeapBytes = usableHeapBytes(this.limits);
    const heapBytes = Math.min(smallestHeapBytes, ownHeapBytes);
    this.limitBytes = stateLimitBytes(heapBytes);
    for (const share of this.#state) share.setLoweredBy(heapBytes < ownHeapBytes ? "a broker with less memory" : null);
    schemas.capAt(Math.floor(SCHEMAS_FRACTION * this.limitBytes));
    partitions.add(replicas * REPLICA_BYTES - partitions.usedBytes);
    // Other state can prevent new replicas, but it does not put the existing ones over their limit.
    const [aloneMax, sharedMax] = [replicasMax(ownHeapBytes, 0), replicasMax(ownHeapBytes, this.stateBytes)];
    partitions.resize(Math.max(sharedMax, Math.min(replicas, aloneMax)) * REPLICA_BYTES);
    partitions.setLoweredBy(sharedMax < aloneMax ? "other kinds of state" : null);
    // A smaller broker hosts fewer replicas than this one may.
    partitions.setWeight(Math.min(1, replicasMax(heapBytes, 0) / Math.max(1, replicas)));
    const unusedBytes =
      stateLimitBytes(ownHeapBytes) - this.claimedBytes - partitions.usedBytes * (1 - partitions.weight);
    requests.resize(ownLimitBytes("requests", this.limits, unusedBytes / 2));
    responses.resize(ownLimitBytes("responses", this.limits, unusedBytes / 4));
    cache.resize(ownLimitBytes("record-cache", this.limits, unusedBytes / 4));
    const openBytes = OPEN_FILL * this.limitBytes - this.claimedBytes + this.#borrowedByConnections;
    connections.resize(ownLimitBytes("connections", this.limits, openBytes));
  }
}
