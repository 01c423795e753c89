/**
 * The memory budget of a node. A share only counts: its owner decides whether to wait, evict or reject when it is full.
 * State that is already stored is always added, even beyond the limit, so that replication and restarts never fail.
 *
 * All kinds of state have one limit, and `MemoryShare.admits` is the one rule for it. Requests, responses and
 * connections borrow what state leaves unused.
 */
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

export class MemoryShare {
  usedBytes = 0;
  /** The highest `usedBytes` so far. */
  peakBytes = 0;
  rejections = 0;
  waits = 0;
  /** How many times `usedBytes` counts against the limit for state. Above 1, it reserves memory for a failover. */
  weight = 1;
  /** An upper bound for the limit. */
  maxBytes = Infinity;
  /** Replaces the limit, for simulations. State then no longer shares it with other kinds. */
  fixedBytes: number | null = null;
  /** Why the limit is below what this node's memory would allow. */
  loweredBy: string | null = null;
  /** Bookkeeping that all users of this share have in common. */
  ledger: object | null = null;
  /** A memory-independent limit, if that is the limit that the share is closest to reaching. */
  fixedLimit: () => { readonly name: string; readonly fillRatio: number } | null = () => null;
  readonly clients = new ClientMemoryUsage();
  /** The node sets these two, since a share has no clock and no logger. */
  onRejection: ((client: MemoryClient) => void) | null = null;
  lastRejection: { readonly client: MemoryClient; readonly atMs: number } | null = null;

  /** @param source the share's own limit, or the one for all state */
  constructor(
    readonly name: ShareName,
    public source: number | MemoryBudget,
  ) {}

  get isState(): boolean {
    return typeof this.source !== "number";
  }

  /**
   * The current limit. For state, it is the memory that the other kinds of state leave free, so it changes over time.
   */
  get limitBytes(): number {
    const source = this.fixedBytes ?? this.source;
    if (typeof source === "number") return Math.min(this.maxBytes, source);
    const bytes = source.limitBytes - source.claimedBytes + this.usedBytes * this.weight;
    return Math.min(this.maxBytes, Math.round(Math.max(GUARANTEED * source.limitBytes, bytes)));
  }

  set limitBytes(bytes: number) {
    this.fixedBytes = bytes;
  }

  get freeBytes(): number {
    return Math.max(0, this.limitBytes - this.usedBytes);
  }

  /** The usage, scaled so that 1 is the level at which the first client would wait or be rejected. */
  fillRatio(): number {
    if (!this.isState) return this.usedBytes / Math.max(1, this.limitBytes);
    const { fill, ownFill } = this.pressure();
    const ratio = ownFill / Math.max(ownFill + rejectedAt("new", ownFill) - fill, Math.min(ownFill || 1, OPEN_FILL));
    return Math.max(ratio, this.usedBytes / this.maxBytes, this.fixedLimit()?.fillRatio ?? 0);
  }

  /** @param addedBytes additional usage, which is not multiplied by `weight` */
  pressure(addedBytes = 0): Pressure {
    const source = this.fixedBytes ?? this.source;
    const ownBytes = this.usedBytes * this.weight + addedBytes;
    if (typeof source === "number") return { fill: ownBytes / source, ownFill: ownBytes / source };
    const [fill, ownFill] = [(source.claimedBytes + addedBytes) / source.limitBytes, ownBytes / source.limitBytes];
    return fill > LEVELS.new && ownFill / GUARANTEED < fill
      ? { fill: ownFill / GUARANTEED, ownFill: ownFill / GUARANTEED }
      : { fill, ownFill };
  }

  /** Whether state may grow. Beyond OPEN_FILL, the more a client holds, the earlier it is rejected. */
  admits(demand: Demand, client: MemoryClient | null, { fill, ownFill } = this.pressure()): boolean {
    if (fill <= OPEN_FILL) return true;
    return fill <= rejectedAt(demand, client === null ? 0 : ownFill * this.clients.fractionOf(client, this.usedBytes));
  }

  /** Counts memory that is now held; a negative number releases it. */
  add(bytes: number): void {
    this.usedBytes += bytes;
    this.peakBytes = Math.max(this.peakBytes, this.usedBytes);
  }

  /** Records that a client caused this much growth. Does not change `usedBytes`. */
  attribute(client: MemoryClient, bytes: number): void {
    this.clients.add(client, bytes, Math.max(this.usedBytes, this.limitBytes / 64));
  }

  /** Records that a request was rejected for lack of memory. */
  noteRejection(client: MemoryClient): void {
    this.rejections++;
    this.onRejection?.(client);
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
    for (const share of all) share.fixedBytes = overrides[share.name] ?? null;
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
    for (const share of this.#state) share.loweredBy = heapBytes < ownHeapBytes ? "a broker with less memory" : null;
    schemas.maxBytes = Math.floor(SCHEMAS_FRACTION * this.limitBytes);
    partitions.add(replicas * REPLICA_BYTES - partitions.usedBytes);
    // Other state can prevent new replicas, but it does not put the existing ones over their limit.
    const [aloneMax, sharedMax] = [replicasMax(ownHeapBytes, 0), replicasMax(ownHeapBytes, this.stateBytes)];
    partitions.source = Math.max(sharedMax, Math.min(replicas, aloneMax)) * REPLICA_BYTES;
    partitions.loweredBy = sharedMax < aloneMax ? "other kinds of state" : null;
    // A smaller broker hosts fewer replicas than this one may.
    partitions.weight = Math.min(1, replicasMax(heapBytes, 0) / Math.max(1, replicas));
    const unusedBytes =
      stateLimitBytes(ownHeapBytes) - this.claimedBytes - partitions.usedBytes * (1 - partitions.weight);
    requests.source = ownLimitBytes("requests", this.limits, unusedBytes / 2);
    responses.source = ownLimitBytes("responses", this.limits, unusedBytes / 4);
    cache.source = ownLimitBytes("record-cache", this.limits, unusedBytes / 4);
    const openBytes = OPEN_FILL * this.limitBytes - this.claimedBytes + this.#borrowedByConnections;
    connections.source = ownLimitBytes("connections", this.limits, openBytes);
  }
}
