/**
 * Charges created and deleted partitions to the client's quota before they are sent to the controller (KIP-599). Items
 * above the quota fail with THROTTLING_QUOTA_EXCEEDED. Older clients, which lack that error, succeed and are throttled
 * afterwards. Items that the controller rejects are refunded.
 */
import type { ErrorName } from "../../../protocol/wire/errors.js";
import type { RequestContext } from "../request-context.js";
import type { ClientQuotas } from "./client-quotas.js";

export const QUOTA_EXCEEDED = {
  error: "THROTTLING_QUOTA_EXCEEDED",
  message: "The throttling quota has been exceeded.",
} as const satisfies { readonly error: ErrorName; readonly message: string };

export interface Charged<Item> {
  readonly within: readonly Item[];
  /** The items to reject with `QUOTA_EXCEEDED`. */
  readonly beyond: readonly Item[];
  /** Takes one result per item of `within`, and refunds the failed items. */
  settle(errors: readonly (ErrorName | undefined)[]): void;
}

export function chargePartitions<Item>(
  quotas: ClientQuotas,
  context: RequestContext,
  items: readonly Item[],
  {
    strictSince,
    partitions,
  }: {
    /** The first API version with THROTTLING_QUOTA_EXCEEDED. */
    readonly strictSince: number;
    partitions(item: Item): number;
  },
): Charged<Item> {
  const account = quotas.accountOf(context, "controller_mutation_rate");
  if (account === null) return { within: items, beyond: [], settle: () => undefined };
  const { bucket, rate } = account;
  const isStrict = context.version >= strictSince;
  const within: Item[] = [];
  const beyond: Item[] = [];
  const nowMs = quotas.clock.nowMs();
  for (const item of items) {
    if (isStrict && bucket.left(account.limit, nowMs) < 0) beyond.push(item);
    else {
      within.push(item);
      bucket.take(partitions(item), account.limit, nowMs);
      rate.record(partitions(item), nowMs);
    }
  }
  const costs = within.map(partitions); // computed now, because the topics may be deleted before `settle`
  const throttle = () => quotas.throttle(context, account, bucket.throttleMs(account.limit, quotas.clock.nowMs()));
  if (beyond.length > 0) throttle();
  return {
    within,
    beyond,
    settle(errors) {
      const refund = costs.reduce((sum, cost, i) => (errors[i] === "NONE" ? sum : sum + cost), 0);
      if (refund > 0) {
        bucket.take(-refund, account.limit, quotas.clock.nowMs());
        rate.record(-refund, quotas.clock.nowMs());
      }
      if (!isStrict) throttle();
    },
  };
}
