/**
 * Enforces client quotas, on each broker separately, as in Kafka. A client that exceeds its quota gets its response
 * immediately, with a throttle time, and its connection is not read for that time (KIP-219): RequestContext.throttleMs
 * does both.
 *
 *   producer_byte_rate        bytes of Produce requests
 *   consumer_byte_rate        bytes of records; a fetch above the quota gets an empty response
 *   request_percentage        share of event loop time, measured until a request first waits
 *   controller_mutation_rate  partitions created and deleted (partition-mutation-quota.ts)
 *
 * Nodes of this cluster have no quotas.
 */
import type { MetadataImage } from "../../../controller/metadata/image-interfaces.js";
import { CLIENT_QUOTAS, type ClientQuotaKey } from "../../../protocol/security/quotas/alter-validation.js";
import { entityKey, type Limits } from "../../../protocol/security/quotas/entities.js";
import { NODE } from "../../../protocol/security/principal.js";
import type { Clock } from "../../../platform/world/clock.js";
import type { RequestContext } from "../request-context.js";
import type { SettingsReader } from "../../../controller/metadata/broker-settings.js";
import { QuotaAccounts, type Account, type QuotaWindows } from "./quota-accounts.js";
import { quotasIn } from "./stored-quotas.js";

/** The resources that a request used. */
export interface Cost {
  /** The size of a Produce request; 0 for other requests. */
  readonly producedBytes: number;
  readonly spentMs: number;
  /** False for Produce with acks=0: without a response there is no throttle time, so its time is not counted. */
  readonly hasResponse: boolean;
}

export class ClientQuotas {
  /** Checked for each request: nothing is measured while there is no quota. */
  inForce = false;
  readonly #accounts: QuotaAccounts;
  readonly #limits = new Map<ClientQuotaKey, Map<string, number>>();

  constructor(
    readonly clock: Pick<Clock, "nowMs">,
    readonly windows: QuotaWindows,
  ) {
    this.#accounts = new QuotaAccounts(windows);
  }

  /**
   * Called when quotas have changed in the metadata.
   *
   * @param changed the metadata keys of the changed quotas, or undefined for all
   */
  update(image: Pick<MetadataImage, "configured" | "config">, changed?: ReadonlySet<string>): void {
    if (changed === undefined) this.#limits.clear();
    for (const { owner, values } of quotasIn(image, changed)) {
      if (owner.ip !== undefined) continue;
      const key = entityKey(owner);
      for (const kind of CLIENT_QUOTAS) {
        const limit = values.get(kind);
        const ofKind = this.#limits.get(kind) ?? new Map<string, number>();
        if (limit === undefined) ofKind.delete(key);
        else ofKind.set(key, limit);
        if (ofKind.size === 0) this.#limits.delete(kind);
        else this.#limits.set(kind, ofKind);
      }
    }
    this.#accounts.setLimits(this.#limits satisfies ReadonlyMap<ClientQuotaKey, Limits>);
    this.inForce = this.#limits.size > 0;
  }

  /** Charges a request's cost. Must precede the encoding of the response, which contains the throttle time. */
  settle(context: RequestContext, { producedBytes, spentMs, hasResponse: expectsResponse }: Cost): void {
    if (producedBytes > 0) {
      const account = this.accountOf(context, "producer_byte_rate");
      if (account !== null) this.#record(context, account, producedBytes);
    }
    if (!expectsResponse) return;
    const account = this.accountOf(context, "request_percentage");
    // Percent of a second.
    if (account !== null) this.#record(context, account, spentMs / 10, this.windows.requests.sampleMs);
  }

  /** The largest fetch response for this consumer: a larger one would always exceed the quota. */
  fetchMaxBytes(context: RequestContext): number {
    const account = this.accountOf(context, "consumer_byte_rate");
    if (account === null) return Infinity;
    const { samples, sampleMs } = this.windows.requests;
    return Math.max(1, Math.floor((account.limit * (samples - 1) * sampleMs) / 1_000));
  }

  /**
   * Whether the records exceed the quota, in which case they are neither sent nor counted. An oversized batch is sent
   * if nothing else was sent in the window, because the consumer would otherwise never receive it.
   */
  withholds(context: RequestContext, bytes: number): boolean {
    const account = bytes === 0 ? null : this.accountOf(context, "consumer_byte_rate");
    if (account === null) return false;
    const nowMs = account.usedMs;
    const isAlone = account.rate.perSecond(nowMs) === 0;
    if (!this.#record(context, account, bytes) || isAlone) return false;
    account.rate.record(-bytes, nowMs);
    return true;
  }

  /** Null if the client has no such quota. */
  accountOf({ connection, clientId }: RequestContext, kind: ClientQuotaKey): Account | null {
    if (!this.inForce || connection.principal === NODE) return null;
    return this.#accounts.of(kind, connection.principal, clientId ?? "", this.clock.nowMs());
  }

  /** Throttles the client, unless it is throttled for longer already. */
  throttle(context: RequestContext, account: Account, throttleMs: number): void {
    if (throttleMs <= 0) return;
    account.throttled.record(throttleMs, this.clock.nowMs());
    context.throttleMs = Math.max(context.throttleMs, throttleMs);
  }

  /** For metrics: the most recently used first. */
  accounts(): readonly Account[] {
    return this.#accounts.list();
  }

  /** @returns whether the quota is exceeded */
  #record(context: RequestContext, account: Account, amount: number, maxMs = Infinity): boolean {
    const nowMs = account.usedMs; // set just now by accountOf
    account.rate.record(amount, nowMs);
    const throttleMs = Math.min(maxMs, account.rate.throttleMs(account.limit, nowMs));
    this.throttle(context, account, throttleMs);
    return throttleMs > 0;
  }
}

export function quotaWindows(settings: SettingsReader<"number">): QuotaWindows {
  const window = (prefix: "quota.window" | "controller.quota.window") => ({
    samples: settings.number(`${prefix}.num`),
    sampleMs: settings.number(`${prefix}.size.seconds`) * 1_000,
  });
  return { requests: window("quota.window"), mutations: window("controller.quota.window") };
}

/** For tests and tools without quotas. */
export function noQuotas(clock: Pick<Clock, "nowMs">): ClientQuotas {
  return new ClientQuotas(clock, quotaWindows({ number: () => 1 }));
}
