/** Tracks each client's recent quota usage. Clients that share a quota share an account. */
import type { ClientQuotaKey } from "../../../protocol/security/quotas/alter-validation.js";
import { entityKey, matchQuota, type Limits, type QuotaMatch } from "../../../protocol/security/quotas/entities.js";
import type { Principal } from "../../../protocol/security/principal.js";
import { Rate, type SampleWindow, TokenBucket } from "../../../protocol/security/quotas/rate.js";

/** Clients choose their ids, so the number of accounts and the length of names are bounded. */
const ACCOUNTS_MAX = 10_000;
const NAME_MAX = 255;
/** The fraction of accounts that is evicted at the limit, least recently used first. */
const EVICTED_FRACTION = 0.1;
const IDLE_MS = 3_600_000;
const SWEEP_MS = 60_000;

export interface Account {
  readonly key: string;
  readonly kind: ClientQuotaKey;
  readonly sharers: QuotaMatch["sharers"];
  /** The current limit per second. */
  limit: number;
  readonly rate: Rate;
  /** For controller_mutation_rate. */
  readonly bucket: TokenBucket;
  /** The non-zero throttle times sent in responses, in milliseconds. */
  readonly throttled: Rate;
  usedMs: number;
}

/** The sample windows for request quotas and for the controller mutation quota. */
export interface QuotaWindows {
  readonly requests: SampleWindow;
  readonly mutations: SampleWindow;
}

export class QuotaAccounts {
  #limits: ReadonlyMap<ClientQuotaKey, Limits> = new Map();
  readonly #accounts = new Map<string, Account>();
  /** Cache: the account of each quota and client. */
  readonly #found = new Map<string, Account | null>();
  #sweptMs = 0;

  constructor(readonly windows: QuotaWindows) {}

  /** Applies new limits, and keeps the existing accounts. */
  setLimits(limits: ReadonlyMap<ClientQuotaKey, Limits>): void {
    this.#limits = limits;
    this.#found.clear();
    if (limits.size === 0) this.#accounts.clear();
  }

  has(kind: ClientQuotaKey): boolean {
    return this.#limits.has(kind);
  }

  /** Null if the client has no such quota. */
  of(
    kind: ClientQuotaKey,
    { name: user, formerName }: Pick<Principal, "name" | "formerName">,
    clientId: string,
    nowMs: number,
  ): Account | null {
    const limits = this.#limits.get(kind);
    if (limits === undefined) return null;
    if (nowMs - this.#sweptMs >= SWEEP_MS) this.#forgetIdle(nowMs);
    const key = `${kind} ${user.length} ${user} ${clientId}`;
    let account = this.#found.get(key);
    if (account === undefined) {
      account = this.#open(kind, matchQuota(limits, short(user), short(clientId), formerName), nowMs);
      if (this.#found.size >= ACCOUNTS_MAX) this.#found.clear();
      if (key.length <= NAME_MAX) this.#found.set(key, account);
    }
    if (account !== null) account.usedMs = nowMs;
    return account;
  }

  /** Most recently used first. */
  list(): readonly Account[] {
    return [...this.#accounts.values()].sort((a, b) => b.usedMs - a.usedMs);
  }

  #open(kind: ClientQuotaKey, match: QuotaMatch | null, nowMs: number): Account | null {
    if (match === null) return null;
    const key = `${kind} ${entityKey(match.sharers)}`;
    let account = this.#accounts.get(key);
    if (account === undefined) {
      if (this.#accounts.size >= ACCOUNTS_MAX) this.#evictOldest();
      const window = kind === "controller_mutation_rate" ? this.windows.mutations : this.windows.requests;
      account = {
        key,
        kind,
        sharers: match.sharers,
        limit: match.limit,
        rate: new Rate(window),
        bucket: new TokenBucket(window),
        throttled: new Rate(window),
        usedMs: nowMs,
      };
      this.#accounts.set(key, account);
    }
    account.limit = match.limit;
    return account;
  }

  #evictOldest(): void {
    for (const { key } of this.list().slice(ACCOUNTS_MAX * (1 - EVICTED_FRACTION))) this.#accounts.delete(key);
    this.#found.clear();
  }

  #forgetIdle(nowMs: number): void {
    this.#sweptMs = nowMs;
    for (const { key, usedMs } of this.#accounts.values()) if (nowMs - usedMs >= IDLE_MS) this.#accounts.delete(key);
    this.#found.clear();
  }
}

/** Truncated names are copied, since a substring would keep the whole string in memory. */
export function short(name: string): string {
  return name.length <= NAME_MAX ? name : Buffer.from(name.slice(0, NAME_MAX)).toString();
}
